using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// Takes a list apart as it streams by, from any split of its bytes: gives one element after the other, and keeps the rest, its
/// <em>frame</em>. Holds one element and the frame.
/// </summary>
/// <param name="names">
/// The members under which the elements may come; none for the conventions: the first list in the answer, unless an id comes before it.
/// </param>
public sealed class AnswerReader(ImmutableArray<string> names)
{
    private readonly JsonTokenizer _tokens = new();
    private readonly ArrayBufferWriter<byte> _frame = new(512);
    private readonly ArrayBufferWriter<byte> _element = new(1024);
    private readonly List<string> _above = [];
    private readonly bool _mayNest = names.Any(static name => name.Contains('.', StringComparison.Ordinal));
    private int _memberDepth = 1;
    private int _listDepth;
    private bool _inElement;
    private bool _isGiven;
    private bool _isMember;

    /// <summary>Whether the answer has a list; known with the first element, or at the end.</summary>
    public bool IsList { get; private set; }

    /// <summary>Whether the answer is the list itself, and has no other members.</summary>
    public bool IsBare { get; private set; }

    /// <summary>Whether the answer, understood by conventions alone, has an id and is one resource.</summary>
    public bool IsResource { get; private set; }

    /// <summary>
    /// The member that has the elements, after those around it and dots; empty before it came, and when the answer is the list itself.
    /// </summary>
    public string Name { get; private set; } = "";

    /// <summary>Whether the whole answer was read.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>Whether an object or array has begun and not ended.</summary>
    public bool IsOpen => _tokens.Depth > 0;

    /// <summary>Why the answer cannot be read on; null when it can.</summary>
    public string? Mistake { get; private set; }

    /// <summary>The element that was found last, as it came; valid until the next call.</summary>
    public ReadOnlyMemory<byte> Element => _element.WrittenMemory;

    /// <summary>What was read of the answer without its elements, made whole where it is not yet: a JSON text with an empty list.</summary>
    public byte[] Frame => IsComplete
        ? _frame.WrittenSpan.ToArray() : [.. _frame.WrittenSpan, .. _listDepth > 0 ? "]"u8
        : default, .. Enumerable.Repeat((byte)'}', IsBare ? 0 : _memberDepth)];

    /// <summary>Reads on.</summary>
    /// <param name="input">The next piece of the answer.</param>
    /// <param name="at">How much of it was read; 0 for a new piece.</param>
    /// <returns>True when <see cref="Element"/> is there; false when the piece is used up, or <see cref="Mistake"/> says why not.</returns>
    public bool TryNext(ReadOnlySpan<byte> input, ref int at)
    {
        if (_isGiven) (_isGiven, _inElement) = (false, false);
        if (!_inElement) _element.ResetWrittenCount();
        var copied = at;
        while (Mistake is null)
        {
            var token = _tokens.Next(input, ref at);
            if (token.Kind == JsonTokenKind.Malformed) return Fail("is not JSON");
            if (token.Kind == JsonTokenKind.None)
            {
                Keep(input[copied..token.Start]);
                return IsComplete && !_tokens.Held.IsEmpty && Fail("has data after the end of its JSON");
            }

            if (IsComplete) return Fail("has data after the end of its JSON");
            if (_listDepth > 0 ? FollowInList(input, token, ref copied) : FollowOutside(input, token, ref copied)) return _isGiven = true;
        }

        return false;
    }

    // True at the end of an element: at the comma after it, or at the end of the list.
    private bool FollowInList(ReadOnlySpan<byte> input, in JsonToken token, ref int copied)
    {
        var isLast = token.Kind == JsonTokenKind.EndArray && _tokens.Depth == _listDepth - 1;
        if (isLast || (token.Kind == JsonTokenKind.Comma && _tokens.Depth == _listDepth))
        {
            if (_inElement) Keep(input[copied..token.Start]);
            copied = token.End;
            if (!isLast) return _inElement;
            _frame.Write("]"u8);
            _listDepth = 0;
            IsComplete = _tokens.Depth == 0;
            return _inElement;
        }

        if (!_inElement) (_inElement, copied) = (true, token.Start);
        KeepHeld(token, ref copied);
        return false;
    }

    private bool FollowOutside(ReadOnlySpan<byte> input, in JsonToken token, ref int copied)
    {
        if (token.Kind == JsonTokenKind.Literal && !IsList && _tokens.Depth == _memberDepth && _isMember && !names.IsEmpty
            && token.Bytes[0] == 'n')
        {
            // A list of nothing may be written as null.
            if (!token.IsHeld) Keep(input[copied..token.Start]);
            copied = token.End;
            _frame.Write("[]"u8);
            return !(IsList = true);
        }

        KeepHeld(token, ref copied);
        switch (token.Kind)
        {
            case JsonTokenKind.Name when !IsList:
                TakeName(token.Bytes);
                break;
            case JsonTokenKind.StartArray when !IsList && (_tokens.Depth == 1 || (_tokens.Depth == _memberDepth + 1 && _isMember)):
                Keep(input[copied..token.End]);
                copied = token.End;
                (IsList, IsBare, _listDepth) = (true, _tokens.Depth == 1, _tokens.Depth);
                break;
            case JsonTokenKind.EndObject when _tokens.Depth == 0:
                Keep(input[copied..token.End]);
                copied = token.End;
                IsComplete = true;
                break;
            case JsonTokenKind.String or JsonTokenKind.Number or JsonTokenKind.Literal or JsonTokenKind.LongValue when _tokens.Depth == 0:
                IsComplete = true;
                break;
            case JsonTokenKind.String or JsonTokenKind.Number when _tokens.Depth == 1 && names.IsEmpty && Name is "id" or "uuid":
                // One resource, whatever lists it has.
                IsResource = true;
                break;
        }

        return false;
    }

    private void TakeName(ReadOnlySpan<byte> quoted)
    {
        var depth = _tokens.Depth;
        if (depth == 1) (_isMember, _memberDepth) = (TryName(quoted), 1);

        // A member within an array has no name for each level above it.
        if (!_mayNest || _above.Count < depth - 1) return;
        _above.RemoveRange(depth - 1, _above.Count - depth + 1);
        _above.Add(Unquoted(quoted));
        if (depth == 1) return;
        var nested = string.Join('.', _above);
        _isMember = names.Contains(nested);
        (Name, _memberDepth) = _isMember ? (nested, depth) : (_above[0], 1);
    }

    // Links of a list are a list, too.
    private bool TryName(ReadOnlySpan<byte> quoted)
    {
        Name = Unquoted(quoted);
        return names.IsEmpty ? !IsResource && !Name.EndsWith("links", StringComparison.Ordinal) : names.Contains(Name);
    }

    private static string Unquoted(ReadOnlySpan<byte> quoted)
    {
        if (!quoted.Contains((byte)'\\')) return Encoding.UTF8.GetString(quoted[1..^1]);
        var reader = new Utf8JsonReader(quoted);
        try
        {
            return reader.Read() ? reader.GetString()! : "";
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // Half a surrogate pair, for one, is no text: nobody asks for a member of that name.
            return Encoding.UTF8.GetString(quoted[1..^1]);
        }
    }

    private void KeepHeld(in JsonToken token, ref int copied)
    {
        if (!token.IsHeld) return;
        Keep(token.Bytes);
        copied = token.End;
    }

    private void Keep(ReadOnlySpan<byte> bytes)
    {
        if (_listDepth > 0 && !_inElement) return;
        var (kept, max) = _inElement ? (_element, Bounds.ListElementSizeMax) : (_frame, Bounds.ListFrameSizeMax);
        if (kept.WrittenCount + bytes.Length > max)
            Fail(_inElement ? $"has an element of more than {max} bytes" : $"has more than {max} bytes outside its elements");
        else kept.Write(bytes);
    }

    private bool Fail(string mistake)
    {
        Mistake ??= mistake;
        return false;
    }
}

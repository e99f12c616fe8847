using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Json;

/// <summary>Makes a JSON text of bounded size of one of any size, as it streams: the same text without its bulk.</summary>
/// <remarks>
/// Strings that the tokenizer takes for long and large lists are left out. An object that has grown large keeps only those further members
/// that are wanted. So what names a resource or tells its state is found in the outline, and nothing that the outline has is altered.
/// </remarks>
/// <param name="isWanted">Whether a member's name, with its quotes, is kept in an object that has grown large.</param>
internal sealed class JsonOutline(Predicate<string> isWanted)
{
    /// <summary>Size from which on an outline takes only the members that name the resource.</summary>
    internal const int OutlineSizeMax = 2 * 1024 * 1024;

    private readonly JsonTokenizer _tokens = new();
    private readonly List<byte> _output = [];

    // For each open container, where it begins in the output with its name.
    private readonly List<int> _starts = [];

    // Where the member or element begins that is being written, with its comma.
    private int _itemStart;

    // While a value is left out, the depth at which it ends.
    private int? _skipUntil;
    private bool _skipsValue;
    private bool _isBroken;

    /// <summary>The outline; empty when the text is not JSON or is incomplete, or when its outermost value was left out.</summary>
    public byte[] Result => _isBroken || _tokens.Depth > 0 ? [] : [.. _output];

    public void Feed(ReadOnlySpan<byte> piece)
    {
        for (var at = 0; at < piece.Length && !_isBroken;)
        {
            var token = _tokens.Next(piece, ref at);
            if (token.Kind == JsonTokenKind.Malformed || _output.Count > Bounds.OperationResponseSizeMax) _isBroken = true;
            else if (_skipUntil is not null) _skipUntil = _tokens.Depth > _skipUntil ? _skipUntil : null;
            else Take(token);
        }
    }

    private void Take(JsonToken token)
    {
        switch (token.Kind)
        {
            case JsonTokenKind.None or JsonTokenKind.Comma or JsonTokenKind.Colon:
                break;
            case JsonTokenKind.Name or JsonTokenKind.LongName:
                _skipsValue = token.Kind == JsonTokenKind.LongName || (IsLarge && !isWanted(Encoding.UTF8.GetString(token.Bytes)));
                if (_skipsValue) break;
                BeginItem();
                _output.AddRange(token.Bytes);
                _output.Add((byte)':');
                break;
            case JsonTokenKind.EndObject or JsonTokenKind.EndArray:
                _output.AddRange(token.Bytes);
                _starts.RemoveAt(_starts.Count - 1);
                break;
            default:
                TakeValue(token);
                break;
        }
    }

    private void TakeValue(JsonToken token)
    {
        var opens = token.Kind is JsonTokenKind.StartObject or JsonTokenKind.StartArray;
        var depth = _starts.Count;
        if (_skipsValue)
        {
            (_skipsValue, _skipUntil) = (false, opens ? depth : null);
            return;
        }

        // A list that lacked an element would pass for another list, so all of it goes.
        if (_tokens.IsArray(depth) && (token.Kind == JsonTokenKind.LongValue || IsLarge))
        {
            while (_tokens.IsArray(depth - 1)) depth--;
            Truncate(_starts[depth - 1]);
            _starts.RemoveRange(depth - 1, _starts.Count - depth + 1);
            _skipUntil = depth - 1;
            return;
        }

        if (_tokens.IsArray(depth) || depth == 0) BeginItem();
        if (token.Kind == JsonTokenKind.LongValue) Truncate(_itemStart);
        else _output.AddRange(token.Bytes);
        if (opens) _starts.Add(_itemStart);
    }

    // An inner container gets less room than the one around it, so that it does not crowd out its siblings.
    private bool IsLarge => _output.Count - _starts[^1] > OutlineSizeMax >> (2 * Math.Min(_starts.Count - 1, 3));

    private void BeginItem()
    {
        _itemStart = _output.Count;
        if (_output is [.., not ((byte)'{' or (byte)'[')]) _output.Add((byte)',');
    }

    private void Truncate(int length) => _output.RemoveRange(length, _output.Count - length);
}

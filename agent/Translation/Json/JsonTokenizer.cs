using System.Buffers;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Json;

/// <summary>
/// Reads consecutive JSON texts (RFC 8259) from any split of their bytes, in constant memory. It is strict: invalid input gives
/// <see cref="JsonTokenKind.Malformed"/>, and nothing after it is read.
/// </summary>
/// <remarks>
/// Every byte is white space or belongs to exactly one token, so copying both copies the input. A name or value longer than
/// <see cref="Bounds.JsonTokenSizeMax"/> is reported by its beginning only. A text deeper than <see cref="Bounds.JsonDepthMax"/> is
/// malformed.
/// </remarks>
internal sealed class JsonTokenizer
{
    private static readonly SearchValues<byte> InNumber = SearchValues.Create("0123456789+-.eE"u8);
    private static readonly SearchValues<byte> Space = SearchValues.Create(" \t\r\n"u8);

    private ulong[] _isArray = new ulong[1];
    private byte[] _held = [];
    private int _heldLength;
    private Expected _expected;
    private Partial _partial;
    private bool _isLong;

    // The state of an unfinished escape: 1 when its letter is missing, else one more than the number of missing digits.
    private int _escape;

    private enum Expected : byte
    {
        Value,
        NameOrEnd,
        Name,
        Colon,
        ElementOrEnd,
        CommaOrEnd,
        Nothing,
    }

    private enum Partial : byte
    {
        None,
        Name,
        String,
        Number,
        Literal,
    }

    /// <summary>How many objects and lists are open.</summary>
    public int Depth { get; private set; }

    /// <summary>Whether the innermost open container is a list.</summary>
    public bool InArray => IsArray(Depth);

    /// <summary>Whether the open container at a depth is a list. The outermost has depth 1; depth 0 gives false.</summary>
    public bool IsArray(int depth) => depth > 0 && (_isArray[(depth - 1) / 64] >> ((depth - 1) % 64) & 1) != 0;

    /// <summary>The bytes of an unfinished token, which have not been reported yet.</summary>
    public ReadOnlySpan<byte> Held => _held.AsSpan(0, _heldLength);

    /// <summary>Reads the next token from the offset <paramref name="at"/>, and advances that offset.</summary>
    public JsonToken Next(ReadOnlySpan<byte> input, ref int at)
    {
        if (_expected == Expected.Nothing)
        {
            at = input.Length;
            return new JsonToken { Kind = JsonTokenKind.Malformed, Start = 0, End = 0 };
        }

        if (_partial != Partial.None)
        {
            var continued = Continue(input, at, 0, ref at);
            if (continued.Kind != JsonTokenKind.None || at == input.Length) return continued;
        }

        var skipped = at < input.Length && input[at] > ' ' ? 0 : input[at..].IndexOfAnyExcept(Space);
        if (skipped < 0)
        {
            at = input.Length;
            return new JsonToken { Kind = JsonTokenKind.None, Start = at, End = at };
        }

        at += skipped;
        return Begin(input, ref at);
    }

    private JsonToken Begin(ReadOnlySpan<byte> input, ref int at)
    {
        var b = input[at];
        switch (b)
        {
            case (byte)'"' when ExpectsValue || _expected is Expected.Name or Expected.NameOrEnd:
                _partial = ExpectsValue ? Partial.String : Partial.Name;
                return Continue(input, at, 1, ref at);
            case (byte)'{' or (byte)'[' when ExpectsValue && Depth < Bounds.JsonDepthMax:
                return Open(b == '[', input, at++);
            case (byte)'}' when _expected == Expected.NameOrEnd || (_expected == Expected.CommaOrEnd && !InArray):
            case (byte)']' when _expected == Expected.ElementOrEnd || (_expected == Expected.CommaOrEnd && InArray):
                Depth--;
                AfterValue();
                return Sign(b == '}' ? JsonTokenKind.EndObject : JsonTokenKind.EndArray, input, at++);
            case (byte)':' when _expected == Expected.Colon:
                _expected = Expected.Value;
                return Sign(JsonTokenKind.Colon, input, at++);
            case (byte)',' when _expected == Expected.CommaOrEnd:
                _expected = InArray ? Expected.Value : Expected.Name;
                return Sign(JsonTokenKind.Comma, input, at++);
            case (byte)'-' or (>= (byte)'0' and <= (byte)'9') when ExpectsValue:
                _partial = Partial.Number;
                return Continue(input, at, 0, ref at);
            case (byte)'t' or (byte)'f' or (byte)'n' when ExpectsValue:
                _partial = Partial.Literal;
                return Continue(input, at, 0, ref at);
            default:
                return Malformed(input, at, at, ref at);
        }
    }

    private bool ExpectsValue => _expected is Expected.Value or Expected.ElementOrEnd;

    private static JsonToken Sign(JsonTokenKind kind, ReadOnlySpan<byte> input, int at) =>
        new() { Kind = kind, Bytes = input.Slice(at, 1), Start = at, End = at + 1 };

    private JsonToken Open(bool isArray, ReadOnlySpan<byte> input, int at)
    {
        var bit = 1UL << (Depth % 64);
        if (Depth / 64 == _isArray.Length) Array.Resize(ref _isArray, Bounds.JsonDepthMax / 64);
        ref var bits = ref _isArray[Depth / 64];
        bits = isArray ? bits | bit : bits & ~bit;
        Depth++;
        _expected = isArray ? Expected.ElementOrEnd : Expected.NameOrEnd;
        return Sign(isArray ? JsonTokenKind.StartArray : JsonTokenKind.StartObject, input, at);
    }

    private void AfterValue() => _expected = Depth == 0 ? Expected.Value : Expected.CommaOrEnd;

    // Continues a name, string, number or literal that begins at 'start' or is held. Its first 'skip' bytes are known.
    private JsonToken Continue(ReadOnlySpan<byte> input, int start, int skip, ref int at)
    {
        var isText = _partial is Partial.Name or Partial.String;
        var end = start + skip;
        var ended = isText ? EndOfText(input, ref end) : EndOfWord(input, ref end);
        at = end;
        var size = _heldLength + end - start;
        if (ended is null && (_isLong || size <= Bounds.JsonTokenSizeMax))
            return Malformed(input, _isLong ? end : start, end, ref at);
        if (_isLong)
        {
            // The token was reported already. The caller copies the rest of it like white space.
            if (ended == true) End();
            return new JsonToken { Kind = JsonTokenKind.None, Start = end, End = end };
        }

        if (size > Bounds.JsonTokenSizeMax) return Long(input[start..end], start, end, ended == true);
        if (ended == false)
        {
            Hold(input[start..end]);
            return new JsonToken { Kind = JsonTokenKind.None, Start = start, End = end };
        }

        return Whole(input, start, end, ref at);
    }

    private JsonToken Whole(ReadOnlySpan<byte> input, int start, int end, ref int at)
    {
        var isHeld = _heldLength > 0;
        var bytes = input[start..end];
        if (isHeld)
        {
            Hold(bytes);
            bytes = Held;
        }

        var kind = _partial switch
        {
            Partial.Name => JsonTokenKind.Name,
            Partial.String => JsonTokenKind.String,
            Partial.Number => JsonTokenKind.Number,
            _ => JsonTokenKind.Literal,
        };
        if ((kind == JsonTokenKind.Number && !JsonText.IsNumber(bytes)) || (kind == JsonTokenKind.Literal && !JsonText.IsLiteral(bytes)))
        {
            (_expected, _heldLength) = (Expected.Nothing, 0);
            at = input.Length;
            var stop = isHeld ? end : start;
            return new JsonToken { Kind = JsonTokenKind.Malformed, Bytes = bytes, IsHeld = isHeld, Start = start, End = stop };
        }

        End();
        return new JsonToken { Kind = kind, Bytes = bytes, Start = start, End = end, IsHeld = isHeld };
    }

    private JsonToken Long(ReadOnlySpan<byte> bytes, int start, int end, bool ended)
    {
        var isHeld = _heldLength > 0;
        if (isHeld) bytes = Held;
        var kind = _partial == Partial.Name ? JsonTokenKind.LongName : JsonTokenKind.LongValue;
        _heldLength = 0;
        _isLong = true;
        if (ended) End();
        return new JsonToken { Kind = kind, Bytes = bytes, Start = start, End = isHeld ? start : end, IsHeld = isHeld };
    }

    // The token's held bytes stay readable for the caller until the next call.
    private void End()
    {
        if (_partial == Partial.Name) _expected = Expected.Colon;
        else AfterValue();
        (_partial, _heldLength, _isLong) = (Partial.None, 0, false);
    }

    private void Hold(ReadOnlySpan<byte> bytes)
    {
        if (_held.Length < _heldLength + bytes.Length)
            Array.Resize(ref _held, Math.Min(Bounds.JsonTokenSizeMax, Math.Max(256, 2 * (_heldLength + bytes.Length))));
        bytes.CopyTo(_held.AsSpan(_heldLength));
        _heldLength += bytes.Length;
    }

    private JsonToken Malformed(ReadOnlySpan<byte> input, int start, int end, ref int at)
    {
        var bytes = Held;
        (_expected, _heldLength) = (Expected.Nothing, 0);
        at = input.Length;
        var isHeld = bytes.Length > 0;
        return new JsonToken { Kind = JsonTokenKind.Malformed, Bytes = bytes, IsHeld = isHeld, Start = start, End = isHeld ? start : end };
    }

    // Returns true at the closing quote, with 'at' after it; false when more input is needed; null for an invalid byte.
    private bool? EndOfText(ReadOnlySpan<byte> input, ref int at)
    {
        while (at < input.Length)
        {
            if (_escape > 0)
            {
                if (!Escaped(input[at])) return null;
                at++;
                continue;
            }

            var found = JsonText.IndexOfSpecial(input[at..]);
            if (found < 0)
            {
                at = input.Length;
                return false;
            }

            at += found;
            if (input[at] < 0x20) return null;
            if (input[at++] == '"') return true;
            _escape = 1;
        }

        return false;
    }

    private bool Escaped(byte b)
    {
        if (_escape == 1)
        {
            if ((char)b is not ('"' or '\\' or '/' or 'b' or 'f' or 'n' or 'r' or 't' or 'u')) return false;
            _escape = b == 'u' ? 5 : 0;
            return true;
        }

        if (!char.IsAsciiHexDigit((char)b)) return false;
        _escape = _escape == 2 ? 0 : _escape - 1;
        return true;
    }

    private bool? EndOfWord(ReadOnlySpan<byte> input, ref int at)
    {
        var found = _partial == Partial.Number
            ? input[at..].IndexOfAnyExcept(InNumber)
            : input[at..].IndexOfAnyExceptInRange((byte)'a', (byte)'z');
        at = found < 0 ? input.Length : at + found;
        return found >= 0;
    }
}

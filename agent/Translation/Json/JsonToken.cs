namespace Cheops.Agent.Translation.Json;

/// <summary>The kinds of token that <see cref="JsonTokenizer"/> reports.</summary>
internal enum JsonTokenKind : byte
{
    /// <summary>The input is used up. An unfinished token is held until more input comes.</summary>
    None,
    /// <summary>A left brace.</summary>
    StartObject,
    /// <summary>A right brace.</summary>
    EndObject,
    /// <summary>A left bracket.</summary>
    StartArray,
    /// <summary>A right bracket.</summary>
    EndArray,
    /// <summary>A colon.</summary>
    Colon,
    /// <summary>A comma.</summary>
    Comma,
    /// <summary>A member's name with its quotes.</summary>
    Name,
    /// <summary>A string with its quotes.</summary>
    String,
    /// <summary>A number.</summary>
    Number,
    /// <summary><c>true</c>, <c>false</c> or <c>null</c>.</summary>
    Literal,
    /// <summary>The beginning of a name longer than <see cref="Proto.Bounds.JsonTokenSizeMax"/>.</summary>
    LongName,
    /// <summary>The beginning of a string or number longer than <see cref="Proto.Bounds.JsonTokenSizeMax"/>.</summary>
    LongValue,
    /// <summary>The input is not JSON from here on, or is nested too deeply. The tokenizer reads no further.</summary>
    Malformed,
}

/// <summary>One token of a JSON text.</summary>
internal readonly ref struct JsonToken
{
    /// <summary>The token's kind.</summary>
    public required JsonTokenKind Kind { get; init; }

    /// <summary>The token's bytes as they came.</summary>
    public ReadOnlySpan<byte> Bytes { get; init; }

    /// <summary>The token's offset in the input; 0 when it began in an earlier input.</summary>
    public required int Start { get; init; }

    /// <summary>The offset after the token. For <see cref="JsonTokenKind.Malformed"/>, the offset of the first invalid byte.</summary>
    public required int End { get; init; }

    /// <summary>Whether <see cref="Bytes"/> began in an earlier input. A caller that copies the input has not copied them yet.</summary>
    public bool IsHeld { get; init; }
}

using System.Collections.Frozen;
using System.Text;
using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>The conventions by which a response with a successful status says that the request has failed.</summary>
internal static class FailureSigns
{
    private const int TextSizeMax = 4 * 1024;
    private const int WordLengthMax = 24;

    private static readonly FrozenSet<string> Failures = SetOf(
        "err error errors errcode errmsg errno errorcode errormessage errormessages errormsg exception fail failed failure failures "
        + "fault haserrors iserror problem problems writeerrors");

    private static readonly FrozenSet<string> Successes = SetOf("acknowledged ok succeeded success successful");
    private static readonly FrozenSet<string> Verdicts = SetOf("outcome result status");

    /// <summary>Whether a member, such as <c>error</c> or <c>error_code</c>, tells of a failure unless it is empty.</summary>
    public static bool IsName(string name) => name.Length <= WordLengthMax && Failures.Contains(name.Replace("_", "").Replace("-", ""));

    /// <summary>Whether a value is not empty. Services send such a member always, and leave it empty after a success.</summary>
    /// <param name="value">A copy of the reader, at the value's first token.</param>
    public static bool IsSet(Utf8JsonReader value) => value.TokenType switch
    {
        JsonTokenType.StartArray or JsonTokenType.StartObject =>
            value.Read() && value.TokenType is not (JsonTokenType.EndArray or JsonTokenType.EndObject),
        JsonTokenType.String or JsonTokenType.Number => value.ValueSpan.ContainsAnyExcept("0."u8),
        var other => other == JsonTokenType.True,
    };

    /// <summary>Whether a member is a verdict against the request, such as <c>"ok": false</c> or <c>"status": "error"</c>.</summary>
    public static bool IsVerdict(string name, Utf8JsonReader value) => value.TokenType == JsonTokenType.False
        ? Successes.Contains(name)
        : value.TokenType == JsonTokenType.String && Verdicts.Contains(name) && IsName(value.GetString()!);

    /// <summary>Whether a text begins with such a name, or is markup with an element of such a name that is not empty.</summary>
    public static bool AreInText(ReadOnlySpan<byte> body)
    {
        var text = Encoding.UTF8.GetString(body[..Math.Min(body.Length, TextSizeMax)]).TrimStart();
        if (!text.StartsWith('<')) return IsName(string.Concat(text.TakeWhile(char.IsAsciiLetter)));
        var tags = text.Split('<');
        return tags.Zip(tags.Skip(1)).Any(static pair => pair.First.Split('>', 2) is [[not '/', ..] tag, var content]
            && IsName(tag.Split(' ', '/')[0].Split(':')[^1])
            && (tag.EndsWith('/') ? tag.Contains('=') : content.Trim() is not ("" or "0" or "false") || !pair.Second.StartsWith('/')));
    }

    private static FrozenSet<string> SetOf(string words) => words.Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase);
}

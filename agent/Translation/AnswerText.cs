using System.Text;
using System.Text.Json;

namespace Cheops.Agent.Translation;

/// <summary>Finds the words for a person in what a service has answered, of which only the beginning may have been kept.</summary>
internal static class AnswerText
{
    /// <summary>What a service's answer says to a person: its <c>message</c>, wherever that stands, or all of it.</summary>
    /// <param name="answer">The answer's body, which may have been cut.</param>
    public static string MessageIn(string answer) => TextIn(answer, "message") ?? answer;

    /// <summary>The first text of that name in a service's answer, wherever it stands; null for none.</summary>
    /// <param name="answer">The answer's body, which may have been cut.</param>
    /// <param name="name">The member's name.</param>
    public static string? TextIn(string answer, string name)
    {
        var bytes = Encoding.UTF8.GetBytes(answer);
        var reader = new Utf8JsonReader(bytes, isFinalBlock: false, default);
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType != JsonTokenType.PropertyName || !reader.ValueTextEquals(name)) continue;
                var rest = bytes.AsSpan((int)reader.BytesConsumed);
                if (!reader.Read()) return CutText(rest);
                if (reader.TokenType == JsonTokenType.String && reader.GetString() is { Length: > 0 } text) return text;
            }
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // No JSON: a page, or plain text.
        }

        return null;
    }

    // The cut may be within an escape, or between the two of one character.
    private static string? CutText(ReadOnlySpan<byte> rest)
    {
        const int EscapeSizeMax = 12;
        rest = rest.TrimStart(" \t\r\n"u8);
        for (var left = 0; rest is [(byte)'"', _, ..] && left < EscapeSizeMax; left++, rest = rest[..^1])
        {
            try
            {
                var reader = new Utf8JsonReader([.. rest, (byte)'"']);
                if (reader.Read()) return reader.GetString();
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                // With one byte less.
            }
        }

        return null;
    }
}

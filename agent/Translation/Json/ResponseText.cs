using System.Text;
using System.Text.Json;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Json;

/// <summary>Finds the text for people in a service's response body, which may be truncated.</summary>
internal static class ResponseText
{
    /// <summary>The body's <c>message</c> at any depth, or else the whole body, as one of the <see cref="Quotes"/>.</summary>
    public static string MessageIn(string body) => Quotes.Of(TextIn(body, "message") ?? body.Trim());

    /// <summary>The longest text in a binary body that follows its own length, as in protobuf; null for a body that is text.</summary>
    public static string? InBinary(ReadOnlySpan<byte> body)
    {
        if (TextLength(body) == body.Length) return null;
        var longest = ReadOnlySpan<byte>.Empty;
        for (var at = 0; at + 1 < body.Length; at++)
        {
            var rest = body[(at + (body[at] < 0x80 ? 1 : 2))..];
            var length = body[at] < 0x80 ? body[at] : (body[at] & 0x7F) | (body[at + 1] << 7);

            // A length follows the tag of a field with a length. Only a long text can be cut off by the end of the body.
            if (at == 0 || (body[at - 1] & 7) != 2 || (length > rest.Length && length < 0x80)) continue;
            var text = rest[..Math.Min(length, rest.Length)];
            if (text.Length > longest.Length && TextLength(text) == text.Length) longest = text;
        }

        return Encoding.UTF8.GetString(longest);

        static int TextLength(ReadOnlySpan<byte> bytes)
        {
            var length = 0;
            while (length < bytes.Length && bytes[length] is >= 0x20 or 9 or 10 or 13) length++;
            return length;
        }
    }

    /// <summary>The first non-empty string member of a name, at any depth; null for none.</summary>
    public static string? TextIn(string body, string name)
    {
        var bytes = Encoding.UTF8.GetBytes(body);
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
            // The body is not JSON, but a page or plain text.
        }

        return null;
    }

    // The body may be cut inside an escape, or between the two escapes of one character.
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
                // Try again with one byte less.
            }
        }

        return null;
    }
}

using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cheops.Proto;

namespace Cheops.Agent.Api;

/// <summary>Shows or withholds the <see cref="Quotes"/> in all strings of a body, so that no member can be forgotten.</summary>
internal static class QuotesInJson
{
    public static ReadOnlyMemory<byte> Rewrite(ReadOnlyMemory<byte> json, Func<string, string> rewrite)
    {
        if (!Quotes.MayBeIn(json.Span)) return json;
        var (output, copied) = (new ArrayBufferWriter<byte>(json.Length), 0);
        var reader = new Utf8JsonReader(json.Span, new JsonReaderOptions { MaxDepth = Bounds.ScopeLengthMax });
        while (reader.Read())
        {
            if (reader.TokenType != JsonTokenType.String || !Quotes.MayBeIn(reader.ValueSpan)) continue;
            var start = (int)reader.TokenStartIndex + 1;
            output.Write(json.Span[copied..start]);
            var text = JsonEncodedText.Encode(rewrite(reader.GetString()!), JavaScriptEncoder.UnsafeRelaxedJsonEscaping);
            output.Write(text.EncodedUtf8Bytes);
            copied = start + reader.ValueSpan.Length;
        }

        output.Write(json.Span[copied..]);
        return output.WrittenMemory;
    }
}

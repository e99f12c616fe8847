using System.Text.Json;
using Cheops.Proto;

namespace Cheops.Agent.Profiles.Inference;

/// <summary>Reads an OpenAPI document as people save it: JSON or YAML, in any encoding that <see cref="WrittenText"/> knows.</summary>
internal static class OpenApiText
{
    private static readonly JsonDocumentOptions Reading =
        new() { MaxDepth = 512, CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>Gives the document to <paramref name="use"/>, and returns its result.</summary>
    /// <exception cref="FormatException">The document is too large, neither JSON nor YAML, or no OpenAPI.</exception>
    public static T Read<T>(ReadOnlyMemory<byte> openApi, Func<OpenApiDocument, T> use)
    {
        if (openApi.Length > Bounds.OpenApiSizeMax)
            throw new FormatException($"the document is too large; at most {Bounds.OpenApiSizeMax} bytes are read");
        openApi = WrittenText.ToUtf8(openApi);
        if (WrittenText.FirstUnreadableLine(openApi.Span) is > 0 and var line)
            throw new FormatException($"line {line} is not UTF-8; save the file as UTF-8");
        if (!IsJson(openApi.Span)) openApi = YamlJson.Convert(openApi);
        try
        {
            using var parsed = JsonDocument.Parse(openApi, Reading);
            return use(new OpenApiDocument(parsed.RootElement));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // An InvalidOperationException is a text with half of a surrogate pair.
            var place = e is JsonException { LineNumber: { } number } ? $" at line {number + 1}" : "";
            throw new FormatException($"the document is not JSON{place}: {e.Message.Split(" LineNumber:")[0]}", e);
        }
    }

    // Everything but YAML begins so, be it with a comment: a mapping in YAML begins with a name, and a comment with #.
    private static bool IsJson(ReadOnlySpan<byte> document) => document.TrimStart(" \t\r\n"u8) is [(byte)'{' or (byte)'[' or (byte)'/', ..];
}

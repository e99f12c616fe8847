using System.Text;
using System.Text.Json;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// The continuation of a paged list, by common conventions: a <c>Link</c> header with <c>rel="next"</c>; a URL under <c>next</c>, also
/// inside <c>links</c>, <c>_links</c> or <c>…_links</c>; or the application's <see cref="PageToken"/>.
/// </summary>
/// <param name="Target">The target of the next page; null for none.</param>
/// <param name="Total">The number of elements on all pages, if the service states it.</param>
public readonly record struct NextPage(string? Target, long? Total)
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = 128 };
    private static readonly string[] Totals = ["total", "total_count", "totalCount", "count"];

    /// <summary>
    /// Reads the continuation from the response to <paramref name="target"/>. <paramref name="link"/> is its <c>Link</c> header, or empty.
    /// </summary>
    public static NextPage Of(FieldConventions fields, string target, string link, ReadOnlyMemory<byte> body)
    {
        var next = InLink(link);
        long? total = null;
        try
        {
            using var document = JsonDocument.Parse(body, Options);
            if (document.RootElement is { ValueKind: JsonValueKind.Object } root)
            {
                if (fields.PageToken is { } token && JsonElements.TextOf(JsonElements.At(root, token.Field)) is { Length: > 0 } text)
                    return new NextPage(Continued(target, token.Parameter, text), null);
                next ??= UrlOf(root, "next") ?? root.EnumerateObject()
                    .Where(member => member.Name.EndsWith("links", StringComparison.Ordinal))
                    .Select(member => InLinks(member.Value)).FirstOrDefault(url => url is not null);
                foreach (var name in Totals)
                {
                    var stated = JsonElements.MemberOf(root, name);
                    if (total is null && stated.ValueKind == JsonValueKind.Number && stated.TryGetInt64(out var number)) total = number;
                }
            }
        }
        catch (JsonException)
        {
            // A list that is not JSON has no elements to compare either.
        }

        return new NextPage(next is null ? null : Resolved(target, next), total);
    }

    private static string? InLink(string link) => link.Split(',')
        .Where(one => one.Contains("rel=\"next\"", StringComparison.OrdinalIgnoreCase)
            || one.Contains("rel=next", StringComparison.OrdinalIgnoreCase))
        .Select(one => one.Split('<', '>')).Where(parts => parts.Length >= 3).Select(parts => parts[1]).FirstOrDefault();

    private static string? InLinks(JsonElement links) => links.ValueKind switch
    {
        JsonValueKind.Object => UrlOf(links, "next"),
        JsonValueKind.Array => links.EnumerateArray()
            .Where(one => JsonElements.MemberOf(one, "rel") is { ValueKind: JsonValueKind.String } rel && rel.ValueEquals("next"u8))
            .Select(one => UrlOf(one, "href")).FirstOrDefault(),
        _ => null,
    };

    private static string? UrlOf(JsonElement from, string name) => !from.TryGetProperty(name, out var value) ? null : value.ValueKind switch
    {
        JsonValueKind.String when value.GetString() is { Length: > 0 } url => url,
        JsonValueKind.Object => UrlOf(value, "href"),
        _ => null,
    };

    // The service may know itself under another address and path, so only the URL's query identifies the page.
    private static string? Resolved(string target, string url)
    {
        var query = url.IndexOf('?', StringComparison.Ordinal);
        if (query >= 0) return IsPlain(url[query..]) ? target.Split('?')[0] + url[query..].Split('#')[0] : null;
        var start = UrlTranslator.PathStart(Encoding.ASCII.GetBytes(url));
        return start >= 0 && IsPlain(url[start..]) ? url[start..] : null;
    }

    private static bool IsPlain(string text) => text.All(c => c is > ' ' and < (char)127);

    private static string Continued(string target, string parameter, string token)
    {
        var at = target.IndexOf('?', StringComparison.Ordinal);
        var (path, query) = at >= 0 ? (target[..at], target[(at + 1)..]) : (target, "");
        var kept = query.Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Where(one => !one.StartsWith(parameter + "=", StringComparison.Ordinal));
        return $"{path}?{string.Join('&', kept.Append($"{parameter}={Uri.EscapeDataString(token)}"))}";
    }
}

using System.Globalization;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Spread.Asking;
using Cheops.Proto.Http;

namespace Cheops.Agent.Spread.Pages;

/// <summary>The headers of a joined list, and the URL of its next page.</summary>
internal static class ListHeaders
{
    private static readonly string[] OfOneResponse =
        ["link", "etag", "last-modified", "content-md5", "digest", "content-digest", "accept-ranges", "content-range", "content-encoding"];

    private static readonly string[] OfTokens =
        ["nexttoken", "nextpagetoken", "nextcursor", "nextmarker", "continuation", "continuationtoken"];

    /// <summary>The first site's headers, without what holds for its response alone, and with what they say of the joined page.</summary>
    /// <param name="bodies">The sites' responses.</param>
    /// <param name="page">The page; null where the profile says how lists continue.</param>
    public static FieldLines Of(in PlannedRequest request, HeldBody[] bodies, JoinedPage? page)
    {
        var headers = bodies[0].Headers.Span;
        var fields = new FieldLines().AddEncoded(
            HeaderLines.Where(headers, name => !IsOfOneResponse(name) && !(page is { ReplacesToken: true } && IsOfToken(name))));
        if (page is null) return fields;
        foreach (var name in HeaderLines.Names(headers).Distinct())
        {
            if (page.ValueOf(NumberOf(name), SumOf(bodies, name)) is { } value) fields.Add(Encoding.ASCII.GetBytes(name), value);
        }

        if (page.Next is not { } next) return fields;
        if (page.NextToken is { } token) fields.Add(Encoding.ASCII.GetBytes(page.TokenHeader!), token);

        // In the form of the service's own links: some clients resolve no path, and others take no host.
        var url = page.LinksArePaths ? request.Prefix + next : UrlOf(request, next);
        return fields.Add("Link"u8, $"<{url}>; rel=\"next\"");
    }

    /// <summary>The header in which a site's response has the token of its next page; null for none.</summary>
    public static string? TokenHeaderOf(HeldBody? body) =>
        body is null ? null : HeaderLines.Names(body.Headers.Span).FirstOrDefault(name => IsOfToken(name) && body.Header(name).Length > 0);

    /// <summary>Whether a text is the name of such a header.</summary>
    public static bool IsOfToken(string name) => name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
        && ListSigns.Plain(name) is var plain && Array.Exists(OfTokens, word => plain.EndsWith(word, StringComparison.Ordinal));

    /// <summary>The URL by which the client reaches a target, as a service would write it that is told the client's address.</summary>
    public static string UrlOf(in PlannedRequest request, string target)
    {
        if (request.Profile.Lists.Next is { IsPath: true }) return target;
        var address = new FieldLines();
        ForwardedFields.AddAddress(request.Exchange, address, request.Prefix);
        var (host, port) = (Told("X-Forwarded-Host"), Told("X-Forwarded-Port"));
        if (port.Length > 0 && !host.Contains(':', StringComparison.Ordinal)) host += $":{port}";
        return $"{Told("X-Forwarded-Proto")}://{host}{Told("X-Forwarded-Prefix")}{target}";

        string Told(string name) => HeaderLines.ValueOf(address.Written, name).Split(',')[0].Trim();
    }

    private static bool IsOfOneResponse(string header) =>
        OfOneResponse.Contains(header.ToLowerInvariant()) || NumberOf(header) != PageNumber.None || IsRevision(header);

    // A client would wait for changes after that revision, at sites that count others.
    private static bool IsRevision(string header) => FrameWriter.IsRevision(header)
        || (header.EndsWith("-Index", StringComparison.OrdinalIgnoreCase) && !header.Contains("Page", StringComparison.OrdinalIgnoreCase));

    private static PageNumber NumberOf(string header) =>
        header.StartsWith("x-", StringComparison.OrdinalIgnoreCase) ? PageNumbers.Of(header[2..]) : PageNumber.None;

    private static long? SumOf(HeldBody[] bodies, string name)
    {
        var sum = 0L;
        foreach (var body in bodies)
        {
            if (!long.TryParse(body.Header(name), NumberStyles.None, CultureInfo.InvariantCulture, out var number)) return null;
            sum += number;
        }

        return sum;
    }
}

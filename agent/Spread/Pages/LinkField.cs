namespace Cheops.Agent.Spread.Pages;

/// <summary>The <c>Link</c> field (RFC 8288), as far as lists go on by it.</summary>
public static class LinkField
{
    /// <summary>The query of the URL with the relation <c>next</c>; null when there is none.</summary>
    public static string? NextQuery(string value) => QueryOf(NextUrl(value));

    /// <summary>The query of a URL; null when it has none.</summary>
    public static string? QueryOf(string? url) =>
        url?.IndexOf('?', StringComparison.Ordinal) is int question and >= 0 ? url[(question + 1)..].Split('#')[0] : null;

    /// <summary>The URL with the relation <c>next</c>; null when there is none.</summary>
    public static string? NextUrl(string value)
    {
        for (var at = 0; value.IndexOf('<', at) is >= 0 and var start && value.IndexOf('>', start) is >= 0 and var end; at = end + 1)
        {
            // Parameters go on to the comma before the next link; what a quoted one may have, no relation has.
            var next = value.IndexOf('<', end);
            var parameters = value[(end + 1)..(next < 0 ? value.Length : next)].Split(';', StringSplitOptions.TrimEntries);
            if (parameters.Any(IsNext)) return value[(start + 1)..end];
        }

        return null;
    }

    private static bool IsNext(string parameter) =>
        parameter.StartsWith("rel", StringComparison.OrdinalIgnoreCase)
            && parameter.IndexOf('=', StringComparison.Ordinal) is > 0 and var equals
        && parameter[(equals + 1)..].Trim(' ', ',', '"').Split(' ').Contains("next", StringComparer.OrdinalIgnoreCase);
}

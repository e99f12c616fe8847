using System.Text;

namespace Cheops.Agent.Requests.Links;

/// <summary>The rule by which a URL gets a request's prefix: it names the listener, and has no prefix. Pure.</summary>
internal sealed record LinkPrefix
{
    /// <summary>The request's prefix, such as <c>/@Site2</c>.</summary>
    public required string Prefix { get; init; }

    /// <summary>The request's path as the service gets it.</summary>
    public required string Path { get; init; }

    /// <summary>The names by which the client knows the listener, as <see cref="AuthorityOf"/> writes them.</summary>
    public required string[] Public { get; init; }

    /// <summary>The names by which a proxy before the agent knows it. That proxy maps such URLs to its own.</summary>
    public string[] Inner { get; init; } = [];

    /// <summary>The prefix that a proxy before the agent has taken off; empty for none.</summary>
    public string Outer { get; init; } = "";

    /// <summary>A host and port in lower case, without the scheme's default port.</summary>
    public static string AuthorityOf(string scheme, string authority)
    {
        var usual = scheme.Equals("https", StringComparison.OrdinalIgnoreCase) ? ":443" : ":80";
        return (authority.EndsWith(usual, StringComparison.Ordinal) ? authority[..^usual.Length] : authority).ToLowerInvariant();
    }

    /// <summary>An absolute URL with the prefix; null when it stays as it is.</summary>
    /// <param name="url">The URL.</param>
    /// <param name="target">Its path and query as the service knows them.</param>
    public string? Absolute(string url, out string target)
    {
        target = "";
        var start = url.IndexOf("//", StringComparison.Ordinal);
        if (start < 0 || url[..start].ToLowerInvariant() is not ("" or "http:" or "https:")) return null;
        var end = url.IndexOfAny(['/', '?', '#'], start + 2) is >= 0 and var found ? found : url.Length;
        var authority = AuthorityOf(url[..start].TrimEnd(':'), url[(start + 2)..end]);
        var isPublic = Public.Contains(authority);
        if (!isPublic && !Inner.Contains(authority)) return null;
        var path = Rooted(end < url.Length && url[end] == '/' ? url[end..] : "/" + url[end..], isPublic, out target);
        return path is null ? null : url[..end] + path;
    }

    /// <summary>
    /// The target of a redirect with the prefix; null when it stays as it is. Clients resolve it against the request's URL and never append
    /// it to their base URL, so a path alone needs the prefix, too.
    /// </summary>
    public string? Redirect(string url) => url is ['/'] or ['/', not '/', ..] ? Rooted(url, isPublic: true, out _) : Absolute(url, out _);

    /// <summary>The value of a <c>Link</c> header (RFC 8288) with the prefix in its absolute URLs.</summary>
    public string InLinkHeader(string value)
    {
        var edited = new StringBuilder(value.Length + 64);
        var isQuoted = false;
        for (var at = 0; at < value.Length; at++)
        {
            edited.Append(value[at]);
            if (value[at] == '"') isQuoted = !isQuoted;
            else if (isQuoted && value[at] == '\\' && at + 1 < value.Length) edited.Append(value[++at]);
            else if (!isQuoted && value[at] == '<' && value.IndexOf('>', at) is > 0 and var end)
            {
                var url = value[(at + 1)..end];
                edited.Append(Absolute(url, out _) ?? url);
                at = end - 1;
            }
        }

        return edited.ToString();
    }

    private string? Rooted(string path, bool isPublic, out string target)
    {
        // A service may know the proxy's prefix from its settings. Its own paths may begin with the same, as the request's path shows.
        var hasOuter = Outer.Length > 0 && IsBelow(path, Outer)
            && (!IsBelow(Path, Outer) || IsBelow(path[Outer.Length..], Outer) || HasPrefix(path[Outer.Length..]));
        target = hasOuter ? path[Outer.Length..] : path;
        return HasPrefix(target) ? null : (hasOuter || isPublic ? Outer : "") + Prefix + target;
    }

    private static bool HasPrefix(string path) =>
        path.StartsWith("/@", StringComparison.Ordinal) || path.StartsWith("/%40", StringComparison.Ordinal);

    private static bool IsBelow(string path, string root) =>
        path.StartsWith(root, StringComparison.Ordinal) && (path.Length == root.Length || path[root.Length] is '/' or '?' or '#');
}

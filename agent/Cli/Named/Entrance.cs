using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Proto.Http;

namespace Cheops.Agent.Cli.Named;

/// <summary>A URL at which an agent serves clients, and where in it a scope may stand.</summary>
/// <remarks>It asks for a site that cannot exist, and learns from the refusal who serves an address, and which sites there are.</remarks>
/// <param name="Url">The URL, without a scope.</param>
/// <param name="At">Where in it the scope's prefix is put.</param>
internal sealed record Entrance(string Url, int At)
{
    // The service may stand below a path that a proxy before the agent takes off.
    private const int PlacesMax = 4;

    // No site is called so; the agent answers by itself who it is, and which sites there are.
    private const string NoSite = "which-sites-are-there";

    /// <summary>The agent's site.</summary>
    public required string Site { get; init; }

    /// <summary>The service that it serves there.</summary>
    public required string Service { get; init; }

    /// <summary>All sites that the agent knows.</summary>
    public required ImmutableArray<string> Sites { get; init; }

    /// <summary>Those where the service may be asked for.</summary>
    public required ImmutableArray<string> Serving { get; init; }

    /// <summary>The URL by which requests have a scope.</summary>
    public string With(NamedScope scope) => Url.Insert(At, scope.Prefix);

    /// <summary>Asks who answers at a URL.</summary>
    /// <param name="url">The URL; it may hold <c>$(…)s</c>, as those of keystone's catalog do.</param>
    /// <param name="ask">Sends a GET to the URL, and gives the answer's body.</param>
    /// <returns>Null when what answers is no agent, or takes no scopes in paths.</returns>
    /// <exception cref="IOException">Nobody answered.</exception>
    public static async Task<Entrance?> FindAsync(string url, Func<string, Task<ReadOnlyMemory<byte>>> ask)
    {
        var plain = WithoutScope(url);
        foreach (var at in PlacesIn(plain))
        {
            var answer = await ask($"{plain[..at]}{ScopePrefix.Write(NoSite)}/");
            if (Read(answer, plain, at) is { } found) return found;
        }

        return null;
    }

    /// <summary>A URL without the scope that stands in its path, and without the slash at its end.</summary>
    internal static string WithoutScope(string url)
    {
        var scope = url.IndexOf("/@", Math.Min(AuthorityEnd(url), url.Length), StringComparison.Ordinal);
        if (scope < 0) return url.TrimEnd('/');
        var end = url.IndexOf('/', scope + 1);
        return (end < 0 ? url[..scope] : url[..scope] + url[end..]).TrimEnd('/');
    }

    /// <summary>Where a scope may stand: before the path, and after its first parts.</summary>
    internal static IEnumerable<int> PlacesIn(string url)
    {
        var at = AuthorityEnd(url);
        for (var place = 0; place < PlacesMax; place++)
        {
            yield return at;
            if (at >= url.Length) yield break;
            at = url.IndexOf('/', at + 1) is >= 0 and var next ? next : url.Length;
            if (url.AsSpan(0, at).ContainsAny('$', '%')) yield break;
        }
    }

    private static int AuthorityEnd(string url)
    {
        var authority = url.IndexOf("://", StringComparison.Ordinal) + 3;
        return url.IndexOf('/', authority) is >= 0 and var end ? end : url.Length;
    }

    private static Entrance? Read(ReadOnlyMemory<byte> answer, string url, int at)
    {
        var response = ApiJson.TryRead<UnknownSiteResponse>(Encoding.UTF8.GetString(answer.Span));
        if ((response?.Error ?? response) is not { Type: { } type, Site: { } site, Service: { } service, Sites: { } sites } problem)
            return null;
        return !type.StartsWith("urn:cheops:problem:", StringComparison.Ordinal) ? null : new Entrance(url, at)
        {
            Site = site,
            Service = service,
            Sites = [.. sites.Order(StringComparer.Ordinal)],
            Serving = [.. (problem.Serving ?? sites).Order(StringComparer.Ordinal)],
        };
    }
}

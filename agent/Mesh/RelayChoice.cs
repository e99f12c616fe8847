using System.Collections.Immutable;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Mesh;

/// <summary>Through which sites a link may go to one that is not reached.</summary>
/// <remarks>
/// Sites that do not say <c>relays</c> in their heartbeats are older, or have <c>CHEOPS_RELAY=off</c>: they are not asked.
/// </remarks>
internal static class RelayChoice
{
    /// <summary>The pauses between attempts to link through another site.</summary>
    public static readonly Backoff Pauses = new(Bounds.RelayPauseMinMs, Bounds.RelayPauseMaxMs);

    /// <summary>
    /// Whether a site makes the links through others to another one; that one takes them. The names decide, which both know.
    /// </summary>
    public static bool Calls(string site, string other) => string.CompareOrdinal(site, other) > 0;

    /// <summary>The next few sites to ask, the shortest way first.</summary>
    /// <param name="peer">The site that is not reached.</param>
    /// <param name="known">What is known of all sites.</param>
    /// <param name="round">How often some were asked in vain: then it is the others' turn.</param>
    public static IEnumerable<string> Next(string peer, ImmutableArray<SiteStatus> known, int round)
    {
        string[] able =
        [
            .. known.Where(site => site is { IsSelf: false, IsOccasional: false, State: SiteState.Up, Relays: true, Through.Length: 0 })
                .Where(site => site.Name != peer && site.HasLinkWith(peer))
                .OrderBy(site => (site.RoundTrip ?? TimeSpan.FromHours(1)) + site.RoundTripsFromThere[peer])
                .ThenBy(site => site.Name, StringComparer.Ordinal)
                .Select(site => site.Name),
        ];
        return Enumerable.Range(round * Bounds.RelaysAskedMax, Math.Min(able.Length, Bounds.RelaysAskedMax))
            .Select(turn => able[turn % able.Length]);
    }
}

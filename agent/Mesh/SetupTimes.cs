using System.Collections.Immutable;
using Cheops.Proto;

namespace Cheops.Agent.Mesh;

/// <summary>How much longer than on fast lines it may take until a link can be used.</summary>
internal static class SetupTimes
{
    /// <summary>For a new link to <paramref name="peer"/> through a site. An unknown far leg counts like the near one.</summary>
    public static TimeSpan SetupTimeTo(this SiteStatus through, string peer) =>
        Bounds.LinkSetupRoundTrips * (through.Delay + (through.RoundTripsFromThere.TryGetValue(peer, out var far) ? far : through.Delay));

    /// <summary>For <see cref="IMesh.ReachAsync"/> of the slowest of some sites; zero where their links are in use.</summary>
    public static TimeSpan ReachTime(this ImmutableArray<SiteStatus> known, params ReadOnlySpan<string> names)
    {
        long ticks = 0;
        foreach (var site in known)
        {
            var isUnlinked = site.IsOccasional && site.Through.Length == 0;
            if (!(isUnlinked || site.Rest > TimeSpan.Zero) || !names.Contains(site.Name)) continue;
            ticks = Math.Max(ticks, isUnlinked ? SlowestSetup(known, site.Name) : 2 * site.Delay.Ticks);
        }

        return TimeSpan.FromTicks(ticks);
    }

    private static long SlowestSetup(ImmutableArray<SiteStatus> known, string peer)
    {
        long ticks = 0;
        foreach (var site in known)
        {
            if (site is { IsOccasional: false, Relays: true, State: SiteState.Up } && site.RoundTripsFromThere.ContainsKey(peer))
                ticks = Math.Max(ticks, site.SetupTimeTo(peer).Ticks);
        }

        return ticks;
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Progress;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Model;

/// <summary>What the links to some sites mean for replication: whether round trips are dear, and how long a wait may take.</summary>
internal static class LinkDelays
{
    /// <summary>The round trips that a wait for a group allows for: a failed election, another one, and the entries.</summary>
    public const int GroupRoundTrips = 30;

    /// <summary>Whether one of the sites is up, and at least <see cref="Bounds.FarRoundTripMs"/> away.</summary>
    public static bool IsAnyFar(this ReplicationContext context, ImmutableArray<string> sites)
    {
        foreach (var site in context.Mesh.Sites)
        {
            if (site is { State: SiteState.Up, ShortestRoundTrip.TotalMilliseconds: >= Bounds.FarRoundTripMs } && sites.Contains(site.Name))
                return true;
        }

        return false;
    }

    /// <summary>A time-out, grown by some round trips to the slowest of the sites that are up. Without sites, all count.</summary>
    public static int TimeoutMs(this ReplicationContext context, int leastMs, int roundTrips, ImmutableArray<string> sites = default)
    {
        var longest = TimeSpan.Zero;
        foreach (var site in context.Mesh.Sites)
        {
            if (site.State == SiteState.Up && site.Delay > longest && (sites.IsDefault || sites.Contains(site.Name))) longest = site.Delay;
        }

        return leastMs + (int)Math.Min(roundTrips * longest.TotalMilliseconds, Bounds.LinkAllowanceMaxMs);
    }

    /// <summary>The deadline of a wait for groups, which is <paramref name="leastMs"/> where all links are fast.</summary>
    public static DeadlineScope GroupDeadlineIn(this ReplicationContext context, int leastMs, CancellationToken cancellation = default) =>
        context.DeadlineIn(context.TimeoutMs(leastMs, GroupRoundTrips), cancellation);

    /// <summary>The deadline of a long command: that of a wait for groups, unless its client waits however long it takes.</summary>
    public static DeadlineScope DeadlineOf(this ReplicationContext context, CommandProgress progress, int leastMs) =>
        progress.IsUnlimited ? context.DeadlineIn(Bounds.UnlimitedCommandTimeMaxMs, context.Closing) : context.GroupDeadlineIn(leastMs);

    /// <summary>Which of some sites are unreachable, for a person; empty when all are up.</summary>
    public static string DescribeUnreachable(this ReplicationContext context, string[] sites) => string.Join(
        ", ",
        context.Mesh.Sites.Where(site => site is { IsSelf: false, IsIdle: false, State: not SiteState.Up } && sites.Contains(site.Name))
            .Select(static site => $"{site.Name} is down"));

    /// <summary>Whether no agent of some sites is known to be too old for verdicts.</summary>
    public static bool AreAllChecking(this ReplicationContext context, ImmutableArray<string> sites) =>
        !sites.Any(name => context.Mesh.Sites.Named(name) is { IsSelf: false, EntryVersion: > 0 } site && !site.Has(PeerFeature.Checks));

    /// <summary>Whether a site is this one, or has a link that is up.</summary>
    public static bool IsUp(this ReplicationContext context, string site) =>
        context.Mesh.Sites.Named(site) is { } known && Nearness.IsThere(known);
}

using System.Collections.Concurrent;
using System.Text;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>Keeps the order of each <c>fastest</c> in use here, and tells which site is due for a probe. Safe from any thread.</summary>
/// <remarks>
/// A workflow's scope keeps the word <c>fastest</c>. With the order in it, two requests of one scope would have two, and calls without an
/// id would be ambiguous. Earlier agents get the scope from <c>EarlierScopes</c>, and <c>WorkflowTable.Adopt</c> recognizes it when it
/// comes back.
/// </remarks>
internal sealed class FastestOrders(TimeProvider time)
{
    /// <summary>Of so many reads with <c>fastest</c>, one also measures a site further back.</summary>
    private const int FastestReadsPerProbe = 20;

    /// <summary>The same for a site that was last measured <see cref="FastestProbeAgeMs"/> ago.</summary>
    private const int FastestReadsPerRareProbe = 5;

    /// <summary>From which age on a site's time is renewed after fewer reads.</summary>
    private const int FastestProbeAgeMs = 10_000;

    /// <summary>How many of the first places of <c>fastest</c> are given by speed.</summary>
    private const int FastestPlaceCountMax = 16;

    /// <summary>How many orders of <c>fastest</c> are kept.</summary>
    private const int FastestOrderCountMax = 128;

    /// <summary>Of how many lists it is kept at which site they began.</summary>
    private const int FastestListCountMax = 8192;

    /// <summary>How long an unused order, or the site of a list, is kept. Longer than Kubernetes lets a watch last.</summary>
    private const int FastestOrderLifeMs = 7_200_000;

    private static readonly TimeSpan Lifetime = TimeSpan.FromMilliseconds(FastestOrderLifeMs);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<(string Service, string Site), ResponseTime> _times = new();
    private readonly ExpiringMap<string, Standing> _standings = new(FastestOrderCountMax, Lifetime, time);
    private readonly ExpiringMap<string, string> _listedAt = new(FastestListCountMax, Lifetime, time);
    private long _probes;

    private sealed class Standing
    {
        public List<SiteSpeed> Order { get; set; } = [];

        public int ReadsSinceProbe { get; set; }
    }

    public ResponseTime TimeOf(string service, string site) =>
        _times.GetOrAdd((service, site), static (_, clock) => new ResponseTime(clock), time);

    /// <summary>Orders the sites of a location. They keep their last order, at first the given one, unless they differ clearly.</summary>
    /// <remarks>A request that goes on with a list (<see cref="ListOf"/>) gets the site first that gave its last page.</remarks>
    public List<string> Order(string service, FastestLocation location, List<string> sites, SiteTable table, string? continued)
    {
        var key = KeyOf(service, location.WithHere(table.Here));
        lock (_gate)
        {
            var standing = _standings.Find(key) ?? new Standing();
            var unplaced = new HashSet<string>(sites);
            var order = standing.Order.Select(static speed => speed.Site).Concat(sites).Where(unplaced.Remove)
                .Select(site => TimeOf(service, site).SpeedOf(service, site, table)).ToList();
            Sort(order);
            standing.Order = order;
            _standings.Set(key, standing);
            var names = order.ConvertAll(static speed => speed.Site);
            if (continued is not null && _listedAt.Find(KeyOf(continued, key)) is { } first && names.Remove(first)) names.Insert(0, first);
            return names;
        }
    }

    /// <summary>Names one client's list. A hash bounds the name's size.</summary>
    public static string ListOf(string client, ReadOnlySpan<byte> path) =>
        $"{client} {Encoding.Latin1.GetString(path).TrimEnd('/').GetHashCode(StringComparison.Ordinal)}";

    /// <summary>A site has given a page of a list, for a workflow's scope.</summary>
    public void Listed(string service, Scope scope, string list, string site)
    {
        foreach (var location in scope.LocationOf(service)?.FastestParts() ?? [])
        {
            if (SpeedsOf(service, location).Exists(speed => speed.Site == site)) _listedAt.Set(KeyOf(list, KeyOf(service, location)), site);
        }
    }

    /// <summary>The figures by which a location, without <c>here</c>, was last ordered.</summary>
    public List<SiteSpeed> SpeedsOf(string service, Location location) => _standings.Find(KeyOf(service, location))?.Order ?? [];

    /// <summary>Counts a read that may be sent twice.</summary>
    /// <returns>The site that is to get it too, until <see cref="EndProbe"/>; null for none.</returns>
    public string? BeginProbe(string service, Location location)
    {
        lock (_gate)
        {
            if (_standings.Find(KeyOf(service, location)) is not { Order: [{ Count: > 0 } first, ..] } standing) return null;
            var reads = standing.ReadsSinceProbe = Math.Min(standing.ReadsSinceProbe + 1, FastestReadsPerProbe);
            string? site = null;
            ResponseTime? oldest = null;
            foreach (var other in standing.Order)
            {
                if (other == first || !IsDue(other, first, reads) || TimeOf(service, other.Site) is not { IsProbed: false } due) continue;
                if (oldest is null || due.LastProbe < oldest.LastProbe) (site, oldest) = (other.Site, due);
            }

            if (oldest is not null) (oldest.IsProbed, oldest.LastProbe, standing.ReadsSinceProbe) = (true, ++_probes, 0);
            return site;
        }
    }

    public void EndProbe(string service, string site)
    {
        lock (_gate) TimeOf(service, site).IsProbed = false;
    }

    private static string KeyOf(string service, Location location) => $"{service} {location}";

    private static string KeyOf(string list, string order) => $"{list} {order.GetHashCode(StringComparison.Ordinal)}";

    // A site whose link alone is slower than the first site cannot win, and its line is spared.
    private static bool IsDue(SiteSpeed site, SiteSpeed first, int reads)
    {
        if (site.IsAway || site.RoundTripMs > first.CountedMs) return false;
        if (reads >= FastestReadsPerProbe) return true;
        if (double.IsNaN(site.RoundTripMs)) return false;
        return (site.Count < Bounds.FastestSampleCountMin && site.Failures == 0) || first.IsBeatenBy(site.LastMs)
            || (reads >= FastestReadsPerRareProbe && site.AgeMs > FastestProbeAgeMs);
    }

    // "Clearly faster" is no total order, so each place goes to the best of those that its holder yields to.
    private static void Sort(List<SiteSpeed> order)
    {
        for (var place = 0; place < Math.Min(order.Count, FastestPlaceCountMax); place++)
        {
            var best = order[place];
            for (var at = place + 1; at < order.Count; at++)
            {
                if (order[at].CountedMs < best.CountedMs && order[place].YieldsTo(order[at])) best = order[at];
            }

            order.Remove(best);
            order.Insert(place, best);
        }
    }
}

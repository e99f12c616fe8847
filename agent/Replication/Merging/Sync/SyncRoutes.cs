using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Says which of a group's sites this one leaves to a neighbour, so that a change passes each site's line once.</summary>
/// <remarks>
/// The group's lock guards it.
/// A change is passed on at once. Progress goes at once towards the sites whose changes it answers. All others get it when a heartbeat has
/// passed without more, after four at most. Where no known way leads to a site, the best of a site and its neighbours opens a link. The
/// tree goes around a neighbour that refuses transfers, or whose disk is sick. If no fact of a site comes within 30 s of a change, the
/// change's own site sends to it directly, since a neighbour may have failed to pass it on.
/// With an agent of 0.2.0 in the group, all send to all.
/// </remarks>
/// <param name="context">The site.</param>
/// <param name="store">The group.</param>
/// <param name="fails">Whether a site takes no transfer now, and so passes none on.</param>
internal sealed class SyncRoutes(ReplicationContext context, RecordStore store, Func<string, bool> fails)
{
    /// <summary>Up to so many sites, a change takes each standing link. That costs little, and saves a hop.</summary>
    private const int MergeDirectSitesMax = 4;

    private readonly long _startedAt = context.Time.GetTimestamp();
    private Dictionary<string, Route>? _routes;
    private bool? _hasOlderSite;

    /// <summary>How a site gets what this one does not send it.</summary>
    /// <param name="Through">The neighbour that passes it on; empty while links are coming up.</param>
    /// <param name="IsKnown">Whether standing links are known to lead there. Otherwise the neighbour may open a link.</param>
    public sealed record Route(string Through, bool IsKnown);

    /// <summary>Whether a site mostly gets each delta from one neighbour.</summary>
    public bool IsTree => store.Remaining.Length > MergeDirectSitesMax && !HasOlderSite;

    private bool HasOlderSite => _hasOlderSite ??= context.Mesh.Sites.Any(site =>
        site is { IsSelf: false, State: SiteState.Up } && !site.Has(PeerFeature.SyncTrees) && store.Remaining.Contains(site.Name));

    private Dictionary<string, Route> Routes => _routes ??= Find();

    /// <summary>Lets the next question look at the links anew.</summary>
    public void Tick() => (_routes, _hasOlderSite) = (null, null);

    /// <summary>The route to a site; null where this site sends to it itself.</summary>
    public Route? To(string site) => Routes.GetValueOrDefault(site);

    /// <summary>Whether a site counts on this one for the changes of another.</summary>
    public bool Passes(string from, string to) => from != to
        && (IsTree || (!HasOlderSite && context.Mesh.Sites.Named(to) is { IsOccasional: false } there && !there.HasLinkWith(from)));

    private Dictionary<string, Route> Find()
    {
        var routes = new Dictionary<string, Route>(StringComparer.Ordinal);
        if (store.Remaining.Length < 3 || HasOlderSite) return routes;

        if (IsTree) context.Mesh.TellUnlinked();
        SiteStatus[] others =
        [
            .. context.Mesh.Sites.WithWorkingDisk().Where(site => !site.IsSelf && store.Remaining.Contains(site.Name) && !fails(site.Name)),
        ];
        var neighbours = others.Where(static site => site is { IsOccasional: false, State: SiteState.Up, Through.Length: 0 })
            .ToDictionary(static site => site.Name, StringComparer.Ordinal);
        var ranked = Ranked(others.Select(static site => site.Name).Append(store.Site));
        var hops = SyncTree.FirstHops(ranked, store.Site, neighbours);
        var opener = ranked.TakeWhile(site => site != store.Site).FirstOrDefault(neighbours.ContainsKey)
            ?? (IsStarting(others) ? "" : null);
        foreach (var site in others.Where(site => site.IsOccasional || IsTree))
        {
            if (hops.TryGetValue(site.Name, out var first) ? first == site.Name : !site.IsOccasional || opener is null) continue;
            routes[site.Name] = new(first ?? opener!, IsKnown: first is not null);
        }

        return routes;
    }

    // All sites know the same of who can be dialled, and such a site has the most links.
    private string[] Ranked(IEnumerable<string> sites) =>
        [.. sites.OrderByDescending(context.Mesh.CanBeDialled).ThenBy(static site => site, StringComparer.Ordinal)];

    private bool IsStarting(SiteStatus[] others) => context.Time.GetElapsedTime(_startedAt).TotalMilliseconds < Bounds.RelayAnswerTimeMaxMs
        && others.Any(static site => site is { IsOccasional: false, State: SiteState.Unknown });
}

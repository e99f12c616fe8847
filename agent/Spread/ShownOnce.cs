using System.Text;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto;

namespace Cheops.Agent.Spread;

/// <summary>
/// Shows each replicant of one page of a joined list once. A replica is left out when another one was shown, or when an earlier site has
/// one and its list is not known to lack it. This site ranks first wherever its elements stand, so that a list has the replica that a
/// read gives. One site that knows the replicant is enough, because it names the ids of all replicas.
/// </summary>
/// <param name="shared">Knows which elements are replicas.</param>
/// <param name="ranked">The sites whose elements are in the list; of several that have a replicant, the first shows it.</param>
/// <param name="lists">The lists that are read for this page.</param>
/// <param name="mayShare">Whether any of the sites may have replicas.</param>
/// <param name="held">The lists that can be looked into before their turn.</param>
/// <param name="here">This site.</param>
internal sealed class ShownOnce(
    SharedElements shared, string[] ranked, IReadOnlyList<SiteList> lists, bool mayShare, HeldLists held, string here)
{
    private readonly HashSet<string> _seen = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _firstSites = new(StringComparer.Ordinal);

    /// <summary>Whether people go on to ask for the elements by name.</summary>
    public bool FindsNamesakes { get; init; }

    /// <summary>The warning that two sites have different elements of one name; null while none was found.</summary>
    public string? OfNamesakes { get; private set; }

    /// <summary>The sites of the element that comes next; null when it is left out.</summary>
    public ValueTask<string?> SitesOfAsync(IListed list) => FindsNamesakes ? new(CompareAsync(list)) : FindSitesAsync(list);

    private async Task<string?> CompareAsync(IListed list)
    {
        if (await FindSitesAsync(list) is not { } sites) return null;
        if (OfNamesakes is not null || shared.PathOf(list) is not { } path) return sites;

        // A page may have one site's elements after another's.
        var name = Encoding.Latin1.GetString(path);
        if (_firstSites.TryGetValue(name, out var first) && first != list.Site)
        {
            OfNamesakes = $"{first} and {list.Site} each have their own {list.Id()}. A read by that name, as of wait or logs, "
                + "reaches only one of them: name one site in the scope";
        }

        if (_firstSites.Count < Bounds.NamesakesComparedMax) _firstSites[name] = list.Site;
        return sites;
    }

    private async ValueTask<string?> FindSitesAsync(IListed list)
    {
        if (!await shared.IsSeenAsync(list)) return null;
        var outliving = await shared.SitesOutlivingAsync(list);
        if (outliving.Contains(list.Site))
        {
            OfNamesakes = $"{list.Site} has a {list.Id()} of its own, which is not the deleted one: the scope {list.Site} reaches it";
            return null;
        }

        if (!mayShare) return list.Site;

        // An id means something only below its parent.
        var item = Encoding.ASCII.GetString(shared.PathOf(list) ?? []).TrimEnd('/');
        var parent = item[..(item.LastIndexOf('/') + 1)];
        if (await shared.ReplicasOfAsync(list) is not { } replicas || !replicas.Sites.Contains(list.Site))
        {
            if (list.Id() is not { } id) return list.Site;
            if (_seen.Contains(Key("covered", list.Site, id))) return null;
            Note(Key("shown", list.Site, id));
            return list.Site;
        }

        foreach (var (at, site) in replicas.Sites.Index())
        {
            if (site == list.Site || outliving.Contains(site)) continue;
            if (_seen.Contains(Key("shown", site, replicas.Ids[at])) || _seen.Contains(Key("replicant", site, replicas.MetaId)))
                return null;
            if (Array.IndexOf(ranked, site) is var rank && (rank < 0 || rank > Array.IndexOf(ranked, list.Site) || WasSeenWhole(site)))
                continue;
            if (site != here) return null;
            var own = await held.ReadAsync(site);
            var found = held.Find(site, shared.PathOf(list, replicas.Ids[at])) ?? held.Find(site, shared.PathOf(list, replicas.MetaId));
            if (found is not null) return null;

            // A site that has deleted its replica has no record of it.
            if (own is { IsReadWhole: true }) continue;
            if (string.CompareOrdinal(site, list.Site) < 0 || await shared.FindAsync(list) is not null) return null;
        }

        Note(Key("replicant", list.Site, replicas.MetaId));
        foreach (var (at, site) in replicas.Sites.Index()) Note(Key(site == list.Site ? "shown" : "covered", site, replicas.Ids[at]));
        return string.Join(',', replicas.Sites.Order(StringComparer.Ordinal));

        string Key(string what, string site, string id) => $"{what} {site} {parent} {id}";
    }

    private void Note(string key)
    {
        if (_seen.Count < Bounds.ListIdsKeptMax) _seen.Add(key);
    }

    private bool WasSeenWhole(string site) =>
        _seen.Count < Bounds.ListIdsKeptMax && lists.Any(list => list.Site == site && list.IsReadWhole);
}

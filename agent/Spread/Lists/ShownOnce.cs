using System.Text;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Lists;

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
/// <remarks>
/// Until a site that lost its data has caught up, its replicas may show twice. Without <c>listsOf</c>, a list whose elements have another
/// path shows each replica (see <see cref="UnmatchedElements"/>), unless the id is a name or a UUID and the two paths are siblings.
/// </remarks>
internal sealed class ShownOnce(
    SharedElements shared, string[] ranked, IReadOnlyList<SiteList> lists, bool mayShare, HeldLists held, string here)
{
    /// <summary>Most elements of a joined list whose names are kept, to warn when another site has one of them too.</summary>
    private const int NamesakesComparedMax = 1_024;

    /// <summary>Most pages of an earlier site that are read to find a replica which it may well lack.</summary>
    private const int PagesSearchedMax = 64;

    private readonly HashSet<string> _seen = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _firstSites = new(StringComparer.Ordinal);

    /// <summary>Whether people go on to ask for the elements by name.</summary>
    public bool FindsNamesakes { get; init; }

    /// <summary>Asks whether this site's service lacks the resource at a path.</summary>
    public required Func<byte[], Task<bool>> IsGoneHereAsync { get; init; }

    /// <summary>Says whether a site lists a replica on another page.</summary>
    public required EarlierLists Earlier { get; init; }

    /// <summary>Most pages of such a site that are read where neither a filter nor a change suggests that it lacks the replica.</summary>
    public int PagesChecked { get; init; }

    /// <summary>Whether the request may choose among the elements, so that only some replicas are listed.</summary>
    public bool MayFilter { get; init; }

    /// <summary>Is told of each element that is shown, and of what stays uncertain.</summary>
    public required ListDoubts Doubts { get; init; }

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
            OfNamesakes = $"{first} and {list.Site} each have their own {list.Id()}. A read by name, such as wait or logs, "
                + "reaches only one of them. Name one site in the scope";
        }

        if (_firstSites.Count < NamesakesComparedMax) _firstSites[name] = list.Site;
        return sites;
    }

    private async ValueTask<string?> FindSitesAsync(IListed list)
    {
        if (!await shared.IsSeenAsync(list)) return null;
        var outliving = await shared.SitesOutlivingAsync(list);
        if (outliving.Contains(list.Site))
        {
            OfNamesakes = $"{list.Site} has its own {list.Id()}, which is not the deleted one. Use the scope {list.Site} to reach it";
            return null;
        }

        if (!mayShare) return await ShowOwnAsync(list);
        var keys = new Keys(EarlierLists.ParentOf(shared.PathOf(list)));
        if (await shared.ReplicasOfAsync(list) is not { } replicas || !replicas.Sites.Contains(list.Site))
            return ShowsUnmarked(list, keys) ? await ShowOwnAsync(list) : null;
        foreach (var (at, site) in replicas.Sites.Index())
        {
            if (site == list.Site || outliving.Contains(site)) continue;
            if (_seen.Contains(keys.Shown(site, replicas.Ids[at])) || _seen.Contains(keys.Replicant(site, replicas.MetaId))) return null;
            if (await IsLeftToAsync(site, list, replicas.Ids[at], replicas.MetaId)) return null;
        }

        NoteShown(list.Site, replicas, keys);
        await Doubts.NoteShownAsync(list, replicas);
        return string.Join(',', replicas.Sites.Order(StringComparer.Ordinal));
    }

    private async ValueTask<string> ShowOwnAsync(IListed list)
    {
        await Doubts.NoteShownAsync(list, null);
        return list.Site;
    }

    // Another site may have named the element as a replica of what it has shown.
    private bool ShowsUnmarked(IListed list, Keys keys)
    {
        if (list.Id() is not { } id) return true;
        if (_seen.Contains(keys.Covered(list.Site, id))) return false;
        Note(keys.Shown(list.Site, id));
        return true;
    }

    // Whether a site of an earlier rank shows the replicant, on this page or another.
    private async ValueTask<bool> IsLeftToAsync(string site, IListed list, string id, string metaId)
    {
        var rank = Array.IndexOf(ranked, site);
        if (rank < 0 || rank > Array.IndexOf(ranked, list.Site) || WasReadToEnd(site)) return false;
        if (site != here) return await IsListedAtAsync(site, list, id, metaId);
        var own = await held.ReadAsync(site);
        if ((held.Find(site, shared.PathOf(list, id)) ?? held.Find(site, shared.PathOf(list, metaId))) is not null) return true;

        // A site that has deleted its replica has no record of it.
        if (own is { IsReadToEnd: true }) return false;

        // The other site has not heard of a new replica here, or this site has lost the record of its removal. Only the service knows.
        var isDisputed = shared.ToldOf(list) is { } told && !told.Sites.Contains(site);
        if (isDisputed && shared.PathOf(list, metaId) is { } path && await IsGoneHereAsync(path)) return false;
        return (string.CompareOrdinal(site, list.Site) < 0 || await shared.FindAsync(list) is not null)
            && await IsListedAtAsync(site, list, id, metaId);
    }

    // What cannot be found out is taken to be so.
    private async ValueTask<bool> IsListedAtAsync(string site, IListed list, string id, string metaId)
    {
        var isChanging = await shared.IsChangingAsync(list);
        var mayLack = isChanging || MayFilter;
        if (!mayLack && PagesChecked == 0) return true;
        var parent = EarlierLists.ParentOf(shared.PathOf(list));
        var isListed = await Earlier.HasAsync(site, parent, id, metaId, mayLack ? PagesSearchedMax : PagesChecked);
        if (isListed is null && mayLack)
            Doubts.Add($"these pages omit any replicant that {site} has and does not list. Ask for larger pages, or name one site");
        if (isListed == false && isChanging && lists.All(one => one.Site != site || !one.IsFromStart))
            Doubts.Add($"a replicant is changing, so an earlier page may have shown it from {site}. List again");
        return isListed != false;
    }

    private void NoteShown(string by, Replicas replicas, Keys keys)
    {
        Note(keys.Replicant(by, replicas.MetaId));
        foreach (var (at, site) in replicas.Sites.Index())
            Note(site == by ? keys.Shown(site, replicas.Ids[at]) : keys.Covered(site, replicas.Ids[at]));
    }

    private void Note(string key)
    {
        if (_seen.Count < Bounds.ListIdsKeptMax) _seen.Add(key);
    }

    private bool WasReadToEnd(string site) =>
        _seen.Count < Bounds.ListIdsKeptMax && lists.Any(list => list.Site == site && list.IsReadToEnd);

    private readonly struct Keys(string parent)
    {
        /// <summary>A site's element that was shown.</summary>
        public string Shown(string site, string id) => $"shown {site} {parent} {id}";

        /// <summary>A site's replica of a replicant that another site has shown.</summary>
        public string Covered(string site, string id) => $"covered {site} {parent} {id}";

        /// <summary>A replicant that a site has shown.</summary>
        public string Replicant(string site, string metaId) => $"replicant {site} {parent} {metaId}";
    }
}

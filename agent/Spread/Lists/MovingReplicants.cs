using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Finds a replicant that a page may show twice because it comes to a site or leaves one. For a moment that site's service has a
/// replica of which no record knows, and which passes for the site's own resource.
/// </summary>
internal sealed class MovingReplicants(SharedElements shared)
{
    private readonly HashSet<(string Site, string Key)> _own = [];
    private readonly List<(string Key, Func<string, bool> MayBeAt)> _changing = [];

    /// <summary>Notes an element that is shown; <paramref name="replicas"/> is null for a site's own.</summary>
    public async ValueTask NoteAsync(IListed list, Replicas? replicas)
    {
        if (_own.Count + _changing.Count >= Bounds.ListIdsKeptMax) return;

        // An id that the service chooses is another at each site.
        var name = list.Id() is { } id && !ListSigns.IsId(id) ? id : ElementKeys.NameOf(list);
        var key = $"{EarlierLists.ParentOf(shared.PathOf(list))} {name}";
        if (replicas is null) _own.Add((list.Site, key));
        else if (await shared.IsChangingAsync(list)) await NoteChangingAsync(list, replicas, key, hasName: name is not null);
    }

    /// <summary>The warning; null for none.</summary>
    public string? WarningFor(string[] sites) =>
        Array.Find(sites, site => _changing.Exists(one => one.MayBeAt(site) && _own.Contains((site, one.Key)))) is { } at
            ? $"a replicant may be coming to {at} or leaving it, so this list may show it twice. List again"
            : null;

    // Without a name any element may be the replica, so only a site that is to have one counts.
    private async ValueTask NoteChangingAsync(IListed list, Replicas replicas, string key, bool hasName)
    {
        var members = hasName ? [] : (await shared.FindAsync(list))?.Sites ?? [];
        _changing.Add((key, site => !replicas.Sites.Contains(site) && (hasName || members.Contains(site))));
    }
}

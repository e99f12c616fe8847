using Cheops.Agent.Replication.Index;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>
/// The operations that are open at this site, by their paths. Each operation of a long backlog asks for those above and below it, and
/// nearly all others are beside it.
/// </summary>
/// <remarks>Results are the operations before an index: path by path, and of each path the newest first.</remarks>
internal sealed class OpenPaths
{
    private static readonly Comparer<(string Service, string Path)> ByPath = Comparer<(string Service, string Path)>.Create(
        static (one, other) => string.CompareOrdinal(one.Service, other.Service) is not 0 and var order
            ? order
            : string.CompareOrdinal(one.Path, other.Path));

    private readonly Dictionary<(long Index, int Part), (ReplicantKey Key, string? ItemPath)> _entered = [];
    private readonly Dictionary<(string Service, string Path), SortedSet<(long Index, int Part)>> _atItem = [];
    private readonly Dictionary<(string Service, string Path), SortedSet<(long Index, int Part)>> _inCollection = [];
    private readonly SortedSet<(string Service, string Path)> _collections = new(ByPath);

    /// <summary>Enters an operation, or moves a create that has got its meta-id.</summary>
    public void Add((long Index, int Part) place, ReplicantKey key)
    {
        if (_entered.TryGetValue(place, out var entered) && entered.Key == key) return;
        Remove(place);
        var itemPath = key.MetaId.Length > 0 ? key.ItemPath() : null;
        _entered[place] = (key, itemPath);
        if (itemPath is not null) AddTo(_atItem, (key.Service, itemPath), place);
        if (AddTo(_inCollection, (key.Service, key.Collection), place)) _collections.Add((key.Service, key.Collection));
    }

    public void Remove((long Index, int Part) place)
    {
        if (!_entered.Remove(place, out var entered)) return;
        var (key, itemPath) = entered;
        if (itemPath is not null) RemoveFrom(_atItem, (key.Service, itemPath), place);
        if (RemoveFrom(_inCollection, (key.Service, key.Collection), place)) _collections.Remove((key.Service, key.Collection));
    }

    /// <summary>Those whose item's path is a key's collection, or lies above that.</summary>
    public IEnumerable<(long Index, int Part)> Above(ReplicantKey key, long before)
    {
        var collection = key.Collection;
        for (var end = collection.Length; end >= 0; end = end == 0 ? -1 : collection.LastIndexOf('/', end - 1))
        {
            foreach (var place in NewestFirst(_atItem.GetValueOrDefault((key.Service, collection[..end])), before)) yield return place;
        }
    }

    /// <summary>Those whose collection is a replicant's path, or lies below that.</summary>
    public IEnumerable<(long Index, int Part)> Below(ReplicantKey key, long before)
    {
        if (key.MetaId.Length == 0) return [];

        // '0' follows '/'.
        var path = key.ItemPath();
        return _collections.GetViewBetween((key.Service, $"{path}/"), (key.Service, $"{path}0"))
            .Where(below => below.Path[path.Length] == '/').Prepend((key.Service, path))
            .SelectMany(collection => NewestFirst(_inCollection.GetValueOrDefault(collection), before));
    }

    private static IEnumerable<(long Index, int Part)> NewestFirst(SortedSet<(long Index, int Part)>? places, long before) =>
        places is not null && places.Min.Index < before ? places.GetViewBetween(places.Min, (before - 1, int.MaxValue)).Reverse() : [];

    // Whether it is the first of its path.
    private static bool AddTo(Dictionary<(string, string), SortedSet<(long, int)>> paths, (string, string) path, (long, int) place)
    {
        if (!paths.TryGetValue(path, out var places)) paths[path] = places = [];
        return places.Add(place) && places.Count == 1;
    }

    // Whether it was the last of its path.
    private static bool RemoveFrom(Dictionary<(string, string), SortedSet<(long, int)>> paths, (string, string) path, (long, int) place) =>
        paths[path] is var places && places.Remove(place) && places.Count == 0 && paths.Remove(path);
}

using Cheops.Agent.Support;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>Keeps a bounded number of watches on the collections that have replicas.</summary>
/// <remarks>
/// Each collection gets its own watch while there are few. Beyond that, the kinds with most containers get one across all containers,
/// whose other events are dropped. Beyond that too, the collections with fewest replicas are left to the lists.
/// </remarks>
internal sealed class CollectionWatches
{
    /// <summary>Most watches at one service. Each is a connection.</summary>
    public const int CountMax = 32;

    /// <summary>A starting service may refuse a watch for a moment, and a role for good.</summary>
    private static readonly Backoff Pauses = new(1_000, 300_000);

    private readonly WatchParts _parts;
    private readonly WorkQueue<CollectionWatch> _running;
    private readonly WorkQueue<ReplicaCollection> _joining;
    private readonly OrderedDictionary<CollectionKey, CollectionWatch> _watches = [];
    private int _planned;

    public CollectionWatches(WatchParts parts)
    {
        _parts = parts;
        _running = parts.Context.NewQueue<CollectionWatch>(static watch => watch.RunAsync(), Pauses, isConcurrent: true);
        _joining = parts.Context.NewQueue<ReplicaCollection>(JoinAsync, Pauses);
    }

    public void Tick()
    {
        if (_planned != _parts.Collections.Changes)
        {
            _planned = _parts.Collections.Changes;
            Apply(_parts.Collections.All.Where(static one => one.Metadata is not null).GroupBy(static one => one.Key.Service)
                .SelectMany(PlanOf).ToList());
        }

        foreach (var watch in _watches.Values)
        {
            foreach (var member in watch.Members) SetWatched(member, watch.IsLive);
        }

        _running.Tick();
        _joining.Tick();
    }

    private sealed record Planned(CollectionKey Key, ReplicaCollection[] Members);

    private static IEnumerable<Planned> PlanOf(IEnumerable<ReplicaCollection> ofService)
    {
        var kinds = ofService.GroupBy(static one => one.Key with { Path = one.Metadata!.AcrossContainers(one.Key.Path) })
            .Select(static kind => new Planned(kind.Key, [.. kind])).OrderByDescending(static kind => kind.Members.Length).ToList();
        var excess = kinds.Sum(static kind => kind.Members.Length) - CountMax;
        var plan = new List<Planned>();
        foreach (var kind in kinds)
        {
            if (excess > 0 && kind.Members.Length > 1) plan.Add(kind);
            else plan.AddRange(kind.Members.Select(static one => new Planned(one.Key, [one])));
            excess -= kind.Members.Length - 1;
        }

        return plan.OrderByDescending(static watch => watch.Members.Sum(static one => one.Count)).Take(CountMax);
    }

    private void Apply(List<Planned> plan)
    {
        foreach (var key in _watches.Keys.Except(plan.Select(static one => one.Key)).ToList())
        {
            _watches.Remove(key, out var ended);
            ended!.Dispose();
            foreach (var member in ended.Members) SetWatched(member, false);
        }

        foreach (var (key, members) in plan)
        {
            if (!_watches.TryGetValue(key, out var watch)) _watches[key] = watch = new(_parts, key) { Members = members };
            foreach (var member in members.Except(watch.Members)) _joining.Add(member);
            watch.Members = members;
        }

        _running.Sync(_watches.Values);
    }

    // The watch has dropped the collection's events until now.
    private async Task<WorkResult> JoinAsync(ReplicaCollection collection)
    {
        await Scheduling.Yield();
        if (_parts.Collections.Find(collection.Key) != collection) return WorkResult.Done;
        var list = await _parts.Lists.CatchUpAsync(collection.Key, [collection], _parts.Context.Closing);
        return list.IsWhole ? WorkResult.Done : WorkResult.Retry;
    }

    private void SetWatched(ReplicaCollection collection, bool isWatched)
    {
        if (collection.IsWatched != isWatched) _parts.Census.Want();
        collection.IsWatched = isWatched;
    }
}

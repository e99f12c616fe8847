using System.Collections.Concurrent;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>Lists each collection that has replicas and no watch, once a minute or as the budget allows.</summary>
internal sealed class ListRounds
{
    /// <summary>A service with no more replicas than these is not listed. The sweep reads them all in a minute.</summary>
    public const int ReplicasMin = 60;

    /// <summary>The least time from the start of a round to that of the next.</summary>
    private const int RoundMinMs = Bounds.SamplePauseMs;

    /// <summary>A collection whose lists are of no use sits out twice as many rounds each time, up to two to this power.</summary>
    private const int DoublingsMax = 6;

    /// <summary>So many changes in one list are never taken for noise.</summary>
    private const int PlausibleChanges = 8;

    private readonly ReplicationContext _context;
    private readonly ReplicaCollections _collections;
    private readonly ReplicaCensus _census;
    private readonly CollectionLists _lists;
    private readonly WorkQueue<string> _queue;
    private readonly ConcurrentDictionary<string, Round> _rounds = new(StringComparer.Ordinal);

    private sealed record Round(long BegunAt, TimeSpan Took);

    public ListRounds(ReplicationContext context, ReplicaCollections collections, ReplicaCensus census, CollectionLists lists)
    {
        _context = context;
        _collections = collections;
        _census = census;
        _lists = lists;
        _queue = context.NewQueue<string>(RunAsync, Backoff.Constant(RoundMinMs), isConcurrent: true);
    }

    /// <summary>The time from one list of a service's collection to the next.</summary>
    public TimeSpan RoundOf(string service) =>
        TimeSpan.FromMilliseconds(Math.Max(RoundMinMs, _rounds.GetValueOrDefault(service)?.Took.TotalMilliseconds ?? 0));

    /// <param name="services">The services that are checked, and up.</param>
    public void Tick(IEnumerable<string> services)
    {
        foreach (var service in services)
        {
            var isPausing = _rounds.TryGetValue(service, out var last)
                && _context.Time.GetElapsedTime(last.BegunAt).TotalMilliseconds < RoundMinMs;
            if (!isPausing && !_queue.IsRunning(service) && _census.CoverageOf(service) is { Replicas: > ReplicasMin }) _queue.Add(service);
        }

        _queue.Tick();
    }

    private async Task<WorkResult> RunAsync(string service)
    {
        await Scheduling.Yield();
        var begunAt = _context.Time.GetTimestamp();
        var allowance = ReadAllowance.For(_census.CoverageOf(service)?.Replicas ?? 0);
        foreach (var collection in _collections.All.Where(one => one.Key.Service == service && !one.IsWatched))
        {
            // A watch begins with a list of its own.
            if (collection is { Metadata: not null, ListedUnixMs: 0, Failures: 0 } && !_rounds.ContainsKey(service)) continue;
            if (collection.SkippedRounds-- > 0) continue;
            var wasListed = collection.IsListed;
            var result = await _lists.ListAsync(collection, allowance);
            if (result.IsUnreachable) break;
            collection.Failures = IsOfUse(result) ? 0 : Math.Min(collection.Failures + 1, DoublingsMax + 1);
            collection.SkippedRounds = (1 << Math.Max(collection.Failures - 1, 0)) - 1;
            if (wasListed != collection.IsListed) _census.Want();
        }

        _rounds[service] = new(begunAt, _context.Time.GetElapsedTime(begunAt));
        return WorkResult.Done;
    }

    // A list in which most replicas are new each time has a clock in its revisions, or is a random sample.
    private static bool IsOfUse(ListResult list) =>
        list is { IsWhole: true, Replicas: > 0 } && list.Changed <= Math.Max(PlausibleChanges, list.Replicas / 2);
}

using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>
/// Clears the way for the operations that this site is to decide. An undecided change before them that is in doubt is given up. One that
/// makes no progress at another site is decided here, as if that site were down.
/// </summary>
/// <remarks>
/// Only the waiting site knows that it waits, and time is the only sign of a service that hangs on writes and responds to probes. An
/// operation that nobody waits for is left alone, however long it takes.
/// </remarks>
internal sealed class StuckOperations
{
    /// <summary>How long an operation may hold up later ones. A site whose response was lost has reported its doubt by then.</summary>
    internal const int HoldUpMaxMs = RequestsInFlight.AbandonedTimeMaxMs + (Bounds.HeartbeatMs / 2);

    // The proposal and the outcome each take up to two, and the wait of the deciding site for its predecessor one.
    private const int RoundTrips = 5;

    // Once an operation has waited HoldUpMaxMs in all, each further obstacle gets a third of that time, or none at a slow disk.
    // The third spares a site that is only busy.
    private const int ShareOfFurtherOnes = 3;

    private readonly GroupRunnerParts _parts;
    private readonly WorkQueue<Obstacle> _queue;
    private Dictionary<OperationId, long> _undecidedSince = [];
    private Dictionary<Obstacle, long> _obstacleSince = [];

    /// <summary>The first undecided operation of a replicant. Under a new claim its time begins anew.</summary>
    private sealed record Obstacle(GroupId Group, OperationId Id, long Claim);

    /// <summary>An obstacle at one tick, with the oldest of this site's undecided operations that it may hold up.</summary>
    private sealed record Sighting(Obstacle Obstacle, OperationView Operation, OperationId? Waiter);

    public StuckOperations(GroupRunnerParts parts)
    {
        _parts = parts;
        _queue = parts.Shared.Context.NewQueue<Obstacle>(ClearAsync, isConcurrent: true);
    }

    private string Site => _parts.Site;

    private ReplicationContext Context => _parts.Shared.Context;

    public void Tick()
    {
        var (found, own) = (new Dictionary<Obstacle, Sighting>(), new List<OperationId>());
        foreach (var runner in _parts.Groups)
        {
            if (runner.Read(state => state.OpenCount > 1 ? ObstaclesIn(runner, state, own) : null) is not [_, ..] all) continue;
            foreach (var sighting in runner.Replicas.MayGiveUp ? all : []) found[sighting.Obstacle] = sighting;
        }

        (_undecidedSince, _obstacleSince) = (Since(own, _undecidedSince), Since(found.Keys, _obstacleSince));
        if (found.Count == 0 && _queue.IsEmpty) return;
        var holdUpMs = Context.TimeoutMs(HoldUpMaxMs, RoundTrips, [.. found.Values.Select(static one => one.Operation.Decider)]);
        _queue.Sync(found.Keys, holdUpMs);
        foreach (var (obstacle, operation, waiter) in found.Values)
        {
            var isOverdue = waiter is { } id && HasLasted(_undecidedSince[id], holdUpMs)
                && (HasLasted(_obstacleSince[obstacle], holdUpMs / ShareOfFurtherOnes)
                    || Context.Mesh.Sites.Named(operation.Decider) is { HasSlowDisk: true });
            if (isOverdue || operation.IsUndecidable || IsKnownSick(operation.Decider, operation.Key.Service)) _queue.Hasten(obstacle);
        }

        _queue.Tick();
    }

    private Dictionary<T, long> Since<T>(IReadOnlyCollection<T> present, Dictionary<T, long> before)
        where T : notnull => present.Count == 0 && before.Count == 0
        ? before
        : present.Distinct().ToDictionary(static key => key, key => before.GetValueOrDefault(key, Context.Time.GetTimestamp()));

    private bool HasLasted(long since, int ms) => Context.Time.GetElapsedTime(since).TotalMilliseconds >= ms;

    // Adds the operations that this site is to decide to 'own'.
    private List<Sighting> ObstaclesIn(GroupRunner runner, GroupState state, List<OperationId> own)
    {
        var undecided = state.UndecidedAt(Site).ToList();
        own.AddRange(undecided.Select(static one => one.Id));
        var waiting = Enumerable.Reverse(undecided).DistinctBy(static one => one.Key)
            .Select(last => state.QueueOf(last.Key).TakeWhile(ahead => ahead != last));
        var ofOthers = runner.Awaited.Select(id => state.TryFind(id, out var awaited) ? state.QueueOf(awaited.Key) : []);
        return
        [
            .. from queue in waiting.Concat(ofOthers)
               let first = queue.FirstOrDefault(one => one.Decision is null || one.IsOpenAt(Site))
               where first is { Decision: null }
               where first.View.IsUndecidable ? first.Kind != OperationKind.Create : first.Decider != Site
               let waiter = undecided.Find(one => one.Index > first.Index && (one.Key == first.Key || one.Kind == OperationKind.Delete))
               select new Sighting(new Obstacle(runner.Founding.Id, first.Id, first.Claim), first.View, waiter?.Id),
        ];
    }

    // The obstacle leaves the queue when a tick no longer finds it.
    private async Task<WorkResult> ClearAsync(Obstacle obstacle)
    {
        var runner = _parts.Groups.Find(obstacle.Group)!;
        var first = runner.Read(state => state.TryFind(obstacle.Id, out var found) && found.Claim == obstacle.Claim ? found.View : null);
        if (first is not { Decision: null }) return WorkResult.Poll;
        if (first.IsUndecidable)
            await runner.Proposer.ProposeAsync(new ResolvedEntry(first.Id, first.Decider, Resolve.GiveUp), _parts.Closing);
        else if (MayTakeOver(first))
            await TakeOverAsync(runner, first);
        return WorkResult.Poll;
    }

    // Two sites must not take a slow operation from each other for ever: the outcome of a replaced site does not count.
    private bool MayTakeOver(OperationView operation)
    {
        var service = operation.Key.Service;
        return !IsKnownSick(Site, service) && _parts.Limiters.Of(service) is { WhyUnreachable: null }
            && (operation.StepAt(Site) == SiteStep.Pending || IsKnownSick(operation.Decider, service))
            && (operation.Kind == OperationKind.Create || _parts.Index.Find(operation.Key)?.LocalIds.ContainsKey(Site) != false);
    }

    // The site's later operations on the replicant would each be stuck in turn.
    private async Task TakeOverAsync(GroupRunner runner, OperationView first)
    {
        var stuck = runner.Read(state => state.QueueOf(first.Key)
            .Where(one => one is { Decision: null, View.IsUndecidable: false } && one.Decider == first.Decider)
            .Select(static one => one.Id).ToList());
        await Task.WhenAll(stuck.ConvertAll(async id =>
        {
            await runner.Proposer.ProposeAsync(new DeciderEntry(id, first.Decider, Site), _parts.Closing);
            _parts.Events.Publish(new DeciderReplaced(id, first.Decider, Site));
        }));
    }

    private bool IsKnownSick(string site, string service) =>
        Context.Mesh.Sites.Named(site) is { State: SiteState.Up } status && !status.IsHealthyFor(service);
}

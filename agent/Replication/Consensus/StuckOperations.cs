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

    private readonly GroupRunnerParts _parts;
    private readonly WorkQueue<Obstacle> _queue;

    /// <summary>The first undecided operation of a replicant. Under a new claim its time begins anew.</summary>
    private sealed record Obstacle(GroupId Group, OperationId Id, long Claim);

    public StuckOperations(GroupRunnerParts parts)
    {
        _parts = parts;
        _queue = parts.Shared.Context.NewQueue<Obstacle>(ClearAsync, isConcurrent: true);
    }

    private string Site => _parts.Site;

    private ReplicationContext Context => _parts.Shared.Context;

    public void Tick()
    {
        var found = new Dictionary<Obstacle, OperationView>();
        foreach (var runner in _parts.Groups)
        {
            if (runner.Read(state => state.OpenCount > 1 ? ObstaclesIn(runner, state) : null) is not [_, ..] all) continue;
            foreach (var (obstacle, operation) in runner.Replicas.MayGiveUp ? all : []) found[obstacle] = operation;
        }

        if (found.Count == 0 && _queue.IsEmpty) return;
        _queue.Sync(found.Keys, Context.TimeoutMs(HoldUpMaxMs, RoundTrips, [.. found.Values.Select(static one => one.Decider)]));
        foreach (var (obstacle, operation) in found)
        {
            if (operation.IsUndecidable || IsKnownSick(operation.Decider, operation.Key.Service)) _queue.Hasten(obstacle);
        }

        _queue.Tick();
    }

    private List<(Obstacle, OperationView)> ObstaclesIn(GroupRunner runner, GroupState state)
    {
        var waiting = state.UndecidedAt(Site).Reverse().DistinctBy(static own => own.Key)
            .Select(own => state.QueueOf(own.Key).TakeWhile(ahead => ahead != own));
        var ofOthers = runner.Awaited.Select(id => state.TryFind(id, out var awaited) ? state.QueueOf(awaited.Key) : []);
        return
        [
            .. from queue in waiting.Concat(ofOthers)
               let first = queue.FirstOrDefault(one => one.Decision is null || one.IsOpenAt(Site))
               where first is { Decision: null }
               where first.View.IsUndecidable ? first.Kind != OperationKind.Create : first.Decider != Site
               select (new Obstacle(runner.Founding.Id, first.Id, first.Claim), first.View),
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

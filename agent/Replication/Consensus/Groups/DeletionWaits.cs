using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Keeps an operation waiting until this site has finished the earlier ones that <see cref="DeletionOrder"/> names.</summary>
/// <remarks>
/// An earlier operation counts while it is undecided, pending or in doubt here. One that has failed here is reported, and
/// later operations pass it, but for <see cref="FailedMoves"/>.
/// A create does not wait for a parent that was made anew after it. A deciding site does not refuse an operation that may have been
/// executed somewhere.
/// An earlier change that can succeed only after the deletion blocks both, until an administrator skips that change.
/// </remarks>
internal sealed class DeletionWaits(GroupRunnerParts parts, GuardedState group, OperationPayloadCache payloads)
{
    // Each with the number of its waiters.
    private readonly Dictionary<OperationId, int> _awaited = [];

    // The operations that wait only because more precede them than are looked at.
    private readonly HashSet<OperationId> _farBehind = [];

    /// <summary>An earlier operation that comes first, or that is taken to since too many lie in between.</summary>
    private sealed record Obstacle(OperationView Operation, bool IsUnexamined);

    /// <summary>The earlier operations that are waited for now. The caller holds the group's lock.</summary>
    public IEnumerable<OperationId> Awaited => _awaited.Keys;

    /// <param name="state">The operation.</param>
    /// <param name="run">Its execution.</param>
    /// <param name="passGate">Passes <see cref="RunGate"/> again, after an earlier change has failed during the wait.</param>
    /// <returns>Null when the operation may be executed. A deciding site's client does not wait for long, and gets a refusal.</returns>
    /// <exception cref="OperationCanceledException">The operation is not due any more.</exception>
    public async Task<ExecutionOutcome?> PassAsync(OperationState state, IExecutionContext run, Func<Task> passGate)
    {
        if (!group.Read(now => Candidates(now, state).Any())) return null;

        var (context, operation) = (parts.Shared.Context, await payloads.ReadAsync(state));
        if (operation.IsDoneAt(parts.Site)) return null;

        var order = new DeletionOrder(context.Decode(operation));
        var mayRefuse = run is { Decides: true, MayBeExecuted: false, Operation.IsTakenOver: false };
        using var patience = context.GroupDeadlineIn(Bounds.DeletionWaitMaxMs, parts.Closing);
        for (Obstacle? obstacle = null; (obstacle = group.Read(now => Find(now, state, order, obstacle))) is { Operation: var earlier };)
        {
            var isLate = patience.Token.IsCancellationRequested;
            if (mayRefuse && (isLate || parts.Limiters.Of(state.Key.Service).WhyUnreachable is not null))
                return DeletionOrder.Refusal(earlier, parts.Site, state.Kind == OperationKind.Create);

            // The usual wait is a round trip, and no trouble: reads and other clients are not to be turned away for it.
            using var pause = context.GroupDeadlineIn(isLate ? Bounds.FollowPauseMaxMs : Bounds.RunPauseMaxMs, parts.Closing);
            await WaitAsync(state.Id, obstacle, pause.Token);
            parts.Closing.ThrowIfCancellationRequested();
            if (!run.IsDue) throw new OperationCanceledException();
            if (pause.Token.IsCancellationRequested) run.ReportWaiting(DeletionOrder.Describe(earlier));
            if (state.Kind != OperationKind.Delete || !HasFailed(earlier.Id)) continue;

            if (!mayRefuse) await passGate();
            else if (await parts.Shared.Runs.OtherGroups.Failed.FindAsync(context.Decode(operation)) is { } move)
                return DeletionOrder.Refusal(move, parts.Site);
        }

        return null;
    }

    private async Task WaitAsync(OperationId waiter, Obstacle obstacle, CancellationToken pause)
    {
        var id = obstacle.Operation.Id;
        lock (group.Gate)
        {
            _awaited[id] = _awaited.GetValueOrDefault(id) + 1;
            if (obstacle.IsUnexamined) _farBehind.Add(waiter);
        }

        await group.WaitAsync(id, now => !now.IsOpenAt(parts.Site), pause).IgnoringErrors();
        lock (group.Gate)
        {
            if (--_awaited[id] == 0) _awaited.Remove(id);
            _farBehind.Remove(waiter);
        }
    }

    private bool HasFailed(OperationId id) =>
        group.Read(now => now.TryFind(id, out var found) && found.StepAt(parts.Site) == SiteStep.Failed);

    private Obstacle? Find(GroupState now, OperationState state, DeletionOrder order, Obstacle? last)
    {
        // What precedes an earlier operation precedes a deletion too. So only the head of a long backlog looks again after each pause.
        if (last is { IsUnexamined: true } && state.Kind == OperationKind.Delete && _farBehind.Contains(last.Operation.Id)
            && now.TryFind(last.Operation.Id, out var awaited) && awaited.IsOpenAt(parts.Site) && !IsBehind(now, awaited, state.Index))
        {
            return last;
        }

        var (at, found) = order.PredecessorsAmong(Candidates(now, state).Index(), one => (one.Item.View, payloads.Find(one.Item.Id)))
            .FirstOrDefault(one => !IsBehind(now, one.Item, state.Index));
        return found is null ? null : new(found.View, IsUnexamined: at >= Bounds.EarlierReadMax);
    }

    private IEnumerable<OperationState> Candidates(GroupState now, OperationState state)
    {
        var deletions = now.OpenBefore(state.Index, state.Key.Service, areDeletions: true);
        return state.Kind == OperationKind.Delete || (state.Kind == OperationKind.Create && KeepsOrder(state))
            ? now.OpenBefore(state.Index, state.Key.Service, areDeletions: false).Concat(deletions)
            : deletions;
    }

    private bool KeepsOrder(OperationState state) =>
        parts.Shared.Context.ResourceOf(state.Key, state.View.Resource) is { KeepsOrder: true };

    // A retried operation is queued behind later ones, which may be waiting for the one at that index.
    private bool IsBehind(GroupState now, OperationState earlier, long index) => now.QueueOf(earlier.Key)
        .TakeWhile(queued => queued != earlier).Any(queued => queued.Index >= index && queued.IsOpenAt(parts.Site));
}

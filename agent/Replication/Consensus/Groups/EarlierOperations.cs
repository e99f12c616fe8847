using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Finds the earlier operation that may be the cause of a service's refusal, and waits until it is done at this site.</summary>
/// <remarks>
/// A refusal counts only if no earlier operation that may have caused it was unfinished here when the request was sent. An operation that
/// waits for long holds up no refusal that has nothing to do with it. A deciding site ignores the operations of unreachable services: its
/// client waits, and nobody knows when such a service is back. The group's lock guards this class too.
/// </remarks>
internal sealed class EarlierOperations(
    GroupRunnerParts parts, GuardedState group, OperationPayloadCache payloads, GroupReplicas replicas, Predicate<OperationId> isRetried)
{
    private readonly HashSet<OperationId> _overtaken = [];
    private readonly Dictionary<Wait, List<TaskCompletionSource>> _waiters = [];

    /// <summary>What a later operation waits for.</summary>
    /// <param name="Id">The earlier operation.</param>
    /// <param name="Decides">Whether this site decides the later one.</param>
    /// <param name="IsForOrder">Whether it waits while the earlier one is in doubt too, as it would in one replicant's queue.</param>
    public readonly record struct Wait(OperationId Id, bool Decides, bool IsForOrder = false);

    /// <summary>The operations that later ones wait for to keep their order. The caller holds the group's lock.</summary>
    public IEnumerable<OperationId> Awaited => _waiters.Keys.Where(static wait => wait.IsForOrder).Select(static wait => wait.Id);

    /// <summary>Whether this site is done with the accepted operations that precede an index.</summary>
    public bool AreDone(long index, bool decides) => group.Read(state => state.IsCaughtUp(index, ServiceFilter(decides)));

    /// <summary>Finds an earlier operation that may explain a refusal.</summary>
    /// <param name="operation">The refused request.</param>
    /// <param name="state">Its progress.</param>
    /// <param name="refusal">The service's response.</param>
    /// <param name="decides">Whether this site is the deciding site.</param>
    /// <param name="doneBefore">The value of <see cref="GroupState.DoneHere"/> when the request was sent.</param>
    /// <returns>The earlier operation, which may be done by now; null when the refusal counts.</returns>
    public async Task<OperationId?> FindCauseAsync(
        DecodedOperation operation, OperationState state, BufferedResponse refusal, bool decides, long doneBefore)
    {
        var candidates = group.Read(now => now.PendingBefore(state.Index, ServiceFilter(decides)).Where(IsInOrder)
            .Concat(now.DoneSince(doneBefore).Where(done => done.Index < state.Index))
            .Select(earlier => new Predecessor(earlier.View, () => payloads.ReadAsync(earlier)))
            .ToList());
        return (await RefusalCauses.FindAsync(parts.Shared.Context, operation, refusal, candidates, Bounds.EarlierReadMax))?.Id;
    }

    /// <summary>Finds an earlier operation that must come first, by <see cref="NestedPaths"/> or before a run; null for none.</summary>
    public Wait? FindNested(OperationView operation, bool decides)
    {
        var (key, context) = (operation.Key, parts.Shared.Context);
        if (!decides && operation.Kind == OperationKind.Create && context.IsOfRun(operation))
            return FindNeeded(operation) is { } needed ? new(needed, decides) : null;
        if (context.ResourceOf(key, operation.Resource) is not { Collection.IsConvention: true }) return null;
        if (!ServiceFilter(decides)(key.Service) || !group.Read(HasOpenBefore)) return null;

        var above = operation.Method == "POST" ? parts.Index.FindAbove(key.Service, Encoding.UTF8.GetBytes(key.Collection)) : null;
        var earlier = group.Read(now =>
            NestedPaths.Overlapping(now, operation, above?.Record?.Key).FirstOrDefault(open => IsInOrder(open) && !TryOvertake(open)));
        return earlier is null ? null : new(earlier.Id, decides, IsForOrder: true);

        bool HasOpenBefore(GroupState now) => now.OpenBefore(operation.Position, key.Service, areDeletions: false).Any()
            || now.OpenBefore(operation.Position, key.Service, areDeletions: true).Any();
    }

    /// <summary>Waits until an operation is done here or, at a deciding site, until its service is unreachable.</summary>
    public Task WaitAsync(Wait wait)
    {
        lock (group.Gate)
        {
            if (IsOver(wait)) return Task.CompletedTask;
            var waiter = GuardedState.NewSignal();
            if (!_waiters.TryGetValue(wait, out var waiters)) _waiters[wait] = waiters = [];
            waiters.Add(waiter);
            return waiter.Task.OrCancelled(parts.Closing);
        }
    }

    /// <summary>Forgets a finished operation. The caller holds the group's lock.</summary>
    /// <remarks>If a later change has overtaken it here, the replica above it may differ from one that had both in order.</remarks>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Forget(OperationView finished)
    {
        if (!_overtaken.Contains(finished.Id)) return;
        if (finished.Decision == Decision.Accepted
            && parts.Index.FindAbove(finished.Key.Service, Encoding.UTF8.GetBytes(finished.Key.Collection))?.Record is { } above)
        {
            parts.Index.Unverified.Add(new(above.Key, above.Group, above.Resource, "", Suspicion.None));
        }

        _overtaken.Remove(finished.Id);
    }

    /// <summary>Wakes the waiters whose wait is over. The caller holds the group's lock.</summary>
    public void WakeWaiters()
    {
        if (_waiters.Count == 0) return;
        foreach (var wait in _waiters.Keys.Where(IsOver).ToArray())
        {
            _waiters.Remove(wait, out var waiters);
            foreach (var waiter in waiters!) waiter.SetResult();
        }
    }

    // A run that starts before its configuration has changed may succeed with the old one, and no refusal would show that.
    private OperationId? FindNeeded(OperationView create)
    {
        var (context, runs, service) = (parts.Shared.Context, parts.Index.Store.Runs, create.Key.Service);
        if (create.After.Length == 0 && !context.IsOfBacklog(create)) return null;
        var (profile, container) = (context.ProfileOf(create.Key), runs.ContainerOf(create.Key, create.Resource));
        return group.Read(now => now.PendingBefore(create.Position, other => other == service)
            .TakeLast(Bounds.NestedEarlierMax)
            .Where(IsInOrder)
            .LastOrDefault(earlier => runs.ContainerOf(earlier.Key, earlier.View.Resource) is { Length: > 0 } other
                ? other == container
                : profile.IsGoverning(earlier.Key) || context.ResourceOf(earlier.Key, earlier.View.Resource).IsContainer())?.Id);
    }

    // A retry puts an operation behind the later ones of its replicant. Whoever waited for it there might wait for itself.
    private bool IsInOrder(OperationState earlier) => !isRetried(earlier.Id) || !group.Now.QueueOf(earlier.Key)
        .TakeWhile(ahead => ahead != earlier)
        .Any(ahead => ahead.Index > earlier.Index && ahead.IsOpenAt(parts.Site));

    private bool IsOver(Wait wait) => !group.Now.TryFind(wait.Id, out var state) || !ServiceFilter(wait.Decides)(state.Key.Service)
        || (wait.IsForOrder ? !state.IsOpenAt(parts.Site) || TryOvertake(state) : state.StepAt(parts.Site) != SiteStep.Pending);

    // A POST without an id may be an action. It stays in doubt like any create, and holds up only the site where it may have run.
    private bool TryOvertake(OperationState earlier)
    {
        if (earlier.View is not { MayBeAction: true, IsUndecidable: true } || earlier.Decider == parts.Site || !replicas.MayGiveUp)
            return false;
        _overtaken.Add(earlier.Id);
        return true;
    }

    private Func<string, bool> ServiceFilter(bool decides) =>
        decides ? service => parts.Limiters.Of(service).WhyUnreachable is null : static _ => true;
}

using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution;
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
internal sealed class EarlierOperations(GroupRunnerParts parts, GuardedState group, OperationPayloadCache payloads)
{
    private readonly Dictionary<(OperationId Id, bool Decides), List<TaskCompletionSource>> _waiters = [];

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
        Operation operation, OperationState state, BufferedResponse refusal, bool decides, long doneBefore)
    {
        var candidates = group.Read(now => now.PendingBefore(state.Index, ServiceFilter(decides))
            .Concat(now.DoneSince(doneBefore).Where(done => done.Index < state.Index))
            .ToArray());
        var dependencies = DependenciesOf(operation);
        if (candidates.FirstOrDefault(earlier => dependencies.MayBeCausedBy(refusal, earlier.View)) is { } named) return named.Id;
        foreach (var earlier in candidates.Take(Bounds.EarlierReadMax))
        {
            if (await IsTiedAsync(dependencies, earlier)) return earlier.Id;
        }

        // In a long backlog, an operation that was not read may be the cause.
        return candidates.Length > Bounds.EarlierReadMax ? candidates[Bounds.EarlierReadMax].Id : null;
    }

    /// <summary>Finds an earlier operation that must come first, by <see cref="NestedPaths"/> or before a run; null for none.</summary>
    public OperationId? FindNested(OperationView operation, bool decides)
    {
        var key = operation.Key;
        if (!decides && operation.Kind == OperationKind.Create && parts.Shared.Context.IsOfRun(operation)) return FindNeeded(operation);
        if (parts.Shared.Context.ResourceOf(key, operation.Resource) is not { Collection.IsConvention: true }) return null;
        var above = operation.Method == "POST" ? parts.Index.FindAbove(key.Service, Encoding.UTF8.GetBytes(key.Collection)) : null;
        var isIncluded = ServiceFilter(decides);
        return group.Read(now => now.PendingBefore(operation.Position, service => service == key.Service && isIncluded(service))
            .Take(Bounds.NestedEarlierMax)
            .Concat(decides && isIncluded(key.Service) ? now.Open.Where(IsUndecided) : [])
            .LastOrDefault(earlier => NestedPaths.MayOverlap(operation, earlier.View, above?.Record?.Key))?.Id);

        // The other sites would execute it first, if it is accepted.
        bool IsUndecided(OperationState earlier) =>
            earlier.Decision is null && earlier.Index < operation.Position && earlier.StepAt(parts.Site) == SiteStep.Pending;
    }

    /// <summary>Waits until an operation is done here or, at a deciding site, until its service is unreachable.</summary>
    public Task WaitAsync(OperationId id, bool decides)
    {
        lock (group.Gate)
        {
            if (IsWaitOver(id, decides)) return Task.CompletedTask;
            var waiter = GuardedState.NewSignal();
            if (!_waiters.TryGetValue((id, decides), out var waiters)) _waiters[(id, decides)] = waiters = [];
            waiters.Add(waiter);
            return waiter.Task.OrCancelled(parts.Closing);
        }
    }

    /// <summary>Wakes the waiters whose wait is over. The caller holds the group's lock.</summary>
    public void WakeWaiters()
    {
        if (_waiters.Count == 0) return;
        foreach (var awaited in _waiters.Keys.Where(awaited => IsWaitOver(awaited.Id, awaited.Decides)).ToArray())
        {
            _waiters.Remove(awaited, out var waiters);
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
            .LastOrDefault(earlier => runs.ContainerOf(earlier.Key, earlier.View.Resource) is { Length: > 0 } other
                ? other == container
                : profile.IsGoverning(earlier.Key) || context.ResourceOf(earlier.Key, earlier.View.Resource).IsContainer())?.Id);
    }

    private async Task<bool> IsTiedAsync(OperationDependencies dependencies, OperationState earlier)
    {
        try
        {
            return dependencies.IsRelatedTo(DependenciesOf(await payloads.ReadAsync(earlier)));
        }
        catch (IOException)
        {
            // The log may have dropped an operation that has finished meanwhile. One more attempt shows whether it was the cause.
            return true;
        }
    }

    private bool IsWaitOver(OperationId id, bool decides) =>
        !group.Now.TryFind(id, out var state) || state.StepAt(parts.Site) != SiteStep.Pending || !ServiceFilter(decides)(state.Key.Service);

    private OperationDependencies DependenciesOf(Operation operation) =>
        new(parts.Shared.Context.ProfileOf(operation.Replicant), operation);

    private Func<string, bool> ServiceFilter(bool decides) =>
        decides ? service => parts.Limiters.Of(service).WhyUnreachable is null : static _ => true;
}

using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>The order of all operations of all sites: one list in memory. It runs on the one thread of simulated time.</summary>
internal sealed class SharedOrder
{
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public List<OrderedOperation> Operations { get; } = [];

    public Dictionary<GroupId, ImmutableArray<string>> Groups { get; } = [];

    public Dictionary<string, ResourceIndex> Indexes { get; } = [];

    public void NotifyChange()
    {
        _changed.SetResult();
        _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    public async Task UntilAsync(Func<bool> condition, CancellationToken cancellation)
    {
        while (!condition()) await _changed.Task.OrCancelled(cancellation);
    }
}

/// <summary>An element of the <see cref="SharedOrder"/>.</summary>
internal sealed class OrderedOperation(GroupId group, Operation request, OperationView view)
{
    public GroupId Group => group;

    public Operation Request => request;

    public OperationView View { get; set; } = view;

    /// <summary>The response of the deciding site's service.</summary>
    public BufferedResponse? Response { get; set; }
}

/// <summary>
/// The least that a protocol must do. The site at which an operation enters decides it, and each site executes the shared list from its
/// beginning, one operation at a time. Nothing is stored, moved or repaired.
/// </summary>
internal sealed class TrivialProtocol(SharedOrder order, ProtocolParts parts) : IOrderedProtocol
{
    private readonly string _site = parts.Context.Site;
    private Task _running = Task.CompletedTask;

    public IEnumerable<ISiteGroup> Groups => order.Groups.Keys.Select(Find).OfType<ISiteGroup>();

    public IEnumerable<IAgentService> Services => [];

    // No client's request may need it.
    public IGroupAdministration Administration => null!;

    public IOrderedGroup? Find(GroupId id) =>
        order.Groups.TryGetValue(id, out var sites) && sites.Contains(_site) ? new Group(order, id, sites) : null;

    public Task<IOrderedGroup> OpenAsync(ImmutableArray<string> sites, CancellationToken cancellation)
    {
        var id = GroupId.Of(sites.AsSpan());
        order.Groups[id] = sites;
        return Task.FromResult(Find(id)!);
    }

    public Task StartAsync()
    {
        order.Indexes[_site] = parts.Index;
        _running = RunAsync(parts.Context.Closing);
        return Task.CompletedTask;
    }

    public Task TickAsync() => Task.CompletedTask;

    public Task CheckpointAsync() => Task.CompletedTask;

    public Task<string?> WaitForRecoveryAsync(string service, ReadOnlyMemory<byte> path, bool isRead) => Task.FromResult<string?>(null);

    public async ValueTask DisposeAsync()
    {
        try
        {
            await _running;
        }
        catch (OperationCanceledException)
        {
            // The site has shut down.
        }
    }

    private async Task RunAsync(CancellationToken closing)
    {
        for (var position = 0; ; position++)
        {
            await order.UntilAsync(() => position < order.Operations.Count, closing);
            var next = order.Operations[position];
            var decides = next.View.Decider == _site;
            await order.UntilAsync(() => decides || next.View.Decision is not null, closing);
            if (next.View.StepAt(_site) != SiteStep.Pending) continue;

            var outcome = await parts.Executor.RunAsync(new Execution(parts, next, decides));
            if (decides) RecordDecision(next, outcome);
            if (!next.View.IsRefused) RecordResult(next, outcome);
            order.NotifyChange();
        }
    }

    private void RecordDecision(OrderedOperation operation, ExecutionOutcome outcome)
    {
        var view = operation.View with { Decision = outcome.Decision };
        if (outcome.MetaId.Length > 0) view = view with { Key = view.Key with { MetaId = outcome.MetaId } };
        if (view.IsRefused) view = view with { Steps = [.. view.Sites.Select(_ => SiteStep.Skipped)] };
        (operation.View, operation.Response) = (view.With(_site, view.StepAt(_site), outcome.Result), outcome.Response);
    }

    private void RecordResult(OrderedOperation operation, ExecutionOutcome outcome)
    {
        var (group, result, isDone) = (operation.Group, outcome.Result, outcome.Kind == OutcomeKind.Done);
        var view = operation.View = operation.View.With(_site, isDone ? SiteStep.Applied : SiteStep.Failed, result);
        if (isDone && view.Kind == OperationKind.Delete) parts.Index.Remove(group, view.Key);
        if (!isDone || view.Kind != OperationKind.Create) return;
        foreach (var index in view.Sites.Select(site => order.Indexes[site]))
        {
            if (view.Decider == _site) index.Create(group, view, _site, result.LocalId, result.Identity);
            else index.AddReplica(group, view, _site, result.LocalId, result.Identity);
        }
    }

    private sealed class Group(SharedOrder order, GroupId id, ImmutableArray<string> sites) : IOrderedGroup
    {
        public GroupId Id => id;

        public ImmutableArray<string> Sites => sites;

        public ImmutableArray<string> RemainingSites => sites;

        public bool IsReady => true;

        public bool HasHistory => true;

        public string? Coordinator => null;

        public int OpenCount => Open(static _ => true).Length;

        public string[] MembersLacking(PeerFeature feature) => [];

        public ImmutableArray<OperationView> History() =>
            [.. order.Operations.Where(operation => operation.Group == id).Select(operation => operation.View)];

        public ImmutableArray<OperationView> Open(Func<OperationView, bool> filter) =>
            [.. History().Where(view => (!view.IsFinished || view.IsDiverged) && filter(view))];

        public List<ReplicantKey> OpenKeys() => [.. Open(static _ => true).Select(static view => view.Key)];

        public ReplicantBacklog BacklogOf(ReplicantKey key) => new(Open(view => view.Key == key && !view.IsFinished), []);

        public OperationView? Find(OperationId operation) => History().FirstOrDefault(view => view.Id == operation);

        public string? WhyWaiting(OperationId operation) => null;

        public Task<Operation?> ReadRequestAsync(OperationId operation) =>
            Task.FromResult(order.Operations.FirstOrDefault(one => one.View.Id == operation)?.Request);

        public async Task<Submission> SubmitAsync(DecodedOperation operation, Reissue? reissue, CancellationToken cancellation)
        {
            var ordered = new OrderedOperation(id, operation, new(operation, order.Operations.Count + 1, operation.Origin, sites));
            order.Operations.Add(ordered);
            order.NotifyChange();
            await order.UntilAsync(() => ordered.View.Decision is not null, cancellation);
            return new Submission(this, ordered.View, ordered.Response);
        }

        public async Task<OperationView> WaitAsync(OperationView operation, Func<OperationView, bool> until, CancellationToken cancellation)
        {
            await order.UntilAsync(() => until(Find(operation.Id)!), cancellation).IgnoringErrors();
            return Find(operation.Id)!;
        }

        public Task BarrierAsync(CancellationToken cancellation) => Task.CompletedTask;

        public Task<ReplicaHold> HoldAsync(ReplicantKey key, CancellationToken cancellation) =>
            Task.FromResult(new ReplicaHold { WhyUnfit = WhyUnfit(key, "") });

        public string WhyUnfit(ReplicantKey key, string site) => "this protocol keeps no track of replicas";

        public Task AdoptAsync(ReplicantRecord record, ImmutableArray<Operation> copies, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public Task<ImmutableArray<(string Site, string Reason)>> ReadmitAsync(CancellationToken cancellation) =>
            Task.FromResult(ImmutableArray<(string, string)>.Empty);

        public Task ReportLapseAsync(Operation read, ServiceResult found, CancellationToken cancellation) =>
            throw new NotSupportedException();

        public Task ResolveAsync(OperationResolution resolution, CancellationToken cancellation) => throw new NotSupportedException();

        public Task<bool> TryResolveWaitingAsync(OperationResolution resolution, CancellationToken cancellation) =>
            throw new NotSupportedException();
    }

    // A site executes one operation at a time, so none has a predecessor left.
    private sealed class Execution(ProtocolParts parts, OrderedOperation ordered, bool decides) : IExecutionContext
    {
        public OperationView Operation => ordered.View;

        public bool Decides => decides;

        public bool MayBeExecuted => false;

        public bool IsDue => true;

        public bool ArePredecessorsDone => true;

        public bool IsDeletionQueued => false;

        public bool IsSupersededByDeletion => false;

        public Task<ExecutionJob> NextAttemptAsync()
        {
            var replicant = Operation.Key.MetaId.Length > 0 ? parts.Index.Find(ordered.Group, Operation.Key) : null;
            var request = parts.Context.Decode(ordered.Request);
            return Task.FromResult(new ExecutionJob(ordered.Group, request, Operation, replicant, decides, MayBeExecuted));
        }

        public Task<bool> IsBlockedByPredecessorAsync(DecodedOperation operation, BufferedResponse refusal) => Task.FromResult(false);

        public bool IsBehindNestedOperation() => false;

        public Task WaitForPredecessorAsync() => Task.CompletedTask;

        public Task<IReadOnlyList<Operation>> ReadSuccessorsAsync() => Task.FromResult<IReadOnlyList<Operation>>([]);

        public void OnRetry()
        {
        }

        public void ReportWaiting(string reason)
        {
        }

        public void RememberIdentity(ReplicantRecord replicant, string identity) =>
            parts.Index.RememberIdentity(replicant.Group, replicant.Key, replicant.CreatedBy, identity);
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.Moves;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>A Raft group as the layers above the protocol use it.</summary>
/// <remarks>Views are taken under the group's lock, and no state object leaves.</remarks>
internal sealed class RaftGroup(
    string self, GroupRunner runner, MoveRpc moves, SiteReturns returns, FormerGroups former, Func<GroupRunner, RaftGroup> groupOf)
    : IOrderedGroup
{
    /// <inheritdoc/>
    public GroupId Id { get; } = runner.Founding.Id;

    /// <inheritdoc/>
    public ImmutableArray<string> Sites { get; } = runner.Founding.Sites;

    /// <inheritdoc/>
    /// <remarks>A removed site does not get the entry that records its removal, and knows of it from the roster alone.</remarks>
    public ImmutableArray<string> RemainingSites =>
        runner.Read(state => Sites.RemoveRange(state.Removed.Keys)) is var sites && runner.Group?.Removed.Contains(self) == true
            ? sites.Remove(self)
            : sites;

    /// <inheritdoc/>
    public bool IsReady => runner.Group is not null;

    /// <inheritdoc/>
    public IChangeLog Log => field ??= new RaftChangeLog(self, this, runner);

    /// <inheritdoc/>
    public bool HasHistory => runner.Position > 0;

    /// <inheritdoc/>
    public string? Coordinator => runner.Group?.Status.Leader;

    /// <inheritdoc/>
    public string Dispute => runner.Group?.Status.Dispute ?? "";

    /// <inheritdoc/>
    public int OpenCount => runner.Read(static state => state.OpenCount);

    /// <inheritdoc/>
    public string[] MembersLacking(PeerFeature feature) => runner.Replicas.MembersLacking(feature);

    /// <inheritdoc/>
    public ReplicantBacklog BacklogOf(ReplicantKey key)
    {
        // A lapse that follows its replicant is recorded here before it ends there, so this order misses none.
        var failedBefore = former.FailedOf(runner, key);
        return runner.Read(state => new ReplicantBacklog(ViewsOf(state.QueueOf(key)), state.MoveOf(key)?.To ?? [])
        {
            Failed = failedBefore.AddRange(ViewsOf(state.FailedOf(key))),
            HasLeft = state.LastMarkOf(key) is { Kind: MoveMarkKind.Closed } && moves.EndedMergeable(state, key) is null,
        });
    }

    /// <inheritdoc/>
    public bool AreFormerGroupsDone(ReplicantKey key) => former.AreDone(runner, key);

    /// <inheritdoc/>
    public OperationView? Find(OperationId id) => runner.Read(state => state.TryFind(id, out var operation) ? operation.View : null);

    /// <inheritdoc/>
    public ImmutableArray<OperationView> Open(Func<OperationView, bool> filter) =>
        runner.Read(state => ViewsOf(state.Open.Where(operation => filter(operation.View))));

    /// <inheritdoc/>
    public ImmutableArray<OperationView> OpenOf(ReplicantKey key) => runner.Read(state => ViewsOf(state.OpenOf(key)));

    /// <inheritdoc/>
    public ImmutableArray<OperationView> Diverged() => runner.Read(static state => ViewsOf(state.Failed));

    /// <inheritdoc/>
    public List<ReplicantKey> OpenKeys() => runner.Read(static state => state.OpenKeys());

    /// <inheritdoc/>
    public ImmutableArray<OperationView> History() => runner.Read(static state => ViewsOf(state.RecentlyFinished.Concat(state.Open)));

    /// <inheritdoc/>
    public ImmutableArray<OperationView> HistoryOf(ReplicantKey key) =>
        runner.Read(state => ViewsOf(state.FinishedOf(key).Concat(state.OpenOf(key))));

    /// <inheritdoc/>
    public string? WhyWaiting(OperationId id) => StateOf(id) is { } operation ? runner.WhyWaiting(operation) : null;

    /// <inheritdoc/>
    public async Task<Operation?> ReadRequestAsync(OperationId id) =>
        StateOf(id) is { } state ? await runner.Payloads.TryReadAsync(state) : null;

    /// <inheritdoc/>
    public async Task<Submission> SubmitAsync(DecodedOperation operation, Reissue? reissue, CancellationToken cancellation)
    {
        var options = operation.Options;
        for (var current = runner; ;)
        {
            var (state, response) = await current.Proposer.SubmitAsync(operation, cancellation, options);
            if (state.Decision != Decision.Moved || reissue is null)
                return new(groupOf(current), current.Read(_ => state.View), response);
            current = await moves.FollowAsync(current, operation, cancellation);
            operation = await reissue(current.Founding.Sites);
        }
    }

    /// <inheritdoc/>
    public async Task<OperationView> WaitAsync(OperationView operation, Func<OperationView, bool> until, CancellationToken cancellation)
    {
        if (StateOf(operation.Id) is not { } state) return operation;
        try
        {
            // A snapshot may replace the state object meanwhile.
            state = await runner.WaitAsync(operation.Id, now => until((state = now).View), cancellation);
        }
        catch (Exception e) when (e is OperationCanceledException or GroupException)
        {
            // The time is over, or the operation has finished and is forgotten. Its state object has the latest view either way.
        }

        return runner.Read(_ => state.View);
    }

    /// <inheritdoc/>
    public async Task BarrierAsync(CancellationToken cancellation) => await runner.Group!.BarrierAsync(cancellation);

    /// <inheritdoc/>
    public async Task<bool> HasAllOfAsync(string site, CancellationToken cancellation)
    {
        // In a new mesh, a report may name the group for which a client waits at its founder.
        if (runner.Group!.Status.AwaitsFounder) return false;
        await BarrierAsync(cancellation);
        return true;
    }

    /// <inheritdoc/>
    public Task<ReplicaHold> HoldAsync(ReplicantKey key, CancellationToken cancellation) => runner.HoldAsync(key, cancellation);

    /// <inheritdoc/>
    /// <remarks>Beside an earlier release the other sites are not told, and go on warning.</remarks>
    public Task ConfirmAsync(ReplicantKey key, string identity, bool isShared, CancellationToken cancellation) =>
        isShared && MembersLacking(PeerFeature.Waits).Length == 0
            ? runner.Proposer.ProposeAsync(new ConfirmedEntry(key, self, identity), cancellation)
            : Task.CompletedTask;

    public string? WhyUnfit(ReplicantKey key, string site) => runner.Replicas.WhyUnfit(key, site);

    public async Task AdoptAsync(ReplicantRecord record, ImmutableArray<Operation> copies, CancellationToken cancellation)
    {
        if (runner.Read(state => moves.EndedMergeable(state, record.Key)) is { } left)
            await runner.Proposer.ProposeAsync(new FreedEntry(left.Move, record.Key), cancellation);
        await runner.Proposer.ProposeAsync(new AdoptedEntry(record, copies), cancellation);
    }

    /// <inheritdoc/>
    public Task<ImmutableArray<(string Site, string Reason)>> ReadmitAsync(CancellationToken cancellation) =>
        returns.ReadmitAsync(runner, cancellation);

    /// <inheritdoc/>
    public Task ReportLapseAsync(Operation read, ServiceResult found, CancellationToken cancellation) =>
        runner.Proposer.ReportLapseAsync(read, found, cancellation);

    /// <inheritdoc/>
    public Task ResolveAsync(OperationResolution resolution, CancellationToken cancellation) =>
        former.Holding(runner, resolution.Id).Proposer.ResolveAsync(resolution, cancellation);

    /// <inheritdoc/>
    public Task<bool> TryResolveWaitingAsync(OperationResolution resolution, CancellationToken cancellation) =>
        runner.Proposer.TryResolveWaitingAsync(resolution, cancellation);

    private OperationState? StateOf(OperationId id) => runner.Read(state => state.TryFind(id, out var operation) ? operation : null);

    private static ImmutableArray<OperationView> ViewsOf(IEnumerable<OperationState> states) =>
        [.. states.Select(static state => state.View)];
}

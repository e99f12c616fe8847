using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>What the executor sees of one attempt. The step that makes it holds the replica's turn, so the operation stays due.</summary>
internal sealed class MergeExecution(StepParts parts, RecordSlot slot, ExecutionJob job) : IExecutionContext
{
    /// <summary>Says whether a refusal may come of another replicant's earlier change; null where none is waited for.</summary>
    public Func<BufferedResponse, Task<bool>>? IsBlockedAsync { get; init; }

    public OperationView Operation => job.View;

    public bool Decides => job.Decides;

    public bool MayBeExecuted => job.MayBeExecuted;

    public bool IsDue => true;

    public bool ArePredecessorsDone => IsBlockedAsync is null;

    public bool IsDeletionQueued => IsSupersededByDeletion;

    public bool IsSupersededByDeletion => job is { Operation.Kind: not OperationKind.Delete, Replicant.IsTerminating: false }
        && parts.Store.Read(() => slot.Record.Base) is null;

    public Task<ExecutionJob> NextAttemptAsync() => Task.FromResult(job);

    public Task<bool> IsBlockedByPredecessorAsync(DecodedOperation operation, BufferedResponse refusal) =>
        IsBlockedAsync?.Invoke(refusal) ?? Task.FromResult(false);

    public bool IsBehindNestedOperation() => false;

    public Task WaitForPredecessorAsync() => Task.CompletedTask;

    public Task<IReadOnlyList<Operation>> ReadSuccessorsAsync() => Task.FromResult(parts.Store.Read<IReadOnlyList<Operation>>(() =>
    [
        .. slot.Record.Chains.SelectMany(static chain => chain.TakeLast(Bounds.MergeReplacedKept).Reverse())
            .Select(static change => change.Request).OfType<Operation>(),
    ]));

    public void OnRetry()
    {
    }

    public void ReportWaiting(string reason)
    {
        if (!Decides) slot.Waiting = reason;
    }

    public void RememberIdentity(ReplicantRecord replicant, string identity) =>
        parts.Store.Edit(slot.Key, edit => edit.Retie(null, identity));
}

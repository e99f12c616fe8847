using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Enter;

/// <summary>Holds a write while its replicant is handed over, and gives it the operator and sites that the replicant has then.</summary>
internal sealed class AwaitHandover(ReplicationContext context, ResourceIndex index, OperatorPolicies policies, OperationCapture capture)
    : IWriteStep
{
    /// <summary>How long a write waits for the end of its replicant's handover, in milliseconds.</summary>
    private const int HandoverWriteWaitMaxMs = 10_000;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var planned = write.Replicant ?? write.Owner ?? Above(write);
        var key = planned?.Key ?? write.Operation.Replicant;
        if (key.MetaId.Length == 0) return null;
        write.HoldPass(await EnterAsync(key));

        // The plan is older than the pass.
        if (index.Handovers.Changes != 0 && planned is not null) await FollowAsync(write, planned);
        return null;
    }

    private async ValueTask<IDisposable> EnterAsync(ReplicantKey key)
    {
        var gate = index.Handovers;
        while (true)
        {
            if (gate.TryEnter(key) is { } pass) return pass;
            if (gate.Find(key) is not { } open) continue;
            using var deadline = context.GroupDeadlineIn(HandoverWriteWaitMaxMs, context.Closing);
            await open.Ended.Task.OrCancelled(deadline.Token).IgnoringErrors();
            if (open.Ended.Task.IsCompleted) continue;
            throw new GroupException(
                GroupError.NotFounded,
                $"the operator or the sites of {key.MetaId} are being changed. Nothing was done: retry later. "
                + $"'cheops operations' shows what move {open.Handover.Id} waits for");
        }
    }

    private async ValueTask FollowAsync(WriteContext write, ReplicantRecord planned)
    {
        var key = planned.Key;
        var movesByHandover = policies.Of((ReplicationOperator)planned.Operator).Protocol.Traits.MovesByHandover;
        if (index.Find(key) is not { } now)
        {
            if (movesByHandover && index.Kept.Find(key)?.CreatedBy == planned.CreatedBy)
                throw new ReplicantMovedException($"{context.Site} has just stopped being a site of {key.MetaId}. Nothing was done");
            return;
        }

        // Groups that move a replicant among themselves pass its writes on too.
        if (now.Operator == planned.Operator && (now.Group == planned.Group || !movesByHandover)) return;
        var moved = index.ToReplicant(now);
        if (write.Replicant is not null) write.Follow(moved, context.Site);
        else if (write.Owner is null && !moved.Sites.SequenceEqual(write.Sites))
            throw new ReplicantMovedException($"{key.MetaId} is at {string.Join(" & ", moved.Sites)} now. Nothing was done");
        write.Place(write.Source, moved.Sites, policies.Of(moved.Operator), context.Site);
        await capture.ReissueAsync(write, moved.Sites);
    }

    // A POST that no profile describes may be an action on the replicant above it.
    private ReplicantRecord? Above(WriteContext write) =>
        write is { Operation.Replicant.MetaId: "", Shape.Resource.Collection.IsConvention: true }
            ? index.FindAbove(write.Request.Service, write.Request.Exchange.Path)?.Record
            : null;
}

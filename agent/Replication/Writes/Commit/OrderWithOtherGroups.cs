using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Commit;

/// <summary>
/// Has a deletion wait for the changes of other groups and fleets that this site has left, and records those that its other sites have
/// left. Any other write only keeps behind a deletion that waits here.
/// </summary>
internal sealed class OrderWithOtherGroups(string site, OriginOrder order, CrossGroupWaits waits) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsDeletion || waits.HoldsDeletions;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var group = write.Policy.HasUnlistedSites ? null : write.Group;
        if (!write.Operation.IsDoneAt(site) && await AwaitAsync(write, group, [write.Operation]) is { } refusal) return refusal;
        if (!write.IsDeletion) return null;

        var marks = await order.MarkAsync(OwnLog(write, group), write.Operation, group?.RemainingSites);
        if (marks.Count == 0) return null;

        var marked = write.Operation.Following(marks.Select(static one => one.Mark));
        var sizeMax = group is null ? DeletionNote.MarksLengthMax : Bounds.HeadSizeMax;
        if (marked.ExceededLimit() is null && marked.Headers.Length - write.Operation.Headers.Length <= sizeMax) write.Operation = marked;
        else write.Warn("too many groups have unfinished changes, so a site that lacks one of them may execute the deletion first");
        write.EarlierElsewhere = [.. marks.SelectMany(static one => one.Changes.Select(change => (one.Mark.Log, change.Id)))];
        return null;
    }

    /// <summary>Waits until this site has executed the changes outside a group that come before some requests.</summary>
    /// <returns>The client's refusal; null when the requests may be sent.</returns>
    public async Task<WriteOutcome?> AwaitAsync(WriteContext write, ISiteGroup? group, IReadOnlyList<DecodedOperation> requests)
    {
        var (waitMs, awaitsOtherSites) = (group?.DeletionWaitMs ?? Bounds.DeletionWaitMaxMs, group?.Traits.NeedsMajority != false);
        if (await order.AwaitAsync(OwnLog(write, group), requests, waitMs, awaitsOtherSites) is not var (left, isIgnored)) return null;
        if (!isIgnored)
            return ReplicationProblems.NotExecuted(write.Operation.Id, DeletionOrder.Refusal(left, site, write.IsDeletion).Result);

        write.Warn(
            $"an earlier change of the fleet {left.Fleet} has not been rolled out to {site}. If the service has deleted that resource too, "
            + "the fleet creates it again");
        return null;
    }

    private static GroupId OwnLog(WriteContext write, ISiteGroup? group) => group?.Id ?? write.Replicant?.Group ?? default;
}

using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>Protects a resource of this site's own that has the name of a replicant of which the site has no replica.</summary>
internal sealed class OwnResources(ReplicationContext context, ReplicaReader reader, RepairExecutor repairs)
{
    /// <summary>Whether this site has a resource under an operation's name; null when its service does not say.</summary>
    public async Task<bool?> ExistsAsync(DecodedOperation operation) =>
        (await reader.GetAsync(operation, operation.Replicant.ItemPath(), ReadOptions.Outline, context.Closing)).Response?.Status switch
        {
            200 => true,
            404 or 410 => false,
            _ => null,
        };

    /// <summary>Why this site, which has no replica, does not decide an operation. Null for a create of an equal replica.</summary>
    /// <param name="record">The replicant; null when none has the name any more.</param>
    public async Task<Problem?> WhyNotDecidedAsync(DecodedOperation operation, ReplicantRecord? record)
    {
        var (site, key) = (context.Site, operation.Replicant);
        var holders = HoldersOf(record);
        if (holders.Length > 0 && await ExistsAsync(operation) is not false and var exists)
        {
            var own = exists == true
                ? "has a resource of its own with that name"
                : "may have a resource of its own with that name";
            var advice = context.ResourceOf(operation)?.WhyNeverCopied is { Length: > 0 } reason
                ? $"The replicant cannot be copied: {reason}"
                : $"To have the replicant at {site} too, rename the local resource, then run {key.Advice("add-site", site)} at {holders}";
            return ReplicationProblems.NoReplicaHere(
                $"{site} has no replica of {key}, and {own}. To change the local resource, leave the scope out. {advice}");
        }

        if (record is not null && operation is { Kind: OperationKind.Create, Method: "POST" })
            return await repairs.WhyNotEqualAsync(operation, record.LocalIds.Keys);
        return ReplicaLost(key, record);
    }

    /// <summary>The error for a write that another site has to decide.</summary>
    public Problem ReplicaLost(ReplicantKey key, ReplicantRecord? record) => ReplicationProblems.ReplicaLost(
        $"the replica of {key} at {context.Site} has just been found missing. Nothing was done at any site: retry the request"
        + (HoldersOf(record) is { Length: > 0 } holders ? $", and {holders} will decide it" : ""));

    private static string HoldersOf(ReplicantRecord? record) => record is null ? "" : string.Join(" or ", record.LocalIds.Keys);
}

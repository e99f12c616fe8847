using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Forgets replicants whose replicas have ended at all sites without an operation: with an owner or a container, or by expiry.
/// </summary>
internal sealed class GoneReplicants(GroupRegistry groups, ResourceIndex index, ReplicaChecks checks)
{
    /// <summary>Forgets a replicant if a check has found that no site has a replica. False when it stays.</summary>
    public async Task<bool> TryForgetAsync(ReplicantRecord record, ImmutableArray<ReplicaCheck> found, CancellationToken cancellation)
    {
        if (groups.Find(record.Group) is not { } group || !AreAllGone(group, found)) return false;
        if (group.MembersLacking(PeerFeature.Forgetting).Length > 0) return false;
        try
        {
            // The check may be a minute old, and another site may have ordered a create that this one has not heard of.
            await group.BarrierAsync(cancellation);
            if (index.Find(record.Group, record.Key) is not { } current) return true;
            if (await checks.CheckAsync([current], cancellation) is not { Results: [var again] }) return false;
            if (!AreAllGone(group, again.Sites)) return false;
            if (!group.BacklogOf(record.Key).IsSettled) return false;
            await RepairExecutor.ForgetAsync(group, current, cancellation);
            return index.Find(record.Group, record.Key) is null;
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException)
        {
            return false;
        }
    }

    private static bool AreAllGone(ISiteGroup group, ImmutableArray<ReplicaCheck> found) =>
        found.All(check => check.IsGone || !group.RemainingSites.Contains(check.Site));
}

using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Sites;

/// <summary>Refuses a new replicant, before its group is founded, while one of its sites has not said that it knows the operator.</summary>
internal sealed class RequireOperator(ReplicationContext context, PeerVersions versions) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { Policy.Needs: not null, Replicant: null };

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        await context.Mesh.ReachAllAsync(
            write.Sites.RemoveAll(site => PeerFeatures.Includes(versions.Of(site), write.Policy.Needs!.Value)));

        // A site that only hands the write on need not have heard all of them.
        var handsOn = !write.Sites.Contains(context.Site);
        var old = write.Sites.RemoveAll(site => site == context.Site
            || PeerFeatures.Includes(versions.Of(site), write.Policy.Needs!.Value) || (handsOn && versions.Of(site) == 0));
        return old.IsEmpty ? null : ReplicationProblems.UpgradeFirst(ReplicationProblems.LacksOperator(old, write.Policy.Operator));
    }
}

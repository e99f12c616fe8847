using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.DryRun;

namespace Cheops.Agent.Replication.Strong;

/// <summary>Gives a current replica to a write that this site's service alone gets, such as a dry run.</summary>
internal sealed class HoldForDryRun(CurrentReplicas replicas) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.Replicant is not null && (write.IsSiteLocal || RouteDryRun.IsForAllSites(write));

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var hold = await replicas.HoldAsync(write.Replicant!.Key, write.Sites);
        write.HoldReplica(hold);
        return hold.WhyUnfit is { } reason ? ReplicationProblems.NotCurrent(reason) : null;
    }
}

using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Route;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>
/// Goes on with a write whose path has turned out to name no replica here. Without a scope, a client of this site means whatever the site
/// has under that name.
/// </summary>
internal sealed class ChangeOwnResource(string site, ResourceIndex index, OwnResources own) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsPlanned && write.FoundNoReplicaAt(site);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var record = index.Find(write.Operation.Replicant);
        if (write.IsForwardedWithoutScope) return own.ReplicaLost(write.Operation.Replicant, record);
        return write.NamesSites ? await own.WhyNotDecidedAsync(write.Operation, record) : new WriteOutcome.RunLocally(write.Replicant);
    }
}

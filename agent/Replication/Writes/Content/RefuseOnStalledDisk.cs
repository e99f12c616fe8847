using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Writes.Content;

/// <summary>Refuses a write that this site would have to record while its disk hangs. A full or failed disk refuses by itself.</summary>
internal sealed class RefuseOnStalledDisk(ReplicationContext context) : IWriteStep
{
    // What the service has executed already must still be offered to the group.
    public bool AppliesTo(WriteContext write) => context.Disk.State == DiskState.Stalled && write.EarlyResponse is null;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(ReplicationProblems.DiskStalled(context.Site));
}

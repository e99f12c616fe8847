using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Refuses uploads and verbatim resources, which cannot be merged.</summary>
internal sealed class RefuseVerbatim : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.Request.Exchange.ResourceMatchIn(write.Request.Profile).Resource is { IsVerbatim: true } or { Upload: not null };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        new(ReplicationProblems.NotReplicable("a resource that is stored byte for byte cannot be merged: replicate it with '&'"));
}

using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>Hands a write to one of its sites when this site is none of them.</summary>
internal sealed class ForwardToMember(ReplicationContext context) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => !write.Sites.Contains(context.Site);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        // A client that prunes deletes what a list shows with another identity than its change did, and lists show the first site's.
        var (sites, mayPrune) = (context.Mesh.Sites, write.Request.Profile.Apply?.IsBy(write.Request.Exchange.Request) == true);
        return new(new WriteOutcome.Forward((mayPrune ? sites.WithWorkingDisk().FirstThere(write.Sites) : null)
            ?? sites.NearestWritable(write.Sites, write.Request.Service)));
    }
}

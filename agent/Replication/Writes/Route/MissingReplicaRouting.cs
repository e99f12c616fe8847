using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>
/// Forwards a write to a site that has a replica when this site has none, as after somebody deleted it past the agent. If this site has a
/// resource of its own under the name, the write stays, and <c>CheckReplica</c> refuses it.
/// </summary>
internal sealed class MissingReplicaRouting(
    ReplicationContext context, ResourceIndex index, OperationFactory operations, SealedCredentials credentials, OwnResources own)
    : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.NamesItem;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var request = write.Request;
        if (index.FindMissingHere(request.Service, request.Exchange.ResourcePath, write.Sites) is not { } record) return null;
        var reader = operations.Read(Principal.ClientOf(request, [context.Site], credentials), record);
        if (await own.ExistsAsync(reader) != false) return null;
        var holder = context.Mesh.Sites.NearestWritable(record.LocalIds.Keys, request.Service);

        // A holder that waits for the sites repairs the replica, or warns of it.
        if (write.Policy.ReplicaWaitMs is null && request.Exchange.Request.Method != HttpMethod.Delete)
            write.Warn(record.Key.StaysMissing(context.Site, holder));
        return new WriteOutcome.Forward(holder);
    }
}

using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>
/// Keeps a write at this site when each user has names of their own, as for key pairs, and the replicant is another user's. A read as the
/// client shows that: it finds another resource than the replica, or none.
/// </summary>
internal sealed class OtherUsersResource(ReplicationContext context, ReplicaReader reader) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if (write.Replicant is not { } record || !record.LocalIds.TryGetValue(context.Site, out var localId)) return null;
        var item = (await reader.GetAsync(write.Operation, record.Key.ItemPath(localId), ReadOptions.Outline, context.Closing)).Response;
        var known = record.Identities.GetValueOrDefault(context.Site, "");
        var isOthers = item?.Status == 404
            || (item?.Status == 200 && ResourceIdentity.AreSame(known, ResourceIdentity.Of(write.Shape.Resource, item.Body.Span)) == false);
        return isOthers ? new WriteOutcome.RunLocally(record) : null;
    }
}

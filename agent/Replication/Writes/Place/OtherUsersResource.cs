using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Place;

/// <summary>
/// Keeps a write at this site when each user has names of their own, as for key pairs, and the replicant is another user's. A read as the
/// client shows that: it finds another resource than the replica, or none. A name has one replicant, so a second is refused.
/// </summary>
internal sealed class OtherUsersResource(ReplicationContext context, ResourceIndex index, LocalInstance instance) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Shape.Resource.IsOfUser;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var isNew = write is { Replicant: null, IsPlanned: true, Operation: { Kind: OperationKind.Create, Replicant.MetaId.Length: > 0 } };
        var record = isNew ? index.Find(write.Operation.Replicant) : write.Replicant;
        if (record is null || !record.LocalIds.TryGetValue(context.Site, out var localId)) return null;
        var path = record.Key.ItemPath(localId);
        var item = (await instance.Reader.GetAsync(write.Operation, path, ReadOptions.Outline, context.Closing)).Response;
        var known = record.Identities.GetValueOrDefault(context.Site, "");
        var isOthers = item?.Status == 404
            || (item?.Status == 200 && context.Digests.AreSame(known, ResourceIdentity.Of(write.Shape.Resource, item.Body.Span)) == false);
        if (!isOthers) return null;
        if (!isNew && item!.Status == 200 && write.IsForwardedWithoutScope)
        {
            return ReplicationProblems.NotReplicable(
                $"the request was forwarded to {context.Site}, where this user's {record.Key.MetaId} is no replica. Nothing was changed. "
                + $"Run 'cheops operations' at {write.Request.Exchange.Origin.Link!.FromSite} to see what it waits for, then retry");
        }

        if (!isNew) return new WriteOutcome.RunLocally(record);

        // The client's 404 may as well be for a replica of its own that is lost.
        var asOperator = instance.Operations.Read(Principal.OperatorOf(record, write.Request.Profile), record);
        var query = new ContentQuery(asOperator, localId) { OfUser = instance.Contents.UserQuery(write.Shape.Resource, record) };
        if ((await instance.Contents.ReadItemAsync(query, record.Key, context.Closing)).Response is { Status: 404 }) return null;
        return ReplicationProblems.NotReplicable(
            $"{record.Key.MetaId} is the name of another user's replicant. Choose another name, or create the resource at each site "
            + "separately. If the replicant is yours and its deletion bypassed the agent, "
            + $"run {record.Key.Advice("remove-site", context.Site)} first");
    }
}

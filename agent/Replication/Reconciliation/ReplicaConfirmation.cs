using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Records, on a person's word, that the resource under a replica's name at this site is the replica.</summary>
internal sealed class ReplicaConfirmation(ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalInstance instance)
{
    /// <returns>Why the resource is not taken for the replica; null when it is.</returns>
    public async Task<string?> ConfirmAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        if (!record.LocalIds.TryGetValue(context.Site, out var localId))
        {
            return $"{context.Site} has no replica of {record.Key}; "
                + context.AdviseCopy(record.Key, record.Resource, "to create one, run 'cheops replicants add-site'");
        }

        var reader = instance.Operations.Read(Principal.OperatorOf(record, context.ProfileOf(record.Key)), record);
        var reply = await instance.Reader.GetAsync(
            reader, record.Key.ItemPath(localId), ReadOptions.WithFallback | ReadOptions.Outline, cancellation);
        if (reply.Response is not { Status: 200 } item) return $"the resource cannot be read here: {reply.Describe()}";

        var identity = context.Digests.Of(context.ResourceOf(record), item.Body.Span);
        if (identity.Length == 0) identity = ResourceIdentity.ByName;
        var isShared = context.ResourceOf(record).IsContainer() || record.IsAdoptedAt(context.Site) || record.HasLostIdentity(context);
        if (groups.Find(record.Group) is { } group) await group.ConfirmAsync(record.Key, identity, isShared, cancellation);
        index.RememberIdentity(record.Group, record.Key, record.CreatedBy, identity, isConfirmed: true);
        return null;
    }
}

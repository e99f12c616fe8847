using Cheops.Agent.Applications;
using Cheops.Agent.Replication.Instance.Sending;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>Turns the metadata of resources, from events and from lists, into triggers.</summary>
internal sealed class MetadataChanges(ReplicaCollections collections, OwnWrites own, PendingTriggers triggers, ReplicaCensus census)
{
    /// <summary>Takes the present state of a resource.</summary>
    /// <returns>Null when it is no replica.</returns>
    public async ValueTask<Sign?> TakeAsync(
        ReplicaCollection collection, ResourceStamp resource, ReadAllowance allowance, CancellationToken cancellation)
    {
        // The record of a new replica comes after the response to its create.
        var isOwn = await own.HasMadeAsync(collection.Key.Service, resource, cancellation);
        var record = isOwn ? null : collections.ReplicaIn(collection, resource.Id);
        if (!isOwn && record is null) return null;

        var sign = collection.Shown.Note(resource.Id, new(resource.Digest, ShowsChanges: true));
        if (record is null || (sign == Sign.Doubt && collection is { IsFromStart: true, ListedUnixMs: 0 })) return Sign.None;
        if (allowance.TryTake(sign)) triggers.Raise(record.Key);
        return sign;
    }

    /// <summary>Takes a deletion. The agent's own leaves no replica to read, or an open operation, during which none is read.</summary>
    public void TakeDeletion(ReplicaCollection collection, ResourceStamp resource)
    {
        // It may have been the collection's last replica.
        if (collection.Shown.NoteAbsent(resource.Id)) census.Want();
        if (collections.ReplicaIn(collection, resource.Id) is { } record) triggers.Raise(record.Key);
    }
}

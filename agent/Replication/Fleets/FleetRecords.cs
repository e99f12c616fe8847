using System.Text;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Keeps the index in step with the holdings, and finds the fleet of a record.</summary>
internal sealed class FleetRecords(ReplicationContext context, ResourceIndex index, Journal journal)
{
    /// <summary>Set later, since the fleets need this.</summary>
    public FleetSite Site { get; set; } = null!;

    /// <summary>A resource's path with meta-ids, in the version of its API that stands for all.</summary>
    public string AddressOf(ReplicantKey key) => index.AddressOf(key.Service, Encoding.UTF8.GetBytes(key.ItemPath()));

    /// <summary>The replicant that has a resource's path at this site, in any version of its API; null for none.</summary>
    public ReplicantRecord? At(ReplicantKey key) =>
        key.MetaId.Length == 0 || index.Find(key.Service, Encoding.UTF8.GetBytes(key.ItemPath()))?.Record is not { } record
            || IsAbandoned(record)
            ? null
            : record;

    /// <summary>The fleet whose resource a record is; null for none.</summary>
    public Fleet? FleetOf(ReplicantRecord record) =>
        record.Operator == Operation.OfFleet ? Site.All.FirstOrDefault(fleet => HeldReplica.GroupOf(fleet.Name) == record.Group) : null;

    /// <summary>This site's labels.</summary>
    public Labels OwnLabels => Site.Parts.Labels.Of(context.Site);

    /// <summary>The fleet, other than one, of which this site has the records of a release; null for none.</summary>
    public Fleet? OwnerOf(string release, string service, string but) => Site.All.FirstOrDefault(
        fleet => fleet.Name != but && fleet.HoldsPaths && fleet.Head.Service == service
            && fleet.Holdings.All.Any(held => held.Exists && held.Entry.Is(EntryMarks.Record) && held.Entry.Release == release));

    /// <summary>Whether the table has a record from before a crash that no fleet holds any more. It is then removed.</summary>
    public bool IsAbandoned(ReplicantRecord record)
    {
        if (record.Operator != Operation.OfFleet) return false;
        if (FleetOf(record) is { } fleet && (fleet.IsBusy || (fleet.HoldsPaths && fleet.Holdings.At(AddressOf(record.Key)) is not null)))
            return false;
        Release(record);
        return true;
    }

    /// <summary>Whether a fleet that this site has stopped following has left it a resource.</summary>
    public bool IsReleased(ReplicantKey key) =>
        Site.All.Any(fleet => !fleet.HoldsPaths && fleet.Holdings.At(AddressOf(key)) is { Exists: true });

    /// <summary>Whether this site is deleting a fleet's resource. A person may then have to help, as by removing a finalizer.</summary>
    public bool IsBeingDeleted(ReplicantRecord record) =>
        FleetOf(record) is { } fleet && fleet.Holdings.At(AddressOf(record.Key)) is { } held && (fleet.Ending.IsDue
            || (fleet.Author is null && fleet.Editions.Find(fleet.Follower.Progress.Edition.Root) is { } edition
                && (edition.Deletions.Any(one => one.Id == held.Id) || edition.Entries.Any(one => one.Id == held.Id && one.Removed != 0))));

    /// <summary>The record of a resource that a request has made, or has found.</summary>
    public ReplicantRecord NewRecord(string fleet, Operation request, string localId, string identity, bool isMade)
    {
        var kind = context.ResourceOf(request);
        var record = AdoptedRecord.Of(request, HeldReplica.GroupOf(fleet), kind, context.Site, localId);

        // What a user may choose, such as a key, a later write may replace.
        if (kind is { Sameness.IsEmpty: false } && kind.Sameness.All(kind.HandedOn.Contains)) identity = ResourceIdentity.ByName;
        return record with
        {
            Operator = Operation.OfFleet,
            Method = isMade && request.Method is "POST" or "PUT" ? request.Method : record.Method,
            Identities = identity.Length > 0 ? record.Identities.Add(context.Site, Containers.Unmarked(identity)) : record.Identities,
        };
    }

    /// <summary>False when another replicant has the path.</summary>
    public bool Claim(ReplicantRecord record)
    {
        // The holdings of an earlier agent have the identity in clear, and the index is not sealed.
        if (record.Identities.TryGetValue(context.Site, out var identity))
        {
            var concealed = context.Digests.Conceal(context.ResourceOf(record), identity);
            record = record with { Identities = record.Identities.SetItem(context.Site, concealed) };
        }

        var known = At(record.Key);
        if (known is not null && known.Group != record.Group) return false;
        if (known is not null && known.Key != record.Key) Release(known);
        if (known is null || !known.Encode().Span.SequenceEqual(record.Encode().Span)) index.Mirror(record.Group, record.Key, record);
        return true;
    }

    /// <summary>Whether the service has given a replica's id to a resource that a later create has made.</summary>
    public bool IsReused(ReplicantRecord record) => index.Unverified.Find(record.Key)?.Group == record.Group;

    public void Release(ReplicantRecord record)
    {
        if (index.Unverified.Find(record.Key) is { } reused && reused.Group == record.Group) index.Unverified.Remove(reused);
        index.Mirror(record.Group, record.Key, null);
    }

    /// <summary>Lets the journal forget a create, whose result is stored or is nothing.</summary>
    public void Forget(OperationId create) => journal.Forget(create);

    /// <summary>Who has a path, for a person.</summary>
    public string Describe(ReplicantRecord record) => FleetOf(record) is { } fleet ? $"the fleet {fleet.Name}" : "another replicant";
}

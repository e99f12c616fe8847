using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Records in an operation what its numbers name at this site, so that each site can compare before it executes the operation. A write
/// without such numbers costs no request.
/// </summary>
internal sealed class RecordReferences(string site, ResourceIndex index, GroupRegistry groups, NumberedReferences references) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => !write.IsDeletion && write.Group.Sites.Length > 1;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var sites = write.Group.Sites;
        DecodedOperation? recorded;
        try
        {
            recorded = await references.RecordAsync(write.Operation, write.Lease, write.Replicant is null, IsShared, write.Cancellation);
        }
        catch (IOException e)
        {
            return CallProblems.NotConnected(site, write.Request.Service, e);
        }

        if (recorded is null)
        {
            return ReplicationProblems.NotReplicable(
                $"the request refers to more than {Bounds.NumberedReferencesMax} resources by their numbers at {site}, "
                + "too many to compare at the other sites. Replicate those resources first, or send fewer in one request");
        }

        write.Operation = recorded;
        return null;

        // The index also finds a replicant by a path below it.
        bool IsShared(ReplicantKey key) =>
            index.FindByMetaId(key.Service, Encoding.ASCII.GetBytes(key.ItemPath())) is { } record && record.Key.MetaId == key.MetaId
            && sites.All(one => record.LocalIds.ContainsKey(one) || IsLeftOut(one)
                || groups.Find(record.Group)?.BacklogOf(record.Key).IsAwaitedAt(one) == true);

        // Such a site executes nothing of the change.
        bool IsLeftOut(string one) =>
            (write.Replicant ?? index.FindParent(write.Request.Service, write.Request.Exchange.Path)?.Record) is { } changed
            && !changed.LocalIds.ContainsKey(one) && !write.Group.BacklogOf(changed.Key).IsAwaitedAt(one);
    }
}

using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Records this site's revision with a request that names earlier revisions by their numbers. At a replica that has had more or fewer
/// writes, those numbers mean other contents.
/// </summary>
internal sealed class RecordRevision(ReplicationContext context, LocalInstance instance) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.Request.Exchange.About is not null && write.Request.Match.Resource!.About!.NeedsSameRevision
        && write.Shape.Resource.Revision is not null;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (operation, site) = (write.Operation, context.Site);
        var path = operation.Replicant.ItemPath(write.Replicant?.LocalIds.GetValueOrDefault(site) ?? operation.Replicant.MetaId);
        var read = (await instance.Reader.GetAsync(operation, path, ReadOptions.Outline, context.Closing)).Response;
        if (read is { Status: 200 } && OwnRevision.Of(write.Shape.Resource.Revision!, read) is { } own)
            write.Operation = operation.AtRevision(own.Text);
        else
            write.Warn($"the revision at {site} cannot be read, so its numbers may mean other revisions at the other sites");
        return null;
    }
}

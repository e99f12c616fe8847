using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>
/// Routes the write of one of the <see cref="Containers"/> that is unconfirmed here. Without a scope the container is still this site's
/// own. With one, a site decides whose container is a replica. So it does for the deletion of an adopted resource.
/// </summary>
internal sealed class ContainerRouting(ReplicationContext context) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.NamesItem && (write.Shape.Resource.IsContainer() || write.Shape.Kind == OperationKind.Delete);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(Route(write));

    private WriteOutcome? Route(WriteContext write)
    {
        var site = context.Site;
        if (write.Replicant is not { } record || !record.OutlivesDeletionAt(site)) return null;
        var isAdopted = record.IsAdoptedAt(site);
        var reason = isAdopted ? Adoptions.Describe(record.Key, site, true) : Containers.Describe(record.Key, site);
        if (!isAdopted && !write.NamesSites && write.Request.Exchange.Origin.Link is null)
        {
            write.Warn(
                $"executed at {site} alone, whose own resource is not a replica yet. Run {record.Key.Advice("confirm")} to make it one");
            return new WriteOutcome.Forward(site);
        }

        return context.Mesh.Sites.NearestFirst().OrderBy(static other => !other.IsUpAndWritable).FirstOrDefault(other =>
            other.State == SiteState.Up && record.LocalIds.ContainsKey(other.Name) && !record.OutlivesDeletionAt(other.Name)) is { } decider
            ? new WriteOutcome.Forward(decider.Name)
            : ReplicationProblems.NoReplicaHere(record.LocalIds.Keys.All(record.OutlivesDeletionAt)
                ? $"every site had its own {record.Key.MetaId}. {reason}"
                : $"all sites with a replica of {record.Key.MetaId} are down. {reason}");
    }
}

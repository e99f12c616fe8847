using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>
/// Forwards a write while this site is stuck on an earlier operation of the replicant, for example because its webhook is down. Decided
/// here, the write would wait behind that operation, and so would every later write at every site.
/// </summary>
internal sealed class BlockedSiteRouting(ReplicationContext context, GroupRegistry groups, ResourceIndex index) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.NamesItem;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        new(FindDecider(write) is { } site ? new WriteOutcome.Forward(site) : null);

    private string? FindDecider(WriteContext write)
    {
        var (request, self) = (write.Request, context.Site);
        var record = (write.Plan.Replicant ?? index.Find(request.Service, request.Exchange.ResourcePath))?.Record;

        // The path must mean the replicant at the other site too, which knows only its meta-id.
        if (record is null || record.LocalIds.GetValueOrDefault(self, record.Key.MetaId) != record.Key.MetaId) return null;
        if (groups.Find(record.Group) is not { } group) return null;
        var backlog = group.BacklogOf(record.Key);
        var isStuck = backlog.Queue.Any(operation =>
            operation.IsOpenAt(self) && (operation.StepAt(self) == SiteStep.InDoubt || group.WhyWaiting(operation.Id) is not null));
        if (!isStuck) return null;

        var lagging = backlog.LaggingSites.ToHashSet();
        return context.Mesh.Sites.NearestFirst().FirstOrDefault(site =>
            site is { IsSelf: false, State: SiteState.Up } && record.LocalIds.ContainsKey(site.Name)
            && group.RemainingSites.Contains(site.Name) && !lagging.Contains(site.Name) && MayDecide(request, site))?.Name;
    }

    // This site would have to follow a write whose credential it has withheld.
    private static bool MayDecide(in PlannedRequest request, SiteStatus site) =>
        !site.Troubles.ContainsKey(request.Service) && !NamingSites.Withholds(request, site);
}

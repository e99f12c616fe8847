using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A holder's part of <c>repair --site</c>: it lists a site's replicants, and repairs them from its own replicas.</summary>
internal sealed class HeldRepairs(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, VerdictRepairer repairer, DeletedReplicants deleted)
{
    /// <summary>Most replicants in one page.</summary>
    public const int PageSize = 20_000;

    /// <summary>A replicant's place in the order of pages.</summary>
    public static ulong PlaceOf(ReplicantKey key) => (ulong)Digests.Of(key.Write(new()).Written.Span) >> 1;

    /// <summary>The result of a repair that an error or a timeout has ended.</summary>
    public static SiteRepairResult Interrupted(string holder, Exception error) =>
        new(RepairState.Postponed, error is IOException ? error.Message : $"{holder} has not finished the repair in time");

    /// <summary>Why a site may not have a replicant repaired. It may if it could make the same changes as a client.</summary>
    public string? WhyNotAllowed(string asker, ReplicantKey key, GroupId group) => asker == context.Site
        ? null
        : context.Mesh.WhyNotWriter(key.Service, asker, groups.SitesOf(group).Remove(asker));

    /// <summary>The group of a replicant, or of a deleted one that this site's repair still concerns; null for none.</summary>
    public GroupId? GroupOf(ReplicantKey key) => index.Find(key)?.Group ?? deleted.GroupOf(key)?.Id;

    public List<RepairItem> List(string asker, RepairListRequest request)
    {
        var asked = request.Asked.ToHashSet();
        var nearest = new PriorityQueue<RepairItem, ulong>();
        index.Visit(record =>
        {
            var holder = record.LocalIds.Keys.FirstOrDefault(one => one != request.Site && asked.Contains(one)) ?? request.Site;
            if (holder == context.Site && !record.IsTerminating)
                Offer(record.Key, record.Group, context.ResourceOf(record).IsContainer() ? 0 : record.CreatedUnixMs);
            return true;
        });

        // Only the site itself can look for a deleted resource.
        foreach (var (key, group) in request.Site == context.Site ? deleted.All() : []) Offer(key, group.Id, rank: 0);
        return [.. nearest.UnorderedItems.OrderByDescending(static one => one.Priority).Select(static one => one.Element)];

        void Offer(ReplicantKey key, GroupId group, long rank)
        {
            if (!IsWanted(key, group, request) || WhyNotAllowed(asker, key, group) is not null) return;
            nearest.Enqueue(new(key, rank), ~PlaceOf(key));
            if (nearest.Count > PageSize) nearest.Dequeue();
        }
    }

    public async Task<SiteRepairResult> RepairAsync(SiteRepairRequest request, CancellationToken cancellation)
    {
        try
        {
            using var deadline = context.DeadlineIn(Bounds.OperationWaitMaxMs, cancellation);
            return await (request.Site == context.Site && deleted.GroupOf(request.Key) is { } group
                ? deleted.RepairAsync(group, request.Key, request.Mode, deadline.Token)
                : repairer.RepairAsync(request.Key, request.Site, request.Mode, deadline.Token));
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException)
        {
            return Interrupted(context.Site, e);
        }
    }

    private bool IsWanted(ReplicantKey key, GroupId group, RepairListRequest request) =>
        (request.Service.Length == 0 || key.Service == request.Service)
        && PlaceOf(key) >= request.After && groups.SitesOf(group) is { Length: > 1 } sites && sites.Contains(request.Site);
}

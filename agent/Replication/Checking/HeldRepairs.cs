using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>A holder's part of <c>repair --site</c>: it lists a site's replicants, and repairs them from its own replicas.</summary>
internal sealed class HeldRepairs(ReplicationContext context, GroupRegistry groups, ResourceIndex index, VerdictRepairer repairer)
{
    /// <summary>Most replicants in one page.</summary>
    public const int PageSize = 20_000;

    /// <summary>A replicant's place in the order of pages.</summary>
    public static ulong PlaceOf(ReplicantKey key) => (ulong)Digests.Of(key.Write(new()).Written.Span) >> 1;

    /// <summary>The result of a repair that an error or a timeout has ended.</summary>
    public static SiteRepairResult Interrupted(string holder, Exception error) =>
        new(RepairState.Postponed, error is IOException ? error.Message : $"{holder} has not finished the repair in time");

    /// <summary>Why a site may not have a replicant repaired. It may if it could make the same changes as a client.</summary>
    public string? WhyNotAllowed(string asker, ReplicantRecord record) => asker == context.Site
        ? null
        : context.Mesh.WhyNotWriter(record.Key.Service, asker, groups.SitesOf(record.Group).Remove(asker));

    public List<RepairItem> List(string asker, RepairListRequest request)
    {
        var asked = request.Asked.ToHashSet();
        var nearest = new PriorityQueue<RepairItem, ulong>();
        index.Visit(record =>
        {
            var holder = record.LocalIds.Keys.FirstOrDefault(one => one != request.Site && asked.Contains(one)) ?? request.Site;
            if (holder != context.Site || !IsWanted(record, request) || WhyNotAllowed(asker, record) is not null) return true;

            nearest.Enqueue(new(record.Key, context.ResourceOf(record).IsContainer() ? 0 : record.CreatedUnixMs), ~PlaceOf(record.Key));
            if (nearest.Count > PageSize) nearest.Dequeue();
            return true;
        });
        return [.. nearest.UnorderedItems.OrderByDescending(static one => one.Priority).Select(static one => one.Element)];
    }

    public async Task<SiteRepairResult> RepairAsync(SiteRepairRequest request, CancellationToken cancellation)
    {
        try
        {
            using var deadline = context.DeadlineIn(Bounds.OperationWaitMaxMs, cancellation);
            return await repairer.RepairAsync(request.Key, request.Site, request.Mode, deadline.Token);
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException)
        {
            return Interrupted(context.Site, e);
        }
    }

    private bool IsWanted(ReplicantRecord record, RepairListRequest request) =>
        !record.IsTerminating && (request.Service.Length == 0 || record.Key.Service == request.Service)
        && PlaceOf(record.Key) >= request.After && groups.SitesOf(record.Group) is { Length: > 1 } sites && sites.Contains(request.Site);
}

using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>
/// Forwards a write that this site should not decide: it is stuck on an earlier operation of the replicant, its replica is unverified, its
/// service keeps failing or hangs, or its disk is slow. Decided here, the write would hold up later writes at every site.
/// </summary>
/// <remarks>
/// A service that refuses connections holds up nothing, so its clients get their errors here. A site that is only slow keeps a write that
/// may name its revision, which the other site would refuse.
/// </remarks>
internal sealed class BlockedSiteRouting(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, ServiceLimiters limiters, IdTranslation ids) : IWriteStep
{
    private readonly string _site = context.Site;

    public bool AppliesTo(WriteContext write) => write.NamesItem || (write.IsPlanned && (IsSick(write.Request.Service) || IsSlow));

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var request = write.Request;
        var record = (write.Plan.Replicant ?? index.Find(request.Service, request.Exchange.ResourcePath))?.Record;
        if ((record is null ? FindForCreate(write) : FindForChange(write, record)) is not { } site) return default;
        ids.PrepareForOthers(request);
        return new(new WriteOutcome.Forward(site));
    }

    private bool IsSick(string service) =>
        limiters.Of(service).Failures.IsFailing || context.Mesh.Sites.Named(_site)?.Hangs(service) == true;

    // A disk that takes no write at all gives its own clients errors.
    private bool IsSlow => context.Mesh.Sites.Named(_site) is { HasSlowDisk: true, Disk: DiskState.Working };

    // Any other write without a replicant is for a resource that only this site has.
    private string? FindForCreate(WriteContext write) =>
        write is { NamesSites: true, Shape: { Kind: OperationKind.Create, Resource.IsVerbatim: false } }
        && IsSick(write.Request.Service) is var isSick && (isSick || IsSlow)
        && write.Sites.All(site => site == _site || context.Mesh.Sites.Named(site)?.Has(PeerFeature.GivingUp) == true)
            ? FindDecider(write, write.Sites.Contains, mayBeSlow: isSick)
            : null;

    private string? FindForChange(WriteContext write, ReplicantRecord record)
    {
        if (groups.Find(record.Group) is not { } group) return null;
        var backlog = group.BacklogOf(record.Key);
        var stuck = backlog.Queue.FirstOrDefault(operation =>
            operation.IsOpenAt(_site) && (operation.StepAt(_site) == SiteStep.InDoubt || group.WhyWaiting(operation.Id) is not null));
        var isUnfit = IsSick(record.Key.Service) || backlog.IsUnverifiedAt(_site) || backlog.Queue.Any(IsTakenFromHere);
        var mayLeave = isUnfit || (IsSlow && !write.Request.Exchange.MayHaveSiteCondition(write.Shape.Resource));
        if (stuck is null && !(mayLeave && group.MembersLacking(PeerFeature.GivingUp) is [])) return null;

        // A site that has the same operation left may be stuck for the same reason.
        return FindDecider(write, site => record.LocalIds.ContainsKey(site) && group.RemainingSites.Contains(site)
            && !backlog.IsUnverifiedAt(site) && !backlog.Queue.Any(operation => operation.StepAt(site) == SiteStep.InDoubt)
            && (stuck is not { Decision: Decision.Accepted } || !stuck.IsOpenAt(site)), mayBeSlow: isUnfit || stuck is not null);
    }

    private bool IsTakenFromHere(OperationView operation) =>
        operation.IsTakenOver && operation.Origin == _site && operation.IsOpenAt(_site);

    // This site would have to follow a write whose credential it has withheld. No write returns to a site that has handed it on.
    private string? FindDecider(WriteContext write, Func<string, bool> mayDecide, bool mayBeSlow)
    {
        var request = write.Request;
        var passed = Via.Hops(request.Exchange.Origin.Link?.Via ?? "").Select(Via.SiteOf).ToList();
        return context.Mesh.Sites.NearestFirst().FirstOrDefault(site => !site.IsSelf && site.IsHealthyFor(request.Service)
            && (mayBeSlow || !site.HasSlowDisk) && mayDecide(site.Name) && !passed.Contains(site.Name)
            && !NamingSites.Withholds(request, site))?.Name;
    }
}

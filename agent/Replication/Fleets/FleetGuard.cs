using Cheops.Agent.Calls;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>
/// Refuses the deletion of a container or a collection with a fleet's resources in it. Only that fleet's scope may delete the first.
/// </summary>
internal sealed class FleetGuard(FleetSite site, ResourceIndex index, IWriteGuard next) : IWriteGuard
{
    /// <inheritdoc/>
    public bool MayApply(in PlannedRequest request, Plan plan) => Concerns(request, plan) || next.MayApply(request, AsExecuted(plan));

    /// <inheritdoc/>
    public async ValueTask<(Plan Plan, Problem? Refusal)> CheckAsync(PlannedRequest request, Plan plan)
    {
        if (Concerns(request, plan))
        {
            await Scheduling.Yield();
            var address = index.AddressOf(request.Service, request.Exchange.Path);
            var others = site.All.Where(
                fleet => fleet.HoldsPaths && fleet.Head.Service == request.Service && fleet.Name != (plan as FleetPlan)?.Name);
            foreach (var fleet in others)
            {
                if (fleet.Holdings.All.FirstOrDefault(held => held.Exists && IsIn(held.Entry, address)) is { } inner)
                    return (plan, FleetProblems.NotItsScope($"this request may delete {inner.Entry.Address}, which", fleet));
            }
        }

        var executed = AsExecuted(plan);
        if (!next.MayApply(request, executed)) return (plan, null);
        var (admitted, refusal) = await next.CheckAsync(request, executed);
        if (plan is not FleetPlan named) return (admitted, refusal);
        return (admitted is AllPlan all ? named with { Replicant = all.Replicant } : named, refusal);
    }

    // The other guards see a fleet's write as FleetRequests will execute it: at the author, which may be another site.
    private Plan AsExecuted(Plan plan) => plan is not FleetPlan named ? plan
        : site.FindLiving(named.Name) is { Author: null } fleet ? new SitePlan(fleet.Head.Author, IsLocal: false)
        : new AllPlan(ReplicationOperator.Fleet, [new SitePlan(site.Parts.Trust.Site, IsLocal: true)], named.Replicant);

    private static bool IsIn(Entry entry, string address) => entry.Containers.Contains(Entry.NameOf(address)) || entry.IsBelow(address);

    private bool Concerns(in PlannedRequest request, Plan plan) =>
        request.Exchange.Request.Method == Proto.Http.HttpMethod.Delete && site.Any && plan is not SitePlan { IsLocal: false }
        && !request.Profile.IsOfSite(request.User?.Name) && !Writes.Context.RequestShape.IsDryRun(request, request.Match);
}

using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Requests;

/// <summary>One way for sites to work together: carries out the requests whose plans are of one kind.</summary>
internal interface ICollaboration
{
    /// <summary>Carries a request out as its plan says, and answers it.</summary>
    ValueTask RunAsync(PlannedRequest request, Plan plan);
}

/// <summary>Which collaboration carries out which kind of plan. A plan's way through the code begins here.</summary>
internal sealed class Collaborations
{
    /// <summary>One site: <see cref="Requests.OneSite"/>.</summary>
    public required ICollaboration OneSite { get; init; }

    /// <summary>
    /// Here, without a scope. Each of these answers the request or hands it to the next:
    /// 1. <c>Spread/Unscoped/ShownHereRequests</c>, 2. <c>Spread/Unscoped/DividedLists</c>,
    /// 3. <c>Replication/Writes/CollectionRequests</c>, 4. <c>Replication/Reads/RemoteReplicantRequests</c>,
    /// 5. <see cref="Requests.OneSite"/>. Null at an agent that does not replicate.
    /// </summary>
    public ICollaboration? Elsewhere { get; init; }

    /// <summary>Here, unless it is what another site gave for a thing here: <see cref="LentReads"/>.</summary>
    public required LentReads Lent { get; init; }

    /// <summary>The first that works, <c>;</c>, <c>around</c> and <c>fastest</c>: <c>Otherwise/FirstThatWorks</c>.</summary>
    public required ICollaboration First { get; init; }

    /// <summary>One resource that any site of <c>&amp;</c> may have: <c>Spread/Items/ResourceOfReplicas</c>.</summary>
    public required ICollaboration Among { get; init; }

    /// <summary>All, <c>&amp;</c>: <c>Replication/ReplicatedRequests</c>. Null at an agent that does not replicate.</summary>
    public ICollaboration? All { get; init; }

    /// <summary><c>fleet(…)</c>: <c>Replication/Fleets/FleetRequests</c>. Null at an agent that does not replicate.</summary>
    public ICollaboration? Fleets { get; init; }

    /// <summary>
    /// Several as one place, <c>%</c>, and whatever else names several where something is read: <c>Spread/SpreadRequests</c>.
    /// </summary>
    public required ICollaboration Spread { get; init; }

    /// <summary>
    /// What is deleted here of a collection that is deleted at several sites: <c>Replication/Writes/CollectionRequests</c>. Null at an
    /// agent that does not replicate.
    /// </summary>
    public ICollaboration? Deletions { get; init; }

    /// <summary>Examines writes before any collaboration gets them; null for no examination.</summary>
    public IWriteGuard? Guard { get; init; }

    /// <summary><c>Replication/Probing/RefusalGate</c>. Null at an agent that does not replicate.</summary>
    public Func<PlannedRequest, Problem, ValueTask>? Refusals { get; init; }

    /// <summary>Responds to a request without a plan. What the index knows is not for users whom the service refuses.</summary>
    public ValueTask RefuseAsync(PlannedRequest request, in Planned planned) =>
        planned.TellsOfReplicant ? RefuseAsync(request, planned.Problem!) : request.Exchange.RespondAsync(planned.Problem!);

    private ValueTask RefuseAsync(PlannedRequest request, Problem problem) =>
        Refusals?.Invoke(request, problem) ?? request.Exchange.RespondAsync(problem);

    /// <summary>Carries a request out as its plan says.</summary>
    public ValueTask RunAsync(in PlannedRequest request, Plan plan) =>
        request.IsGrpc ? (plan is FirstPlan ? First : OneSite).RunAsync(request, plan)
        : Guard?.MayApply(request, plan) == true ? RunGuardedAsync(request, plan)
        : For(request, plan).RunAsync(request, plan);

    private async ValueTask RunGuardedAsync(PlannedRequest request, Plan plan)
    {
        var (admitted, refusal) = await Guard!.CheckAsync(request, plan);
        if (refusal is null) await For(request, admitted).RunAsync(request, admitted);
        else await RefuseAsync(request, refusal);
    }

    private ICollaboration For(in PlannedRequest request, Plan plan) => plan switch
    {
        SitePlan when request.ForJoining => Spread,
        SitePlan when Lent.Concern(request) => Lent,
        SitePlan or AllPlan when request.ReadAmong is not null => Among,
        SitePlan when request.MayBeElsewhere && Elsewhere is not null => Elsewhere,
        SitePlan when request.Profile.NamesSeveral(request.Exchange.Target) => Spread,
        SitePlan => OneSite,
        FirstPlan first when RequestPlanner.IsRead(request.Exchange.Request)
            && (Composition.IsComposed(first) || request.Profile.LooksUp(request.Exchange.Target)) => Spread,
        FleetPlan when Fleets is not null => Fleets,
        FirstPlan => First,
        _ when Composition.Spreads(plan) => Spread,
        AllPlan when All is not null => All,
        _ => throw new InvalidOperationException($"a plan that is not carried out: {plan}"),
    };
}

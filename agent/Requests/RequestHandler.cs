using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests.Links;
using Cheops.Agent.Support;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Requests;

/// <summary>What the steps of a request are made from.</summary>
internal sealed class RequestSteps
{
    public required ProfileSet Profiles { get; init; }

    public required Passages Passages { get; init; }

    public required ScopeFinder Scopes { get; init; }

    public required IReplicants Replicants { get; init; }

    public required RequestPlanner Planner { get; init; }

    public required FastestReads Fastest { get; init; }

    public required WorkflowEntry Workflows { get; init; }

    public required Lending Lending { get; init; }

    public required UserFinder Users { get; init; }

    public required Collaborations Collaborations { get; init; }

    public required SiteRequests OfSites { get; init; }

    /// <summary>Null at an agent without an API.</summary>
    public IRequestObserver? Observer { get; init; }
}

/// <summary>
/// The life of a client's request, once its head is read:
/// <list type="table">
/// <item><term>1. may it go on?</term><description><see cref="FinalRecipient"/>, <see cref="Passages"/>; what another site sent:
/// <see cref="SiteRequests"/></description></item>
/// <item><term>2. which scope has it?</term><description><see cref="ScopeFinder"/></description></item>
/// <item><term>3. where is it carried out?</term><description><see cref="RequestPlanner"/>; first <see cref="IReplicants"/>, where it may
/// name one</description></item>
/// <item><term>4. what belongs to it?</term><description><see cref="WorkflowEntry"/>, for requests with a scope, or that change what was
/// made with one</description></item>
/// <item><term>5. who asks?</term><description><see cref="UserFinder"/>, where another site may act</description></item>
/// <item><term>6. carry it out</term><description><see cref="Collaborations"/>: the table of plans</description></item>
/// </list>
/// A request without a scope goes from 3 to 6, and allocates nothing on its way.
/// </summary>
internal sealed class RequestHandler(RequestSteps steps) : IExchangeHandler
{
    private static readonly AllPlan Anywhere = new(ReplicationOperator.Eventual, []);

    // It becomes null once it is over, so that it costs a request one read.
    private StartHold? _hold = steps.Replicants.Hold;
    private readonly StandingWarning? _leftOut = steps.Replicants.LeftOut;

    /// <inheritdoc/>
    public ValueTask HandleAsync(Exchange exchange)
    {
        // 1.
        if (exchange.Request.MaxForwards == 0) return FinalRecipient.AnswerAsync(exchange);
        if (exchange.Origin.Link is { } link) return steps.OfSites.HandleAsync(exchange, link);
        if (steps.Passages.IsLoop(exchange.Request, exchange.Origin.Service))
            return exchange.RespondAsync(RequestProblems.Loop(exchange.Origin.Service));

        // 2.
        var service = exchange.Origin.Service;
        var profile = steps.Profiles.For(service);
        if (UserFinder.OfCertificate(exchange, profile) is { } user && Proto.UserNames.WhyNotCarried(user.Name, user.Groups) is { } reason)
            return exchange.RespondAsync(RequestProblems.IdentityUnknown($"{reason}. Use a client certificate with other names"));
        var found = steps.Scopes.Find(exchange, profile);
        if (found.Problem is { } problem) return exchange.RespondAsync(problem);
        if (exchange.Grpc is not null) return HandleCallAsync(exchange, profile, found);
        if (found.Prefix is { } prefix) exchange.Links = new ResponseLinks(exchange, profile, prefix);
        return found is { Scope: not null, Workflow: null } && steps.Observer is { IsActive: true }
            ? ObserveAsync(exchange, profile, found)
            : BeginAsync(exchange, profile, found);
    }

    // 3. A method names no resource, so no replicant and no default scope has a say.
    private ValueTask HandleCallAsync(Exchange exchange, ServiceProfile profile, in FoundScope found)
    {
        GrpcPlans.Classify(exchange, profile);
        var request = new PlannedRequest
        {
            Exchange = exchange,
            Service = exchange.Origin.Service,
            Profile = profile,
            Prefix = found.Prefix,
            User = UserFinder.OfCertificate(exchange, profile),
        };
        var (plan, _, problem) = steps.Planner.PlanCall(exchange, found);
        return plan is null ? exchange.RespondAsync(found.IsOfListener ? RequestProblems.OfListener(problem!, exchange.Origin) : problem!)
            : found.Scope is not null ? CarryOutInWorkflowAsync(request, found, plan)
            : plan is SitePlan { IsLocal: true } ? steps.Collaborations.RunAsync(request, plan)
            : CarryOutForUserAsync(request, plan);
    }

    private ValueTask ObserveAsync(Exchange exchange, ServiceProfile profile, FoundScope found) =>
        steps.Observer!.RunAsync(exchange, profile, found.Scope!, () => BeginAsync(exchange, profile, found));

    private ValueTask BeginAsync(Exchange exchange, ServiceProfile profile, in FoundScope found) =>
        _hold is not null || _leftOut is { Text: not null }
            ? HoldAsync(exchange, profile, found)
            : FindResourceAsync(exchange, profile, found);

    private async ValueTask HoldAsync(Exchange exchange, ServiceProfile profile, FoundScope found)
    {
        if (_hold is { IsOver: true }) _hold = null;

        // A service's call within a workflow belongs to a request that has passed already.
        if (found.Workflow is null && !await MeansOwnAsync(exchange, profile, found))
        {
            if (_hold is { } hold) await hold.PassAsync(exchange);
            _leftOut?.AddTo(exchange);
        }

        await FindResourceAsync(exchange, profile, found);
    }

    // Whether a request means this site's resource as it is: it says 'here', or is a controller's.
    private async ValueTask<bool> MeansOwnAsync(Exchange exchange, ServiceProfile profile, FoundScope found)
    {
        if (found.Scope?.LocationOf(exchange.Origin.Service) is { } location) return location is SiteLocation { MentionsHere: true };
        return !profile.OfSite.IsEmpty && profile.IsOfSite((await steps.Users.FindAsync(exchange, profile, Anywhere)).User?.Name);
    }

    private ValueTask FindResourceAsync(Exchange exchange, ServiceProfile profile, in FoundScope found) =>
        AboutFinder.MayApply(profile) && !AboutFinder.TryFind(exchange, profile)
            ? LookUpByBodyAsync(exchange, profile, found)
            : LookUpAsync(exchange, profile, found);

    private async ValueTask LookUpByBodyAsync(Exchange exchange, ServiceProfile profile, FoundScope found)
    {
        if (await AboutFinder.ReadAsync(exchange, profile)) await LookUpAsync(exchange, profile, found);
    }

    // 3. What may name a replicant is looked up off the threads that serve sockets.
    private ValueTask LookUpAsync(Exchange exchange, ServiceProfile profile, in FoundScope found) =>
        found.Workflow is null && !RequestPlanner.IsRead(exchange.Request) && steps.Replicants.AreBeingCreated
            ? LookUpAfterCreatesAsync(exchange, profile, found)
        : steps.Replicants.Index.MayName(exchange.Origin.Service, exchange.ResourcePath) ? HandleNamedAsync(exchange, profile, found)
        : PlanAsync(exchange, profile, found, mayNameReplicant: false);

    private async ValueTask LookUpAfterCreatesAsync(Exchange exchange, ServiceProfile profile, FoundScope found)
    {
        await steps.Replicants.AwaitCreatedAsync(exchange.Origin.Service, exchange.ResourcePath.ToArray(), byName: found.Scope is null);
        await (steps.Replicants.Index.MayName(exchange.Origin.Service, exchange.ResourcePath)
            ? HandleNamedAsync(exchange, profile, found)
            : PlanAsync(exchange, profile, found, mayNameReplicant: false));
    }

    private async ValueTask HandleNamedAsync(Exchange exchange, ServiceProfile profile, FoundScope found)
    {
        await Scheduling.Yield();
        var service = exchange.Origin.Service;

        // A request that names its sites is ordered behind an undecided create anyhow, and a service's call may be a part of that.
        var needsNoDecision = steps.Replicants.IsUndecided(service, exchange.ResourcePath)
            && (found.Workflow is not null || found.Scope?.LocationOf(service) is AllLocation
                || await MeansOwnAsync(exchange, profile, found));
        if (needsNoDecision || await steps.Replicants.IsKnownAsync(exchange, service))
            await PlanAsync(exchange, profile, found, mayNameReplicant: true);
    }

    private ValueTask PlanAsync(Exchange exchange, ServiceProfile profile, FoundScope found, bool mayNameReplicant)
    {
        var planned = steps.Planner.Plan(exchange, profile, found, mayNameReplicant);
        var (plan, replicant, problem) = planned;
        found = found with { Scope = planned.Scope ?? found.Scope };
        var isHere = plan is SitePlan { IsLocal: true };
        if (replicant is not null && isHere) steps.Replicants.Tell(exchange, replicant);
        if (mayNameReplicant && found.Scope is not null) WarnOfFinding(exchange, found, replicant);
        var request = new PlannedRequest
        {
            Exchange = exchange,
            Service = exchange.Origin.Service,
            Profile = profile,
            Prefix = found.Prefix,
            Chosen = planned.Chosen,
            IsStrong = (mayNameReplicant || found.Scope is not null) && IsStrong(exchange, found, planned, mayNameReplicant),
            User = UserFinder.OfCertificate(exchange, profile),
            MayBeElsewhere = replicant is null && isHere && !found.Names(exchange.Origin.Service),
            ReadsAggregates = found.Workflow is null && found.Names(exchange.Origin.Service),
            ReadAmong = found.Workflow is null ? RequestPlanner.AmongOf(planned, exchange, profile) : null,
        };
        if (plan is null)
        {
            if (found.IsOfListener) planned = planned with { Problem = RequestProblems.OfListener(problem!, exchange.Origin) };
            return steps.Collaborations.RefuseAsync(request, planned);
        }

        var isLent = isHere && replicant is null && !steps.Lending.OfChanged(exchange, request.Service, profile).IsEmpty;
        return found.Scope is not null || isLent ? CarryOutInWorkflowAsync(request, found, plan)
            : isHere ? steps.Collaborations.RunAsync(request, plan)
            : CarryOutForUserAsync(request, plan);
    }

    // A read shows one site's replica. Where its scope names several sites, the client takes that for all of them.
    private void WarnOfFinding(Exchange exchange, in FoundScope found, Replicant? replicant)
    {
        var service = exchange.Origin.Service;
        if (RequestPlanner.IsRead(exchange.Request) && found.Scope!.LocationOf(service) is not (null or SiteLocation)
            && (replicant ?? steps.Replicants.Index.Find(service, exchange.ResourcePath)) is { } named
            && steps.Replicants.FindingOn(named) is { } warning)
        {
            exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Unattributed(warning));
        }
    }

    // The scope 'here' asks for this site's replica as it is.
    private bool IsStrong(Exchange exchange, in FoundScope found, in Planned planned, bool mayNameReplicant)
    {
        var (service, index) = (exchange.Origin.Service, steps.Replicants.Index);
        var isStrong = planned.Replicant is { } replicant
            ? replicant.Operator == ReplicationOperator.Strong
            : (planned.Asked is { } asked and not SitePlan && PlanOperators.Has(asked, ReplicationOperator.Strong))
                || (mayNameReplicant && index.IsStrongElsewhere(service, exchange.ResourcePath));
        if (!isStrong || found.Scope?.LocationOf(service) is not SiteLocation { MentionsHere: true }) return isStrong;
        if (planned is { Replicant: not null, Plan: SitePlan { Site: var site } })
            exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(site, $"this is the local replica at {site}, and may be outdated"));
        return false;
    }

    // 4.
    private async ValueTask CarryOutInWorkflowAsync(PlannedRequest request, FoundScope found, Plan plan)
    {
        var (workflow, fields) = steps.Workflows.Enter(request.Exchange, request.Profile, found);
        request.Exchange.Observation?.Sites = plan.ToString();
        try
        {
            await CarryOutForUserAsync(request with { Workflow = workflow, Fields = fields }, plan);
        }
        finally
        {
            steps.Workflows.Leave(workflow);
        }
    }

    // 5, 6. A replicant is known by its path, with or without a scope; who the user is must be established all the same.
    private async ValueTask CarryOutForUserAsync(PlannedRequest request, Plan plan)
    {
        var (user, problem) = await steps.Users.FindAsync(request.Exchange, request.Profile, plan);
        if (problem is not null)
        {
            await request.Exchange.RespondAsync(problem);
            return;
        }

        request = request with { User = user };
        if (request is { Workflow.Scope.HasFastest: true, IsGrpc: true }) await steps.Fastest.ProbeCallAsync(request, plan);
        else if (request.Workflow is { Scope.HasFastest: true }) steps.Fastest.Probe(request, plan);
        await steps.Collaborations.RunAsync(request, plan);
    }
}

using System.Collections.Frozen;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Support;
using Cheops.Agent.Transport.Compression;
using Cheops.Agent.Workflows;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Requests;

/// <summary>
/// Requests that another site's agent sent: 1. for a service that agents offer each other; 2. for an application's, within the
/// workflow that it belongs to: 3. to be carried out by the instance here, whatever the scope says, since what came over a link is
/// never planned again for its service; 4. or, since the site where it came in is none of the group, to be replicated.
/// Every site that a request has passed must be allowed it. The services that agents offer each other judge that themselves.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="mesh">Says what other sites may do.</param>
/// <param name="profiles">What is known of the services.</param>
/// <param name="scopes">Parses scopes.</param>
/// <param name="workflows">Which workflows are under way.</param>
/// <param name="replicants">What must be known of replicants.</param>
/// <param name="planner">Plans what is to be replicated.</param>
/// <param name="collaborations">Carry it out.</param>
/// <param name="offered">What this agent offers other sites' agents.</param>
internal sealed class SiteRequests(
    string site, IMesh mesh, ProfileSet profiles, ScopeCache scopes, WorkflowTable workflows, IReplicants replicants,
    RequestPlanner planner, Collaborations collaborations, IEnumerable<IAgentService> offered)
{
    private readonly FrozenDictionary<string, IAgentService> _offered = offered.ToFrozenDictionary(service => service.Name);
    private readonly SitePlan _here = new(site, IsLocal: true);

    /// <summary>Admits the users that other sites name; null at an agent that has no other sites.</summary>
    public IUserNames? Names { get; init; }

    /// <summary>Carries one out and answers it.</summary>
    public ValueTask HandleAsync(Exchange exchange, InboundStream link) =>
        _offered.TryGetValue(link.Opening.Service, out var service) ? service.ServeAsync(exchange) : HandleForServiceAsync(exchange, link);

    // 2.
    private async ValueTask HandleForServiceAsync(Exchange exchange, InboundStream link)
    {
        var opening = link.Opening;
        var profile = profiles.For(opening.Service);
        GrpcPlans.Classify(exchange, profile);

        // This site's profile may know of credentials that the other's does not.
        if (opening.Compressed && profile.MayHoldCredentials(exchange.Target)) CompressedTransport.KeepPlain(link.Channel);
        var (workflow, problem) = WhyNotAllowed(exchange, link, profile) is { } reason
            ? (null, CallProblems.NotAllowed(reason))
            : Admit(exchange, link, profile);
        if (problem is not null)
        {
            await exchange.RespondAsync(problem);
            return;
        }

        exchange.Workflow = workflow;
        try
        {
            if (exchange.Grpc is null && !await FindResourceAsync(exchange, opening.Service, profile)) return;
            var request = new PlannedRequest
            {
                Exchange = exchange,
                Service = opening.Service,
                Profile = profile,
                Workflow = workflow,
                Fields = workflow is null ? [] : WorkflowFields.ToSend(workflow, profile.Correlation, new HeadFields(exchange.Request)),
                User = opening.User,
                ForJoining = opening.Shared,
                IsStrong = PlanOperators.StrongIn(workflow?.Scope.LocationOf(opening.Service), site) is not null
                    || (exchange.Request.Has(KnownField.Cheops) && exchange.Request.TryGet(SiteClient.ChosenField, out var chosen)
                        && exchange.Request.Value(chosen).IndexOf("&&"u8) >= 0),
            };

            // 3, 4.
            await (request.IsGrpc ? collaborations.RunAsync(request with { IsStrong = false }, _here) : CarryOutAsync(request, opening));
        }
        finally
        {
            if (workflow is not null) workflows.Finish(workflow);
        }
    }

    // False when the request has ended.
    private async ValueTask<bool> FindResourceAsync(Exchange exchange, string service, ServiceProfile profile)
    {
        if (replicants.Hold is { IsOver: false } hold) await hold.PassAsync(exchange);
        replicants.LeftOut?.AddTo(exchange);
        if (!await AboutFinder.FindAsync(exchange, profile)) return false;
        await AwaitCreatedAsync(exchange, service);
        return await replicants.IsKnownAsync(exchange, service);
    }

    private async ValueTask CarryOutAsync(PlannedRequest request, StreamOpening opening)
    {
        if (opening.Replicate || await ChangesFleetAsync(request.Exchange, opening.Service, request.Profile))
        {
            await ReplicateAsync(request);
            return;
        }

        if (await TellReplicasAsync(request.Exchange, opening.Service, request.Profile)) request = request with { IsStrong = true };
        if (collaborations.Deletions is { } deletions && IsPartOfDeletion(request)) await deletions.RunAsync(request, _here);
        else await collaborations.RunAsync(request, _here);
    }

    private Task AwaitCreatedAsync(Exchange exchange, string service) =>
        replicants.AreBeingCreated && !RequestPlanner.IsRead(exchange.Request)
            ? replicants.AwaitCreatedAsync(service, exchange.ResourcePath.ToArray(), byName: false)
            : Task.CompletedTask;

    // A watch or a shell may outlast a reload.
    private string? WhyNotAllowed(Exchange exchange, InboundStream link, ServiceProfile profile)
    {
        var (service, policy, target) = (link.Opening.Service, mesh.Policy, exchange.Target.ToArray());
        var (whyNoRead, wasPrefixed) = (NeededAccess.WhyNoRead(exchange.Request), policy.Prefixed.Contains(service));
        link.IsStillAllowed = () =>
            WhyNot() is null && (link.Opening.User is null || wasPrefixed || !mesh.Policy.Prefixed.Contains(service));
        return policy.Narrows ? WhyNot() : null;

        string? WhyNot() =>
            NeededAccess.WhyNot(access => mesh.WhyNot(access, service, link.Via, site), whyNoRead ?? profile.WhyNoRead(target));
    }

    // A collection is deleted at several sites, by a scope or since it is one at them: what they share of it goes everywhere, as when
    // clients delete it here.
    private bool IsPartOfDeletion(in PlannedRequest request) =>
        request.Exchange.Request.Method == HttpMethod.Delete && request.Match.Kind == PathKind.Collection
        && (request.Workflow is null || (Plan(request).Plan is { } plan && Composition.Spreads(plan)));

    // Between alternatives, the site where the request came in has chosen.
    private Planned Plan(in PlannedRequest request)
    {
        var head = request.Exchange.Request;
        if (!head.TryGet(SiteClient.ChosenField, out var line))
            return planner.PlanForSite(request.Exchange, request.Service, request.Profile, request.Workflow?.Scope);
        if (!scopes.TryParse(Encoding.ASCII.GetString(head.Value(line)), out var chosen, out var error))
            return new Planned(null, null, RequestProblems.InvalidScope(error));
        var scope = chosen.Resolve(request.Service, site);
        if (request.Mode != ScopeMode.Plain) scope = new Scope([scope.Bindings[0] with { Mode = request.Mode }]);
        var planned = planner.PlanForSite(request.Exchange, request.Service, request.Profile, scope);
        return planned with { Chosen = planned.Asked };
    }

    // Only the plan of a fleet's resource says who may change it.
    private async ValueTask<bool> ChangesFleetAsync(Exchange exchange, string service, ServiceProfile profile)
    {
        if (RequestPlanner.IsRead(exchange, profile) || !replicants.Index.MayName(service, exchange.ResourcePath)) return false;
        await Scheduling.Yield();
        return replicants.Index.Find(service, exchange.ResourcePath) is { Operator: ReplicationOperator.Fleet };
    }

    // Whoever reads at several sites is to know that theirs are one resource, and whoever changes one replica that the others stay as they
    // are. True for a replicant of '&&', of which no replica is changed alone.
    private async ValueTask<bool> TellReplicasAsync(Exchange exchange, string service, ServiceProfile profile)
    {
        var isRead = RequestPlanner.IsRead(exchange, profile);
        var isChange = exchange.About is not null || exchange.Request.Method is HttpMethod.Put or HttpMethod.Patch or HttpMethod.Delete;
        if (!replicants.Index.MayName(service, exchange.ResourcePath)) return false;
        await Scheduling.Yield();
        if (replicants.Index.Find(service, exchange.ResourcePath) is not { } replicant)
            return replicants.Index.IsStrongElsewhere(service, exchange.ResourcePath);
        var isStrong = replicant.Operator == ReplicationOperator.Strong;
        if (isRead) replicants.Tell(exchange, replicant);
        else if (isChange && !isStrong && replicant.Sites.Length > 1)
            exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(site, $"{replicant.MetaId} is at {string.Join(" & ", replicant.Sites)}, "
            + $"but this request changes only {site}. Name all its sites in the scope, or the replicas will differ"));
        return isStrong;
    }

    // A named user's request has no credential, and must not pass for an anonymous one.
    private (Workflow? Workflow, Problem? Problem) Admit(Exchange exchange, InboundStream link, ServiceProfile profile)
    {
        var refusal = link.Opening.Named.Length == 0 ? null
            : Names is null ? UserProblems.NotTaken($"{site} has no {StandIn.Variable}")
            : Names.Admit(exchange, link, profile);
        return refusal is null ? Adopt(exchange, link, profile) : (null, refusal);
    }

    private (Workflow? Workflow, Problem? Problem) Adopt(Exchange exchange, InboundStream link, ServiceProfile profile)
    {
        if (link.Opening.Workflow is not { } origin) return default;
        if (!WorkflowId.TryParse(origin.Id, out var id) || !scopes.TryParse(origin.Scope, out var scope, out _))
            return (null, RequestProblems.Ambiguous($"{link.FromSite} sent a workflow that cannot be read"));
        return workflows.Adopt(id, scope, profile, new HeadFields(exchange.Request), link.Via) is { } workflow
            ? (workflow, null)
            : (null, RequestProblems.Ambiguous($"the workflow {origin.Id} is known here with another scope"));
    }

    // 4. A scope that gives the service no location names no sites to replicate at: then the path names a replicant of this site.
    private async ValueTask ReplicateAsync(PlannedRequest request)
    {
        await Scheduling.Yield();
        var exchange = request.Exchange;
        var planned = GrpcPlans.Fit(Plan(request), exchange);
        var (plan, replicant, _) = planned;
        var isStrong = request.IsStrong || replicant?.Operator == ReplicationOperator.Strong;
        request = request with { Chosen = planned.Chosen, IsStrong = isStrong, ReadsAggregates = request.Workflow is not null };
        if (plan is null)
        {
            await collaborations.RefuseAsync(request, planned);
        }
        else if (plan is AllPlan all && planner.SitesOf(all).Contains(site))
        {
            await collaborations.RunAsync(request, all);
        }
        else if (plan is SpreadPlan or FleetPlan || (RequestPlanner.IsRead(exchange.Request) && Composition.Spreads(plan)))
        {
            // Something divided, which is read where this site has a share of it; or a fleet, whose author this site is.
            await collaborations.RunAsync(request, plan);
        }
        else if (request.Workflow?.Scope.LocationOf(request.Service, addressed: false) is null
            && (replicant is null || plan is not SitePlan { IsLocal: true }))
        {
            await exchange.RespondAsync(RequestProblems.NoReplicant(site));
        }
        else
        {
            if (replicant is not null) replicants.Tell(exchange, replicant);
            await collaborations.RunAsync(request, _here);
        }
    }
}

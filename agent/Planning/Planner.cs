using System.Collections.Frozen;
using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>
/// Turns a request's scope into a plan (docs/scopes.md). Pure: the same request over the same sites gives the
/// same plan, but for the order of <c>fastest</c>. Safe from any thread.
/// </summary>
/// <remarks>
/// 1. What came over a link runs here. 2. What names a replicant is read at one of its sites or changed at all. 3. A service that the
/// scope does not name, and every service without a scope, runs here, or without an instance at <see cref="OfferingSites"/>.
/// 4. The whole of a client's scope is checked, also what it says of services that are called later, so that nothing is executed half-way.
/// 5. The location is evaluated.
/// </remarks>
public sealed class Planner
{
    private readonly FrozenSet<string> _services;
    private readonly IReplicantIndex _replicants;
    private readonly PlanResult _here;
    private SiteTable _table = new([], "");

    /// <summary>A planner for one site.</summary>
    /// <param name="site">This site's name.</param>
    /// <param name="services">The services that settings and profiles name; those that other sites advertise are known as well.</param>
    /// <param name="replicants">The index of replicants.</param>
    public Planner(string site, IEnumerable<string> services, IReplicantIndex replicants)
    {
        Site = site;
        _services = services.ToFrozenSet();
        _replicants = replicants;
        _here = new PlanResult(new SitePlan(site, IsLocal: true), null, []);
    }

    /// <summary>This site's name.</summary>
    public string Site { get; }

    /// <summary>Orders the sites of <c>fastest</c>; null leaves them as they are written.</summary>
    internal FastestOrders? Fastest { get; init; }

    /// <summary>Where reads keep getting 5xx; null where that is not known.</summary>
    internal ServerErrors? Errors { get; init; }

    /// <summary>Returns a service's <c>CHEOPS_FAIL_OVER_AFTER</c>; null for off.</summary>
    public Func<string, TimeSpan?> FailOverAfter { get; init; } = static _ => null;

    /// <summary>Returns whether a site offered a service before this agent's start; null when it was not heard then.</summary>
    public Func<string, string, bool?> Offered { get; init; } = static (_, _) => null;

    /// <summary>Returns the labels of a site.</summary>
    public Func<string, Labels> LabelsOf { get; init; } = static _ => Labels.None;

    /// <inheritdoc cref="IReplicantIndex.SitesInstead"/>
    public IEnumerable<string> SitesInstead(string service, ReadOnlySpan<byte> path) => _replicants.SitesInstead(service, path);

    /// <summary>Plans one request. Without a scope it allocates nothing.</summary>
    /// <param name="request">The request.</param>
    /// <param name="sites">What is known of the sites at this moment.</param>
    public PlanResult Plan(in PlanRequest request, ImmutableArray<SiteStatus> sites)
    {
        // 1.
        if (request.Origin == RequestOrigin.Link)
            return _here;

        // 2.
        var replicant = request.Path.IsEmpty ? null : _replicants.Find(request.Service, request.Path);
        var table = TableOf(sites);

        // 3.
        if (request.Scope is not { } scope)
            return PlanUnscoped(request, replicant, table);

        // 4.
        if (request.Origin == RequestOrigin.Client && Refuse(scope, request.Service, table) is { } refused)
            return new PlanResult(null, refused, []);
        if (scope.LocationOf(request.Service, addressed: request.Origin == RequestOrigin.Client) is not { } location)
            return PlanUnscoped(request, replicant, table);

        // 5.
        return location is FleetLocation fleet
            ? PlanFleet(fleet, request, replicant, table)
            : PlanLocation(location, request, replicant, table);
    }

    // What another site has handed on is never handed on again.
    private PlanResult PlanUnscoped(in PlanRequest request, Replicant? replicant, SiteTable table) =>
        table.LacksInstance(request.Service) && !request.IsHandedOn && (replicant is null || request.IsRead)
            ? OfferingSites.Plan(request.Service, request.IsRead, table)
        : replicant is null ? _here
        : request.IsRead ? PlanRead(replicant, request.Service, table)
        : PlanChange(replicant);

    // What a service does for such a request is each site's own business.
    private PlanResult PlanFleet(FleetLocation fleet, in PlanRequest request, Replicant? replicant, SiteTable table) =>
        request.Origin == RequestOrigin.Client || request.IsHandedOn
            ? new(new FleetPlan(fleet.Name, fleet.Labels, replicant), null, [])
            : PlanUnscoped(request, replicant, table);

    private PlanResult PlanLocation(Location location, in PlanRequest request, Replicant? replicant, SiteTable table)
    {
        var (scope, evaluation) = (request.Scope!, new PlanEvaluation(request.Service, table, Fastest, request.Continued));
        var plan = evaluation.Evaluate(location);
        if (evaluation.Refusal is { } refusal) return new PlanResult(null, refusal, evaluation.Notes);

        if (PlanOnly(plan!, request, replicant) is { } only) return only;

        // Its policy refuses a change by any other scope than the fleet's.
        if (replicant is { Operator: ReplicationOperator.Fleet } && !request.IsRead) return PlanChange(replicant);
        if (!Concerns(replicant, plan!, request)) replicant = null;
        var unfit = replicant is not null ? PlanOperators.WhyWeaker(plan!, replicant)
            : request.IsRead ? null
            : PlanOperators.WhyMixed(plan!);
        if (unfit is not null) return new PlanResult(null, unfit, evaluation.Notes) { Asked = plan };
        if (replicant is null) return new PlanResult(plan, null, evaluation.Notes) { Asked = plan };
        if (request.EnsuresContainer && plan is AllPlan or SpreadPlan && Composition.SitesOf(plan).All(replicant.Sites.Contains))
            return PlanChange(replicant, plan);
        var mayNameMore = (scope.HasEach && location.HasEach) || scope.ModeOf(request.Service) == ScopeMode.Deep;
        return PlanReplicantAsScoped(replicant, plan!, request, table, mayNameMore);
    }

    private static PlanResult? PlanOnly(Plan plan, in PlanRequest request, Replicant? replicant)
    {
        var (scope, isOfClient) = (request.Scope!, request.Origin == RequestOrigin.Client);
        if (!scope.HasMode || scope.ModeOf(request.Service, isOfClient) != ScopeMode.Only) return null;
        if (plan is not SitePlan)
            return new(null, new PlanRefusal(PlanRefusalKind.TooLarge, "'only' takes one site, as in only(Site2)"), []);

        // What a service does for such a change is that site's own business, unless it concerns a replicant.
        return !request.IsRead && (isOfClient || request.IsHandedOn || replicant is not null)
            ? new(new AllPlan(ReplicationOperator.Eventual, [plan], replicant), null, []) { Replicant = replicant }
            : null;
    }

    // A fleet's resource is read wherever the scope says. Alternatives of a change that have operators of their own are planned one by
    // one, as they are tried.
    private static bool Concerns(Replicant? replicant, Plan plan, in PlanRequest request) =>
        replicant is { Operator: not ReplicationOperator.Fleet }
        && (request.IsRead || plan is not FirstPlan || !Composition.IsComposed(plan))
        && (!request.IsAlternative || replicant.Sites.Intersect(Composition.SitesOf(plan)).Any());

    /// <summary>The scope with the sites of each <c>each</c> named, so that every agent that it reaches means the same ones.</summary>
    /// <param name="scope">A scope that was planned.</param>
    /// <param name="addressed">The service that is addressed.</param>
    /// <param name="sites">What is known of the sites at this moment.</param>
    public Scope Settle(Scope scope, string addressed, ImmutableArray<SiteStatus> sites) => new([.. scope.Bindings.Select(binding =>
    {
        var service = binding.Service is Binding.Addressed or Binding.AnyOther ? addressed : binding.Service;
        return binding with
        {
            Location = binding.Location.Map(part =>
                part is EachLocation && new PlanEvaluation(service, TableOf(sites)).Evaluate(part) is { } plan
                    ? new EachLocation(Composition.LocationOf(plan))
                    : part),
        };
    })]);

    private PlanRefusal? Refuse(Scope scope, string addressed, SiteTable table)
    {
        if (!new ScopeCheck(_services, table).Check(scope, out var unknown))
            return unknown;
        foreach (var (service, location, _) in scope.Bindings)
        {
            if (service is Binding.Addressed or Binding.AnyOther || service == addressed)
                continue;
            var later = new PlanEvaluation(service, table);
            if (later.Evaluate(location) is null)
                return later.Refusal;
        }

        return null;
    }

    private PlanResult PlanChange(Replicant replicant, Plan? asked = null)
    {
        var replicas = ImmutableArray.CreateRange(replicant.Sites, Plan (site) => new SitePlan(site, site == Site));
        return new PlanResult(new AllPlan(replicant.Operator, replicas, replicant), null, []) { Replicant = replicant, Asked = asked };
    }

    private PlanResult PlanRead(Replicant replicant, string service, SiteTable table, Plan? asked = null)
    {
        var site = replicant.Sites.Contains(Site) ? Site : table.Sites.Nearest(replicant.Sites, service);
        return new PlanResult(new SitePlan(site, site == Site), null, []) { Replicant = replicant, Asked = asked };
    }

    // A read may name a site; a change must name all of them, since none of them may be left behind.
    private PlanResult PlanReplicantAsScoped(Replicant replicant, Plan plan, in PlanRequest request, SiteTable table, bool mayNameMore)
    {
        if (request.IsRead)
            return plan is AllPlan
                ? PlanRead(replicant, request.Service, table, plan)
                : new PlanResult(plan, null, []) { Replicant = replicant, Asked = plan };
        if (Composition.Means(plan, replicant.Sites, mayNameMore)) return PlanChange(replicant, plan);
        var refusal = new PlanRefusal(
            PlanRefusalKind.OtherSites,
            $"{replicant.MetaId} is replicated at {string.Join($" {ScopePrinter.PrintOperator(replicant.Operator)} ", replicant.Sites)}, "
            + $"but the scope names {plan}. "
            + "Name the replicant's sites or omit the scope, "
            + (plan is SitePlan { Site: var one } && replicant.Sites.Contains(one)
                && replicant.Operator is ReplicationOperator.Eventual or ReplicationOperator.Mergeable
                    ? $"use only({one}) to let that replica differ, "
                    : "")
            + (replicant.IsNeverCopied
                ? "or remove a site with 'cheops replicants remove-site'. No site can be added, since the resource cannot be copied"
                : "or change the sites with 'cheops replicants add-site' and 'remove-site'"),
            409);
        return new PlanResult(null, refusal, []) { Asked = plan };
    }

    // The snapshot is swapped whole, about once a heartbeat; a race here only builds the table twice.
    internal SiteTable TableOf(ImmutableArray<SiteStatus> sites)
    {
        var table = Volatile.Read(ref _table);
        if (table.Sites != sites)
            Volatile.Write(ref _table, table = new SiteTable(sites, Site) { LabelsOf = LabelsOf, Offered = Offered });
        return table;
    }
}

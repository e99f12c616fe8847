using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Requests;

/// <summary>What planning came to.</summary>
/// <param name="Plan">The plan; null with a problem.</param>
/// <param name="Replicant">The replicant that the path names; null for none.</param>
/// <param name="Problem">Why there is no plan; null when there is one.</param>
internal readonly record struct Planned(Plan? Plan, Replicant? Replicant, Problem? Problem)
{
    /// <summary>What the scope itself came to, also where a replicant decides; null when none was evaluated.</summary>
    public Plan? Asked { get; init; }

    /// <summary>The scope in which the request is carried out, where that is another than it came with.</summary>
    public Scope? Scope { get; init; }

    /// <inheritdoc cref="Calls.PlannedRequest.Chosen"/>
    public Plan? Chosen { get; init; }

    /// <summary>Whether the problem tells what the index knows.</summary>
    public bool TellsOfReplicant { get; init; }
}

/// <summary>Plans requests by what the sites are now, and refuses what cannot be carried out, or is not built.</summary>
/// <param name="planner">Plans.</param>
/// <param name="mesh">The sites.</param>
/// <param name="mayReplicate">Whether this agent replicates.</param>
/// <param name="counters">Counts.</param>
/// <param name="fastest">Tells which reads go on with a list.</param>
internal sealed class RequestPlanner(Planner planner, IMesh mesh, bool mayReplicate, PlanCounters counters, FastestReads fastest)
{
    private readonly Companions _companions = new(planner);

    /// <summary>Whether a request's method only reads.</summary>
    public static bool IsRead(RequestHead head) =>
        head.Method is HttpMethod.Get or HttpMethod.Head or HttpMethod.Options or HttpMethod.Trace || head.IsGrpcRead || IsQuery(head);

    /// <summary>Whether a request's method reads what its body selects, as those of WebDAV do.</summary>
    public static bool IsQuery(RequestHead head) => head.MethodBytes is var method
        && (method.SequenceEqual("PROPFIND"u8) || method.SequenceEqual("REPORT"u8) || method.SequenceEqual("SEARCH"u8)
            || method.SequenceEqual("QUERY"u8) || IsList(head));

    /// <summary>Whether a GET has a body that may select what it reads. Some clients send <c>{}</c> or <c>null</c> with each.</summary>
    public static bool HasQueryInBody(RequestHead head) =>
        head is { Method: HttpMethod.Get, Framing: not BodyFraming.None } and not { Framing: BodyFraming.Length, ContentLength: <= 4 };

    /// <summary>Whether a request has the method LIST, which some services offer beside a GET with a parameter.</summary>
    public static bool IsList(RequestHead head) => head.MethodBytes.SequenceEqual("LIST"u8);

    /// <summary>Whether a request only reads, by its method or by what the profile says of its path.</summary>
    public static bool IsRead(Exchange exchange, ServiceProfile profile) =>
        IsRead(exchange.Request) || AboutFinder.OnlyReads(exchange, profile);

    /// <summary>Plans a request of a client, or of a service that acts for one.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="profile">The profile of its service.</param>
    /// <param name="found">Its scope.</param>
    /// <param name="mayNameReplicant">Whether its path may name a replicant.</param>
    public Planned Plan(Exchange exchange, ServiceProfile profile, in FoundScope found, bool mayNameReplicant)
    {
        var service = exchange.Origin.Service;
        var isRead = IsRead(exchange, profile);
        var origin = found.Workflow is null ? RequestOrigin.Client : RequestOrigin.Workflow;
        var path = mayNameReplicant ? exchange.ResourcePath : default;
        var list = found.Scope is { HasFastest: true } ? fastest.ContinuedBy(exchange, profile) : null;
        var planned = Plan(
            new PlanRequest
            {
                Service = service,
                Scope = found.Scope,
                Origin = origin,
                Path = path,
                IsRead = isRead,
                Continued = list,
                EnsuresContainer = found.Scope is not null && EnsuresContainer(exchange, profile),
            },
            found.IsInPath);
        planned = GrpcPlans.Fit(planned, exchange);
        if (planned.Plan is FleetPlan)
        {
            counters.Planned(PlanCounters.FateOf(planned.Plan));
            return planned;
        }

        if (found is { Scope.HasEach: true, Workflow: null } && planned.Plan is not null)
            planned = planned with { Scope = planner.Settle(found.Scope, service, mesh.Sites) };
        if (!isRead && (planned.Scope ?? found.Scope) is { } scope && planned.Plan is { } whereTo)
            planned = FitToOthers(exchange, profile, planned, whereTo, scope, isOfService: found.Workflow is not null);
        if (!isRead && IsNamedByOwnNumber(planned, exchange)) planned = planned with { Plan = planned.Asked, Replicant = null };
        var mode = found.Scope is { HasMode: true } ? found.Scope.ModeOf(service, addressed: found.Workflow is null) : ScopeMode.Plain;
        planned = SignedPlans.Fit(ForKind(planned, exchange, profile, mode), exchange, profile, mesh);
        if (planned.Plan is null)
        {
            counters.Planned(planned.Problem!.Status == 501 ? PlanFate.NotBuilt : PlanFate.Refused);
            return planned;
        }

        if (isRead && AskedToApply(planned, exchange, profile) is { } whole)
        {
            planned = planned with { Plan = whole };
        }
        else if (planned is { Replicant: not null, Asked: AllPlan replicas } && IsQuery(exchange.Request))
        {
            // What is in a replicant need not be the same at its sites.
            planned = planned with { Plan = new SpreadPlan(replicas.Replicas) };
        }
        else if (isRead && planned.Plan is AllPlan all
            && (!mayReplicate || Composition.Spreads(all) || !AsksBeforeUpload(exchange, profile)))
        {
            // A list of what several sites have is theirs together; one resource is read at one of them, unless that may have only a part.
            var isJoined = planned.Replicant is null && (profile.KindOf(exchange.ResourcePath) is ReadKind.List or ReadKind.Unknown
                || IsQuery(exchange.Request) || profile.IsDiscovery(exchange.Path) || Composition.Spreads(all));
            planned = planned with
            {
                Plan = isJoined
                    ? new SpreadPlan(all.Replicas)
                    : ReplicaSites.ForReading(
                        all, service, planner.Site, mesh.Sites, mayNameReplicant ? planner.SitesInstead(service, path) : []),
            };
        }

        counters.Planned(PlanCounters.FateOf(planned.Plan!));
        return planned;
    }

    /// <summary>Plans a gRPC call of a client, or of a service that acts for one.</summary>
    public Planned PlanCall(Exchange exchange, in FoundScope found)
    {
        var request = new PlanRequest
        {
            Service = exchange.Origin.Service,
            Scope = found.Scope,
            Origin = found.Workflow is null ? RequestOrigin.Client : RequestOrigin.Workflow,
            IsRead = exchange.Request.IsGrpcRead,
        };

        // 'only' says no more of a call than its site does.
        var planned = Plan(request, found.IsInPath);
        planned = GrpcPlans.Fit(planned.Plan is AllPlan { Replicas: [SitePlan one] } ? planned with { Plan = one } : planned, exchange);
        counters.Planned(planned.Plan is null ? PlanFate.Refused : PlanCounters.FateOf(planned.Plan));
        return planned;
    }

    /// <summary>
    /// The <c>&amp;</c> among whose sites one resource is looked for; null where the plan is carried out as it is. A change is meant
    /// for another site only if it creates nothing, and is about what may belong to that site.
    /// </summary>
    public static AllPlan? AmongOf(in Planned planned, Exchange exchange, ServiceProfile profile)
    {
        if (planned.Asked is not AllPlan all) return null;
        if (planned.Plan is SitePlan) return exchange.Request.Method == HttpMethod.Get && NamesOne() ? all : null;
        if (planned is not { Replicant: null, Plan: AllPlan plan } || IsRead(exchange, profile) || Composition.Spreads(plan)) return null;
        var match = exchange.MatchIn(profile);
        var mayBeTheirs = match.Resource is { IsFoundAnywhere: true } or { Visibility: Visibility.Local }
            || (match.Resource is { StaysHere.IsEmpty: false } && exchange.Request.Method == HttpMethod.Delete);
        return mayBeTheirs && NamesOne() && !MayCreate(exchange, match) && profile.Apply?.IsBy(exchange.Request) != true ? plan : null;

        bool NamesOne() => profile.KindOf(exchange.StandsFor is { } other ? other : exchange.Path) == ReadKind.One;
    }

    /// <summary>Whether a request may ask for content in order to skip its upload. Then it matters what all sites have.</summary>
    public static bool AsksBeforeUpload(Exchange exchange, ServiceProfile profile) =>
        exchange.Request.Method == HttpMethod.Head
        && (exchange.MatchIn(profile) is { Kind: PathKind.Item, Resource.IsVerbatim: true }
            || ContentHashes.In(exchange.Path[(exchange.Path.LastIndexOf((byte)'/') + 1)..]).Count > 0);

    // Among several sites, this site's number for a replica may as well be another site's for a resource of its own.
    private bool IsNamedByOwnNumber(in Planned planned, Exchange exchange) =>
        planned is { Asked: SpreadPlan, Replicant: { Operator: not ReplicationOperator.Divided, Record: { } record } }
        && record.LocalIds.TryGetValue(planner.Site, out var localId) && ReplicaAddress.Parse(localId).NumberInPath is { } number
        && number != record.Key.MetaId && !Encoding.ASCII.GetString(exchange.Path).Split('/').Contains(record.Key.MetaId);

    // Whoever reads a resource to see what is to be changed there asks all of its sites.
    private AllPlan? AskedToApply(in Planned planned, Exchange exchange, ServiceProfile profile) =>
        mayReplicate && planned is { Asked: AllPlan whole, Replicant: null or { Operator: not ReplicationOperator.Mergeable } }
        && profile.Apply?.IsBy(exchange.Request) == true && profile.KindOf(exchange.Path) == ReadKind.One ? whole : null;

    // A service that asks for something which belongs to its site means this one, where the scope has others beside it.
    private Planned FitToOthers(Exchange exchange, ServiceProfile profile, in Planned planned, Plan plan, Scope scope, bool isOfService)
    {
        var match = exchange.MatchIn(profile);
        if (isOfService && match.Resource is { Visibility: Visibility.Local } && Companions.Has(plan, planner.Site))
            return planned with { Plan = new SitePlan(planner.Site, IsLocal: true) };
        var made = OperationRules.MadeBy(match, exchange.Request.MethodBytes);
        if (made.IsEmpty) return planned;
        var fitted = _companions.Fit(exchange.Origin.Service, made, plan, scope, mesh.Sites);
        return fitted.Refusal is { } refusal
            ? new Planned(null, null, RequestProblems.Refused(refusal, mesh.Sites.Select(site => site.Name)))
            : planned with { Plan = fitted.Plan, Scope = fitted.Scope };
    }

    /// <summary>Plans a request that another site sent here to be replicated, since it is none of the group, or has no replica.</summary>
    public Planned PlanForSite(Exchange exchange, string service, ServiceProfile profile, Scope? scope, bool isAlternative = false)
    {
        var isRead = IsRead(exchange, profile);
        var planned = Plan(new PlanRequest
        {
            Service = service,
            Scope = scope,
            Origin = RequestOrigin.Workflow,
            Path = exchange.ResourcePath,
            IsRead = isRead,
            IsAlternative = isAlternative,
            EnsuresContainer = EnsuresContainer(exchange, profile),
            IsHandedOn = true,
        });
        planned = ForKind(planned, exchange, profile, scope?.ModeOf(service) ?? ScopeMode.Plain);
        return isRead && AskedToApply(planned, exchange, profile) is { } whole ? planned with { Plan = whole } : planned;
    }

    /// <summary>Plans a change as if its scope said only one of its alternatives.</summary>
    public Planned PlanAlternative(Exchange exchange, string service, ServiceProfile profile, Plan alternative, ScopeMode mode)
    {
        var scope = new Scope([new Binding(service, Composition.LocationOf(alternative), mode)]);
        var planned = PlanForSite(exchange, service, profile, scope, isAlternative: true);
        return planned with { Chosen = planned.Chosen ?? alternative };
    }

    // What the operators mean for the request's kind of resource.
    private Planned ForKind(in Planned planned, Exchange exchange, ServiceProfile profile, ScopeMode mode)
    {
        if (planned is { Asked: AllPlan or SpreadPlan, Replicant: { } replicant, Plan: not null } && SetsState(exchange, profile)
            && exchange.ResourceMatchIn(profile).Resource is { } kind)
        {
            foreach (var warning in ScopeFit.OfReplicant(planned.Asked, mode, replicant, kind))
                exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Unattributed(warning));
        }

        var placed = mode == ScopeMode.Deep && mayReplicate ? AsPlaced(planned, exchange, profile) : planned;
        return AsDivided(Narrowed(AsDeletionOfList(placed, exchange, profile), exchange, profile), exchange, profile);
    }

    // With '&' a list shows what any of the sites has, and its deletion means the same.
    private static Planned AsDeletionOfList(in Planned planned, Exchange exchange, ServiceProfile profile) =>
        planned is { Replicant: null, Plan: AllPlan all } && exchange.Request.Method == HttpMethod.Delete
        && exchange.MatchIn(profile).Resource is { ListsIf.IsEmpty: false } kind
        && RequestMarks.AnyIn(kind.ListsIf, Encoding.ASCII.GetString(TargetParts.QueryOf(exchange.Target)))
            ? planned with { Plan = new SpreadPlan(all.Replicas) }
            : planned;

    /// <summary>Whether a request says how a resource is to be, or reads it for that: finding no difference, it sends nothing.</summary>
    public static bool SetsState(Exchange exchange, ServiceProfile profile) => exchange.Request.Method is HttpMethod.Put or HttpMethod.Patch
        || (exchange.Request.Method == HttpMethod.Get && profile.Apply?.IsBy(exchange.Request) == true);

    private static bool EnsuresContainer(Exchange exchange, ServiceProfile profile) => exchange.Request.Method == HttpMethod.Patch
        && exchange.MatchIn(profile) is { Kind: PathKind.Item, Resource.IsContainer: true } match && MayCreate(exchange, match);

    // With 'deep', '%' makes at each site what configures, permits or exposes.
    private Planned AsPlaced(in Planned planned, Exchange exchange, ServiceProfile profile)
    {
        var match = exchange.MatchIn(profile);
        if (planned is not { Replicant: null, Plan: { } plan and (SpreadPlan or AllPlan) } || !Composition.Spreads(plan)
            || match.Resource is not { Placement: not Placement.Once } kind || !MakesOrApplies(exchange, match, profile))
        {
            return planned;
        }

        var chosen = Composition.Chosen(plan, mesh.Sites, exchange.Origin.Service);
        var each = Composition.AtEach(chosen);
        if (kind.Placement == Placement.Each)
            return planned with { Plan = each, Asked = each, Chosen = Composition.IsComposed(plan) ? chosen : null };
        if (IsRead(exchange.Request)) return planned;
        var refusal = new PlanRefusal(
            PlanRefusalKind.NotPlaceable,
            $"{kind.Name} work only where their whole application runs, and '{chosen}' gives each site a part of it. "
            + $"Install the application with '&': the scope {each}, or each(everywhere)");
        return new Planned(null, null, RequestProblems.Refused(refusal, Composition.SitesOf(plan)));
    }

    // Within '&' and '%' an alternative is chosen now, by who is there. Of a '%' within '&', what nothing divides is at the first part.
    private Planned Narrowed(in Planned planned, Exchange exchange, ServiceProfile profile)
    {
        if (planned is not { Replicant: null, Asked: { } asked, Plan: { } plan and not FirstPlan } || IsRead(exchange.Request)
            || !Composition.IsComposed(asked))
            return planned;
        var chosen = Composition.Chosen(plan, mesh.Sites, exchange.Origin.Service);
        var isUndivided = chosen is AllPlan && exchange.Request.Method != HttpMethod.Delete
            && exchange.MatchIn(profile).Resource is not ({ Divisible.IsEmpty: false } or { HoldsOthers: true });
        return planned with { Plan = isUndivided ? Composition.Undivided(chosen) : chosen, Chosen = chosen };
    }

    // What is divided, or only holds others, is made by all of its sites, and people see all of it, unless they name one site.
    private Planned AsDivided(in Planned planned, Exchange exchange, ServiceProfile profile) => planned switch
    {
        { Plan: { } plan and (SpreadPlan or AllPlan), Replicant: null } when mayReplicate && Composition.Spreads(plan)
            && IsMadeByAll(exchange, profile) =>
            AskedOfAll(planned, Composition.Chosen(plan, mesh.Sites, exchange.Origin.Service), exchange, profile),
        { Replicant: { Operator: ReplicationOperator.Divided } replicant, Asked: null or AllPlan } when IsRead(exchange.Request)
            && Division.Parse(replicant.Record?.Shares ?? "") is { Weights.Length: > 1 } division =>
            OfAllShares(planned, division),
        { Replicant: { Operator: ReplicationOperator.Divided } replicant, Plan: AllPlan } when IsTrialOfChange(exchange, profile)
            && Division.Parse(replicant.Record?.Shares ?? "") is { Weights.Length: > 1 } division
            && division.Sites.Contains(planner.Site) => OfAllShares(planned, division),
        _ => planned,
    };

    private Planned OfAllShares(in Planned planned, Division division) =>
        planned with { Plan = new SpreadPlan([.. division.Sites.Select(site => new SitePlan(site, site == planner.Site))]), Asked = null };

    private static Planned AskedOfAll(in Planned planned, Plan plan, Exchange exchange, ServiceProfile profile)
    {
        if (exchange.MatchIn(profile).Resource is { HoldsOthers: false } && Composition.WhyNotDivided(plan) is { } refusal)
            return new Planned(null, null, RequestProblems.Refused(refusal, Composition.SitesOf(plan)));
        var all = Composition.Spreads(plan) ? Composition.Divided(plan) : plan;
        return planned with { Plan = all, Asked = IsRead(exchange.Request) ? all : planned.Asked };
    }

    // Whoever brings something to a manifest may find it at some of the sites.
    private static bool IsMadeByAll(Exchange exchange, ServiceProfile profile) => exchange.MatchIn(profile) is var match
        && match is { Resource.HoldsOthers: true } or { Kind: PathKind.Collection, Resource.Divisible.IsEmpty: false }
        && MakesOrApplies(exchange, match, profile);

    private static bool MakesOrApplies(Exchange exchange, in PathMatch match, ServiceProfile profile) => match.Kind switch
    {
        PathKind.Collection => exchange.Request.Method == HttpMethod.Post,
        PathKind.Item => MayCreate(exchange, match) || (SetsState(exchange, profile) && profile.Apply?.IsBy(exchange.Request) == true),
        _ => false,
    };

    /// <summary>Whether a request makes its resource where that is not there, as server-side apply does.</summary>
    public static bool MayCreate(Exchange exchange, in PathMatch match) => OperationRules.MayCreate(
        match, exchange.Request.MethodBytes,
        exchange.Request.TryGet(KnownField.ContentType, out var type) ? exchange.Request.Value(type) : default);

    /// <summary>Whether a client of this site asks what a change would make of a resource, without making it.</summary>
    public static bool IsTrialOfChange(Exchange exchange, ServiceProfile profile) =>
        exchange is { Request.Method: HttpMethod.Put or HttpMethod.Patch, Origin.Link: null }
        && exchange.MatchIn(profile).Resource is { } resource
        && RequestMarks.AnyIn(resource, Encoding.ASCII.GetString(TargetParts.QueryOf(exchange.Target)));

    /// <summary>The sites that a plan to replicate comes to, in ordinal order.</summary>
    public ImmutableArray<string> SitesOf(AllPlan plan) => ReplicaSites.Of(plan, mesh.Sites);

    private Planned Plan(in PlanRequest request, bool isInPath = false)
    {
        var result = planner.Plan(request, mesh.Sites);
        if (result.Plan is FleetPlan && !mayReplicate) return new Planned(null, null, RequestProblems.NoFleets());
        if ((result.Asked ?? result.Plan) is { } asked
            && PlanOperators.NotBuilt(asked, request.IsRead, mayReplicate) is { Length: > 0 } operators)
            return new Planned(null, null, RequestProblems.NotBuilt(asked, operators));
        if (result.IsPlanned) return new Planned(result.Plan, result.Replicant, null) { Asked = result.Asked };
        var sites = mesh.Sites.Select(site => site.Name).ToArray();
        var refused = RequestProblems.Refused(
            result.Refusal, sites, result.Refusal.Kind == PlanRefusalKind.UnknownSite ? Serving(request.Service, sites) : null);
        var mayBePath = isInPath && result.Refusal.Kind is (PlanRefusalKind.UnknownSite or PlanRefusalKind.UnknownService);
        return new Planned(null, null, mayBePath ? PathScopes.Explain(refused, request.Service) : refused)
        {
            TellsOfReplicant = result.Refusal.Kind is PlanRefusalKind.OtherSites or PlanRefusalKind.WeakerOperator,
        };
    }

    // The sites that the service's scopes may name; 'cheops contexts' and 'cheops regions' learn them from here.
    private string[] Serving(string service, string[] sites) =>
    [
        .. sites.Where(site => planner.Plan(
            new PlanRequest
            {
                Service = service, Scope = new Scope([new Binding(Binding.Addressed, new SiteLocation(site))]),
                Origin = RequestOrigin.Client, IsRead = true,
            },
            mesh.Sites).IsPlanned),
    ];
}

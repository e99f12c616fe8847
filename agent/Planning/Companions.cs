using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>What planning came to once it is known what the request makes in other services.</summary>
/// <param name="Plan">The plan, without alternatives that cannot work; null with a refusal.</param>
/// <param name="Scope">The scope, in which those services are at the site of the plan.</param>
/// <param name="Refusal">Why it cannot be carried out; null when it can.</param>
internal readonly record struct Fitted(Plan? Plan, Scope Scope, PlanRefusal? Refusal);

/// <summary>
/// Keeps services together that make things for each other which are of use at their own site only, such as a server's ports: a scope
/// that has them at different sites is refused before anything is made. Pure.
/// </summary>
/// <remarks>
/// Such alternatives of <c>;</c> are left out. If the scope gives the other service several sites, the request's workflow has the one of
/// the plan. A service that asks for a <c>local</c> kind at several sites means its own (<c>RequestPlanner</c>).
/// </remarks>
/// <param name="planner">Tells where a scope has the other services.</param>
internal sealed class Companions(Planner planner)
{
    /// <summary>Fits a plan to what the request makes in other services.</summary>
    /// <param name="service">The service that is addressed.</param>
    /// <param name="made">What is made.</param>
    /// <param name="plan">Where the scope has the service.</param>
    /// <param name="scope">The scope.</param>
    /// <param name="sites">What is known of the sites.</param>
    public Fitted Fit(string service, ImmutableArray<MadeKind> made, Plan plan, Scope scope, ImmutableArray<SiteStatus> sites)
    {
        foreach (var kind in made)
        {
            // Sites that replicate have each its own. What the scope does not name is where it is called from.
            if (plan is not (SitePlan or FirstPlan) || scope.LocationOf(kind.Service, addressed: false) is null) continue;
            if (planner.Plan(new PlanRequest { Service = kind.Service, Scope = scope, Origin = RequestOrigin.Workflow }, sites).Plan
                is not { } there)
                continue;
            var fitting = Alternatives(plan).Where(one => one is not SitePlan at || Has(there, at.Site)).ToArray();
            if (fitting.Length == 0) return new Fitted(null, scope, Refuse(service, kind, plan, there));
            plan = PlanShape.First([.. fitting]);
            if (plan is SitePlan only && there is not SitePlan)
                scope = scope.With(kind.Service, new SiteLocation(only.Site));
        }

        return new Fitted(plan, scope, null);
    }

    /// <summary>Says which creates in a service a scope does not allow, and why.</summary>
    public IEnumerable<string> Explain(ServiceProfile profile, string service, Plan plan, Scope scope, ImmutableArray<SiteStatus> sites)
    {
        foreach (var resource in profile.Resources.Values)
        {
            if (Fit(service, resource.Makes, plan, scope, sites).Refusal is { } refusal)
                yield return $"new {resource.Name} are refused: {refusal.Detail}";
        }
    }

    private static ImmutableArray<Plan> Alternatives(Plan plan) => plan is FirstPlan first ? first.Alternatives : [plan];

    /// <summary>Whether a plan has a site.</summary>
    public static bool Has(Plan plan, string site) =>
        plan is SitePlan one ? one.Site == site : TreeText.PartsOf(plan).Any(part => Has(part, site));

    private static PlanRefusal Refuse(string service, MadeKind kind, Plan plan, Plan there) => new(
        PlanRefusalKind.Apart,
        $"the scope has {service} at {plan} and {kind.Service} at {there}, "
            + $"but this request makes {service} create {kind.Resource} in {kind.Service}, which work only at their own site. "
        + $"Name the same site for both, such as '{{{service}: {there}, {kind.Service}: {there}}}'");
}

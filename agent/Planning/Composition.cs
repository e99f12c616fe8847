using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>What operators mean within each other, as in <c>(Site1 &amp; Site2) % Site3</c> (docs/scopes.md).</summary>
internal static class Composition
{
    /// <summary>Whether an operator stands within another.</summary>
    public static bool IsComposed(Plan plan) => TreeText.PartsOf(plan).Any(static part => part is not SitePlan);

    /// <summary>Whether <c>%</c> stands anywhere in a plan.</summary>
    public static bool Spreads(Plan plan) => plan is SpreadPlan || TreeText.PartsOf(plan).Any(Spreads);

    /// <summary>The sites that a plan names, in its order, each once.</summary>
    public static ImmutableArray<string> SitesOf(Plan plan) => [.. Named(plan).Distinct()];

    /// <summary>A plan without <c>;</c>: of alternatives the first of which a site is there, else the first.</summary>
    /// <remarks>With a service, a site where that does not respond is passed over. Not within <c>&amp;</c>: replicas catch up.</remarks>
    public static Plan Chosen(Plan plan, ImmutableArray<SiteStatus> sites, string? service = null) => plan switch
    {
        FirstPlan first => Chosen(ChosenOf(first, sites, service), sites, service),
        AllPlan all when IsComposed(all) => PlanShape.All(all.Operator, all.Replicas.Select(one => Chosen(one, sites))),
        SpreadPlan spread when IsComposed(spread) => PlanShape.Spread(spread.Parts.Select(one => Chosen(one, sites, service))),
        _ => plan,
    };

    private static Plan ChosenOf(FirstPlan first, ImmutableArray<SiteStatus> sites, string? service)
    {
        var there = first.Alternatives.RemoveAll(one => sites.FirstThere(Named(one)) is null);
        return there.FirstOrDefault(one => service is null || one is not SitePlan at || sites.TroubleOf(at.Site, service) is null)
            ?? there.FirstOrDefault() ?? first.Alternatives[0];
    }

    /// <summary>Where something lives that cannot be divided: of each <c>%</c> at the first part. One site, or replicas.</summary>
    /// <param name="plan">A plan without <c>;</c>.</param>
    public static Plan Undivided(Plan plan) => plan switch
    {
        SpreadPlan spread => Undivided(spread.Parts[0]),
        AllPlan all when IsComposed(all) => PlanShape.All(all.Operator, all.Replicas.Select(Undivided)),
        _ => plan,
    };

    /// <summary>The plan by which all sites make something of which each has a share.</summary>
    /// <param name="plan">A plan without <c>;</c>.</param>
    public static AllPlan Divided(Plan plan) =>
        new(ReplicationOperator.Divided, [.. Leaves(plan).Distinct()]) { Layout = IsComposed(plan) ? LocationOf(plan) : null };

    /// <summary>Why no number can be divided by a plan without <c>;</c>; null when one can.</summary>
    public static PlanRefusal? WhyNotDivided(Plan plan)
    {
        var seen = new HashSet<string>();
        return Named(plan).FirstOrDefault(site => !seen.Add(site)) is { } twice
            ? new PlanRefusal(PlanRefusalKind.TwoShares,
                $"'{plan}' gives {twice} two shares of one resource, but a site can hold only one. Name each site once")
            : null;
    }

    /// <summary>
    /// Whether a change with this plan means a replicant of these sites: it leaves none of them out, and asks for no further replica.
    /// </summary>
    /// <param name="plan">The plan.</param>
    /// <param name="sites">The replicant's sites.</param>
    /// <param name="mayNameMore">Whether the scope is one for whole applications, whose parts may be at fewer sites.</param>
    public static bool Means(Plan plan, ImmutableArray<string> sites, bool mayNameMore = false) => plan switch
    {
        _ when sites.Except(Named(plan)).Any() => false,
        AllPlan all => mayNameMore || all.Replicas.All(replica => Named(replica).Intersect(sites).Any()),
        _ => plan is not FirstPlan,
    };

    /// <summary>The location that comes to a plan at every site.</summary>
    public static Location LocationOf(Plan plan) => plan switch
    {
        FirstPlan first => new FirstLocation([.. first.Alternatives.Select(LocationOf)]),
        AllPlan all => new AllLocation(all.Operator, [.. all.Replicas.Select(LocationOf)]),
        SpreadPlan spread => new SpreadLocation([.. spread.Parts.Select(LocationOf)]),
        _ => new SiteLocation(plan.ToString()),
    };

    /// <summary>All sites of a plan, joined by <c>&amp;</c>.</summary>
    public static Plan AtEach(Plan plan, ReplicationOperator by = ReplicationOperator.Eventual) => PlanShape.All(by, Leaves(plan));

    private static IEnumerable<Plan> Leaves(Plan plan) => plan is SitePlan ? [plan] : TreeText.PartsOf(plan).SelectMany(Leaves);

    private static IEnumerable<string> Named(Plan plan) => Leaves(plan).Select(static site => site.ToString());
}

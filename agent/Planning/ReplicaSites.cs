using System.Collections.Immutable;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Planning;

/// <summary>Which sites a plan to replicate comes to.</summary>
internal static class ReplicaSites
{
    /// <summary>The sites of a plan, in ordinal order; of alternatives, the first that is there, else the first.</summary>
    public static ImmutableArray<string> Of(AllPlan plan, ImmutableArray<SiteStatus> sites) =>
        Composition.SitesOf(Composition.Chosen(plan, sites)).Sort(StringComparer.Ordinal);

    /// <summary>What a plan comes to for a request that only reads: of sites that replicate, the one here, else the nearest.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="service">The request's service.</param>
    /// <param name="here">This site.</param>
    /// <param name="sites">What is known of the sites.</param>
    /// <param name="instead">The sites that have it where this one has lost it; none for everything else.</param>
    public static Plan ForReading(Plan plan, string service, string here, ImmutableArray<SiteStatus> sites, IEnumerable<string> instead)
    {
        if (plan is not AllPlan all) return plan;
        var of = Of(all, sites);
        if (of.Intersect(instead).ToArray() is { Length: > 0 } having) of = [.. having];
        var at = of.Contains(here) ? here : sites.Nearest(of, service);
        return new SitePlan(at, at == here);
    }
}

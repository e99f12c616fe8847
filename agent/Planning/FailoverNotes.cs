using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Planning;

/// <summary>Tells a person where <em>otherwise</em> departs from the written order now.</summary>
internal static class FailoverNotes
{
    public static IEnumerable<string> Of(Plan plan, string service, Planner planner, ImmutableArray<SiteStatus> sites)
    {
        if (plan is not FirstPlan { Alternatives: var alternatives }) yield break;
        for (var i = 0; i < alternatives.Length; i++)
        {
            if (alternatives[i] is not SitePlan { Site: var site }) continue;
            var hasLater = sites.AnyMayRespond(alternatives.Skip(i + 1), service);
            if (sites.TroubleOf(site, service) is { } trouble)
            {
                var fate = hasLater ? "is passed over" : "is tried only if no earlier site responds";
                yield return $"{site} {fate}, since {service} does not respond there ({trouble})";
            }
            else if (hasLater && !Composition.IsComposed(plan) && planner.Errors is { } errors && errors.DefersSome(service, site))
            {
                var reads = errors.DefersAll(service, site) ? "reads" : "reads of some paths";
                yield return $"{reads} try {site} last, since {service} keeps responding with 5xx there";
            }
        }

        if (planner.FailOverAfter(service) is { } after && !Composition.IsComposed(plan))
        {
            yield return $"GET, PUT and DELETE leave a site after {WrittenTime.Of(after)} without a response, "
                + "except watches and long polls (CHEOPS_FAIL_OVER_AFTER)";
        }
    }
}

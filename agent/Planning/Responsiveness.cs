using System.Collections.Immutable;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Planning;

/// <summary>Whether a site's service responds, as far as is known.</summary>
internal static class Responsiveness
{
    /// <summary>Why a site's service is known not to respond; null when nothing says so.</summary>
    /// <remarks>What a site said before its link went idle is outdated, and only a request would renew it.</remarks>
    public static string? TroubleOf(this ImmutableArray<SiteStatus> sites, string site, string service) =>
        sites.Named(site) is { IsIdle: false } known && Nearness.IsThere(known) ? known.Troubles.GetValueOrDefault(service) : null;

    /// <summary>Whether some plans have a site that is up, and whose service is not known to be in trouble.</summary>
    public static bool AnyMayRespond(this ImmutableArray<SiteStatus> sites, IEnumerable<Plan> plans, string service) =>
        plans.SelectMany(static plan => Composition.SitesOf(plan))
            .Any(site => sites.Named(site) is { } known && Nearness.IsThere(known) && sites.TroubleOf(site, service) is null);
}

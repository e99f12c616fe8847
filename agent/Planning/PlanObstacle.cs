using System.Collections.Immutable;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Planning;

/// <summary>Tells whether a plan can be carried out now, as far as the site that planned it knows.</summary>
internal static class PlanObstacle
{
    /// <summary>Why it cannot; null when nothing that is known speaks against it.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="service">The service.</param>
    /// <param name="sites">What is known of the sites.</param>
    public static string? Of(Plan plan, string service, ImmutableArray<SiteStatus> sites) => plan switch
    {
        SitePlan one => OfSite(one.Site, service, sites),
        FirstPlan first => AllOf(first.Alternatives, service, sites) is var found && found.Length == first.Alternatives.Length
            ? string.Join("; ", found)
            : null,
        AllPlan all => OfReplicas(all, service, sites),
        SpreadPlan spread => AllOf(spread.Parts, service, sites) is { Length: > 0 } found ? string.Join("; ", found) : null,
        _ => null,
    };

    private static string[] AllOf(ImmutableArray<Plan> plans, string service, ImmutableArray<SiteStatus> sites) =>
        [.. plans.Select(one => Of(one, service, sites)).OfType<string>()];

    private static string? OfSite(string name, string service, ImmutableArray<SiteStatus> sites)
    {
        if (sites.FirstOrDefault(one => one.Name == name) is not { } site) return null;
        return Away(site) ?? NotAllowed(site, Access.Read, service, sites)
            ?? (site.Troubles.TryGetValue(service, out var trouble) ? $"{service} at {name} does not respond ({trouble})" : null);
    }

    /// <summary>Which sites of a plan allow this one less than everything, for a person.</summary>
    public static IEnumerable<string> Limits(Plan plan, string service, ImmutableArray<SiteStatus> sites) =>
        from site in sites
        where site.Grant.Of(service) < Access.Write && Composition.SitesOf(plan).Contains(site.Name)
        select $"{(site.Grant.Of(service) == Access.Read ? "changes, upgrades, proxies and credentials" : "all requests")} are refused at "
            + $"{site.Name}, since {NotAllowed(site, site.Grant.Of(service) + 1, service, sites)}";

    private static string? NotAllowed(SiteStatus site, Access needed, string service, ImmutableArray<SiteStatus> sites) =>
        site.Grant.WhyNot(needed, service, sites.FirstOrDefault(one => one.IsSelf)?.Name ?? "", site.Name);

    // Sites that replicate must allow each other to write.
    private static string? NotMutual(SiteStatus site, bool withSelf, string service, ImmutableArray<SiteStatus> sites) =>
        NotAllowed(site, Access.Write, service, sites)
        ?? (withSelf ? site.Granted.WhyNot(Access.Write, service, site.Name, sites.First(one => one.IsSelf).Name) : null);

    private static string? Away(SiteStatus site)
    {
        if (site is { IsSelf: false, State: not SiteState.Up })
            return $"{site.Name} is {(site.State == SiteState.Unknown ? "not known to be up" : site.State.ToString().ToLowerInvariant())}"
                + $"{(site.Reason.Length > 0 ? $" ({site.Reason})" : "")}";
        return null;
    }

    // More than half of the sites must agree on a change, whatever their services do; two sites take a third one as witness, if there is
    // any. The service of the site where the request comes in decides, if that site is one of them.
    private static string? OfReplicas(AllPlan all, string service, ImmutableArray<SiteStatus> sites)
    {
        var named = ReplicaSites.Of(all, sites).ToHashSet();
        var withSelf = sites.Any(one => one.IsSelf && named.Contains(one.Name));
        var refusals = sites.Where(one => named.Contains(one.Name)).Select(one => NotMutual(one, withSelf, service, sites));
        if (refusals.FirstOrDefault(reason => reason is not null) is { } refusal) return $"no change is allowed: {refusal}";
        string[] away = [.. sites.Where(one => named.Contains(one.Name)).Select(Away).OfType<string>()];
        var witnesses = named.Count == 2 && sites.Any(one => one.State == SiteState.Up && !named.Contains(one.Name)) ? 1 : 0;
        if (named.Count + witnesses - away.Length <= (named.Count + witnesses) / 2)
            return $"changes have no quorum: {string.Join("; ", away)}";
        return sites.FirstOrDefault(one => one.IsSelf) is { } here && named.Contains(here.Name) ? OfSite(here.Name, service, sites) : null;
    }
}

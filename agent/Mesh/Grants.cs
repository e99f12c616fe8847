using System.Collections.Immutable;

namespace Cheops.Agent.Mesh;

/// <summary>What the sites of a set allow each other, by this site's settings and by what it has heard last of the others'.</summary>
/// <remarks>A site <em>bars</em> another when it allows it to write to no service.</remarks>
public static class Grants
{
    // Stands for the services without a variable of their own, since no service has such a name.
    private const string AnyService = "its services";

    /// <summary>Whether any site is known to allow another less than everything.</summary>
    public static bool IsNarrowed(this IMesh mesh)
    {
        if (mesh.Policy.Narrows) return true;
        foreach (var site in mesh.Sites)
        {
            if (!site.Grant.Levels.IsEmpty || site.Policy.Narrows) return true;
        }

        return false;
    }

    /// <summary>What the site <paramref name="at"/> allows <paramref name="site"/>; everything while nothing else was heard.</summary>
    public static Grant GrantAt(this IMesh mesh, string at, string site)
    {
        if (at == site) return Grant.All;
        var (giver, isToSelf) = ((SiteStatus?)null, false);
        foreach (var known in mesh.Sites)
        {
            if (known.Name == at) giver = known;
            isToSelf |= known.IsSelf && known.Name == site;
        }

        return giver is null ? Grant.All
            : giver.IsSelf ? mesh.GrantTo(site)
            : isToSelf ? giver.Grant
            : giver.Policy.GrantTo(site, isProven: true);
    }

    /// <summary>Why a site may not write at one of some others, with the setting that decides it; null when it may at all.</summary>
    /// <param name="mesh">The mesh.</param>
    /// <param name="service">The service; null to ask only whether one of them bars the site.</param>
    /// <param name="site">The site.</param>
    /// <param name="others">The others. The site may be among them.</param>
    public static string? WhyNotWriter(this IMesh mesh, string? service, string site, ImmutableArray<string> others)
    {
        foreach (var at in others)
        {
            if (mesh.GrantAt(at, site) is { Levels.IsEmpty: false } grant && (service is not null || grant.Most < Access.Write)
                && grant.WhyNot(Access.Write, service ?? AnyService, site, at) is { } reason)
            {
                return reason;
            }
        }

        return null;
    }

    /// <summary>Why some sites cannot have a service's replicants together; null when each allows all others to write.</summary>
    /// <param name="mesh">The mesh.</param>
    /// <param name="service">The service; null to ask only whether one of them bars another.</param>
    /// <param name="sites">The sites.</param>
    public static string? WhyNotTogether(this IMesh mesh, string? service, ImmutableArray<string> sites)
    {
        if (!mesh.IsNarrowed()) return null;
        foreach (var site in sites)
        {
            if (mesh.WhyNotWriter(service, site, sites) is { } reason) return reason;
        }

        return null;
    }

    /// <summary>Why a site cannot be one of some sites; null when it allows each of them to write, and each allows it.</summary>
    /// <inheritdoc cref="WhyNotWriter"/>
    public static string? WhyNotAmong(this IMesh mesh, string? service, string site, ImmutableArray<string> others)
    {
        if (!mesh.IsNarrowed()) return null;
        var reason = mesh.WhyNotWriter(service, site, others);
        foreach (var other in others) reason ??= mesh.WhyNotWriter(service, other, [site]);
        return reason;
    }

    /// <summary>Those of some sites that go on with a service's replicants. Each site that knows their rules finds the same.</summary>
    /// <remarks>In their order, each site drops those that it does not allow. One that allows no other leaves by itself.</remarks>
    public static ImmutableArray<string> Together(this IMesh mesh, string service, ImmutableArray<string> sites)
    {
        var left = sites;
        foreach (var at in sites)
        {
            if (left.Length < 2 || !left.Contains(at)) continue;
            var allowed = left.RemoveAll(site => mesh.GrantAt(at, site).Of(service) < Access.Write);
            left = allowed.Length > 1 ? allowed : left.Remove(at);
        }

        return left;
    }

    /// <summary>Whether this site allows none of the others to write to a service, so that its replicas follow nobody.</summary>
    public static bool StandsApart(this IMesh mesh, string service, string self, ImmutableArray<string> sites) =>
        mesh.Policy.Narrows && sites.Any(site => site != self)
        && sites.All(site => site == self || mesh.GrantTo(site).Of(service) < Access.Write);

    /// <summary>Whether a site may be the witness of a pair, or of the one site that is left of it.</summary>
    /// <remarks>A witness reads every entry, and a leader can make up any. So each must allow it all that it allows the other.</remarks>
    public static bool MayWitness(this IMesh mesh, string witness, ImmutableArray<string> sites)
    {
        if (!mesh.IsNarrowed()) return true;
        if (mesh.WhyNotAmong(null, witness, sites) is not null) return false;
        foreach (var at in sites)
        {
            var granted = mesh.GrantAt(at, witness);
            var needed = sites.FirstOrDefault(site => site != at) is { } partner ? mesh.GrantAt(at, partner) : Grant.All;
            foreach (var service in granted.Levels.Keys.Concat(needed.Levels.Keys))
            {
                if (needed.Of(service) == Access.Write && granted.Of(service) < Access.Write) return false;
            }
        }

        return true;
    }
}

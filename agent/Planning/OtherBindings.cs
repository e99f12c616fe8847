using Cheops.Agent.Profiles;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>
/// Says where a replica's service finds the other services that a scope names. Each site that replicates has its own of these: the
/// service itself, its <see cref="Companions"/>, and those that the scope replicates at that site too. Pure.
/// </summary>
/// <remarks>
/// The bindings also hold for a site that catches up later, and for the copies of add-site and repair. An agent before 0.2.0 ignores them,
/// and the client is warned of that.
/// </remarks>
internal static class OtherBindings
{
    /// <summary>Whether a scope may send the calls of some replica's service to another site; false is certain.</summary>
    public static bool MayMatter(Scope scope, string service)
    {
        var own = scope.LocationOf(service, addressed: false);
        foreach (var (name, location, _) in scope.Bindings)
        {
            if (name != service && !(location is AllLocation or EachLocation && location == own)) return true;
        }

        return false;
    }

    /// <summary>The scope of one site's calls; null when all of them stay at that site.</summary>
    /// <param name="scope">The request's scope, resolved.</param>
    /// <param name="service">The replicated resource's service.</param>
    /// <param name="kind">Its kind; null for an unknown one.</param>
    /// <param name="site">The replica's site.</param>
    public static Scope? At(Scope scope, string service, ResourceProfile? kind, string site)
    {
        var here = new SiteLocation(site);
        var bindings = new List<Binding> { new(service, here) };
        foreach (var made in kind?.Makes ?? []) Add(made.Service, here);
        foreach (var (name, location, _) in scope.Bindings) Add(name, IsAt(location, site) ? here : location);
        return bindings.TrueForAll(binding => binding.Location == here) ? null : new Scope([.. bindings]);

        void Add(string name, Location location)
        {
            if (name.Length > 0 && !bindings.Exists(binding => binding.Service == name)) bindings.Add(new(name, location));
        }
    }

    /// <summary>Whether the service of one site asks another site's instance of some service. The parameters are as above.</summary>
    public static bool IsElsewhere(Scope scope, string service, ResourceProfile? kind, string site, string other) =>
        At(scope, service, kind, site)?.LocationOf(other, addressed: false) is { } location && !IsAt(location, site);

    /// <summary>Whether a location has a site among its sites, in whatever role.</summary>
    public static bool Names(Location location, string site) => location is SiteLocation { Name: var name }
        ? name == site || name == SiteLocation.EverywhereName
        : location.Operands.Any(operand => Names(operand, site));

    private static bool IsAt(Location location, string site) =>
        location is AllLocation or EachLocation ? Names(location, site) : location is SiteLocation one && one.Name == site;
}

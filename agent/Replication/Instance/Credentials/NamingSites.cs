using Cheops.Agent.Calls;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>Which other sites have <c>CHEOPS_USERS</c>, and so get users' names and no credentials.</summary>
/// <remarks>What a site announced before this agent started counts until it is heard again, as its sealing key does.</remarks>
internal sealed class NamingSites(IMesh mesh, SiteKeys stored)
{
    // An empty value would say nothing, and leave the stored one.
    private const string NoServices = "-";

    public bool Has(string site, string service) => Has(site, mesh.Sites.Named(site), service);

    /// <summary>The same, with what the mesh says of the site.</summary>
    public bool Has(string site, SiteStatus? known, string service) =>
        known is not { IsSelf: true } && Lists(known is { SealingKey.Length: > 0 } ? known.UserServices : stored.Of(site), service);

    /// <summary>Whether any site is known to have the setting for a service, this one included.</summary>
    public bool HasAny(string service) =>
        mesh.Policy.StandIns.ContainsKey(service) || mesh.Sites.Any(site => Has(site.Name, site, service));

    /// <summary>Whether a site that is up would get a request without the credential that it has.</summary>
    public static bool Withholds(in PlannedRequest request, SiteStatus? site) => site is not null && request.User is null
        && Lists(site.UserServices, request.Service)
        && new ClientCredentials(request.Exchange.Request, request.Exchange.Target, mayPage: false).AreAny;

    /// <summary>Stores what has been announced. Nothing is stored of a site that never had the setting.</summary>
    public void Remember() => stored.Heard(
        from site in mesh.Sites
        where site is { IsSelf: false, SealingKey.Length: > 0 } && (site.UserServices.Length > 0 || stored.Of(site.Name).Length > 0)
        select (site.Name, site.UserServices.Length > 0 ? site.UserServices : NoServices));

    private static bool Lists(string services, string service) => services.Length > 0 && services.Split(',').Contains(service);
}

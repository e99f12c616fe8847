using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Replication.Model;

/// <summary>The services that other sites were last heard to offer. They count after a restart, until a site is heard again.</summary>
internal sealed class PeerServices(IMesh mesh, SiteKeys stored)
{
    // An empty value would say nothing, and leave the stored one.
    private const string NoServices = "-";

    /// <summary>Whether a site offered a service; null when the site was never heard.</summary>
    public bool? Offered(string site, string service) =>
        stored.Of(site) is { Length: > 0 } services ? services.Split(',').Contains(service) : null;

    /// <summary>Stores what has been announced, if that is new. It is called once a heartbeat.</summary>
    public void Tick() => stored.Heard(
        from site in mesh.Sites
        where site is { IsSelf: false, Incarnation.Length: > 0 }
        select (site.Name, site.Services.IsEmpty ? NoServices : string.Join(',', site.Services.Keys.Order(StringComparer.Ordinal))));
}

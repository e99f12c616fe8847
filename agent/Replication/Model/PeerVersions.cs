using System.Globalization;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>The newest version of entries that each other site's agent reads. <see cref="PeerFeatures"/> says what it implies.</summary>
/// <remarks>A version that a site announced before this agent started counts until the site is heard again.</remarks>
internal sealed class PeerVersions(IMesh mesh, SiteKeys stored)
{
    /// <summary>The version that a site reads; 0 when the site was never heard.</summary>
    public byte Of(string site)
    {
        var isStored = byte.TryParse(stored.Of(site), NumberStyles.None, CultureInfo.InvariantCulture, out var version);
        if (isStored && version >= GroupEntry.Newest) return version;
        return mesh.Sites.FirstOrDefault(other => other.Name == site) is { EntryVersion: > 0 } heard ? heard.EntryVersion : version;
    }

    /// <summary>Stores what has been announced. It is called once a heartbeat.</summary>
    public void Tick() => stored.Heard(
        from site in mesh.Sites
        where site is { IsSelf: false, EntryVersion: > 0 }
        select (site.Name, site.EntryVersion.ToString(CultureInfo.InvariantCulture)));
}

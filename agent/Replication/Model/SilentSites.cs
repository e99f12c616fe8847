using System.Collections.Concurrent;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// How long other sites have been silent, by this site's own observation. A restart begins the count anew, so no clock is compared with
/// another site's.
/// </summary>
internal sealed class SilentSites(IMesh mesh, TimeProvider time)
{
    private readonly ConcurrentDictionary<string, long> _since = new(StringComparer.Ordinal);

    /// <summary>Notes which sites are heard. It is called once a heartbeat.</summary>
    public void Tick()
    {
        foreach (var site in mesh.Sites)
        {
            if (site.IsSelf || site.State is SiteState.Up or SiteState.Draining) _since.TryRemove(site.Name, out _);
            else _since.TryAdd(site.Name, time.GetTimestamp());
        }
    }

    /// <summary>Whether a site has been silent for at least some time. A site that left the mesh in silence still is.</summary>
    public bool IsSilent(string site, TimeSpan least = default) =>
        _since.TryGetValue(site, out var since) && time.GetElapsedTime(since) >= least;

    /// <summary>The sites of the mesh that have been silent for at least some time.</summary>
    public string[] For(TimeSpan least) => [.. mesh.Sites.Select(static site => site.Name).Where(name => IsSilent(name, least))];
}

using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Storage;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>Says with which of a group's sites this one exchanges changes.</summary>
/// <remarks>
/// A narrowing is a cut. The deltas of all services share their numbers and travel through third sites, so a site that cannot have one of
/// the group's services with the others is cut off from all of them, for all services.
/// </remarks>
internal sealed class Partners(IMesh mesh, RecordStore store)
{
    private HashSet<string>? _services;

    /// <summary>Lets the next question find the group's services anew. The caller holds the group's lock.</summary>
    public void Tick() => _services = null;

    /// <summary>Why nothing passes between this site and another; null when changes do.</summary>
    public string? WhyApart(string site)
    {
        if (!store.Remaining.Contains(site)) return $"{site} was removed from {string.Join(" &~ ", store.Sites)}";
        if (!mesh.IsNarrowed()) return null;
        lock (store.Gate)
        {
            _services ??= new(store.Slots.Select(static slot => slot.Key.Service), StringComparer.Ordinal);
            foreach (var service in _services)
            {
                var together = mesh.Together(service, store.Remaining);
                if (!together.Contains(site) || !together.Contains(store.Site)) return mesh.WhyNotTogether(service, store.Remaining);
            }
        }

        return mesh.WhyNotAmong(null, site, [store.Site]);
    }

    /// <summary>Why a site's transfer is not taken; null when it is. It may bring the first record of a service.</summary>
    public string? WhyRefused(string site, Transfer transfer)
    {
        var reason = WhyApart(site);
        foreach (var item in mesh.Policy.Narrows ? transfer.Items : []) reason ??= mesh.WhyNotWriter(item.Key.Service, site, [store.Site]);
        return reason;
    }

    /// <summary>Names a site that a narrowing has cut off from this one, for a person; null for none.</summary>
    public string? DescribeCut()
    {
        foreach (var site in store.Remaining)
        {
            if (site != store.Site && WhyApart(site) is { } reason) return $"no change passes between {store.Site} and {site}: {reason}";
        }

        return null;
    }
}

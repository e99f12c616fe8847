using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>The mesh, as fleets use it.</summary>
internal sealed class MeshFleetLinks(IMesh mesh, Deadlines deadlines, bool isMetered) : IFleetLinks
{
    private readonly AgentClient _client = new(mesh, deadlines);
    private volatile Known _known = new([], []);

    private sealed record Known(ImmutableArray<SiteStatus> Sites, Neighbour[] Neighbours);

    /// <inheritdoc/>
    public IReadOnlyList<Neighbour> Neighbours
    {
        get
        {
            var (known, sites) = (_known, mesh.Sites);
            if (known.Sites == sites) return known.Neighbours;
            var up = sites.Where(
                static site => site is { IsSelf: false, IsOccasional: false, State: SiteState.Up } && site.Has(PeerFeature.Fleets));
            var neighbours = up.OrderBy(static site => !site.IsUpAndWritable).ThenBy(Rank)
                .Select(static site => new Neighbour(site.Name, site.Digests.Fleets) { IsSick = !site.IsUpAndWritable });
            return (_known = new(sites, [.. neighbours])).Neighbours;
        }
    }

    /// <inheritdoc/>
    public bool IsMetered => isMetered;

    /// <inheritdoc/>
    public bool IsSick => mesh.Sites.Any(static site => site is { IsSelf: true, Disk: not DiskState.Working });

    /// <inheritdoc/>
    public IEnumerable<string> Between(string site) =>
        RelayChoice.Next(site, mesh.Sites, 0).Intersect(Neighbours.Select(static one => one.Name))
            .OrderBy(between => mesh.Sites.Named(between)?.IsUpAndWritable != true);

    /// <inheritdoc/>
    public bool Lacks(string site, string service) =>
        mesh.Sites.Named(site) is { } known && (known.IsSelf ? known.WithoutInstance.Contains(service) : !known.MayOffer(service));

    /// <inheritdoc/>
    public bool IsEarlier(string site) => mesh.Sites.Named(site) is { EntryVersion: > 0 } known && !known.Has(PeerFeature.Overrides);

    /// <inheritdoc/>
    public void Announce(long digest) => mesh.Announce(digests => digests with { Fleets = digest });

    /// <inheritdoc/>
    public async Task<ReadOnlyMemory<byte>?> CallAsync(string site, FleetCall call, ReadOnlyMemory<byte> request) =>
        (await _client.SendAsync(site, FleetService.DeclarationOf(call).With(new(request)))).Value?.Bytes;

    // Milliseconds, so that the order does not change with each measurement. A link through another site costs that one too.
    private static int Rank(SiteStatus site) =>
        (int)(site.ShortestRoundTrip ?? TimeSpan.FromMinutes(1)).TotalMilliseconds + (site.Through.Length > 0 ? 1 << 20 : 0);
}

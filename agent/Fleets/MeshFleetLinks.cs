using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Fleets;

/// <summary>The mesh, as fleets use it.</summary>
internal sealed class MeshFleetLinks(IMesh mesh, Deadlines deadlines, bool isMetered) : IFleetLinks
{
    private static readonly CallLimits Limits = new(EditionTransfer.ResponseSizeMax, Bounds.MemberAnswerTimeMaxMs);

    // A person waits for these, and the other site's service is asked.
    private static readonly CallLimits OfCommands = Limits with { TimeMaxMs = Bounds.OperationWaitMaxMs - Bounds.MemberAnswerTimeMaxMs };

    private readonly AgentClient _client = new(FleetService.ServiceName, Limits, mesh, deadlines);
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
    public void Announce(long digest) => mesh.Announce(digests => digests with { Fleets = digest });

    /// <inheritdoc/>
    public async Task<ReadOnlyMemory<byte>?> CallAsync(string site, FleetCall call, ReadOnlyMemory<byte> request)
    {
        try
        {
            await mesh.WakeAsync(site);
            if (mesh.Sites.Named(site)?.Has(PeerFeature.Fleets) != true) return Absent.Bytes;
            var response =
                await _client.PostAsync(site, FleetService.PathOf(call), request, call >= FleetCall.Status ? OfCommands : Limits);
            return response.Status == 200 ? response.Body : Absent.Bytes;
        }
        catch (IOException)
        {
            return Absent.Bytes;
        }
    }

    // Milliseconds, so that the order does not change with each measurement. A link through another site costs that one too.
    private static int Rank(SiteStatus site) =>
        (int)(site.ShortestRoundTrip ?? TimeSpan.FromMinutes(1)).TotalMilliseconds + (site.Through.Length > 0 ? 1 << 20 : 0);
}

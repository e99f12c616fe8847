using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>Carries the groups' Raft messages over the mesh's links. None passes between two sites of which one bars the other.</summary>
internal sealed class MeshGroupTransport : IGroupTransport
{
    private const ulong GroupChannel = 1;

    private readonly MeshNode _mesh;
    private readonly ImmutableArray<string> _self;
    private readonly Func<IEnumerable<string>> _goneSites;
    private readonly ConcurrentDictionary<string, KnownPeer> _peers = new(StringComparer.Ordinal);

    // Groups ask many times for each entry.
    private sealed record KnownPeer(SiteStatus Status, Grant Grant, GroupPeer Peer);

    public MeshGroupTransport(string site, string incarnation, MeshNode mesh, Func<IEnumerable<string>> goneSites)
    {
        (Site, Incarnation, _mesh, _self, _goneSites) = (site, incarnation, mesh, [site], goneSites);
        mesh.MessageHandler = (from, channel, message) =>
        {
            if (channel == GroupChannel && WhyShutOut(from) is null) Handler?.Invoke(from, message);
        };
        mesh.SiteChanged += name => PeerChanged?.Invoke(name);
    }

    /// <inheritdoc/>
    public string Site { get; }

    /// <inheritdoc/>
    public string Incarnation { get; }

    /// <inheritdoc/>
    public GroupMessageHandler? Handler { get; set; }

    /// <inheritdoc/>
    public Action<string>? PeerChanged { get; set; }

    /// <inheritdoc/>
    public GroupPeer? Peer(string site)
    {
        foreach (var known in _mesh.Sites)
        {
            if (known.Name != site) continue;
            var grant = _mesh.GrantTo(site);
            var last = _peers.GetValueOrDefault(site);
            if (last is null || !ReferenceEquals(last.Status, known) || !ReferenceEquals(last.Grant, grant))
                _peers[site] = last = new(known, grant, PeerOf(known, grant));
            return last.Peer;
        }

        return null;
    }

    private static GroupPeer PeerOf(SiteStatus known, Grant granted)
    {
        var (isBarred, bars) = (IsBar(granted), IsBar(known.Grant));
        if (isBarred || bars) return new GroupPeer(false, "", known.RoundTrip) { IsAway = true, IsBarred = isBarred, Bars = bars };

        // Until an idle site has been heard, it is not known whether it still has the same data.
        var isUp = known.State is SiteState.Up or SiteState.Draining && !(known.IsIdle && known.Incarnation.Length == 0);
        var isAway = known.State is SiteState.Down or SiteState.Incompatible;
        return new(isUp, known.Incarnation, known.RoundTrip)
        {
            IsAway = isAway,
            IsDraining = known.State == SiteState.Draining,
            Disk = known.Disk,
            Drops = known.Counts?.Drops ?? 0,
            Delay = known.Delay,
            ShortestRoundTrip = known.ShortestRoundTrip,
        };
    }

    /// <inheritdoc/>
    public void Announce(Func<string, long> digestFor) => _mesh.GroupsDigest = digestFor;

    /// <remarks>A link that is made on demand is told of only once, so the groups are compared in any case.</remarks>
    public long DigestAt(string site) =>
        _mesh.Sites.FirstOrDefault(known => known.Name == site && !known.IsOccasional)?.Digests.Groups ?? 0;

    /// <inheritdoc/>
    public void Probe(string site) => _mesh.Probe(site);

    public bool IsNarrowed => _mesh.IsNarrowed();

    /// <inheritdoc/>
    public bool Bars(string at, string other) => IsBar(_mesh.GrantAt(at, other));

    /// <inheritdoc/>
    public bool MayWitness(string witness, ImmutableArray<string> sites) => _mesh.MayWitness(witness, sites);

    /// <summary>Returns whether two other sites get a link as soon as they need one. No heartbeat tells of those.</summary>
    public Func<string, string, bool> LinkOnDemand { get; init; } = static (_, _) => false;

    /// <inheritdoc/>
    public bool Links(string at, string other) =>
        _mesh.Sites.Any(known => known.Name == at && known.RoundTripsFromThere.ContainsKey(other)) || LinkOnDemand(at, other);

    /// <inheritdoc/>
    /// <remarks>A site that honours everybody need not have heard of a removal from the mesh: it may not be an invited one.</remarks>
    public bool Honours(string asker, string removed) =>
        (asker.Length > 0 ? _mesh.Honours(asker) : _mesh.Policy is { Admins: null, Narrows: false }) || _goneSites().Contains(removed);

    /// <inheritdoc/>
    public ValueTask SendAsync(string site, ReadOnlyMemory<byte> message, TimeSpan timeToLive) => WhyShutOut(site) is { } reason
        ? ValueTask.FromException(new IOException(reason))
        : _mesh.SendMessageAsync(site, GroupChannel, message, timeToLive);

    private static bool IsBar(Grant grant) => !grant.Levels.IsEmpty && grant.Most < Access.Write;

    private string? WhyShutOut(string site) => _mesh.WhyNotAmong(null, site, _self);
}

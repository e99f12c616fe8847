using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>Carries the groups' Raft messages over the mesh's links.</summary>
internal sealed class MeshGroupTransport : IGroupTransport
{
    private const ulong GroupChannel = 1;

    private readonly MeshNode _mesh;

    public MeshGroupTransport(string site, string incarnation, MeshNode mesh)
    {
        (Site, Incarnation, _mesh) = (site, incarnation, mesh);
        mesh.MessageHandler = (from, channel, message) =>
        {
            if (channel == GroupChannel) Handler?.Invoke(from, message);
        };
        mesh.SiteChanged = name => PeerChanged?.Invoke(name);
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

            // Until an idle site has been heard, it is not known whether it still has the same data.
            var isUp = known.State is SiteState.Up or SiteState.Draining && !(known.IsIdle && known.Incarnation.Length == 0);
            var isAway = known.State is SiteState.Down or SiteState.Incompatible;
            return new GroupPeer(isUp, known.Incarnation, known.RoundTrip) { IsAway = isAway };
        }

        return null;
    }

    /// <inheritdoc/>
    public ValueTask SendAsync(string site, ReadOnlyMemory<byte> message, TimeSpan timeToLive) =>
        _mesh.SendMessageAsync(site, GroupChannel, message, timeToLive);
}

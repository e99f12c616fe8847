using System.Collections.Immutable;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// What a running nats-server is bound to. A reload changes accounts and their users. Before 2.14 it changes no remote, and it never ends
/// a leaf connection that the server has accepted. So a peer that goes keeps its accounts, at which nobody listens, and the agent dials
/// where the server has no right remote.
/// </summary>
/// <param name="Started">What the server was started with.</param>
internal sealed record RunningPeers(MeshOptions Started)
{
    /// <summary>Most former peers that keep their accounts. A restart then drops them all.</summary>
    private const int FormerMax = 256;

    /// <summary>The peers that it has had since, in a form that they no longer have.</summary>
    public ImmutableArray<MeshPeer> Former { get; private init; } = [];

    /// <summary>After a reload.</summary>
    public RunningPeers After(MeshOptions before, MeshOptions after) =>
        this with { Former = [.. Former.Concat(before.Peers).Except(after.Peers).DistinctBy(NatsNames.Of)] };

    /// <summary>Whether the server dials a peer where it is now.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="now">The options, with what host names stand for now.</param>
    public bool Dials(MeshPeer peer, MeshOptions now) => NatsConfiguration.IsRemote(Started, peer) && Started.Peers.Contains(peer)
        && (!Started.Addresses.TryGetValue(peer.Host!, out var then)
            || then.Intersect(now.Addresses.GetValueOrDefault(peer.Host!, then)).Any());

    /// <summary>Whether the server goes on dialing where no peer is.</summary>
    public bool HasIdleRemote(MeshOptions now) =>
        Started.Peers.Any(peer => NatsConfiguration.IsRemote(Started, peer) && !(now.Peers.Contains(peer) && Dials(peer, now)));

    /// <summary>Whether the server has a remote with a host name that had no address then, and has one now.</summary>
    /// <remarks>It compares the site's certificate with that host name.</remarks>
    public bool LacksAddress(MeshOptions now) => now.Peers.Any(
        peer => Dials(peer, now) && now.Addresses.ContainsKey(peer.Host!) && !Started.Addresses.ContainsKey(peer.Host!));

    /// <summary>Whether other options take a restart, which interrupts every link through the server.</summary>
    /// <remarks>Whoever has this site's former key may have given itself a neighbour's certificate, and be connected with it.</remarks>
    public bool NeedRestart(MeshOptions before, MeshOptions after) =>
        Started.Advertise != after.Advertise || !Equals(Started.Listen, after.Listen) || Started.Tls != after.Tls
        || Started.Key != after.Key || Former.Length > FormerMax
        || after.Peers.Any(peer => peer.Member is { } member ? HasNewKey(before, peer.Site, member) : IsMisfit(before, after, peer));

    // An agent up to 0.3.0 that has renewed its keys dials anew only when its connections end.
    private static bool HasNewKey(MeshOptions before, string site, MemberLink now) =>
        before.Peers.Any(one => one.Site == site && one.Member is { Tls: null } known && known.Key != now.Key);

    // An account with a remote and a link in the other direction is a loop. And no reload changes the users of a laboratory.
    private bool IsMisfit(MeshOptions before, MeshOptions after, MeshPeer peer)
    {
        var dials = NatsConfiguration.Dials(after, peer);
        return Started.Peers.Concat(Former).Concat(before.Peers)
                .Any(one => one.Site == peer.Site && NatsConfiguration.Dials(Started, one) != dials)
            || (Started.Tls is null && !dials && Started.Peers.All(one => one.Site != peer.Site));
    }
}

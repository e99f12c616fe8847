using Cheops.Agent.Transport;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>What a link asks of, and tells, the mesh it belongs to.</summary>
internal interface ILinkOwner
{
    /// <summary>What this site's heartbeats say, without the echo.</summary>
    HeartbeatStatus Status { get; }

    /// <summary>What this site allows a peer.</summary>
    Grant GrantTo(string site) => Grant.All;

    /// <summary>What a peer is told of the rules for third sites.</summary>
    string RulesFor(string site) => "";

    /// <summary>The digests that a peer is told.</summary>
    Digests DigestsFor(string site) => Digests.None;

    /// <summary>Where the links to a site count what they carry.</summary>
    LinkCounts CountsOf(string site) => new();

    /// <summary>Whether this site takes no new requests.</summary>
    bool IsDraining { get; }

    /// <summary>A link's state, or what is known of its peer, has changed.</summary>
    void OnChanged(LinkSession link);

    /// <summary>The peer opened a stream; <paramref name="channel"/> is the owner's now.</summary>
    void OnStream(LinkSession link, StreamHead head, Channel channel);

    /// <summary>The peer sent a message to a channel; its bytes are valid during the call only.</summary>
    void OnMessage(LinkSession link, ulong channel, ReadOnlySpan<byte> message);

    /// <summary>Something that a person should know of, once per change.</summary>
    void Warn(string message);
}

using System.Collections.Immutable;
using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// Leaves a site's status out of its heartbeats while the peer has it. Each heartbeat numbers the sender's status, and names the number of
/// the one that it holds of the receiver. Released agents number nothing, and so always get the status.
/// </summary>
internal sealed class StatusExchange
{
    /// <summary>Most heartbeats for which a site does not tell its round trips anew.</summary>
    private const int RoundTripsToldAgeMax = 120;

    /// <summary>The least change of a round trip that is told before that.</summary>
    private const int RoundTripNewsMinUs = 2_000;

    private ImmutableDictionary<string, long> _roundTrips = ImmutableDictionary<string, long>.Empty;
    private int _roundTripsAge;
    private long _digest;
    private uint _own;
    private uint _ownThere;
    private uint _held;
    private uint _heldSession;
    private bool _hasStranger;

    // The digest of fleets that is told, and the first heartbeat that has it. All have it until one of them is echoed.
    private long _fleets;
    private ulong _fleetsFrom;

    /// <summary>The peer's status.</summary>
    public HeartbeatStatus Peer { get; private set; } = new();

    /// <summary>Whether the peer numbers its status, as all agents do that know <c>CHEOPS_HEARTBEAT</c>.</summary>
    public bool IsMutual => _held != 0;

    /// <summary>Returns the payload of a heartbeat, and puts the numbers into its header.</summary>
    /// <param name="frame">The header.</param>
    /// <param name="status">All that the heartbeat says.</param>
    /// <param name="isUp">Whether the link is up. Until then, another agent may be listening than the one that was heard.</param>
    /// <param name="isMetered">Whether round trips are told more rarely.</param>
    public ReadOnlyMemory<byte> Write(ref Frame frame, HeartbeatStatus status, bool isUp, bool isMetered)
    {
        var knowsFleets = PeerFeatures.Includes(Peer.EntriesRead, PeerFeature.Fleets);
        if (isUp && !knowsFleets && status.Digests.Fleets != 0) status = status with { Digests = status.Digests with { Fleets = 0 } };
        if (status.Digests.Fleets != _fleets) (_fleets, _fleetsFrom) = (status.Digests.Fleets, frame.Offset);

        var digest = DigestOf(status with { RoundTrips = _roundTrips });
        if (!IsMutual || digest != _digest || AreNews(status.RoundTrips, isMetered))
        {
            (_roundTrips, _roundTripsAge, _digest) = (status.RoundTrips, 0, DigestOf(status));
            _own = _own == uint.MaxValue ? 1 : _own + 1;
        }

        frame = frame with { Stream = ((ulong)_held << 32) | _own };
        var isBrief = isUp && _ownThere == _own && !_hasStranger;
        _hasStranger = false;
        return isBrief ? status.EncodeBrief(knowsFleets && Peer.Echo < _fleetsFrom) : (status with { RoundTrips = _roundTrips }).Encode();
    }

    /// <summary>
    /// Another agent with the peer's name was heard. It can read only a heartbeat with the status, and is known to live only once it has
    /// echoed one.
    /// </summary>
    public void NoteStranger() => _hasStranger = true;

    /// <summary>All that a heartbeat says; null when it is malformed, or leaves out a status that is not held here.</summary>
    public HeartbeatStatus? Read(in Frame frame, ReadOnlySpan<byte> payload)
    {
        if (payload.Length is not (HeartbeatStatus.BriefSize or HeartbeatStatus.BriefWithFleetsSize))
            return HeartbeatStatus.Decode(payload);
        return IsMutual && frame.FromSession == _heldSession && (uint)frame.Stream == _held ? Peer.WithBrief(payload) : null;
    }

    /// <summary>Keeps what a heartbeat has said that counts.</summary>
    public void Keep(in Frame frame, HeartbeatStatus status, bool hearsUs)
    {
        (Peer, _held, _heldSession) = (status, (uint)frame.Stream, frame.FromSession);
        _ownThere = hearsUs ? (uint)(frame.Stream >> 32) : 0;
    }

    private static long DigestOf(HeartbeatStatus status) =>
        Digests.Of(
            (status with { Echo = 0, HeldMicroseconds = 0, Asks = false, Digests = status.Digests with { Fleets = 0 } }).Encode().Span);

    // Round trips differ a little each time that they are measured.
    private bool AreNews(ImmutableDictionary<string, long> measured, bool isMetered)
    {
        if (++_roundTripsAge >= RoundTripsToldAgeMax || measured.Count != _roundTrips.Count) return true;

        // Among many links, one has nearly always changed. So the longer the table is, the more rarely it is told.
        var mayTell = _roundTripsAge >= Math.Min(isMetered ? int.MaxValue : measured.Count / 2, RoundTripsToldAgeMax / 4);
        foreach (var (site, us) in measured)
        {
            if (!_roundTrips.TryGetValue(site, out var toldUs)) return true;
            if (mayTell && Math.Abs(us - toldUs) > Math.Max(RoundTripNewsMinUs, toldUs / 5)) return true;
        }

        return false;
    }
}

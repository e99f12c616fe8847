using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Raft;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Transports between the hosts of one process: links can be cut, and lose messages.</summary>
public sealed class MemoryNetwork
{
    private readonly ConcurrentDictionary<string, Transport> _transports = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(string, string), bool> _cut = new();
    private readonly Lock _chanceGate = new();
    private readonly Random _chance;
    private readonly TimeProvider _time;

    public MemoryNetwork(int seed, TimeProvider time) => (_chance, _time) = (new Random(seed), time);

    /// <summary>How long a message to a site takes; no time for one that is not named.</summary>
    public ConcurrentDictionary<string, TimeSpan> Delays { get; } = new(StringComparer.Ordinal);

    /// <summary>Share of messages that are lost, in thousandths.</summary>
    public int LostPerMille { get; set; }

    /// <summary>Whether hosts are told that who is not there is away, and not merely not heard yet.</summary>
    public bool KnowsWhoIsAway { get; set; }

    /// <summary>The sites that the others know to be draining.</summary>
    public ImmutableHashSet<string> Draining { get; set; } = [];

    /// <summary>What the others have heard of a site's disk; working for one that is not named.</summary>
    public ConcurrentDictionary<string, DiskState> Disks { get; } = new(StringComparer.Ordinal);

    /// <summary>Told when the first site asks whether the second is there.</summary>
    public Action<string, string>? Probed { get; set; }

    /// <summary>What is measured of the way to a site and back; nothing for one that is not named.</summary>
    public ConcurrentDictionary<string, TimeSpan> RoundTrips { get; } = new(StringComparer.Ordinal);

    /// <summary>What is measured of the other sites.</summary>
    public TimeSpan? RoundTrip { get; set; }

    /// <summary>Whether a message is lost: from where, to where, and its header.</summary>
    internal Func<string, string, GroupFrame, bool>? Drops { get; set; }

    /// <summary>Whether the first site allows the second to write nothing.</summary>
    public Func<string, string, bool> Bars { get; set; } = static (_, _) => false;

    /// <summary>Whether the first site honours the removals that the second asks for.</summary>
    public Func<string, string, bool> Honours { get; set; } = static (_, _) => true;

    /// <summary>A site that may not be a witness; null for none.</summary>
    public string? UnfitWitness { get; set; }

    /// <summary>Whether the heartbeats of the first site have told of a link with the second.</summary>
    public Func<string, string, bool> Links { get; set; } = static (_, _) => true;

    /// <summary>Told of each message that is sent: from where, to where, and its header.</summary>
    internal Action<string, string, GroupFrame>? Sent { get; set; }

    /// <summary>Told whenever a host looks at a link, on the thread that looks.</summary>
    internal Action? Looked { get; set; }

    /// <summary>Messages delivered.</summary>
    public long Delivered { get; private set; }

    /// <summary>A site comes up, with its data.</summary>
    public IGroupTransport Join(string site, string incarnation) => _transports[site] = new Transport(this, site, incarnation);

    /// <summary>A site goes down.</summary>
    public void Leave(string site)
    {
        if (!_transports.TryRemove(site, out _)) return;
        foreach (var other in _transports.Values) other.Tell(site);
    }

    /// <summary>A site goes down, unless it has come up again with another transport.</summary>
    public void Leave(IGroupTransport transport)
    {
        if (_transports.GetValueOrDefault(transport.Site) == transport) Leave(transport.Site);
    }

    /// <summary>Cuts the link of two sites, or mends it.</summary>
    public void Cut(string a, string b, bool isCut)
    {
        _cut[Link(a, b)] = isCut;
        if (_transports.TryGetValue(a, out var ofA)) ofA.Tell(b);
        if (_transports.TryGetValue(b, out var ofB)) ofB.Tell(a);
    }

    /// <summary>Cuts a site off all others, or mends its links.</summary>
    public void CutOff(string site, bool isCut)
    {
        foreach (var other in _transports.Keys.Where(o => o != site)) Cut(site, other, isCut);
    }

    /// <summary>Each site hears a heartbeat of each link that is up, and compares its groups with the other end.</summary>
    public void Beat()
    {
        foreach (var (site, transport) in _transports)
        {
            foreach (var other in _transports.Keys.Where(other => IsUp(site, other))) transport.Tell(other);
        }
    }

    /// <summary>A site takes a message as if another had sent it.</summary>
    public void Inject(string from, string to, ReadOnlySpan<byte> message) => _transports[to].Handler?.Invoke(from, message);

    /// <summary>Whether the first site reaches the second.</summary>
    public bool IsUp(string a, string b) =>
        _transports.ContainsKey(b) && !_cut.GetValueOrDefault(Link(a, b)) && !Bars(a, b) && !Bars(b, a);

    private static (string, string) Link(string a, string b) => string.CompareOrdinal(a, b) < 0 ? (a, b) : (b, a);

    private bool IsLost()
    {
        if (LostPerMille == 0) return false;
        lock (_chanceGate) return _chance.Next(1000) < LostPerMille;
    }

    private void Deliver(string from, string to, ReadOnlySpan<byte> message)
    {
        if (!IsUp(from, to)) throw new IOException($"{to} is not reached");
        GroupFrame.Read(message, out var frame);
        if (Drops?.Invoke(from, to, frame) == true) return;
        if (IsLost() || !_transports.TryGetValue(to, out var transport)) return;
        Delivered++;
        if (Delays.TryGetValue(to, out var delay)) _ = DeliverLaterAsync(delay, from, transport, message.ToArray());
        else transport.Handler?.Invoke(from, message);
    }

    private async Task DeliverLaterAsync(TimeSpan delay, string from, Transport to, byte[] message)
    {
        await Task.Delay(delay, _time);
        to.Handler?.Invoke(from, message);
    }

    private sealed class Transport(MemoryNetwork network, string site, string incarnation) : IGroupTransport
    {
        public string Site => site;

        public string Incarnation => incarnation;

        public GroupMessageHandler? Handler { get; set; }

        public Action<string>? PeerChanged { get; set; }

        public GroupPeer? Peer(string peer)
        {
            network.Looked?.Invoke();
            var isUp = network.IsUp(site, peer);
            return new GroupPeer(isUp, network._transports.TryGetValue(peer, out var there) && isUp ? there.Incarnation : "",
                network.RoundTrips.TryGetValue(peer, out var roundTrip) ? roundTrip : network.RoundTrip)
            {
                IsAway = network.KnowsWhoIsAway && !isUp,
                IsDraining = network.Draining.Contains(peer),
                Disk = network.Disks.GetValueOrDefault(peer),
                IsBarred = network.Bars(site, peer),
                Bars = network.Bars(peer, site),
            };
        }

        public void Probe(string peer) => network.Probed?.Invoke(site, peer);

        public bool IsNarrowed => network.UnfitWitness is not null
            || network._transports.Keys.Any(at => network._transports.Keys.Any(other => network.Bars(at, other)));

        private Func<string, long>? DigestFor { get; set; }

        // The others learn of the site only now that its host listens. Their first message would be lost otherwise, by chance.
        public void Announce(Func<string, long> digestFor)
        {
            DigestFor = digestFor;
            foreach (var other in network._transports.Values) other.Tell(site);
        }

        public long DigestAt(string peer) => network._transports.GetValueOrDefault(peer)?.DigestFor?.Invoke(site) ?? 0;

        public bool Bars(string at, string other) => network.Bars(at, other);

        public bool MayWitness(string witness, ImmutableArray<string> sites) => witness != network.UnfitWitness;

        public bool Links(string at, string other) => network.Links(at, other);

        public bool Honours(string asker, string removed) => asker == site || network.Honours(site, asker);

        public ValueTask SendAsync(string to, ReadOnlyMemory<byte> message, TimeSpan timeToLive)
        {
            if (!network._transports.TryGetValue(site, out var self) || self != this) throw new IOException($"{site} is down");
            if (network.Sent is { } sent && GroupFrame.Read(message.Span, out var frame) == GroupFrameStatus.Understood)
                sent(site, to, frame);
            network.Deliver(site, to, message.Span);
            return ValueTask.CompletedTask;
        }

        public void Tell(string about)
        {
            if (about != site) PeerChanged?.Invoke(about);
        }
    }
}

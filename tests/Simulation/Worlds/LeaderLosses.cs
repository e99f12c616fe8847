using System.Collections.Immutable;
using Cheops.Raft;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// Takes leaders away under proposals: for a moment the leader's groups and those of the other sites see each other as gone. The rest of
/// the mesh goes on. So a proposal is committed or not, and its site may not be told which.
/// </summary>
internal sealed class LeaderLosses(World world)
{
    private const int NoticeMaxMs = 15;
    private const int LostMaxMs = 1_000;

    private readonly Random _chance = world.ChanceFor("leaders");
    private readonly Dictionary<string, (Life Life, IGroupTransport Transport)> _ends = [];
    private string? _lost;

    /// <summary>Of a thousand proposals, those under which the leader is lost.</summary>
    public int PerMille { get; set; } = world.Scenario.LeaderLostPerMille;

    /// <summary>The transport that a site's groups use in one life of its agent.</summary>
    public IGroupTransport Wrap(IGroupTransport inner, Life life)
    {
        _ends[inner.Site] = (life, inner);
        return new Transport(this, inner);
    }

    public void OnProposed(IReplicaGroup group)
    {
        if (_chance.Next(1000) >= PerMille || group.Status.Leader is not { } leader) return;
        After(_chance.Next(NoticeMaxMs), () =>
        {
            if (_lost is not null) return;
            Change(leader, isLost: true);
            After(_chance.Next(LostMaxMs), () => Change(leader, isLost: false));
        });
    }

    private void After(int ms, Action act) =>
        world.Clock.CreateTimer(_ => act(), null, TimeSpan.FromMilliseconds(ms), Timeout.InfiniteTimeSpan);

    private void Change(string leader, bool isLost)
    {
        world.Tell(leader, null, isLost ? "its groups lose the other sites" : "its groups reach the other sites again");
        _lost = isLost ? leader : null;
        foreach (var (site, (life, transport)) in _ends)
        {
            foreach (var other in _ends.Keys.Where(other => other != site && (other == leader || site == leader)))
                life.RunAwake(() => transport.PeerChanged?.Invoke(other));
        }
    }

    private sealed class Transport(LeaderLosses losses, IGroupTransport inner) : IGroupTransport
    {
        public string Site => inner.Site;

        public string Incarnation => inner.Incarnation;

        public GroupMessageHandler? Handler
        {
            get => inner.Handler;
            set => inner.Handler = (from, message) =>
            {
                if (!IsLost(from)) value?.Invoke(from, message);
            };
        }

        public Action<string>? PeerChanged
        {
            get => inner.PeerChanged;
            set => inner.PeerChanged = value;
        }

        public bool IsNarrowed => inner.IsNarrowed;

        public GroupPeer? Peer(string site) => inner.Peer(site) is not { } peer ? null : IsLost(site) ? peer with { IsUp = false } : peer;

        public ValueTask SendAsync(string site, ReadOnlyMemory<byte> message, TimeSpan timeToLive) =>
            IsLost(site) ? ValueTask.FromException(new IOException($"{site} is not reached")) : inner.SendAsync(site, message, timeToLive);

        public void Announce(Func<string, long> digestFor) => inner.Announce(digestFor);

        public long DigestAt(string site) => inner.DigestAt(site);

        public bool Bars(string at, string other) => inner.Bars(at, other);

        public bool MayWitness(string witness, ImmutableArray<string> sites) => inner.MayWitness(witness, sites);

        public bool Links(string at, string other) => inner.Links(at, other);

        public bool Honours(string asker, string removed) => inner.Honours(asker, removed);

        private bool IsLost(string other) => losses._lost == other || losses._lost == Site;
    }
}

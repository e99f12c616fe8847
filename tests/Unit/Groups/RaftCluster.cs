using System.Collections.Concurrent;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Raft.Consensus;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Real hosts whose machines are lists. Unless a subclass says otherwise, DotNext elects, in real time.</summary>
public class RaftCluster : GroupCluster
{
    // Rarer than those of a real link, so that most tests show what works without them.
    private static readonly TimeSpan HeartbeatPause = TimeSpan.FromSeconds(3);

    private readonly MemoryGroups _groups;
    private readonly Dictionary<string, GroupHost> _hosts = [];
    private readonly ConcurrentDictionary<(string, GroupId), ListMachine> _machines = new();
    private readonly Dictionary<string, (long At, long Until)> _syncs = [];
    private long _beatAt;

    public RaftCluster(int seed)
        : this(seed, TimeProvider.System, DotNextElection.Make)
    {
    }

    private protected RaftCluster(int seed, TimeProvider time, ElectionFactory elections)
    {
        (Time, _beatAt, _groups) = (time, time.GetTimestamp(), new MemoryGroups(time, seed, elections));
        Options = new() { ElectionTimeMin = TimeSpan.FromMilliseconds(300), IdleTime = TimeSpan.FromMilliseconds(1000) };
    }

    public MemoryNetwork Network => _groups.Network;

    /// <summary>Whether links have heartbeats while a test waits.</summary>
    public bool HasHeartbeats { get; set; } = true;

    /// <summary>Whether each record is durable at once. Otherwise logs are synced while a test waits, and a crash loses the rest.</summary>
    public bool SyncsByItself { get => _groups.SyncsByItself; set => _groups.SyncsByItself = value; }

    /// <summary>A site whose syncs do not end.</summary>
    public string? Unsynced { get; set; }

    /// <summary>How long each sync of a site takes; no time for one that is not named.</summary>
    public Dictionary<string, TimeSpan> SyncTimes { get; } = [];

    public GroupOptions Options { get => _groups.Options; set => _groups.Options = value; }

    public override TimeProvider Time { get; }

    // A starved machine is many times slower.
    protected override TimeSpan Patience => TimeSpan.FromMinutes(3);

    public override GroupHost Host(string site) => _hosts[site];

    public override ListMachine Machine(string site, GroupId group) => _machines[(site, group)];

    public MemoryOperationLog Log(string site) => _groups.Logs[site];

    /// <summary>A site finds the state of its disk, and tells the others.</summary>
    public void SetDisk(string site, DiskState state)
    {
        _groups.DiskOf(site).State = Network.Disks[site] = state;
        Network.Beat();
    }

    public override Task StartAsync(string site) => StartAsync(site, checkpoint: null);

    /// <summary>Starts a site whose machine has made some entries durable.</summary>
    public Task StartAsync(string site, List<(long Index, string Entry)>? checkpoint)
    {
        if (!_hosts.ContainsKey(site))
            _hosts[site] = _groups.Join(site, founding => _machines[(site, founding.Id)] = new ListMachine(checkpoint));
        return Task.CompletedTask;
    }

    protected override bool HaveAllMet() =>
        _hosts.All(at => _hosts.Keys.All(other => other == at.Key || !Network.IsUp(at.Key, other) || at.Value.HasMet(other)));

    protected override IEnumerable<IReplicaGroup> Groups(GroupId group) =>
        _hosts.Values.Select(host => host.Find(group)).OfType<IReplicaGroup>();

    public override async Task CrashAsync(string site)
    {
        _groups.Crash(site);
        if (_hosts.Remove(site, out var host)) await host.DisposeAsync();
    }

    public override void Wipe(string site) => _groups.Lose(site);

    /// <inheritdoc cref="MemoryGroups.Backup"/>
    public MemoryOperationLog Backup(string site) => _groups.Backup(site);

    /// <inheritdoc cref="MemoryGroups.Restore"/>
    public void Restore(string site, MemoryOperationLog backup, bool isNoticed) => _groups.Restore(site, backup, isNoticed);

    public override void CutOff(string site, bool isCut) => Network.CutOff(site, isCut);

    public override void Cut(string one, string other, bool isCut) => Network.Cut(one, other, isCut);

    protected override string Describe() =>
        string.Join("; ", _hosts.SelectMany(h => h.Value.Groups.Select(g => $"{h.Key}: {g.Status}")));

    // Hosts rely on the heartbeats of links: one comparison can fail, and members can fall asleep without a leader.
    public override Task PassAsync()
    {
        if (HasHeartbeats && Time.GetElapsedTime(_beatAt) > HeartbeatPause)
        {
            _beatAt = Time.GetTimestamp();
            Network.Beat();
        }

        if (!SyncsByItself) SyncAll();
        return PauseAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (!SyncsByItself) _groups.Logs.Values.ToList().ForEach(log => log.Fail());
        foreach (var host in _hosts.Values) await host.DisposeAsync();
    }

    protected virtual Task PauseAsync() => Task.Delay(5);

    private void SyncAll()
    {
        foreach (var (site, log) in _groups.Logs.Where(pair => pair.Key != Unsynced))
        {
            if (!SyncTimes.TryGetValue(site, out var time)) log.Sync();
            else if (!_syncs.TryGetValue(site, out var sync) && log.DurableUntil < log.Tail) _syncs[site] = (Time.GetTimestamp(), log.Tail);
            else if (Time.GetElapsedTime(sync.At) >= time && _syncs.Remove(site)) log.Sync(sync.Until);
        }
    }
}

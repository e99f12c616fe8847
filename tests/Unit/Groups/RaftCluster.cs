using System.Collections.Concurrent;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Store.Log;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Real hosts over in-memory logs and an in-memory network.</summary>
public sealed class RaftCluster(int seed) : GroupCluster
{
    // Rarer than those of a real link, so that most tests show what works without them.
    private static readonly TimeSpan HeartbeatPause = TimeSpan.FromSeconds(3);

    private readonly Random _chance = new(seed);
    private readonly Dictionary<string, MemoryOperationLog> _logs = [];
    private readonly Dictionary<string, GroupHost> _hosts = [];
    private readonly Dictionary<string, string> _incarnations = [];
    private readonly HashSet<string> _copies = [];
    private readonly ConcurrentDictionary<(string, GroupId), ListMachine> _machines = new();
    private long _beatAt = TimeProvider.System.GetTimestamp();

    public MemoryNetwork Network { get; } = new(seed);

    /// <summary>Whether links have heartbeats while a test waits.</summary>
    public bool HasHeartbeats { get; set; } = true;

    /// <summary>Whether each record is durable at once. Otherwise logs are synced while a test waits, and a crash loses the rest.</summary>
    public bool SyncsByItself { get; set; } = true;

    /// <summary>A site whose syncs do not end.</summary>
    public string? Unsynced { get; set; }

    public GroupOptions Options { get; set; } = new()
    {
        ElectionTimeMin = TimeSpan.FromMilliseconds(300),
        IdleTime = TimeSpan.FromMilliseconds(1000),
    };

    public override GroupHost Host(string site) => _hosts[site];

    public override ListMachine Machine(string site, GroupId group) => _machines[(site, group)];

    public MemoryOperationLog Log(string site) => _logs[site];

    public override Task StartAsync(string site)
    {
        if (_hosts.ContainsKey(site)) return Task.CompletedTask;
        var recovery = new GroupLogRecovery();
        _logs[site] = _logs.TryGetValue(site, out var crashed) ? crashed.Crash(_chance, recovery.Visit) : new(SyncsByItself);
        var incarnation = _incarnations.TryGetValue(site, out var known) ? known : _incarnations[site] = $"{site}-{_chance.Next()}";
        var transport = Network.Join(site, incarnation);
        _hosts[site] = new GroupHost(
            _logs[site], recovery, transport, founding => _machines[(site, founding.Id)] = new ListMachine(),
            new LogRetention(), Time, new Random(_chance.Next()), Options, isCopy: _copies.Remove(site));
        return Task.CompletedTask;
    }

    protected override IEnumerable<IReplicaGroup> Groups(GroupId group) => _hosts.Values.Select(host => host.Find(group)).OfType<IReplicaGroup>();

    public override async Task CrashAsync(string site)
    {
        Network.Leave(site);
        _logs[site].Fail();
        if (_hosts.Remove(site, out var host)) await host.DisposeAsync();
    }

    /// <summary>The data of a site that is down are lost.</summary>
    public override void Wipe(string site)
    {
        _logs.Remove(site);
        _incarnations.Remove(site);
    }

    /// <summary>The log of a site that is down.</summary>
    public MemoryOperationLog Backup(string site) => _logs[site].Crash(_chance, static (_, in _, _) => { });

    /// <summary>Gives a site that is down the log of a backup. With <paramref name="isNoticed"/> it sees that this is a copy.</summary>
    public void Restore(string site, MemoryOperationLog backup, bool isNoticed)
    {
        _logs[site] = backup;
        if (isNoticed) _copies.Add(site);
    }

    public override void CutOff(string site, bool isCut) => Network.CutOff(site, isCut);

    public override void Cut(string one, string other, bool isCut) => Network.Cut(one, other, isCut);

    protected override string Describe() =>
        string.Join("; ", _hosts.SelectMany(h => h.Value.Groups.Select(g => $"{h.Key}: {g.Status}")));

    public override TimeProvider Time => TimeProvider.System;

    // Hosts rely on the heartbeats of links: one comparison can fail, and members can fall asleep without a leader.
    public override Task PassAsync()
    {
        if (HasHeartbeats && Time.GetElapsedTime(_beatAt) > HeartbeatPause)
        {
            _beatAt = Time.GetTimestamp();
            Network.Beat();
        }

        if (!SyncsByItself) SyncAll();
        return Task.Delay(5);
    }

    public override async ValueTask DisposeAsync()
    {
        if (!SyncsByItself) _logs.Values.ToList().ForEach(log => log.Fail());
        foreach (var host in _hosts.Values) await host.DisposeAsync();
    }

    private void SyncAll()
    {
        foreach (var (_, log) in _logs.Where(pair => pair.Key != Unsynced)) log.Sync();
    }
}

using Cheops.Raft;
using Cheops.Raft.Consensus;
using Cheops.Store.Log;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Real hosts of several sites, over in-memory logs and an in-memory network. A site's log outlives its host.</summary>
internal sealed class MemoryGroups(TimeProvider time, int seed, ElectionFactory elections)
{
    private readonly Random _chance = new(seed);
    private readonly Dictionary<string, MemoryOperationLog> _logs = [];
    private readonly Dictionary<string, string> _incarnations = [];
    private readonly Dictionary<string, MemoryDiskHealth> _disks = [];
    private readonly HashSet<string> _copies = [];
    private readonly HashSet<string> _sites = [];
    private readonly HashSet<string> _cutOff = [];

    public MemoryNetwork Network { get; } = new(seed, time);

    public GroupOptions Options { get; set; } = new();

    /// <summary>Whether each record is durable at once. Otherwise a test syncs the logs, and a crash loses the rest.</summary>
    public bool SyncsByItself { get; set; } = true;

    /// <inheritdoc cref="RecoveryFaults.ForgetCommits"/>
    public bool ForgetsCommit { get; set; }

    public IReadOnlyDictionary<string, MemoryOperationLog> Logs => _logs;

    /// <summary>Hosts in simulated time, with the election's twin. Their links have a heartbeat each second.</summary>
    public static MemoryGroups Simulated(TimeProvider time, int seed)
    {
        var groups = new MemoryGroups(time, seed, SeededElection.With(time, new Random(seed)));
        time.CreateTimer(_ => groups.Network.Beat(), null, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));
        return groups;
    }

    /// <summary>A site comes up with what its log has made durable. It is gone for the others as soon as its host closes.</summary>
    public GroupHost Join(string site, Func<GroupFounding, IGroupMachine> machines)
    {
        _sites.Add(site);
        var recovery = new GroupLogRecovery();
        _logs[site] = _logs.TryGetValue(site, out var crashed) ? crashed.Crash(_chance, recovery.Visit) : new(SyncsByItself);
        if (ForgetsCommit) recovery.ForgetCommits();
        var incarnation = _incarnations.TryGetValue(site, out var known) ? known : _incarnations[site] = $"{site}-{_chance.Next()}";
        var transport = Network.Join(site, incarnation);
        var host = new GroupHost(
            _logs[site], recovery, transport, machines, new LogRetention(), time, new Random(_chance.Next()), Options,
            isCopy: _copies.Remove(site), elections, DiskOf(site));
        host.Closing.Register(() => Network.Leave(transport));
        return host;
    }

    /// <summary>What a site's host is told of its disk.</summary>
    public MemoryDiskHealth DiskOf(string site) => _disks.TryGetValue(site, out var disk) ? disk : _disks[site] = new();

    /// <summary>The power of a site goes: nothing more reaches its log or the other sites.</summary>
    public void Crash(string site)
    {
        Network.Leave(site);
        _logs[site].Fail();
    }

    /// <summary>The data of a site that is down are lost.</summary>
    public void Lose(string site)
    {
        _logs.Remove(site);
        _incarnations.Remove(site);
    }

    /// <summary>The log of a site that is down.</summary>
    public MemoryOperationLog Backup(string site) => _logs[site].Crash(_chance);

    /// <summary>Gives a site that is down the log of a backup. With <paramref name="isNoticed"/> it sees that this is a copy.</summary>
    public void Restore(string site, MemoryOperationLog backup, bool isNoticed)
    {
        _logs[site] = backup;
        if (isNoticed) _copies.Add(site);
    }

    /// <summary>Cuts a site off from all others, or lets it come back to those that are not cut off themselves.</summary>
    public void CutOff(string site, bool isCut)
    {
        if (isCut) _cutOff.Add(site);
        else _cutOff.Remove(site);
        foreach (var other in _sites.Where(other => other != site)) Network.Cut(site, other, isCut || _cutOff.Contains(other));
    }

    /// <inheritdoc cref="MemoryNetwork.Cut"/>
    public void Cut(string one, string other, bool isCut) => Network.Cut(one, other, isCut);
}

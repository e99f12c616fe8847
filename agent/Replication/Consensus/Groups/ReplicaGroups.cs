using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>The groups that this site is a member of. It finds and founds them, and takes the table's checkpoints.</summary>
/// <remarks>An enumeration yields the groups that are ready, in the same order in every process.</remarks>
internal sealed class ReplicaGroups(string site, IMesh mesh, IReplicantTable table, ReplicationEvents events)
    : IEnumerable<GroupRunner>, IAsyncDisposable
{
    private readonly Dictionary<GroupId, long> _replayFrom = CheckpointMark.Read(table.Mark);
    private readonly ConcurrentDictionary<GroupId, GroupRunner> _runners = new();
    private readonly SemaphoreSlim _checkpointing = new(1);
    private readonly TaskCompletionSource<IGroupHost> _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private GroupRunnerParts? _parts;

    /// <summary>The groups' host, once it is open.</summary>
    public Task<IGroupHost> Host => _opened.Task;

    /// <summary>All groups, also those that are not ready yet.</summary>
    public IEnumerable<GroupRunner> All => _runners.Values.OrderBy(runner => runner.Founding.Id);

    /// <inheritdoc/>
    public IEnumerator<GroupRunner> GetEnumerator() => All.Where(runner => runner.Group is not null).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <summary>Opens the stored groups. <paramref name="openHost"/> gets the factory of their state machines.</summary>
    public async Task OpenAsync(Func<Func<GroupFounding, IGroupMachine>, ValueTask<IGroupHost>> openHost, GroupRunnerParts parts)
    {
        _parts = parts;
        var host = await openHost(RunnerOf);
        foreach (var (id, sites, reason) in host.Unreadable)
        {
            // Its runner would never end its replay, for which the requests of all groups wait.
            _runners.TryRemove(id, out _);
            parts.Shared.Context.Unreadable.Add(id, sites, 0, reason);
        }

        _opened.SetResult(host);
    }

    /// <summary>Finds or makes a group's runner.</summary>
    public GroupRunner RunnerOf(GroupFounding founding) =>
        _runners.GetOrAdd(founding.Id, (id, group) => new GroupRunner(group, _parts!, _replayFrom.GetValueOrDefault(id, 1)), founding);

    /// <summary>Finds a group's runner, also when the group is not ready yet.</summary>
    public GroupRunner? Find(GroupId id) => _runners.GetValueOrDefault(id);

    /// <summary>A group's current witness; null for none.</summary>
    public string? WitnessOf(GroupFounding founding) => Find(founding.Id) is { Group: { } group } ? group.Witness : founding.Witness;

    /// <summary>What threatens the quorum of a pair that includes this site, for a person; empty when nothing does.</summary>
    public string RiskOf(GroupFounding founding) =>
        founding.Sites.Length == 2 && founding.Sites.Contains(site) && WitnessOf(founding) is { } witness
        && mesh.Sites.IsOnlyBetween(witness, founding.Sites.First(other => other != site))
            ? $"{witness} is the witness, and the only site that links the two: while it is down, nothing can be changed"
            : "";

    /// <summary>Which of a group's sites does not allow another to write, for a person; empty when all do.</summary>
    public string WhyNotAllowed(GroupRunner runner)
    {
        if (!mesh.IsNarrowed()) return "";
        var sites = runner.Founding.Sites.RemoveAll(name => !IsInMesh(name));
        if (!runner.Founding.Sites.Contains(site) && mesh.WhyNotAmong(null, site, sites) is { } ofWitness) return ofWitness;
        return mesh.WhyNotTogether(null, sites) ?? mesh.Sites.First(static known => known.IsSelf).Services.Keys
            .Select(service => mesh.WhyNotTogether(service, sites))
            .FirstOrDefault(static reason => reason is not null) ?? "";
    }

    public bool IsInMesh(string name) => mesh.Sites.Any(known => known.Name == name);

    // ---- founding ----

    /// <summary>The group of a set of sites that includes this one. It is founded if there is none.</summary>
    /// <exception cref="GroupException">The group could not be founded.</exception>
    public async Task<GroupRunner> FoundAsync(ImmutableArray<string> sites, CancellationToken cancellation)
    {
        var id = GroupId.Of(sites.AsSpan());
        _parts!.Shared.Context.Unreadable.RequireReadable(id);
        if (Find(id) is { Group: not null } runner) return runner;
        await mesh.WakeAllAsync(sites);
        if (mesh.WhyNotTogether(null, sites) is { } reason) throw new GroupException(GroupError.NotAllowed, reason);
        try
        {
            var group = await Host.Result.FoundAsync(sites, await WitnessForAsync(sites, cancellation), cancellation);
            if (sites.Length == 2 && group.Founding.Witness is null) events.Publish(new WitnessMissing(sites));
            return RunnerOf(group.Founding);
        }
        catch (GroupException) when (Find(id) is { Group: { } told } known && told.Status.Removed.Contains(site))
        {
            // The others have just told that the group exists, and that a site of this name was removed from it.
            return known;
        }
    }

    // A pair has no quorum in a partition, so the nearest third site votes with it. A witness that is away votes when it is back.
    private async Task<string?> WitnessForAsync(ImmutableArray<string> sites, CancellationToken cancellation)
    {
        if (sites.Length != 2) return null;
        var candidates = mesh.Sites.WitnessesFor(sites).Select(third => third.Name).Where(third => mesh.MayWitness(third, sites));
        return await Host.Result.ChooseWitnessAsync(sites, [.. candidates], cancellation);
    }

    // ---- checkpoints ----

    /// <summary>Makes the table durable, so that the logs can drop the entries that it covers.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public async Task CheckpointAsync(bool evenIfUnchanged = false)
    {
        await _checkpointing.WaitAsync();
        try
        {
            // The mark names every group, also one that is not ready or not open yet. A start must not ask for entries that are gone.
            var indices = All.ToDictionary(runner => runner, runner => runner.ReplayFromNow());
            if (!evenIfUnchanged && indices.All(pair => pair.Key.ReplayFrom == pair.Value)) return;
            var unopened = _replayFrom.Where(pair => !_runners.ContainsKey(pair.Key)).Select(pair => (pair.Key, pair.Value));
            var mark = CheckpointMark.Write(indices.Select(pair => (pair.Key.Founding.Id, pair.Value)).Concat(unopened));
            await table.CheckpointAsync(mark, _parts!.Closing);
            foreach (var (runner, index) in indices) runner.Checkpointed(index);
        }
        finally
        {
            _checkpointing.Release();
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Host.Result.DisposeAsync();
}

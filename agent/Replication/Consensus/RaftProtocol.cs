using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.Moves;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus;

/// <summary>Orders the operations of each set of sites with a Raft group of those sites, and with a witness for a pair.</summary>
internal sealed class RaftProtocol : IOrderedProtocol
{
    /// <summary>Heartbeats between two checkpoints of the replicant table.</summary>
    private const int CheckpointTicks = 10;

    /// <summary>About how many bytes an entry of the table takes.</summary>
    private const int TableEntrySize = 512;

    /// <summary>How long a site that ends stays for the outcomes of other sites.</summary>
    private const int DrainTimeMaxMs = 5_000;

    private readonly GroupRunnerParts _parts;
    private readonly Func<Func<GroupFounding, IGroupMachine>, ValueTask<IGroupHost>> _openHost;
    private readonly ConcurrentDictionary<GroupRunner, RaftGroup> _groups = new();
    private readonly MoveRpc _moveRpc;
    private readonly SiteRemover _remover;
    private readonly SiteReturns _returns;
    private readonly FormerGroups _former;
    private readonly WitnessSearch _witnesses;
    private readonly Narrowings _narrowings;
    private readonly StuckOperations _stuck;
    private int _ticks;
    private bool _isDiskReported;
    private bool _isReplayOver;
    private Action? _acceptCopy;
    private int _durableChanges;
    private int _durableRewrites;

    /// <param name="parts">What every protocol is built on.</param>
    /// <param name="openHost">Opens this site's stored Raft groups, given the factory of their state machines.</param>
    /// <param name="goneSites">The sites that were removed from the mesh for good, and whose names no other site has.</param>
    public RaftProtocol(
        ProtocolParts parts,
        Func<Func<GroupFounding, IGroupMachine>, ValueTask<IGroupHost>> openHost,
        Func<IEnumerable<string>> goneSites)
    {
        var context = parts.Context;
        Runners = new ReplicaGroups(context.Site, context.Mesh, parts.Table, context.Events);
        (_parts, _openHost) = (new GroupRunnerParts(parts, Runners), openHost);
        _moveRpc = new MoveRpc(context, Runners, parts.Index);
        _returns = new SiteReturns(_parts, _moveRpc);
        _moveRpc.Readmit = _returns.ReadmitAsync;
        _acceptCopy = parts.AcceptCopy;
        Mover = new Mover(_parts, _moveRpc, _returns);
        _former = new FormerGroups(_parts);
        _remover = new SiteRemover(context, Runners, goneSites);
        _witnesses = new WitnessSearch(_parts);
        _narrowings = new Narrowings(_parts, Mover, _returns);
        _stuck = new StuckOperations(_parts);
        Recovery = new TableRecovery(parts.Index, Runners, context);
        Administration = new RaftAdministration(context.Site, Runners, Mover, _remover);
    }

    public ReplicaGroups Runners { get; }

    public Mover Mover { get; }

    public TableRecovery Recovery { get; }

    /// <inheritdoc/>
    public IGroupAdministration Administration { get; }

    /// <inheritdoc/>
    public IEnumerable<ISiteGroup> Groups => Runners.Select(GroupOf);

    /// <inheritdoc/>
    public IEnumerable<IAgentService> Services => [_moveRpc, _parts.Keys];

    // A group without a leader is everybody's: proposing wakes it.
    private IEnumerable<GroupRunner> LedHere => Runners.Where(runner => (runner.Group!.Status.Leader ?? _parts.Site) == _parts.Site);

    /// <inheritdoc/>
    public IOrderedGroup? Find(GroupId id) => Runners.Find(id) is { } runner ? GroupOf(runner) : null;

    /// <inheritdoc/>
    public async Task<IOrderedGroup> OpenAsync(ImmutableArray<string> sites, CancellationToken cancellation) =>
        GroupOf(await Runners.FoundAsync(sites, cancellation));

    /// <inheritdoc/>
    public async Task StartAsync()
    {
        if (_acceptCopy is not null) _parts.Events.Publish(new DataAreCopy());
        await Runners.OpenAsync(_openHost, _parts);
        Recovery.Begin();
    }

    /// <inheritdoc/>
    public async Task TickAsync()
    {
        if (!_isReplayOver && !_parts.Shared.Context.Unreadable.All.Any() && Runners.All.All(static runner => runner.HasAppliedStored))
        {
            _parts.Blobs.EndReplay();
            _isReplayOver = true;
        }

        Mover.Tick();
        _former.Tick();
        _witnesses.Tick();
        _remover.Tick();
        _returns.Tick();
        _narrowings.Tick();
        _stuck.Tick();
        await ReplaceSilentDecidersAsync();
        foreach (var runner in LedHere) await _remover.TryRecordAsync(runner);

        // Once the table is durable, hardly any of the log is needed.
        var host = Runners.Host.Result;
        var isCheckpointDue = ++_ticks % CheckpointTicks == 0;
        var isRoomShort = !isCheckpointDue && host.IsRoomShort;
        if (isCheckpointDue) _parts.Index.Store.AddCommonPaths();
        if (isCheckpointDue || isRoomShort || _parts.Index.UnloggedChanges != _durableChanges) await CheckpointAsync();
        if (isRoomShort) await host.ReclaimAsync();
        host.NoteStateSize(_parts.Shared.Table.Count * TableEntrySize);

        if (_acceptCopy is { } accept && !host.MayLackAcknowledged)
        {
            await CheckpointAsync();
            accept();
            _acceptCopy = null;
        }

        var diskProblem = host.DiskProblem;
        if (diskProblem.Length > 0 && !_isDiskReported) _parts.Events.Publish(new HousekeepingFailed(diskProblem));
        _isDiskReported = diskProblem.Length > 0;
    }

    /// <inheritdoc/>
    public async Task CheckpointAsync()
    {
        _parts.Index.Store.Tidy();
        var (changes, rewrites) = (_parts.Index.UnloggedChanges, _parts.Index.Rewrites);
        await Runners.CheckpointAsync(evenIfUnchanged: changes != _durableChanges || rewrites != _durableRewrites);
        (_durableChanges, _durableRewrites) = (changes, rewrites);
    }

    /// <inheritdoc/>
    public async Task<bool> FindNeededKeysAsync(NeededKeys needed)
    {
        foreach (var runner in Runners.All)
        {
            if (!await runner.FindNeededKeysAsync(needed)) return false;
        }

        return true;
    }

    /// <inheritdoc/>
    public Task<string?> WaitForRecoveryAsync(string service, ReadOnlyMemory<byte> path, bool isRead) =>
        Recovery.WaitAsync(service, path, isRead);

    /// <inheritdoc/>
    public async Task DrainAsync()
    {
        using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(DrainTimeMaxMs), _parts.Time);
        foreach (var id in await Runners.Host.Result.DrainAsync(bound.Token))
        {
            if (Runners.Find(id) is not { } runner) continue;
            for (var changed = runner.Changed; !bound.IsCancellationRequested && runner.Read(AwaitsOutcome); changed = runner.Changed)
                await changed.OrCancelled(bound.Token).Ended();
        }

        bool AwaitsOutcome(GroupState state) => state.Open.Any(
            operation => operation.Decision is null && operation.Decider != _parts.Site && !operation.Steps.Contains(SiteStep.InDoubt));
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Runners.DisposeAsync();

    private RaftGroup GroupOf(GroupRunner runner) =>
        _groups.TryGetValue(runner, out var group)
            ? group
            : _groups.GetOrAdd(runner, new RaftGroup(_parts.Site, runner, _moveRpc, _returns, _former, GroupOf));

    private async Task ReplaceSilentDecidersAsync()
    {
        var silent = _parts.Shared.Silent.For(TimeSpan.FromMilliseconds(Bounds.DeciderSilentMaxMs));

        // A site that can write nothing records no outcome either, and a stalled disk has been waited for as long already.
        foreach (var site in _parts.Shared.Context.Mesh.Sites)
        {
            if (site is { IsSelf: false, Disk: >= DiskState.Stalled } && !silent.Contains(site.Name)) silent = [.. silent, site.Name];
        }

        if (silent.Length == 0) return;
        foreach (var runner in LedHere)
        {
            var sites = runner.Founding.Sites;
            var preferred = sites.Contains(_parts.Site) ? _parts.Site : sites.FirstOrDefault(site => !silent.Contains(site));
            if (preferred is null) continue;
            foreach (var site in silent.Where(sites.Contains)) await runner.Proposer.ReplaceDeciderAsync(site, preferred, silent);
        }
    }
}

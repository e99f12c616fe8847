using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Moves;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Steps;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>
/// The protocol of <c>&amp;~</c>. A group begins with its first change, at any site: there is no founding and no witness.
/// </summary>
internal sealed class MergeProtocol : IReplicationProtocol
{
    private readonly ProtocolParts _parts;
    private readonly MergeStorage _storage;
    private readonly MergeLog _log;
    private readonly LogCompactor _compactor;
    private readonly TransferService _transfers;
    private readonly RosterCalls _rosters;
    private readonly ValueCalls _values;
    private readonly ReplicaDocuments _documents;
    private readonly ValueWriter _writer;
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<GroupId, MergeGroup> _groups = new();
    private Task _upkeep = Task.CompletedTask;
    private Task _compaction = Task.CompletedTask;
    private string _reported = "";
    private int _ticks;
    private bool _isStarted;

    // A compaction would drop the frames of a group that is set aside.
    private bool _mayCompact = true;

    public MergeProtocol(ProtocolParts parts, MergeStorage storage, MergeLog log, RequestBuilder requests, DirectSender sender)
    {
        (_parts, _storage, _log, _compactor) = (parts, storage, log, new(log));
        _documents = new(parts.Context, parts.Instance, requests);
        _writer = new(parts.Instance, _documents, sender);
        _transfers = new(parts.Context, ReceiveAsync);
        _values = new(parts.Context, async (site, id, key) => FindGroup(id) is { } group ? await group.KnownValuesAsync(site, key) : null);
        Restorer = new(parts, _documents, _writer);
        _rosters = new(parts.Context, () => All.Select(static group => group.Roster), sites => Open(sites).Roster);
        Administration = new MergeAdministration(parts.Context.Site, this, _rosters);
        parts.Context.Events.Subscribe<ReplicaGone>(gone => FindGroup(gone.Replicant.Group)?.Deletions.NoteGone(gone.Replicant));
        parts.Context.Events.Subscribe<ReplicaTakenAlong>(taken => FindGroup(taken.Replicant.Group)?.Deletions.NoteTakenAlong(taken));
    }

    /// <summary>The groups, in the order of their ids.</summary>
    public ImmutableArray<MergeGroup> All { get; private set; } = [];

    public required ReplicaChecks Checks { private get; init; }

    public required PendingDeletions Deleted { private get; init; }

    public ConflictRestorer Restorer { get; }

    public IEnumerable<ISiteGroup> Groups => All;

    public IEnumerable<IAgentService> Services => [_transfers, _rosters, _values];

    public IGroupAdministration Administration { get; }

    public int ConflictCount => All.Sum(static group => group.Conflicts.All.Count);

    public GroupTraits Traits => MergeGroup.MergingTraits;

    public bool Serves(byte replicationOperator) => replicationOperator == Operation.Mergeable;

    public ISiteGroup? Find(GroupId id) => FindGroup(id);

    public MergeGroup? FindGroup(GroupId id) => _groups.TryGetValue(id, out var group) ? group : null;

    public Task<ISiteGroup> OpenAsync(ImmutableArray<string> sites, CancellationToken cancellation)
    {
        GroupSize.Require(sites.Length);
        return Task.FromResult<ISiteGroup>(Open(sites));
    }

    public async Task StartAsync()
    {
        var recovery = new MergeRecovery(_parts.Context, _parts.Keyring, id => FindGroup(id)?.Store, sites => Open(sites).Store);
        var isDamaged = recovery.Run(_log);
        _compactor.HasUnlockedFrames = recovery.HasUnlockedFrames;
        foreach (var (id, reason) in recovery.Unreadable) SetAside(id, reason);
        foreach (var ofOne in recovery.Salvaged.GroupBy(static one => one.Group)) FindGroup(ofOne.Key)?.Salvaged.Keep(ofOne);
        foreach (var store in All.Select(static group => group.Store))
        {
            if (!isDamaged && !_storage.IsCopy && store.Incarnation == _storage.Incarnation) continue;

            store.Incarnation = _storage.Incarnation;
            DataLoss.Note(store);
        }

        // The table may be older than the records. Where those are lost, it keeps their replicas from being changed here alone.
        if (!All.IsEmpty) DropOutdated();
        foreach (var group in All) group.Start();
        _isStarted = true;

        // The log is cut already. On a full disk the next sync tries again.
        if (recovery.Salvaged.Count > 0) await _log.SyncAsync().IgnoringErrors();
    }

    public Task TickAsync()
    {
        if (All.IsEmpty) return Task.CompletedTask;

        _transfers.Tick();
        foreach (var gone in ++_ticks % Bounds.GoneSitesTicks == 0 ? _parts.GoneSites() : [])
        {
            foreach (var group in All.Where(group => group.Sites.Contains(gone))) group.Roster.Set(gone, isOut: true);
        }

        if (_upkeep.IsCompleted) _upkeep = ReportAsync(TickGroupsAsync());
        if (_mayCompact && _compaction.IsCompleted && _compactor.IsDue(Stores()))
            _compaction = ReportAsync(_compactor.CompactAsync(Stores));
        return Task.CompletedTask;
    }

    public async Task<bool> FindNeededKeysAsync(NeededKeys needed)
    {
        if (_mayCompact) await _compactor.FindNeededKeysAsync(Stores, needed);
        return _mayCompact;
    }

    public Task CheckpointAsync() => _log.SyncAsync();

    public async Task EncryptAnewAsync()
    {
        await _compaction;
        if (!_log.HasFormerKey) return;
        if (!_mayCompact) throw new IOException("a group of '&~' cannot be read. Run 'cheops groups' to see which");
        await _compactor.CompactAsync(Stores);
    }

    /// <remarks>A request that names its sites does not wait here for a create, since only its credential may settle that.</remarks>
    public async Task<string?> WaitForRecoveryAsync(string service, ReadOnlyMemory<byte> path, bool isRead)
    {
        var index = _parts.Index;
        for (var waitedMs = 0; ; waitedMs += Bounds.FollowPauseMinMs)
        {
            if (index.ExpectedAt(service, path.Span) is not { } expected || FindGroup(expected.Group) is not { } group) return null;
            if ((isRead && !expected.HasAnotherId) || index.Find(service, path.Span) is not null) return null;
            if (waitedMs >= Bounds.RecoveryTimeMaxMs) return WhyStillUnknown(group, expected);
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), _parts.Context.Time);
        }

        static string? WhyStillUnknown(MergeGroup group, Expectation expected) =>
            expected.Undecided is { } create && group.IsCreating(create)
                ? $"operation {create} may have created the resource here, and its outcome is not known yet. Retry later, "
                    + $"or repeat the change with the scope '{string.Join(" &~ ", group.Sites)}'"
                : group.IsIndexBehind ? "the table of replicants cannot be written" : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _upkeep;
        await _compaction;
        await _log.DisposeAsync();
    }

    public MergeGroup Open(ImmutableArray<string> sites)
    {
        lock (_gate)
        {
            var id = GroupId.Of(sites.AsSpan(), Operation.Mergeable);
            if (FindGroup(id) is { } known) return known;

            _parts.Context.Unreadable.RequireReadable(id);
            var writer = BinaryPrimitives.ReadInt64LittleEndian(_parts.Instance.Operations.Random());
            var store = new RecordStore(_parts.Context.Site, sites, _log, writer) { Incarnation = _storage.Incarnation };
            var steps = new StepParts(_parts, store, _documents, _writer)
            {
                EqualSitesAsync = EqualSitesAsync,
                Deleted = Deleted,
                Former = new(store, _parts.Table, _log.DeriveKey("former values")),
            };
            var group = new MergeGroup(steps, _parts.Context.Agents);
            if (_isStarted)
            {
                store.SaveGroup();
                group.Start();
            }

            All = All.Insert(All.Count(other => other.Id < group.Id), group);
            return _groups[group.Id] = group;
        }
    }

    private IEnumerable<RecordStore> Stores()
    {
        lock (_gate) return All.Select(static group => group.Store);
    }

    private void SetAside(GroupId id, string reason)
    {
        _groups.TryRemove(id, out var group);
        (All, _mayCompact) = (All.RemoveAll(one => one.Id == id), false);
        _parts.Context.Unreadable.Add(id, group?.Sites ?? [], Operation.Mergeable, reason);

        // The table may be older than the records. A request for a replicant that it lacks would change this site's replica alone.
        foreach (var slot in group?.Store.Slots ?? [])
        {
            if (slot.Key.MetaId.Length == 0 || _parts.Index.Find(id, slot.Key) is not null) continue;

            var localId = slot.Record.ReplicaOf(_parts.Context.Site)?.Replicant.LocalIds.GetValueOrDefault(_parts.Context.Site);
            _parts.Index.Expected.Expect(id, slot.Key, localId ?? "");
        }
    }

    // A site whose records are lost may still have its table. Its first transfer shows which of those replicants are left.
    private async Task<VersionVector> ReceiveAsync(string site, ImmutableArray<string> sites, Transfer transfer)
    {
        var group = Open(sites);
        var isFirst = group.Store.Seen.Dots.IsEmpty && transfer.Unchanged is not null;
        var seen = await group.ReceiveAsync(site, transfer);
        if (isFirst) DropOutdated();
        return seen;
    }

    private void DropOutdated()
    {
        foreach (var record in _parts.Index.Store.FindAll(record => FindGroup(record.Group) is { Store.Seen.Dots.IsEmpty: false }))
        {
            var store = FindGroup(record.Group)!.Store;
            store.Transact(() =>
            {
                if (store.Find(record.Key) is not { HasReplicant: true }) _parts.Index.Mirror(record.Group, record.Key, null);
            });
        }
    }

    private async Task<string[]> EqualSitesAsync(ReplicantRecord replicant, bool withData) =>
    [
        .. (await Checks.CheckAsync([replicant], _parts.Context.Closing, withData)).Results.SelectMany(static result => result.Sites)
            .Where(check => check.Site != _parts.Context.Site && check.State == ReplicaState.Same).Select(static check => check.Site),
    ];

    private async Task TickGroupsAsync()
    {
        foreach (var group in All) await group.TickAsync();
    }

    private async Task ReportAsync(Task work)
    {
        try
        {
            await work;
            _reported = "";
        }
        catch (IOException e)
        {
            if (e.Message != _reported) _parts.Context.Events.Publish(new HousekeepingFailed(_reported = e.Message));
        }
    }
}

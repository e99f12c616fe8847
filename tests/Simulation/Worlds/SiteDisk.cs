using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Store;
using Cheops.Store.Log;
using Cheops.Tests.Simulation.Fleets;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>The operation log as one start of an agent has opened it, with what the start has found in it.</summary>
internal sealed record OpenedLog(IOperationLog Log, LogRetention Retention, GroupLogRecovery Groups, Journal Journal, Keyring Keyring);

/// <summary>A disk as a crash would have left it. Large bodies are not in it.</summary>
internal sealed record DiskImage(
    MemoryReplicantTable Table, MemoryOperationLog? Log, MemoryOperationLog? Merges, byte[]? Keyring, Cheops.Store.SmallFiles Files,
    FleetFiles Fleets);

/// <summary>What a site's agent keeps: it outlives the agent, without what was not synced when it ended.</summary>
internal sealed class SiteDisk(World world, Random chance, DiskCondition condition)
{
    private readonly LifeClock _clock = world.Clock;
    private MemoryOperationLog? _log;
    private MemoryOperationLog? _merges;
    private byte[]? _keyring;
    private KeyHistory? _keys;
    private DiskWatch? _watch;
    private int _starts;
    private bool _isFull;
    private bool _isDamaged;

    public DiskCondition Condition => condition;

    /// <summary>How often the data have lost what others were told of. They have another incarnation each time.</summary>
    public int Renewals { get; private set; }

    /// <summary>The operation log of the agent's last start; null before the first.</summary>
    public MemoryOperationLog? Log => _log;

    public MemoryReplicantTable Table { get; private set; } = new();

    /// <summary>The keys of other sites; written at once, and whole.</summary>
    public SiteKeys SiteKeys { get; } = SiteKeys.InMemory();

    public SiteKeys SiteVersions { get; } = SiteKeys.InMemory();

    public Cheops.Store.SmallFiles Files { get; private set; } = NewFiles(condition);

    public FleetFiles Fleets { get; private set; } = new(condition);

    public MemoryContentStore Contents { get; private set; } = new(world.Clock);

    /// <summary>Whether data were lost, and the other sites have not reported yet what they had.</summary>
    public bool IsUnreported { get; set; }

    /// <summary>The file with the own fields of a backup.</summary>
    public byte[] RestoredFields { get; set; } = [];

    /// <summary>The file with the open incidents.</summary>
    public string Incidents { get; set; } = "";

    /// <summary>Makes what watches the disk for one start of an agent, before anything is opened.</summary>
    public DiskWatch Watch(TimeProvider agentsClock)
    {
        _watch = new DiskWatch(condition.Writes = new(), agentsClock);
        _watch.Add(() => _log?.CheckDisk() ?? DiskState.Working);
        return _watch;
    }

    /// <summary>Opens the log as <see cref="Agent.Hosting.ReplicationStores"/> does, for as long as the agent lives.</summary>
    public OpenedLog Open()
    {
        var (groups, journal, retention) = (new GroupLogRecovery(), new Journal.Recovery(), new LogRetention());
        _log = _log?.Crash(chance, Visit) ?? new MemoryOperationLog(syncsByItself: false);
        var marks = CheckpointMark.Read(Table.Mark);
        if (groups.Lacks(group => marks.GetValueOrDefault(group, 1)))
        {
            if (!_isDamaged) throw new InvariantException("a start resets the log of a disk that has lost nothing");
            (_log, Renewals, IsUnreported) = (null, Renewals + 1, true);
            return Open();
        }

        if (world.Scenario.ForgetsCommit) groups.ForgetCommits();
        Fill(_isFull);
        var log = new SyncedLog(_log, _clock, chance, condition);
        var keyring = OpenKeyring();
        return new OpenedLog(log, retention, groups, journal.Open(log, retention, keyring), keyring);

        void Visit(long position, in LogRecord record, ReadOnlySpan<byte> payload)
        {
            groups.Visit(position, record, payload);
            journal.Visit(position, record, payload);
        }
    }

    public bool IsFull => _isFull;

    /// <summary>Whether the agent takes the disk for full, as it does for some seconds after there is room.</summary>
    public bool SeemsFull => _watch?.State == DiskState.Full;

    /// <summary>The sealing keys of one start. They outlive every loss, as with a backup after each renewal.</summary>
    public CredentialSeal OpenKeys(KeyHistory first)
    {
        var start = _starts;
        return new(
            _keys ?? first,
            keys => _keys = start == _starts && !_isFull ? condition.Admit(keys) : throw new IOException("the keys are not stored"));
    }

    /// <summary>The keyring of one start. An agent that has ended stores nothing more.</summary>
    private Keyring OpenKeyring()
    {
        var start = _starts;
        var keyring = new Keyring(
            _keyring, bytes => _keyring = start == _starts ? condition.Admit(bytes) : throw new IOException("the agent has ended"));
        keyring.RequireStored();
        return keyring;
    }

    /// <summary>The log of <c>&amp;~</c>. Worlds are short, so in half of them it is compacted early, and whole records travel.</summary>
    public MergeStorage OpenMerges(bool isCopy)
    {
        var storage = new MergeStorage(Reopen, Exists: _merges is not null) { Shelf = new MemoryShelf() };
        if (world.Scenario.HasDisasters) storage = storage with { Incarnation = $"{Renewals}", IsCopy = isCopy };
        var isEarly = world.Scenario.Seed % 2 != 0 || world.Scenario.ReclaimsLogs;
        return isEarly ? storage with { TailSizeMax = 2_000, LogSlack = 4_000, InMemorySizeMax = 0, StepRecordsMax = 1 } : storage;

        IOperationLog Reopen(LogRecordVisitor visit, Action<LogDamage?>? damaged)
        {
            _merges = _merges?.Crash(chance, visit) ?? new MemoryOperationLog(syncsByItself: false);
            Fill(_isFull);
            _watch?.Add(_merges.CheckDisk);
            return new SyncedLog(_merges, _clock, chance, condition);
        }
    }

    /// <summary>Whether the disk has no room for anything more.</summary>
    public void Fill(bool isFull)
    {
        Fleets.IsFull = _isFull = isFull;
        Table.Capacity = isFull ? Table.DiskBytes : long.MaxValue;
        if (_log is not null) _log.Capacity = isFull ? _log.DiskBytes : long.MaxValue;
        if (_merges is not null) _merges.Capacity = isFull ? _merges.DiskBytes : long.MaxValue;
        _watch?.Wake();
    }

    public void Sicken(Ailment ailment)
    {
        condition.Begin(ailment);
        if (ailment == Ailment.Full) Fill(true);
    }

    public void Heal()
    {
        if (condition.Ailment == Ailment.Full) Fill(false);
        condition.End();
    }

    /// <summary>The agent ends: nothing more of it reaches the disk, which may have lost more than that.</summary>
    public void Crash(DataLoss? loss)
    {
        _log?.Fail();
        _merges?.Fail();
        _watch?.Dispose();
        _watch = null;
        _starts++;
        condition.HasFailed = false;
        _isDamaged |= loss is DataLoss.Table or DataLoss.EndOfLog;
        Fleets.Mend();
        if (loss == DataLoss.Everything) Fleets = new(condition);
        if (loss == DataLoss.Everything) (_merges, _keyring) = (null, null);
        Table = loss == DataLoss.Everything
            ? new MemoryReplicantTable { Capacity = Table.Capacity }
            : Table.Crash(loss == DataLoss.Table ? "a block was not what was written" : null);
        Contents = loss == DataLoss.Everything ? new MemoryContentStore(_clock) : Contents.Crash(chance);
        if (loss == DataLoss.Everything) _log = null;
        if (loss == DataLoss.Everything) (Files, RestoredFields, Incidents) = (NewFiles(condition), [], "");
        if (loss == DataLoss.EndOfLog) _log?.LoseEnd(world.ChanceFor("loss").Next(1000));
        if (loss is DataLoss.Everything or DataLoss.EndOfLog) (Renewals, IsUnreported) = (Renewals + 1, true);
    }

    /// <summary>Takes an image while the agent runs.</summary>
    public DiskImage TakeImage()
    {
        var own = world.ChanceFor("image");
        return new(Table.Copy(), _log?.Copy(own), _merges?.Copy(own), _keyring, CopyOf(Files), Fleets.Copy());
    }

    /// <summary>The disk of an agent that has ended is put back to an image.</summary>
    public void PutBack(DiskImage image)
    {
        (Table, _log, _merges, _keyring, Files) = (image.Table.Copy(), image.Log, image.Merges, image.Keyring, CopyOf(image.Files));
        Fleets = image.Fleets.Copy();
        Fill(_isFull);
    }

    private static Cheops.Store.SmallFiles NewFiles(DiskCondition condition) => new(null) { ToStored = condition.Admit };

    private Cheops.Store.SmallFiles CopyOf(Cheops.Store.SmallFiles files)
    {
        var copy = NewFiles(condition);
        foreach (var name in files.Names) copy.Write(name, files.Read(name));
        return copy;
    }

    /// <summary>The disk is put back to a backup: a table as of its last checkpoint, and what was durable of the log then.</summary>
    public void Restore(SiteBackup backup)
    {
        (Table, _log) = (backup.Table.Crash(), backup.Log);
        Fill(false);
    }

    // What is appended is durable some time later, together with all before it.
    private sealed class SyncedLog(MemoryOperationLog inner, TimeProvider clock, Random chance, DiskCondition disk) : IOperationLog
    {
        private bool _syncs;

        public LogRecovery Recovery => inner.Recovery;

        public long Begin => inner.Begin;

        public long DurableUntil => inner.DurableUntil;

        public long Tail => inner.Tail;

        public long DiskBytes => inner.DiskBytes;

        public long Room => inner.Room;

        public ValueTask<long> AppendAsync(LogRecord record, CancellationToken cancellation = default) =>
            AppendAsync(record, RoomFor.Record, cancellation);

        public async ValueTask<long> AppendAsync(LogRecord record, RoomFor room, CancellationToken cancellation = default)
        {
            var position = await inner.AppendAsync(record, room, cancellation);
            if (!_syncs) _ = SyncAsync();
            return position;
        }

        private async Task SyncAsync()
        {
            _syncs = true;
            await Task.Delay(TimeSpan.FromMicroseconds(chance.Next(200, 8_000)), clock);
            var until = inner.Tail;
            var isWritten = await disk.SyncAsync();
            _syncs = false;
            if (!isWritten) inner.Fail();

            // What was appended during a long sync needs the next one.
            else if (until < inner.Tail) _ = SyncAsync();
            inner.Sync(until);
        }

        public ValueTask WaitDurableAsync(long position, CancellationToken cancellation = default) =>
            inner.WaitDurableAsync(position, cancellation);

        public ValueTask<LogRecord> ReadAsync(long position, CancellationToken cancellation = default) =>
            inner.ReadAsync(position, cancellation);

        public LogRecord ReadDurable(long position) => inner.ReadDurable(position);

        public ValueTask TruncateAsync(long position, CancellationToken cancellation = default) =>
            inner.TruncateAsync(position, cancellation);

        public async ValueTask DisposeAsync()
        {
            if (!await disk.SyncAsync()) inner.Fail();
            await inner.DisposeAsync();
        }
    }
}

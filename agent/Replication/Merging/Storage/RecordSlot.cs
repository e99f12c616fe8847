using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Store.Shelves;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>A client's request that may have been sent, and whose effect is not recorded yet.</summary>
/// <param name="Request">The request.</param>
/// <param name="Before">The replica as it was read before; null when that is no document.</param>
/// <param name="Status">The status by which the service has accepted it; 0 while that is not known.</param>
internal sealed record Intent(Operation Request, JsonNode? Before, int Status = 0)
{
    public Operation Request { get; } = Request.AsRecorded();
}

/// <summary>A record with all that concerns this site alone. The group's lock guards it.</summary>
internal sealed class RecordSlot
{
    private readonly RecordStore _store;
    private MergeRecord? _record;
    private bool _hadReplicant;

    public RecordSlot(ReplicantKey key, RecordStore store) => (Key, _store, _record) = (key, store, new(key) { Changed = OnChanged });

    /// <summary>The record, which is read from the disk if it is there alone.</summary>
    /// <exception cref="IOException">The disk has lost it.</exception>
    public MergeRecord Record
    {
        get
        {
            IdleTicks = 0;
            return _record ?? Load();
        }
    }

    public ReplicantKey Key { get; }

    /// <summary>Counts the changes of the record.</summary>
    public int Version { get; private set; }

    /// <summary>What was last derived from the record; null for nothing.</summary>
    public SlotViews? Views { get; set; }

    public bool IsShelved => _record is null;

    /// <summary>Whether the record has any fact. It needs no read.</summary>
    public bool HasFacts => _record?.IsEmpty != true;

    /// <summary>Whether the site's index is to have a replicant of the record. It needs no read.</summary>
    public bool HasReplicant => _record is { } record ? RecordViews.BaseOfReplicant(record, _store.Site) is not null : _hadReplicant;

    /// <summary>Whether the record is in memory, and nothing is under way that needs it there.</summary>
    public bool MayRest => _record is { IsEmpty: false } record && !IsWorking && Intent is null && Begun is null
        && record.Progresses.All(static progress => progress.Unapplied.IsEmpty);

    /// <summary>Where the shelf has the record as it is now; the default for nowhere.</summary>
    public ShelfPlace Place { get; set; }

    /// <summary>The frame of the log that has the whole record as it is now; null for none. The shelf need not have it then.</summary>
    public LogFrame? Logged { get; set; }

    /// <summary>The bytes with which <see cref="RecordShelf"/> counts the record while it is not in memory.</summary>
    public int RestingSize { get; set; }

    /// <summary>The bytes with which <see cref="RecordShelf"/> counts the record while it is in memory.</summary>
    public int Size { get; set; }

    /// <summary>Whether <see cref="RecordShelf"/> has the slot among those in memory.</summary>
    public bool IsQueued { get; set; }

    /// <summary>Whether a <see cref="RecordShelf.Loan"/> has it.</summary>
    public bool IsLent { get; set; }

    /// <summary>The ticks since the record was used.</summary>
    public int IdleTicks { get; set; }

    /// <summary>Stored. Nothing else changes the replica until its effect is recorded.</summary>
    public Intent? Intent
    {
        get;
        set
        {
            field = value;
            if (value is null) _store.WithIntent.Remove(this);
            else _store.WithIntent.Add(this);
        }
    }

    /// <summary>Stored. A create that may have been sent here. It is kept since a deletion may take it out of the record.</summary>
    public Change? Begun { get; set; }

    /// <summary>The unfinished changes that may have been sent. Another may come before them, and end the worker by a doubt.</summary>
    public ImmutableHashSet<Dot> Sent { get; set; } = [];

    /// <summary>The name of the key that locks its frames; 0 while it has none.</summary>
    public UInt128 KeyName { get; set; }

    /// <summary>Whether that key opens more than its present state.</summary>
    public bool HasHistory { get; set; }

    /// <summary>Whether a worker is taking its steps.</summary>
    public bool IsWorking { get; set; }

    /// <summary>Why the worker's step waits; null while nothing is wrong.</summary>
    public string? Waiting { get; set; }

    /// <summary>Whether that step has failed, and does not just wait for another replicant's.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Whether the service has refused the site's own read.</summary>
    public bool LacksReader { get; set; }

    /// <summary>Wakes those who wait for the slot to change; null while nobody does.</summary>
    public TaskCompletionSource? Watchers { get; set; }

    public bool IsEmpty => !HasFacts && Intent is null && Begun is null && !IsWorking;

    public Task Changed => (Watchers ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public void Wake()
    {
        Watchers?.SetResult();
        Watchers = null;
    }

    /// <summary>Lets go of a record that the shelf or the log has.</summary>
    public void Unload() => (_hadReplicant, _record, Views) = (HasReplicant, null, null);

    // Those who follow the changes know all these facts already.
    private MergeRecord Load()
    {
        lock (_store.Gate)
        {
            if (_record is { } loaded) return loaded;
            var record = new MergeRecord(Key);
            record.Apply(_store.Shelf.Load(this));
            record.Changed = OnChanged;
            return _record = record;
        }
    }

    private void OnChanged(Fact? former, Fact? now)
    {
        (Version, Views) = (Version + 1, null);
        _store.Shelf.Free(this);
        _store.FactChanged?.Invoke(this, former, now);
    }
}

/// <summary>What the steps of one change ask of a record again and again.</summary>
/// <param name="Remaining">The sites for which it holds.</param>
internal sealed record SlotViews(ImmutableArray<string> Remaining)
{
    public ReplicantRecord? Replicant { get; set; }

    /// <summary>The change that <see cref="Operation"/> shows.</summary>
    public Change? Change { get; set; }

    public OperationView? Operation { get; set; }
}

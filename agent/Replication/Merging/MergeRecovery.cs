using System.Collections.Immutable;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Steps;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Reads the log of <c>&amp;~</c> at a start, and finds out what of it is damaged or cannot be read.</summary>
internal sealed class MergeRecovery(
    ReplicationContext context, Keyring keyring, Func<GroupId, RecordStore?> find, Func<ImmutableArray<string>, RecordStore> open)
{
    /// <summary>Replicants that an incident names.</summary>
    private const int IncidentNamesMax = 10;

    // The groups that lack a frame, and have no later digest which shows that it is not needed.
    private readonly HashSet<GroupId> _incomplete = [];

    // The groups whose first frames are of a compaction, with no digest to show that it is there in full.
    private readonly HashSet<GroupId> _unfinished = [];
    private readonly HashSet<(GroupId, Dot)> _salvaged = [];
    private readonly List<SalvagedChange> _behindDamage = [];

    // Most outdated frames share their key with others, and each attempt to unlock one costs an exception.
    private readonly HashSet<UInt128> _droppedKeys = [];

    /// <inheritdoc cref="LogCompactor.HasUnlockedFrames"/>
    public bool HasUnlockedFrames { get; private set; }

    /// <summary>The groups that have a frame which cannot be read, with the first reason.</summary>
    public Dictionary<GroupId, string> Unreadable { get; } = [];

    /// <summary>This site's own changes that lay behind the damage.</summary>
    public List<SalvagedChange> Salvaged { get; } = [];

    /// <returns>Whether frames may be lost that were durable.</returns>
    /// <exception cref="IOException">The log cannot be opened, or is of a newer version.</exception>
    public bool Run(MergeLog log)
    {
        var isDamaged = log.Recover(Replay, Salvage);
        foreach (var one in _behindDamage) NoteOwn(one.Group, one.Key, [one.Change]);
        if (isDamaged) _incomplete.UnionWith(_unfinished);
        var stores = _incomplete.Where(id => !Unreadable.ContainsKey(id)).Order().Select(find).OfType<RecordStore>().ToList();
        if (stores.Count > 0 && !isDamaged)
        {
            context.Events.Publish(new DataDamaged(
                "records of '&~' cannot be read, since 'keyring' in the data directory is lost or does not match 'merge'. "
                + "The other sites send their records. Changes that only this site had may be lost"));
        }

        foreach (var store in stores) BeginAnew(store);
        return isDamaged || stores.Count > 0;
    }

    private void BeginAnew(RecordStore store)
    {
        foreach (var slot in store.Slots) NoteOwn(store.Id, slot.Key, slot.Record.Changes);
        store.BeginAnew();
    }

    private void Replay(ReadOnlyMemory<byte> stored, LogFrame place)
    {
        try
        {
            var group = StoreFrames.GroupOf(stored);
            var (frame, keyName) = Unlock(stored);
            if (frame.IsEmpty) _incomplete.Add(group);
            else if (StoreFrames.DigestIn(frame) is { } digest) Compare(group, digest);
            else if (find(StoreFrames.ShadowOf(group)) is { } store) ReplaySalvaged(store.Id, frame);
            else Replay(group, frame, keyName, place);
        }
        catch (Exception e) when (e is not IOException)
        {
            var reason = e is InvalidDataException ? e.Message : $"a frame in 'merge' fails with {e.GetType().Name}";
            Unreadable.TryAdd(StoreFrames.GroupOf(stored), reason);
        }
    }

    private (ReadOnlyMemory<byte> Frame, UInt128 KeyName) Unlock(ReadOnlyMemory<byte> stored)
    {
        if (_droppedKeys.Contains(StoreFrames.KeyNameOf(stored))) return default;

        var unlocked = StoreFrames.Unlock(stored, keyring);
        if (unlocked.Frame.IsEmpty) _droppedKeys.Add(unlocked.KeyName);
        return unlocked;
    }

    private void Replay(GroupId group, ReadOnlyMemory<byte> frame, UInt128 keyName, LogFrame place)
    {
        var isFirst = find(group) is null;
        var slot = StoreFrames.Replay(frame, find, open);
        if (find(group) is not { } store) return;
        if (isFirst && !store.Seen.Dots.IsEmpty) _unfinished.Add(group);
        if (slot is null) return;

        (slot.HasHistory, slot.KeyName) = (slot.KeyName == keyName || !StoreFrames.IsWholeRecord(frame), keyName);
        if (StoreFrames.IsWholeRecord(frame)) store.Shelf.NoteRecovered(slot, place);
        HasUnlockedFrames |= keyName == 0;
        store.IsUnsettled = true;
        store.Shelf.Trim();
    }

    private void ReplaySalvaged(GroupId group, ReadOnlyMemory<byte> frame)
    {
        if (StoreFrames.DeltaIn(frame.ToArray()) is not { } delta) return;

        NoteOwn(group, delta.Key, delta.Added.OfType<Change>());
        if (!delta.Added.IsEmpty) return;

        Salvaged.RemoveAll(one => one.Group == group);
        _salvaged.RemoveWhere(one => one.Item1 == group);
    }

    // The frames before a digest may have lost their keys, as long as all its records are there.
    private void Compare(GroupId group, UInt128 digest)
    {
        if (find(group) is not { } store) return;
        _unfinished.Remove(group);
        if (store.Digest == digest) _incomplete.Remove(group);
        store.IsUnsettled = store.Slots.Any(static slot => slot.HasHistory);
    }

    private void Salvage(LogDamage damage, List<ReadOnlyMemory<byte>> behind)
    {
        foreach (var stored in behind)
        {
            if (Unlock(stored).Frame is not { IsEmpty: false } frame || StoreFrames.DeltaIn(frame) is not { } delta) continue;

            _behindDamage.AddRange(delta.Added.OfType<Change>().Where(change => change.Site == context.Site)
                .Select(change => new SalvagedChange(StoreFrames.GroupOf(frame), delta.Key, change)));
        }

        context.Events.Publish(new DataDamaged(Describe(damage)));
    }

    private void NoteOwn(GroupId group, ReplicantKey key, IEnumerable<Change> changes) => Salvaged.AddRange(changes
        .Where(change => change.Site == context.Site && _salvaged.Add((group, change.Dot)))
        .Select(change => new SalvagedChange(group, key, change)));

    private string Describe(LogDamage damage)
    {
        var lost = damage.RecordsLost > 0
            ? $"this site has lost {Plural.Of(damage.RecordsLost, "record")} at its end"
            : "its last records may be lost";
        var keys = _behindDamage.Select(static one => one.Key).Distinct().ToList();
        var more = keys.Count > IncidentNamesMax ? $" and {keys.Count - IncidentNamesMax} more" : "";
        return $"the log of '&~' in 'merge' is damaged at position {damage.Position}: {lost}"
            + (keys.Count > 0 ? $", with changes of {string.Join(", ", keys.Take(IncidentNamesMax))}{more}" : "");
    }
}

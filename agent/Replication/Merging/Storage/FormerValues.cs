using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>When a site has seen a value replaced.</summary>
internal enum Replaced
{
    Never,

    /// <summary>The data with which the site has started had replaced it already.</summary>
    BeforeStart,

    SinceStart,
}

/// <summary>
/// Remembers the values that have left a group's records, and the fields that those lacked before. They tell an outdated replica from one
/// with a write that no record has. The caller holds the group's lock.
/// </summary>
/// <remarks>
/// The table has them as keyed hashes, so a disk gives no value away. One that is forgotten costs a needless conflict, and loses nothing.
/// </remarks>
internal sealed class FormerValues(RecordStore store, IReplicantTable table, byte[] secret)
{
    /// <summary>Values of one replicant that are remembered. Each change writes them all again, four bytes each.</summary>
    private const int FormerValuesMax = 200;

    /// <summary>The same while the replica is still to be verified. One transfer may have replaced all values of a snapshot.</summary>
    private const int AwaitedValuesMax = 16 * 1024;

    private readonly Dictionary<ReplicantKey, Step> _steps = [];

    // What the running transaction has done to a record.
    private sealed class Step
    {
        public HashSet<Dot> Added { get; } = [];

        public List<Field> Came { get; } = [];

        public List<(Dot Change, Field Value, bool WasHeld)> Gone { get; } = [];
    }

    /// <param name="Hashes">The values, oldest first.</param>
    /// <param name="Earlier">How many of them were replaced before the start.</param>
    /// <param name="Start">The highest number that the site had seen at that start.</param>
    /// <param name="IsAwaited">Whether the replica is still to be verified, so that a further start does not count.</param>
    private sealed record Entry(List<int> Hashes, int Earlier, long Start, bool IsAwaited);

    /// <inheritdoc cref="RecordStore.FactChanged"/>
    public void Note(RecordSlot slot, Fact? former, Fact? now)
    {
        if ((former ?? now) is not Change { Values.IsEmpty: false } change) return;
        if (!_steps.TryGetValue(slot.Key, out var step)) _steps[slot.Key] = step = new();

        if (former is null)
        {
            step.Added.Add(change.Dot);
            step.Came.AddRange(change.Values.Where(ValueDigests.IsReadable));
            return;
        }

        var left = new HashSet<string>((now as Change)?.Values.Select(static value => value.Path) ?? [], StringComparer.Ordinal);
        var wasHeld = change.Site == store.Site || slot.Record.ProgressOf(store.Site).Holds(change);
        foreach (var value in change.Values.Where(value => ValueDigests.IsReadable(value) && !left.Contains(value.Path)))
            step.Gone.Add((change.Dot, value, wasHeld));
    }

    /// <summary>Stores what a transaction has replaced.</summary>
    public void Save(RecordSlot slot)
    {
        _steps.Remove(slot.Key, out var step);
        if (!slot.HasFacts) Write(slot.Key, null);
        else if (step is not null && ReplacedBy(step, slot.Record) is [_, ..] replaced) Add(slot, replaced);
    }

    /// <summary>Notes that the replica was compared with the record.</summary>
    public void NoteVerified(ReplicantKey key)
    {
        if (Read(key) is { IsAwaited: true } entry) Write(key, entry with { IsAwaited = false, Start = store.SeenAtStart.Highest });
    }

    /// <summary>Says of each of the <see cref="ValueDigests"/> when it was replaced last.</summary>
    public Func<long, Replaced> Of(ReplicantKey key)
    {
        var entry = Read(key);
        return digest => Math.Max(entry.Hashes.LastIndexOf(HashOf(digest)), entry.Hashes.LastIndexOf(HashOf(~digest))) switch
        {
            < 0 => Replaced.Never,
            var at => at < entry.Earlier ? Replaced.BeforeStart : Replaced.SinceStart,
        };
    }

    /// <summary>Whether this site had carried out the change with a value when that was replaced.</summary>
    public bool WasHeld(ReplicantKey key, Field value) => Read(key).Hashes.Contains(HashOf(ValueDigests.Of(value)));

    // A record that is new here says nothing of the fields that it once lacked. A value that was never held has the inverse digest.
    private static List<long> ReplacedBy(Step step, MergeRecord record)
    {
        var before = record.Edits.Where(change => !step.Added.Contains(change.Dot)).SelectMany(static change => change.Values)
            .Concat(step.Gone.Where(one => !step.Added.Contains(one.Change)).Select(static one => one.Value)).ToList();
        var had = before.Where(static value => !ValueDigests.IsUnset(value)).Select(static value => value.Path)
            .ToHashSet(StringComparer.Ordinal);
        var added = step.Came.Where(value => before.Count > 0 && !ValueDigests.IsUnset(value) && !had.Contains(value.Path));
        return
        [
            .. added.Select(static value => ValueDigests.Of(value with { Content = null })),
            .. step.Gone.Select(static one => one.WasHeld ? ValueDigests.Of(one.Value) : ~ValueDigests.Of(one.Value)),
        ];
    }

    private void Add(RecordSlot slot, List<long> replaced)
    {
        var (entry, isAwaited) = (Read(slot.Key), slot.Record.ProgressOf(store.Site).Deviates(Deviation.Unverified));
        var most = isAwaited ? AwaitedValuesMax : FormerValuesMax;
        var hashes = replaced.TakeLast(most).Select(HashOf).Distinct().ToList();
        var isNew = hashes.ToHashSet();
        var earlier = entry.Hashes.Take(entry.Earlier).Count(hash => !isNew.Contains(hash));
        entry.Hashes.RemoveAll(isNew.Contains);
        entry.Hashes.AddRange(hashes);
        var excess = Math.Max(0, entry.Hashes.Count - most);
        entry.Hashes.RemoveRange(0, excess);
        Write(slot.Key, entry with { Earlier = Math.Max(0, earlier - excess), IsAwaited = isAwaited });
    }

    private int HashOf(long digest) =>
        BinaryPrimitives.ReadInt32LittleEndian(HMACSHA256.HashData(secret, new EntryWriter().Number(digest).Written.Span));

    private byte[] KeyOf(ReplicantKey key) => [.. IndexKeys.Hashed('v', key), .. new EntryWriter().Id(new(store.Id.Value)).Written.Span];

    private Entry Read(ReplicantKey of)
    {
        var (key, value, start) = (KeyOf(of), new ArrayBufferWriter<byte>(), store.SeenAtStart.Highest);
        try
        {
            if (!table.MayHold(key) || !table.TryGet(key, value)) return new([], 0, start, IsAwaited: false);
        }
        catch (TableException)
        {
            return new([], 0, start, IsAwaited: false);
        }

        var reader = new EntryReader(value.WrittenMemory);
        var (earlier, stored, isAwaited) = (reader.Small(), reader.Number(), reader.Byte() != 0);
        List<int> hashes = [.. MemoryMarshal.Cast<byte, int>(reader.Rest.Span)];
        return isAwaited || stored == start ? new(hashes, earlier, stored, isAwaited) : new(hashes, hashes.Count, start, IsAwaited: false);
    }

    private void Write(ReplicantKey of, Entry? entry)
    {
        var key = KeyOf(of);
        try
        {
            if (entry is not null)
            {
                var head = new EntryWriter().Small(entry.Earlier).Number(entry.Start).Byte(entry.IsAwaited ? (byte)1 : (byte)0);
                table.Put(key, [.. head.Written.Span, .. MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(entry.Hashes))]);
            }
            else if (table.MayHold(key))
            {
                table.Remove(key);
            }
        }
        catch (TableException)
        {
            // The other sites remember the same values.
        }
    }
}

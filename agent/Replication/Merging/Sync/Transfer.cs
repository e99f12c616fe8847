using System.Buffers.Binary;
using System.Collections.Immutable;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Sync;

/// <summary>What one site sends another of a group: all that it has seen and that the other lacks.</summary>
/// <param name="Seen">What the sender has seen.</param>
/// <param name="Since">What it takes the receiver to have seen. A receiver that has less takes nothing, and says what it has.</param>
/// <param name="Items">Deltas in the order of their causes; or the whole records that have news.</param>
/// <param name="Unchanged">With whole records, 8 bytes of hash for each other record of the sender. It has none beside these.</param>
internal sealed record Transfer(VersionVector Seen, VersionVector Since, ImmutableArray<Delta> Items, byte[]? Unchanged)
{
    /// <summary>Encodes what a site lacks, under the group's lock.</summary>
    /// <param name="store">The group.</param>
    /// <param name="since">What the site has.</param>
    /// <param name="bookmark">The site's; null for none.</param>
    /// <param name="mayLackSeals">Whether the result needs <see cref="LateSeals"/>.</param>
    /// <param name="prepared">The records that were read for the site already; null for none.</param>
    public static ReadOnlyMemory<byte> Encode(
        RecordStore store, VersionVector since, DeltaTail.Bookmark? bookmark, out bool mayLackSeals, WholeRecords? prepared = null)
    {
        var deltas = store.Tail.Since(since, bookmark, out mayLackSeals);
        var writer = new EntryWriter(256 + (deltas?.Sum(static delta => delta.Length) ?? 0)).Put(store.Seen).Put(since);
        if (deltas is not null)
        {
            writer.Small(deltas.Count);
            foreach (var delta in deltas) writer.Append(delta.Span);
            return writer.Byte(0).Written;
        }

        return (prepared is not null && since.Covers(prepared.Since) ? prepared : new(store, since)).WriteTo(writer).Written;
    }

    /// <summary>Encodes one that was decoded.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new EntryWriter().Put(Seen).Put(Since).List(Items, FactFormat.Put);
        return (Unchanged is null ? writer.Byte(0) : writer.Byte(1).Bytes(Unchanged)).Written;
    }

    /// <returns>Null when it is malformed.</returns>
    public static Transfer? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var transfer = new Transfer(
            FactFormat.ReadVector(ref reader),
            FactFormat.ReadVector(ref reader),
            FactFormat.ReadList(ref reader, FactFormat.ReadDelta),
            reader.Byte() == 0 ? null : reader.Bytes(Bounds.MergeMessageSizeMax).ToArray());
        return reader.IsWhole && transfer.Items.All(static item => !item.Added.IsEmpty) ? transfer : null;
    }

    /// <summary>Whether it shows that this site has lost data. The caller holds the group's lock.</summary>
    public bool ShowsLoss(RecordStore store) =>
        IsNewsFor(store) && Items.Any(item => ForgottenReports.In(item, store.Site, store.Seen).Any());

    /// <summary>The steps that take it into a store. The caller holds the group's lock.</summary>
    /// <remarks>They are one transaction that begins at once: a site with only some records would act on an old state.</remarks>
    public List<Action> StepsFor(RecordStore store)
    {
        if (!IsNewsFor(store)) return [];

        var loss = ShowsLoss(store) ? new ForgottenReports(store, Seen) : null;
        var steps = Unchanged is null ? [() => Apply(store, loss)] : JoinSteps(store, loss);
        if (loss is null) return steps;

        var known = store.Slots.Select(static slot => slot.Key).Chunk(store.StepRecordsMax);
        return [loss.Begin + steps[0], .. steps[1..], .. known.Select(keys => (Action)(() => Array.ForEach(keys, loss.Mark)))];
    }

    private bool IsNewsFor(RecordStore store) => store.Seen.Covers(Since) && !store.Seen.Covers(Seen);

    private void Apply(RecordStore store, ForgottenReports? loss)
    {
        foreach (var item in Items)
        {
            loss?.Note(item);
            if (!store.Seen.Covers(item.Dot)) store.Apply(item);
        }

        foreach (var item in Items) loss?.Mark(item.Key);
    }

    // A record that the sender lacks is joined with nothing. Its absence proves its end, so no tombstone has to expire.
    private List<Action> JoinSteps(RecordStore store, ForgottenReports? loss)
    {
        var named = new HashSet<long>();
        for (var at = 0; at + sizeof(long) <= Unchanged!.Length; at += sizeof(long))
            named.Add(BinaryPrimitives.ReadInt64LittleEndian(Unchanged.AsSpan(at)));
        foreach (var item in Items) named.Add(WholeRecords.HashOf(item.Key));

        var absent = store.Slots.Where(slot => !named.Contains(WholeRecords.HashOf(slot.Key)))
            .Select(static slot => new Delta(slot.Key, [], []));

        // An edit between two steps raises what this run's writer has seen. A machine that was reverted with its memory lacks some of that.
        var (had, chunks) = (store.Seen, Items.Concat(absent).Chunk(store.StepRecordsMax));
        return [.. chunks.Select(items => (Action)(() => Join(store, had, items, loss))), () => See(store, had)];
    }

    private void Join(RecordStore store, VersionVector had, Delta[] items, ForgottenReports? loss)
    {
        foreach (var item in items)
        {
            var slot = store.SlotOf(item.Key);
            using var loan = store.Shelf.Borrow(slot);
            loss?.Note(item);
            slot.Record.Join(had, item.Added, Seen);
            RecordPruning.Prune(slot.Record, store.Remaining);
            store.SaveRecord(slot, isChanged: true);
            loss?.Mark(item.Key);
        }
    }

    private void See(RecordStore store, VersionVector had)
    {
        store.Tail.Skip(new(Seen.Dots.RemoveAll(had.Covers)));
        store.Seen = store.Seen.With(Seen);
        store.SaveGroup();
    }
}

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

    /// <summary>Takes it into a store, all at once: a site that knew only some records would act on an old state.</summary>
    /// <returns>Whether it has shown that this site has lost data.</returns>
    public bool ApplyTo(RecordStore store)
    {
        var forgotten = new Dictionary<ReplicantKey, VersionVector>();
        var madeSince = new Dictionary<ReplicantKey, Replica?>();
        store.Transact(() =>
        {
            if (!IsNewsFor(store)) return;

            foreach (var item in Items)
            {
                foreach (var fact in item.Added)
                {
                    if (fact is not SiteProgress own || !IsForgotten(own, store)) continue;
                    forgotten[item.Key] = own.Passed.With(store.SlotOf(item.Key).Record.ProgressOf(store.Site).Passed)
                        .With(forgotten.GetValueOrDefault(item.Key, VersionVector.Empty));
                    var replica = madeSince.GetValueOrDefault(item.Key, store.SlotOf(item.Key).Record.ReplicaOf(store.Site));
                    madeSince[item.Key] = IsMadeSince(own, replica) ? replica : null;
                }

                if (Unchanged is null && !store.Seen.Covers(item.Dot)) store.Apply(item);
            }

            foreach (var step in Unchanged is null ? [] : JoinSteps(store)) step();

            // New data number their facts from the start, so a forgotten replica may have displaced the one that exists.
            foreach (var (key, replica) in madeSince.Where(static one => one.Value is not null))
                store.Edit(key, edit => edit.Replica = replica);
            if (forgotten.Count > 0) DataLoss.Note(store, forgotten);
        });
        return forgotten.Count > 0;
    }

    /// <summary>The steps of <see cref="ApplyTo"/> for many whole records, under the group's lock; null when it must be one step.</summary>
    /// <remarks>A loss of data is noted for all records at once, since nothing may go on that does not know of it.</remarks>
    public List<Action>? StepsFor(RecordStore store) =>
        Unchanged is not null && IsNewsFor(store)
        && !Items.Any(item => item.Added.OfType<SiteProgress>().Any(progress => IsForgotten(progress, store)))
        && JoinSteps(store) is [_, _, _, ..] steps
            ? steps
            : null;

    private bool IsNewsFor(RecordStore store) => store.Seen.Covers(Since) && !store.Seen.Covers(Seen);

    private static bool IsForgotten(SiteProgress progress, RecordStore store) =>
        progress.Site == store.Site && !store.Seen.Covers(progress.Dot);

    // A forgotten report cannot be newer than a replica that the sender lacks, or whose create that report has not passed.
    private bool IsMadeSince(SiteProgress forgotten, Replica? replica) =>
        replica is not null && !(Seen.Covers(replica.Dot) && replica.Creates.All(forgotten.Passed.Covers));

    // A record that the sender lacks is joined with nothing. Its absence proves its end, so no tombstone has to expire.
    private List<Action> JoinSteps(RecordStore store)
    {
        var named = new HashSet<long>();
        for (var at = 0; at + sizeof(long) <= Unchanged!.Length; at += sizeof(long))
            named.Add(BinaryPrimitives.ReadInt64LittleEndian(Unchanged.AsSpan(at)));
        foreach (var item in Items) named.Add(WholeRecords.HashOf(item.Key));

        var absent = store.Slots.Where(slot => !named.Contains(WholeRecords.HashOf(slot.Key)))
            .Select(static slot => new Delta(slot.Key, [], []));
        return [.. Items.Concat(absent).Chunk(store.StepRecordsMax).Select(items => (Action)(() => Join(store, items))), () => See(store)];
    }

    private void Join(RecordStore store, Delta[] items)
    {
        foreach (var item in items)
        {
            var slot = store.SlotOf(item.Key);
            using var loan = store.Shelf.Borrow(slot);
            slot.Record.Join(store.Seen, item.Added, Seen);
            RecordPruning.Prune(slot.Record, store.Remaining);
            store.SaveRecord(slot, isChanged: true);
        }
    }

    private void See(RecordStore store)
    {
        store.Tail.Skip(new(Seen.Dots.RemoveAll(store.Seen.Covers)));
        store.Seen = store.Seen.With(Seen);
        store.SaveGroup();
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>The frames of the log: a kind, the group, and the rest.</summary>
internal static class StoreFrames
{
    public const int HeadSize = 1 + GroupId.Size;

    private const byte GroupKind = 1, DeltaKind = 2, RecordKind = 3, UnderWayKind = 4;

    public static ReadOnlyMemory<byte> OfGroup(RecordStore store)
    {
        var writer = Head(GroupKind, store.Id).Texts(store.Sites).Texts(store.Remaining).Put(store.Seen).Text(store.Incarnation)
            .Small(store.HeardSinceLoss?.Count ?? -1);
        foreach (var (site, highest) in store.HeardSinceLoss ?? []) writer.Text(site).Number(highest);
        foreach (var epoch in store.Epochs) writer.Small(epoch);
        return writer.Small(store.MendedEpoch).Written;
    }

    public static ReadOnlyMemory<byte> OfDelta(GroupId group, Delta delta) => Head(DeltaKind, group).Put(delta).Written;

    public static ReadOnlyMemory<byte> OfRecord(GroupId group, MergeRecord record) =>
        Head(RecordKind, group).Put(new Delta(record.Key, [.. record.Facts], [])).Written;

    public static ReadOnlyMemory<byte> OfUnderWay(GroupId group, RecordSlot slot) =>
        Head(UnderWayKind, group).Put(new Delta(slot.Key, slot.Begun is null ? [] : [slot.Begun], [])).Put(slot.Intent?.Request)
            .Text(slot.Intent?.Before?.ToJsonString() ?? "").Small(slot.Intent?.Status ?? 0).Written;

    /// <summary>Applies a frame from the log.</summary>
    /// <remarks>
    /// A compaction writes each group and then its records, so the frames before those may be skipped or come to nothing.
    /// </remarks>
    /// <exception cref="IOException">The frame is of a newer version.</exception>
    public static void Replay(ReadOnlyMemory<byte> frame, Func<GroupId, RecordStore?> find, Func<ImmutableArray<string>, RecordStore> open)
    {
        var reader = new EntryReader(frame);
        var (kind, store) = (reader.Byte(), find(new GroupId(reader.Id().Value)));
        if (kind == GroupKind)
        {
            ReadGroup(ref reader, open(ReadSites(ref reader)));
            RequireWhole(reader.IsWhole);
            return;
        }

        var delta = FactFormat.ReadDelta(ref reader);
        var intent = kind == UnderWayKind ? ReadIntent(ref reader) : null;
        RequireWhole(reader.IsWhole && kind <= UnderWayKind);
        if (store?.SlotOf(delta.Key) is not { } slot) return;

        if (kind == DeltaKind)
        {
            store.Replay(delta, frame[HeadSize..].ToArray());
        }
        else if (kind == RecordKind)
        {
            slot.Record.Clear();
            slot.Record.Apply(delta);
        }
        else
        {
            (slot.Intent, slot.Begun) = (intent, delta.Added.FirstOrDefault() as Change);
        }

        store.DropIfUnused(slot);
    }

    public static ImmutableArray<string> ReadSites(ref EntryReader reader) =>
        [.. reader.Texts(Bounds.GroupSitesMax, Bounds.SiteNameLengthMax)];

    private static EntryWriter Head(byte kind, GroupId group) =>
        new EntryWriter(kind == RecordKind ? 2048 : 1024).Byte(kind).Id(new OperationId(group.Value));

    private static void ReadGroup(ref EntryReader reader, RecordStore store)
    {
        (store.Remaining, store.Seen) = (ReadSites(ref reader), FactFormat.ReadVector(ref reader));
        (store.Incarnation, var heard) = (FactFormat.ReadText(ref reader), reader.Small());
        store.Tail.Skip(store.Seen);
        store.HeardSinceLoss = heard < 0 ? null : new(StringComparer.Ordinal);
        for (; heard > 0 && !reader.Failed; heard--) store.HeardSinceLoss![FactFormat.ReadText(ref reader)] = reader.Number();
        for (var at = 0; at < store.Epochs.Length; at++) store.Epochs[at] = reader.Small();
        store.MendedEpoch = reader.Small();
    }

    private static Intent? ReadIntent(ref EntryReader reader)
    {
        var (request, before, status) = (FactFormat.ReadRequest(ref reader), reader.Bytes(int.MaxValue), reader.Small());
        return request is null ? null : new(request, before.IsEmpty ? null : JsonTree.TryParse(before.Span), status);
    }

    private static void RequireWhole(bool isWhole)
    {
        if (!isWhole) throw new IOException("the data directory's 'merge' was written by a newer version of Cheops: run that version");
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>The frames of the log: a kind, the group, and the rest.</summary>
internal static class StoreFrames
{
    public const int HeadSize = 1 + GroupId.Size;

    private const byte GroupKind = 1, DeltaKind = 2, RecordKind = 3, UnderWayKind = 4, LockedKind = 5, DigestKind = 6, PackedKind = 7;

    /// <summary>Bytes from which a frame is compressed. It may have a document twice: as a request, and as read or set.</summary>
    private const int PackedSizeMin = 16 * 1024;

    /// <summary>A compressed frame is a multiple of this, so that its size tells a thief little once its key is dropped.</summary>
    private const int PackedSizeStep = 4 * 1024;

    /// <summary>A frame that a start skips: the digest of no group.</summary>
    public static ReadOnlyMemory<byte> Filler { get; } = Head(DigestKind, default).Id(default).Written;

    public static ReadOnlyMemory<byte> OfGroup(RecordStore store)
    {
        var writer = Head(GroupKind, store.Id).Texts(store.Sites).Texts(store.Remaining).Put(store.Seen).Text(store.Incarnation)
            .Small(store.HeardSinceLoss?.Count ?? -1);
        foreach (var (site, highest) in store.HeardSinceLoss ?? []) writer.Text(site).Number(highest);
        foreach (var epoch in store.Epochs) writer.Small(epoch);
        return writer.Small(store.MendedEpoch).Written;
    }

    public static ReadOnlyMemory<byte> OfDelta(GroupId group, Delta delta) =>
        Head(DeltaKind, group, delta.IsMereProgress ? 256 : 1024).Put(delta).Written;

    public static ReadOnlyMemory<byte> OfRecord(GroupId group, MergeRecord record, int likelySize = 0) =>
        Head(RecordKind, group, likelySize + 256).Put(new Delta(record.Key, [.. record.Facts], [])).Written;

    public static ReadOnlyMemory<byte> OfUnderWay(GroupId group, RecordSlot slot) =>
        Head(UnderWayKind, group, slot.Intent is null ? 128 : 1024)
            .Put(new Delta(slot.Key, slot.Begun is null ? [] : [slot.Begun], [])).Put(slot.Intent?.Request)
            .Text(slot.Intent?.Before?.ToJsonString() ?? "").Small(slot.Intent?.Status ?? 0).Written;

    public static ReadOnlyMemory<byte> OfDigest(RecordStore store) => Head(DigestKind, store.Id).Id(new(store.Digest)).Written;

    /// <summary>What a frame of <see cref="OfDigest"/> says; null for another frame.</summary>
    public static UInt128? DigestIn(ReadOnlyMemory<byte> frame) =>
        frame.Span[0] == DigestKind && frame.Length == HeadSize + OperationId.Size ? OperationId.Read(frame.Span[HeadSize..]).Value : null;

    public static bool IsWholeRecord(ReadOnlyMemory<byte> frame) => frame.Span[0] == RecordKind;

    /// <summary>A frame about a record in the form that the disk gets: compressed, if it is large and that saves room.</summary>
    public static ReadOnlyMemory<byte> Pack(ReadOnlyMemory<byte> frame)
    {
        if (frame.Length < PackedSizeMin || frame.Length > Bounds.MergeMessageSizeMax || frame.Span[0] == PackedKind) return frame;

        var packed = Head(PackedKind, GroupOf(frame)).Bytes(Packing.Pack(frame.Span, Packing.Fast)).Written;
        var size = (packed.Length + PackedSizeStep - 1) / PackedSizeStep * PackedSizeStep;
        if (size >= frame.Length) return frame;

        var padded = new byte[size];
        packed.CopyTo(padded);
        return padded;
    }

    /// <summary>Undoes <see cref="Pack"/>.</summary>
    /// <exception cref="InvalidDataException">The frame is malformed.</exception>
    public static ReadOnlyMemory<byte> Unpack(ReadOnlyMemory<byte> frame) => frame.Span is not [PackedKind, ..] ? frame
        : Packing.Unpack(new EntryReader(frame[HeadSize..]).Bytes(int.MaxValue).Span, Bounds.MergeMessageSizeMax)
            ?? throw new InvalidDataException("a compressed frame in 'merge' is malformed");

    /// <summary>A frame about a record, as the log gets it.</summary>
    public static ReadOnlyMemory<byte> Lock(ReadOnlyMemory<byte> frame, UInt128 keyName, Keyring keyring)
    {
        Span<byte> head = stackalloc byte[HeadSize + OperationId.Size];
        frame.Span[..HeadSize].CopyTo(head);
        head[0] = LockedKind;
        new OperationId(keyName).Write(head[HeadSize..]);
        return keyring.Lock(keyName, Pack(frame).Span, head);
    }

    /// <summary>The name of the key that locks a frame; 0 for none.</summary>
    public static UInt128 KeyNameOf(ReadOnlyMemory<byte> frame) =>
        frame.Span[0] == LockedKind ? new EntryReader(frame[HeadSize..]).Id().Value : 0;

    /// <summary>The frame within a locked one, which is empty when its key is gone. Any other frame is itself, with the name 0.</summary>
    /// <exception cref="InvalidDataException">The frame is malformed.</exception>
    public static (ReadOnlyMemory<byte> Frame, UInt128 KeyName) Unlock(ReadOnlyMemory<byte> frame, Keyring keyring) =>
        (Unpack(UnlockPacked(frame, keyring)), KeyNameOf(frame));

    /// <summary>The same frame as <see cref="Pack"/> has left it.</summary>
    public static ReadOnlyMemory<byte> UnlockPacked(ReadOnlyMemory<byte> frame, Keyring keyring)
    {
        if (frame.Span[0] != LockedKind) return frame;
        var reader = new EntryReader(frame[HeadSize..]);
        return keyring.Unlock(reader.Id().Value, reader.Rest.Span);
    }

    /// <summary>
    /// The id under which a group's salvaged changes are stored as deltas; an empty delta ends the earlier ones. No group has that id, so
    /// earlier releases skip them. The shadow of a shadow is the group.
    /// </summary>
    public static GroupId ShadowOf(GroupId group) => new(~group.Value);

    public static GroupId GroupOf(ReadOnlyMemory<byte> frame) => GroupId.Read(frame.Span[1..]);

    /// <summary>Whether a start could read a frame about a record.</summary>
    public static bool IsReadable(ReadOnlyMemory<byte> frame) => Read(frame, out _, out _).IsWhole;

    /// <summary>The facts that a frame adds to a record; null when it has none, or cannot be read.</summary>
    public static Delta? DeltaIn(ReadOnlyMemory<byte> frame) =>
        frame.Span[0] is DeltaKind or RecordKind && Read(frame, out var delta, out _).IsWhole ? delta : null;

    /// <summary>Applies a frame from the log.</summary>
    /// <remarks>
    /// A compaction writes each group and then its records, so the frames before those may be skipped or come to nothing.
    /// </remarks>
    /// <returns>The slot that the frame is about; null for none.</returns>
    /// <exception cref="IOException">The frame is of a newer version.</exception>
    /// <exception cref="InvalidDataException">The frame exceeds a limit of its reader. Its record, if it names one, has a slot.</exception>
    public static RecordSlot? Replay(
        ReadOnlyMemory<byte> frame, Func<GroupId, RecordStore?> find, Func<ImmutableArray<string>, RecordStore> open)
    {
        var kind = frame.Span[0];
        if (kind == GroupKind)
        {
            var ofGroup = new EntryReader(frame[HeadSize..]);
            var sites = ReadSites(ref ofGroup);
            if (!ofGroup.Failed) ReadGroup(ref ofGroup, open(sites));
            RequireKnown(ofGroup);
            if (ofGroup.Failed) throw new InvalidDataException("a group's state in 'merge' exceeds a limit");
            return null;
        }

        var reader = Read(frame, out var delta, out var intent);
        RequireKnown(reader);
        if (find(GroupOf(frame)) is not { } store) return null;

        var slot = store.SlotOf(delta.Key);
        if (reader.Failed) throw new InvalidDataException($"a change of {delta.Key} in 'merge' exceeds a limit");

        if (kind == DeltaKind)
        {
            store.Replay(delta, frame[HeadSize..].ToArray());
        }
        else if (kind == RecordKind)
        {
            slot.Record.Clear();
            slot.Record.Apply(delta);
            store.Shelf.Note(slot, frame.Length);
        }
        else
        {
            (slot.Intent, slot.Begun) = (intent, delta.Added.FirstOrDefault() as Change);
        }

        store.DropIfUnused(slot);
        return slot;
    }

    public static ImmutableArray<string> ReadSites(ref EntryReader reader) =>
        [.. reader.Texts(Bounds.GroupSitesReadMax, Bounds.SiteNameLengthMax)];

    private static EntryWriter Head(byte kind, GroupId group, int capacity = 256) =>
        new EntryWriter(capacity).Byte(kind).Id(new OperationId(group.Value));

    private static void ReadGroup(ref EntryReader reader, RecordStore store)
    {
        (store.Remaining, store.Seen) = (ReadSites(ref reader), FactFormat.ReadVector(ref reader));
        (store.Incarnation, var heard) = (FactFormat.ReadText(ref reader), reader.Small());
        store.Tail.Skip(store.Seen);
        if (store.Seen.Dots.IsEmpty) store.Tail.DropWhile(static _ => true);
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

    private static EntryReader Read(ReadOnlyMemory<byte> frame, out Delta delta, out Intent? intent)
    {
        var reader = new EntryReader(frame[HeadSize..]);
        reader.RequireKnown(frame.Span[0] <= UnderWayKind);
        delta = FactFormat.ReadDelta(ref reader);
        intent = frame.Span[0] == UnderWayKind ? ReadIntent(ref reader) : null;
        return reader;
    }

    // A newer version shows by a kind or a version that is not known here, or by more fields at a frame's end.
    private static void RequireKnown(EntryReader reader)
    {
        if (reader.IsNewer || reader is { Failed: false, IsWhole: false })
            throw new IOException("the data directory's 'merge' was written by a newer version of Cheops: run that version");
    }
}

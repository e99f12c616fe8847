using System.Collections.Immutable;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>The bytes of facts, in the log and between sites. <c>docs/internals/merging.md</c> describes them.</summary>
internal static class FactFormat
{
    /// <summary>Segments of a field's path. JSON is read to a depth of 128.</summary>
    private const int MergeDepthMax = 132;

    private const int SizeMax = Bounds.MergeMessageSizeMax;
    private const int ReservedItemsMax = 64;

    private const byte LastTag = 5;

    public delegate T ItemReader<out T>(ref EntryReader reader);

    public static EntryWriter List<T>(this EntryWriter writer, ImmutableArray<T> items, Func<EntryWriter, T, EntryWriter> write)
        where T : class
    {
        writer.Small(items.Length);
        foreach (var item in items) write(writer, item);
        return writer;
    }

    public static ImmutableArray<T> ReadList<T>(ref EntryReader reader, ItemReader<T> read)
        where T : class
    {
        // A count may promise more than follows.
        var count = reader.Count(SizeMax);
        if (count == 0) return [];
        var items = ImmutableArray.CreateBuilder<T>(Math.Min(count, ReservedItemsMax));
        while (items.Count < count && !reader.Failed) items.Add(read(ref reader));
        return items.DrainToImmutable();
    }

    public static EntryWriter Put(this EntryWriter writer, Dot dot) => writer.Number(dot.Writer).Number(dot.Number);

    public static Dot ReadDot(ref EntryReader reader) => new(reader.Number(), ReadBelow(ref reader, long.MaxValue / 2));

    public static EntryWriter Put(this EntryWriter writer, VersionVector vector) => writer.List(vector.Dots, Put);

    public static VersionVector ReadVector(ref EntryReader reader)
    {
        var dots = ReadList(ref reader, ReadDot);
        for (var at = 1; at < dots.Length; at++) reader.Require(dots[at - 1].Writer < dots[at].Writer);
        return new(dots);
    }

    public static EntryWriter Put(this EntryWriter writer, ReplicantKey key) =>
        writer.Text(key.Service).Text(key.Collection).Text(key.MetaId);

    public static ReplicantKey ReadKey(ref EntryReader reader) =>
        new(reader.Text(Bounds.ServiceNameLengthMax), reader.Text(Bounds.TargetSizeMax), reader.Text(Bounds.LocalIdSizeMax));

    /// <remarks>The body follows by itself, since it may be larger than an entry's.</remarks>
    public static EntryWriter Put(this EntryWriter writer, Operation? request) => request is null
        ? writer.Bytes(default)
        : writer.Bytes(new ProposedEntry(request with { Body = default }).Encode().Span).Bytes(request.Body.Span);

    /// <summary>Whether <see cref="ReadRequest"/> would take a request.</summary>
    public static bool IsReadable(Operation request) => request.Body.Length <= Bounds.OperationResponseSizeMax
        && GroupEntry.Decode(new ProposedEntry(request with { Body = default }).Encode()) is not null;

    /// <remarks>The bytes are copied, so that a request that stays does not hold its whole message in memory.</remarks>
    public static Operation? ReadRequest(ref EntryReader reader)
    {
        if (reader.Bytes(SizeMax) is not { IsEmpty: false } bytes) return null;

        reader.RequireKnown(bytes.Span[0] <= GroupEntry.Newest);
        var request = (GroupEntry.Decode(bytes.ToArray()) as ProposedEntry)?.Operation;
        reader.Require(request is not null);
        return request is null ? null : request with { Body = reader.Bytes(Bounds.OperationResponseSizeMax).ToArray() };
    }

    /// <summary>A whole record is written like a delta that adds all its facts.</summary>
    public static EntryWriter Put(this EntryWriter writer, Delta delta) =>
        writer.Put(delta.Key).List(delta.Added, Put).List(delta.Removed, static (to, removal) => to.Put(removal.Dot).Text(removal.Path));

    public static Delta ReadDelta(ref EntryReader reader)
    {
        var key = ReadKey(ref reader);
        var facts = ReadList(ref reader, ReadFact);
        foreach (var fact in facts)
        {
            var named = (fact as Change)?.Replicant ?? (fact as Replica)?.Replicant;
            reader.Require((named is null || named.Key == key) && (fact.Request is null || fact.Request.Replicant.Service == key.Service));
        }

        return new(key, facts, ReadList(ref reader, static (ref from) => new Removal(ReadDot(ref from), ReadText(ref from))));
    }

    public static string ReadText(ref EntryReader reader) => reader.Text(SizeMax);

    private static EntryWriter Put(this EntryWriter writer, Fact fact) => (fact switch
    {
        Change change => writer.Byte(1).Byte((byte)change.Kind).Id(change.Id).Put(change.Author).Number(change.Stamp).Put(change.Basis)
            .Byte(change.IsRepeatable ? (byte)1 : (byte)0).List(change.Creates, Put).List(change.Values, Put).Texts(change.Touched)
            .Text(change.Manager).Put(change.Replicant),
        Replica replica => writer.Byte(2).Put(replica.Replicant).List(replica.Creates, Put),
        SiteProgress progress => writer.Byte(3).Put(progress.Passed).List(progress.Unapplied, Put).Byte((byte)progress.Deviation)
            .Number(progress.Stamp).Number(progress.LastStep).Byte(progress.Reassertions).Texts(progress.Touched)
            .List(progress.Observed, Put),
        ConflictNote note => writer.Byte(4).Byte((byte)note.Kind).Put(note.Lost).Put(note.Author).Text(note.Reason).Text(note.Kept ?? "")
            .Put(note.KeptBy ?? new Author("", "", 0)).Put(note.Replicant),
        Ruling ruling => writer.Byte(5).Put(ruling.Change).Text(ruling.At).Byte((byte)ruling.How).Text(ruling.LocalId)
            .Byte(ruling.IsForWaiting ? (byte)1 : (byte)0),
        _ => throw new ArgumentOutOfRangeException(nameof(fact)),
    }).Put(fact.Dot).Text(fact.Site).Put(fact.Request);

    private static Fact ReadFact(ref EntryReader reader)
    {
        var tag = reader.Byte();
        reader.RequireKnown(tag <= LastTag);
        Fact? fact = tag switch
        {
            1 => new Change
            {
                Kind = (ChangeKind)reader.Byte(),
                Id = reader.Id(),
                Author = ReadAuthor(ref reader),
                Stamp = ReadBelow(ref reader, long.MaxValue / 2),
                Basis = ReadVector(ref reader),
                IsRepeatable = reader.Byte() != 0,
                Creates = ReadList(ref reader, ReadDot),
                Values = ReadList(ref reader, ReadField),
                Touched = ReadList(ref reader, ReadText),
                Manager = ReadText(ref reader),
                Replicant = ReadReplicant(ref reader),
            },
            2 => ReadReplicant(ref reader) is { LocalIds.Count: 1 } replicant
                ? new Replica(replicant, ReadList(ref reader, ReadDot))
                : null,
            3 => new SiteProgress
            {
                Passed = ReadVector(ref reader),
                Unapplied = ReadList(ref reader, ReadUnapplied),
                Deviation = (Deviation)reader.Byte(),
                Stamp = ReadBelow(ref reader, long.MaxValue / 2),
                LastStep = reader.Number(),
                Reassertions = reader.Byte(),
                Touched = ReadList(ref reader, ReadText),
                Observed = ReadList(ref reader, ReadField),
            },
            4 => new ConflictNote((ConflictKind)reader.Byte(), ReadField(ref reader), ReadAuthor(ref reader), ReadText(ref reader))
            {
                Kept = ReadContent(ref reader),
                KeptBy = ReadAuthor(ref reader) is { Site.Length: > 0 } author ? author : null,
                Replicant = ReadReplicant(ref reader),
            },
            5 => new Ruling(
                ReadDot(ref reader), ReadSite(ref reader), (Resolve)reader.Byte(), reader.Text(Bounds.LocalIdSizeMax), reader.Byte() != 0),
            _ => null,
        };

        reader.RequireKnown(fact is not Change { Kind: > ChangeKind.Deletion });
        reader.Require(fact is not (null or Change { Kind: <= ChangeKind.Copy, Replicant: null }));
        reader.Require(fact is not Change change || change.Values.All(static value => value.Path.StartsWith('/')));
        fact ??= SiteProgress.None;
        return fact with { Dot = ReadDot(ref reader), Site = ReadSite(ref reader), Request = ReadRequest(ref reader) };
    }

    private static EntryWriter Put(this EntryWriter writer, Field field) =>
        writer.Text(field.Path).Text(field.Content ?? "").Byte((byte)field.Kind).Byte((byte)field.Marks);

    private static Field ReadField(ref EntryReader reader)
    {
        var field = new Field(ReadText(ref reader), ReadContent(ref reader), (FieldKind)reader.Byte(), (FieldMarks)reader.Byte());
        reader.Require(field.Path.AsSpan().Count('/') <= MergeDepthMax);
        return field;
    }

    private static EntryWriter Put(this EntryWriter writer, Author by) => writer.Text(by.User).Text(by.Site).Number(by.AtUnixMs);

    private static Author ReadAuthor(ref EntryReader reader) =>
        new(ReadText(ref reader), ReadSite(ref reader), ReadBelow(ref reader, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    private static EntryWriter Put(this EntryWriter writer, UnappliedChange unapplied) =>
        writer.Put(unapplied.Change).Byte((byte)unapplied.Kind).Small(unapplied.Result.Status).Text(unapplied.Result.Excerpt);

    private static UnappliedChange ReadUnapplied(ref EntryReader reader) =>
        new(ReadDot(ref reader), (UnappliedState)reader.Byte(), new(reader.Small(), "", ReadText(ref reader)));

    private static EntryWriter Put(this EntryWriter writer, ReplicantRecord? record) =>
        writer.Bytes(record is null ? default : record.Encode().Span);

    private static ReplicantRecord? ReadReplicant(ref EntryReader reader)
    {
        var bytes = reader.Bytes(SizeMax);
        reader.RequireKnown(bytes.Span is not [> ReplicantRecord.Newest, ..]);
        return ReplicantRecord.Decode(bytes);
    }

    private static string ReadSite(ref EntryReader reader) => reader.Text(Bounds.SiteNameLengthMax);

    private static string? ReadContent(ref EntryReader reader) => ReadText(ref reader) is { Length: > 0 } content ? content : null;

    private static long ReadBelow(ref EntryReader reader, long limit)
    {
        var number = reader.Number();
        reader.Require(number >= 0 && number < limit);
        return number;
    }
}

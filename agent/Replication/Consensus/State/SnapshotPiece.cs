using System.Collections.Immutable;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>
/// A piece of a group's snapshot: a result of its entries, or work that they have left open. It comes from another site or from the
/// table. <c>proto/Operations/ENTRIES.md</c> describes its bytes.
/// </summary>
internal abstract record SnapshotPiece
{
    internal sealed record Created(ReplicantRecord Replicant) : SnapshotPiece;

    /// <summary>The sites at which a person has skipped a change of a replicant, each with its last skipped division.</summary>
    internal sealed record Skips(ReplicantKey Key, SortedDictionary<string, string> Sites) : SnapshotPiece;

    /// <summary>A replicant's arrivals and departures.</summary>
    internal sealed record MoveMarks(ReplicantMoves Moves) : SnapshotPiece;

    /// <summary>A removed site, with the index of its removal.</summary>
    internal sealed record Removed(string Site, long Index) : SnapshotPiece;

    /// <summary>A move that is under way, with the index of its closing entry.</summary>
    internal sealed record OpenMove(ClosingEntry Closing, long Index) : SnapshotPiece;

    /// <summary>An open operation, with its progress.</summary>
    internal sealed record OpenOperation(Operation Operation, OperationState State) : SnapshotPiece
    {
        /// <summary>The sealed request, and the sealed excerpts of the sites' responses.</summary>
        public ImmutableArray<SealedPart> Parts { get; init; } = [];
    }

    /// <summary>Encodes a replicant so that members who read entries up to <paramref name="entryVersion"/> understand it.</summary>
    public static ReadOnlyMemory<byte> Of(ReplicantRecord replicant, byte entryVersion = GroupEntry.Newest) =>
        new EntryWriter().Byte((byte)'R').Bytes(replicant.ForOthers.Encode(ReplicantRecord.ReadWith(entryVersion)).Span).Written;

    public static ReadOnlyMemory<byte> Of(ReplicantMoves moves) => new EntryWriter().Byte((byte)'M').Bytes(moves.Encode().Span).Written;

    public static ReadOnlyMemory<byte> Of(Skips skips)
    {
        var writer = skips.Key.Write(new EntryWriter()).Small(skips.Sites.Count);
        foreach (var (site, shares) in skips.Sites) writer.Text(site).Text(shares);
        return new EntryWriter().Byte((byte)'K').Bytes(writer.Written.Span).Written;
    }

    public static ReadOnlyMemory<byte> Of(string removedSite, long index) =>
        new EntryWriter().Byte((byte)'X').Bytes(Encoding.ASCII.GetBytes(removedSite)).Number(index).Written;

    public static ReadOnlyMemory<byte> Of(ClosingEntry closing, long index) =>
        new EntryWriter().Byte((byte)'C').Bytes(closing.Encode().Span).Number(index).Written;

    /// <summary>Encodes an operation, with the progress that <see cref="OperationState.Export"/> wrote at the snapshot's moment.</summary>
    public static ReadOnlyMemory<byte> Of(Operation operation, ReadOnlyMemory<byte> exported) =>
        Of(new ProposedEntry(operation), exported);

    /// <summary>The same for an entry that may have sealed parts.</summary>
    public static ReadOnlyMemory<byte> Of(GroupEntry proposed, ReadOnlyMemory<byte> exported) =>
        new EntryWriter().Byte((byte)'O').Bytes(proposed.Encode().Span).Append(exported.Span).Written;

    /// <summary>The entry in the piece of an operation or a move.</summary>
    public static ReadOnlyMemory<byte> EntryIn(ReadOnlyMemory<byte> piece) => new EntryReader(piece[1..]).Bytes(int.MaxValue);

    /// <summary>The piece of an operation or a move with its entry in another form.</summary>
    public static ReadOnlyMemory<byte> Convert(ReadOnlyMemory<byte> piece, Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> convert)
    {
        var reader = new EntryReader(piece);
        var writer = new EntryWriter(piece.Length).Byte(reader.Byte()).Bytes(convert(reader.Bytes(int.MaxValue)).Span);
        return writer.Append(reader.Rest.Span).Written;
    }

    /// <summary>Decodes a piece; null when it is malformed. The result refers into <paramref name="bytes"/>.</summary>
    public static SnapshotPiece? Decode(ReadOnlyMemory<byte> bytes, ImmutableArray<string> sites)
    {
        var reader = new EntryReader(bytes);
        var tag = reader.Byte();
        var part = reader.Bytes(Bounds.GroupEntrySizeMax);
        SnapshotPiece? piece = tag switch
        {
            (byte)'R' when ReplicantRecord.Decode(part) is { } replicant => new Created(replicant),
            (byte)'M' when ReplicantMoves.Decode(part) is { } moves => new MoveMarks(moves),
            (byte)'K' => DecodeSkips(part),
            (byte)'X' when IsSiteName(part.Span) => new Removed(Encoding.ASCII.GetString(part.Span), reader.Number()),
            (byte)'C' when GroupEntry.Decode(part) is ClosingEntry closing => new OpenMove(closing, reader.Number()),
            (byte)'O' when GroupEntry.Decode(part) is ProposedEntry { Operation: var operation, Parts: var parts } =>
                OperationState.Import(ref reader, operation, sites) is { } state
                    ? new OpenOperation(operation, state) { Parts = parts }
                    : null,
            _ => null,
        };
        return reader.IsWhole ? piece : null;
    }

    private static Skips? DecodeSkips(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var skips = new Skips(ReplicantKey.Read(ref reader), new(StringComparer.Ordinal));
        for (var left = reader.Count(Bounds.PlanSiteCountMax); left > 0; left--)
            skips.Sites[reader.Text(Bounds.SiteNameLengthMax)] = reader.Text(Bounds.SharesSizeMax);
        return reader.IsWhole ? skips : null;
    }

    private static bool IsSiteName(ReadOnlySpan<byte> name) => name.Length is > 0 and <= Bounds.SiteNameLengthMax && Ascii.IsValid(name);
}

using System.Buffers;
using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication;

/// <summary>
/// What the table keeps of a group beside its replicants: which of them have moved, which sites were removed, and what a snapshot
/// brought. It holds nothing of its own.
/// </summary>
/// <param name="table">The table.</param>
internal sealed class GroupNotes(IReplicantTable table)
{
    private const byte RestoredVersion = 1;

    // ---- moves --------------------------------------------------------------------------------------------------------

    /// <summary>The marks of a replicant's comings and goings in a group; null for none.</summary>
    public ReplicantMoves? MovesOf(GroupId group, ReplicantKey key)
    {
        var name = ReplicantMoves.TableKey(group, key);
        if (!table.MayHold(name)) return null;
        var value = new ArrayBufferWriter<byte>(256);
        return table.TryGet(name, value) ? ReplicantMoves.Decode(value.WrittenMemory) : null;
    }

    /// <summary>Whether a group has marks at all: most have none, and need not be asked for each operation.</summary>
    public bool HasMoves(GroupId group) => table.MayHold(ReplicantMoves.TablePrefix(group));

    /// <summary>Keeps a replicant's marks.</summary>
    public void Keep(GroupId group, ReplicantMoves moves)
    {
        table.Put(ReplicantMoves.TablePrefix(group), [1]);
        table.Put(ReplicantMoves.TableKey(group, moves.Key), moves.Encode().Span);
    }

    /// <summary>Visits the marks of all replicants of a group that have come or gone.</summary>
    public void VisitMoves(GroupId group, Action<ReplicantMoves> visitor)
    {
        if (!HasMoves(group)) return;
        table.Visit(ReplicantMoves.TablePrefix(group), (_, value) =>
        {
            if (ReplicantMoves.Decode(value.ToArray()) is { } moves) visitor(moves);
            return true;
        });
    }

    /// <summary>The sites of the group to which a replicant has moved from another one, be it in several steps; null when the marks do not tell.</summary>
    public ImmutableArray<string>? SitesMovedTo(GroupId from, ReplicantKey key, GroupId to)
    {
        for (var hops = 0; hops < Bounds.MoveMarksKept; hops++)
        {
            if (MovesOf(from, key)?.Marks.LastOrDefault(mark => mark.Kind == MoveMarkKind.Closed) is not { } closed) return null;
            if (closed.Other == to) return closed.OtherSites;
            from = closed.Other;
        }

        return null;
    }

    /// <summary>Whether a replica that an entry reports can be newer than the one that the replicant's record names for its site.</summary>
    /// <param name="group">The entry's group.</param>
    /// <param name="index">The entry's index.</param>
    /// <param name="site">The replica's site.</param>
    /// <param name="record">The replicant, in the group where it is now.</param>
    public bool CanBeNewer(GroupId group, long index, string site, ReplicantRecord record)
    {
        var marks = MovesIn(group, record.Key);
        if (record.Group == group && !marks.Any(mark => mark.Kind == MoveMarkKind.Opened && mark.Index > index)) return true;

        // An opening carries every replica that was reported before the closing.
        if (marks.LastOrDefault(mark => mark.Index < index) is not { Kind: MoveMarkKind.Closed } closed) return false;

        // A site that was left out since has got a new copy.
        for (var hops = 0; hops < Bounds.MoveMarksKept; hops++)
        {
            if (!closed.OtherSites.Contains(site)) return false;
            var next = MovesIn(closed.Other, record.Key).SkipWhile(mark => mark.Move != closed.Move).Skip(1).FirstOrDefault();
            if (next is not { Kind: MoveMarkKind.Closed }) break;
            closed = next;
        }

        return true;
    }

    // Openings and closings, without those of moves that were called off.
    private MoveMark[] MovesIn(GroupId group, ReplicantKey key)
    {
        var marks = MovesOf(group, key)?.Marks ?? [];
        var calledOff = marks.Where(mark => mark.Kind == MoveMarkKind.Returned).Select(mark => mark.Move).ToHashSet();
        return [.. marks.Where(mark => mark.Kind is MoveMarkKind.Opened or MoveMarkKind.Closed && !calledOff.Contains(mark.Move))];
    }

    // ---- removed sites ------------------------------------------------------------------------------------------------

    /// <summary>The sites that were removed from a group, each with the index of the entry that did it; null for none.</summary>
    public IReadOnlyDictionary<string, long>? RemovedFrom(GroupId group)
    {
        var name = RemovedSites.TableKey(group);
        if (!table.MayHold(name)) return null;
        var value = new ArrayBufferWriter<byte>(64);
        return table.TryGet(name, value) ? RemovedSites.Decode(value.WrittenMemory) : null;
    }

    /// <summary>Keeps that a site was removed from a group.</summary>
    public void KeepRemoved(GroupId group, string gone, long index)
    {
        var all = new Dictionary<string, long>(RemovedFrom(group) ?? new Dictionary<string, long>(), StringComparer.Ordinal) { [gone] = index };
        table.Put(RemovedSites.TableKey(group), RemovedSites.Encode(all).Span);
    }

    // ---- what a snapshot brought of operations and moves, under S -----------------------------------------------------
    // No entry of the log here says it: a start takes it from the table before it applies what comes after.

    /// <summary>The index of the group's snapshot, and how many of its pieces are kept; null for none.</summary>
    public (long Index, int Count)? RestoredOf(GroupId group)
    {
        if (!table.MayHold(RestoredKey(group))) return null;
        var value = new ArrayBufferWriter<byte>(16);
        if (!table.TryGet(RestoredKey(group), value)) return null;
        var reader = new EntryReader(value.WrittenMemory);
        var (version, index, count) = (reader.Byte(), reader.Number(), reader.Small());
        return reader.IsWhole && version == RestoredVersion ? (index, count) : null;
    }

    /// <summary>A piece that is kept.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public byte[] RestoredPiece(GroupId group, long index, int number)
    {
        var value = new ArrayBufferWriter<byte>(1024);
        return table.TryGet(RestoredKey(group, index, number), value) ? value.WrittenSpan.ToArray() : throw new IOException($"piece {number} of a snapshot is not in the table");
    }

    /// <summary>Keeps a piece of a snapshot, which counts with <see cref="KeepRestored"/>.</summary>
    public void KeepRestoredPiece(GroupId group, long index, int number, ReadOnlySpan<byte> piece) => table.Put(RestoredKey(group, index, number), piece);

    /// <summary>The pieces of a snapshot count, in place of those of the one before.</summary>
    public void KeepRestored(GroupId group, long index, int count)
    {
        var before = RestoredOf(group);
        table.Put(RestoredKey(group), new EntryWriter().Byte(RestoredVersion).Number(index).Small(count).Written.Span);
        if (before is { } old && old.Index != index) RemovePieces(group, old.Index, old.Count);
    }

    /// <summary>Lets go of what a snapshot brought.</summary>
    public void ForgetRestored(GroupId group)
    {
        if (RestoredOf(group) is not { } old) return;
        table.Remove(RestoredKey(group));
        RemovePieces(group, old.Index, old.Count);
    }

    private void RemovePieces(GroupId group, long index, int count)
    {
        for (var number = 0; number < count; number++) table.Remove(RestoredKey(group, index, number));
    }

    private static byte[] RestoredKey(GroupId group, long? index = null, int number = 0)
    {
        var id = new byte[GroupId.Size];
        group.Write(id);
        var key = new EntryWriter().Byte((byte)'S').Append(id);
        return (index is { } of ? key.Number(of).Small(number) : key).Written.ToArray();
    }
}

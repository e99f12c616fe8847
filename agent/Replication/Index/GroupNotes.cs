using System.Buffers;
using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// Stores a group's metadata in the table: the marks of moves, the removed sites, and the pieces of a restored snapshot. It has no state
/// of its own.
/// </summary>
internal sealed class GroupNotes(IReplicantTable table)
{
    private const byte RestoredVersion = 1;

    // ---- moves ----
    // With the marks, a group refuses late proposals after a restart, and a replay does not bring back a replicant that has left.

    /// <summary>The marks of a replicant's moves into and out of a group; null for none.</summary>
    public ReplicantMoves? MovesOf(GroupId group, ReplicantKey key)
    {
        var tableKey = ReplicantMoves.TableKey(group, key);
        if (!table.MayHold(tableKey)) return null;
        var value = new ArrayBufferWriter<byte>(256);
        return table.TryGet(tableKey, value) ? ReplicantMoves.Decode(value.WrittenMemory) : null;
    }

    /// <summary>Whether a group has any marks. Most groups have none, which spares them a look-up for each operation.</summary>
    public bool HasMoves(GroupId group) => table.MayHold(ReplicantMoves.TablePrefix(group));

    public void SaveMoves(GroupId group, ReplicantMoves moves)
    {
        table.Put(ReplicantMoves.TablePrefix(group), [1]);
        table.Put(ReplicantMoves.TableKey(group, moves.Key), moves.Encode().Span);
    }

    /// <summary>Visits the marks of all replicants that have moved into or out of a group.</summary>
    public void VisitMoves(GroupId group, Action<ReplicantMoves> visitor)
    {
        if (!HasMoves(group)) return;
        table.Visit(ReplicantMoves.TablePrefix(group), (_, value) =>
        {
            if (ReplicantMoves.Decode(value.ToArray()) is { } moves) visitor(moves);
            return true;
        });
    }

    /// <summary>The sites of a group that a replicant has reached by one or more moves; null when the marks do not show that.</summary>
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
    /// <remarks><paramref name="group"/> and <paramref name="index"/> are the entry's. The record may be in another group by now.</remarks>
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

    // Openings and closings, without those of moves that were cancelled.
    private MoveMark[] MovesIn(GroupId group, ReplicantKey key)
    {
        if (MovesOf(group, key)?.Marks is not [_, ..] marks) return [];
        var cancelled = marks.Where(mark => mark.Kind == MoveMarkKind.Returned).Select(mark => mark.Move).ToHashSet();
        return [.. marks.Where(mark => mark.Kind is MoveMarkKind.Opened or MoveMarkKind.Closed && !cancelled.Contains(mark.Move))];
    }

    // ---- removed sites ----

    /// <summary>The sites that were removed from a group, each with the index of the entry that did it; null for none.</summary>
    public IReadOnlyDictionary<string, long>? RemovedFrom(GroupId group)
    {
        var tableKey = RemovedSites.TableKey(group);
        if (!table.MayHold(tableKey)) return null;
        var value = new ArrayBufferWriter<byte>(64);
        return table.TryGet(tableKey, value) ? RemovedSites.Decode(value.WrittenMemory) : null;
    }

    /// <summary>The removals from a group that have ended; null for none.</summary>
    public IReadOnlyList<Absence>? AbsencesFrom(GroupId group)
    {
        var tableKey = Absence.TableKey(group);
        if (!table.MayHold(tableKey)) return null;
        var value = new ArrayBufferWriter<byte>(64);
        return table.TryGet(tableKey, value) ? Absence.Decode(value.WrittenMemory) : null;
    }

    /// <summary>Stores a group's removals with their entries' indices, so that only the entries between know of them in a replay.</summary>
    public void SaveRemoved(GroupId group, IReadOnlyDictionary<string, long> removed, IReadOnlyCollection<Absence> absences)
    {
        if (absences.Count > 0) table.Put(Absence.TableKey(group), Absence.Encode(absences).Span);
        if (removed.Count > 0) table.Put(RemovedSites.TableKey(group), RemovedSites.Encode(removed).Span);
        else if (table.MayHold(RemovedSites.TableKey(group))) table.Remove(RemovedSites.TableKey(group));
    }

    // ---- the open operations and moves of a restored snapshot, under the letter S ----
    // No entry of this site's log has them, so a start reads them from the table before it applies the later entries.

    /// <summary>The index of the group's snapshot, and how many of its pieces are stored; null for none.</summary>
    public (long Index, int Count)? RestoredOf(GroupId group)
    {
        if (!table.MayHold(RestoredKey(group))) return null;
        var value = new ArrayBufferWriter<byte>(16);
        if (!table.TryGet(RestoredKey(group), value)) return null;
        var reader = new EntryReader(value.WrittenMemory);
        var (version, index, count) = (reader.Byte(), reader.Number(), reader.Small());
        return reader.IsWhole && version == RestoredVersion ? (index, count) : null;
    }

    /// <exception cref="IOException">The piece cannot be read.</exception>
    public byte[] RestoredPiece(GroupId group, long index, int number)
    {
        var value = new ArrayBufferWriter<byte>(1024);
        return table.TryGet(RestoredKey(group, index, number), value)
            ? value.WrittenSpan.ToArray()
            : throw new IOException($"piece {number} of a snapshot is not in the table");
    }

    /// <summary>Stores a piece of a snapshot. The piece counts only after <see cref="SaveRestored"/>.</summary>
    public void SaveRestoredPiece(GroupId group, long index, int number, ReadOnlySpan<byte> piece) =>
        table.Put(RestoredKey(group, index, number), piece);

    /// <summary>Makes the stored pieces of a snapshot count, in the place of the previous snapshot's.</summary>
    public void SaveRestored(GroupId group, long index, int count)
    {
        var previous = RestoredOf(group);
        table.Put(RestoredKey(group), new EntryWriter().Byte(RestoredVersion).Number(index).Small(count).Written.Span);
        if (previous is { } old && old.Index != index) RemovePieces(group, old.Index, old.Count);
    }

    /// <summary>Removes a group's snapshot from the table.</summary>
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
        return (index is { } snapshot ? key.Number(snapshot).Small(number) : key).Written.ToArray();
    }
}

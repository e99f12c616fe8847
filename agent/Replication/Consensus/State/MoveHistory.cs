using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>The arrivals and departures of a group's replicants, and the moves that are under way.</summary>
/// <remarks>
/// The table stores the marks. So a group passes late proposals on after a restart too, and a replay does not bring back a replicant that
/// has left. During a replay the marks of later entries are there already, so a question about an entry counts only lower indices.
/// </remarks>
/// <param name="storedMoves">Finds a replicant's marks in the table.</param>
internal sealed class MoveHistory(Func<ReplicantKey, ReplicantMoves?> storedMoves)
{
    private readonly Dictionary<ReplicantKey, ImmutableArray<MoveMark>> _marks = [];
    private readonly SortedDictionary<long, MoveState> _open = [];

    // ---- moves that are under way ----

    public IEnumerable<MoveState> Open => _open.Values;

    /// <summary>The index of the oldest open move's closing entry; null for none.</summary>
    public long? OldestOpen => _open.Count == 0 ? null : _open.First().Key;

    public bool IsOpen(long closedAt) => _open.ContainsKey(closedAt);

    /// <summary>The move of a replicant that is under way; null for none.</summary>
    public MoveState? OpenOf(ReplicantKey key) => _open.Values.FirstOrDefault(move => move.Key == key);

    public void Begin(MoveState move) => _open[move.Index] = move;

    public bool TryEnd(OperationId id, [NotNullWhen(true)] out MoveState? move)
    {
        move = _open.Values.FirstOrDefault(open => open.Id == id);
        return move is not null && _open.Remove(move.Index);
    }

    // ---- marks ----

    /// <summary>A replicant's marks, oldest first.</summary>
    public ImmutableArray<MoveMark> MarksOf(ReplicantKey key)
    {
        if (!_marks.TryGetValue(key, out var marks) && storedMoves(key) is { } stored) _marks[key] = marks = stored.Marks;
        return marks.IsDefault ? [] : marks;
    }

    /// <summary>The last arrival or departure before an entry; null for none.</summary>
    public MoveMark? LastBefore(ReplicantKey key, long index) =>
        MarksOf(key).LastOrDefault(mark => mark.Index < index && mark.Kind != MoveMarkKind.CalledOff);

    /// <summary>Whether a replicant has left before an entry, so that a proposal there is another group's.</summary>
    public bool IsAway(ReplicantKey key, long index) => LastBefore(key, index) is { Kind: MoveMarkKind.Closed };

    /// <summary>Whether a replicant has left after an entry and is not back, so that its record is another group's by now.</summary>
    public bool LeavesAfter(ReplicantKey key, long index) =>
        LastBefore(key, long.MaxValue) is { Kind: MoveMarkKind.Closed } last && last.Index > index;

    /// <summary>The mark of the opening that has settled a move before an entry; null for none.</summary>
    public MoveMark? SettledBefore(ReplicantKey key, OperationId move, long index) => MarksOf(key).FirstOrDefault(mark =>
        mark.Index < index && mark.Move == move && mark.Kind is MoveMarkKind.Opened or MoveMarkKind.CalledOff);

    /// <summary>The last opening before an entry; null for none.</summary>
    public MoveMark? OpenedBefore(ReplicantKey key, long index) => OpenedBefore(MarksOf(key), index);

    /// <summary>
    /// For the opening of a move from this group: where each site that was left out, by this move or an earlier one, had the replicant
    /// last. Only the last <see cref="Bounds.FormerSitesMax"/> sites are named.
    /// </summary>
    public ImmutableArray<FormerSite> FormerAfter(MoveState move)
    {
        var earlier = OpenedBefore(move.Key, move.Index)?.Former ?? [];
        var leftOut = move.From.Where(site => !move.To.Contains(site)).Select(site => new FormerSite(site, move.From, move.Index));
        return [.. earlier.Where(former => !move.From.Contains(former.Site)).Concat(leftOut).TakeLast(Bounds.FormerSitesMax)];
    }

    /// <summary>Adds a mark, unless a replay finds it there. The last opening is never dropped, since it names the former sites.</summary>
    public void Add(ReplicantKey key, MoveMark mark)
    {
        var marks = MarksOf(key);
        if (marks.Any(known => known.Index == mark.Index)) return;
        marks = [.. marks.Add(mark).OrderBy(known => known.Index)];
        _marks[key] = marks.Length > Bounds.MoveMarksKept ? marks.RemoveAt(marks[0] == OpenedBefore(marks, long.MaxValue) ? 1 : 0) : marks;
    }

    /// <summary>Replaces a replicant's marks by those of a snapshot.</summary>
    public void Import(ReplicantMoves moves) => _marks[moves.Key] = moves.Marks;

    private static MoveMark? OpenedBefore(ImmutableArray<MoveMark> marks, long index) =>
        marks.LastOrDefault(mark => mark.Kind == MoveMarkKind.Opened && mark.Index < index);
}

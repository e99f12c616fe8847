using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>Applies the entries by which a replicant leaves the group or enters it: those of moves, and of adoptions.</summary>
/// <remarks>
/// A move is three entries. A closing entry in the old group's log passes later proposals on. An opening entry in the new group's log
/// comes from a site of both groups that has executed everything before the closing. A moved entry in the old log has the sites that are
/// left out release the replicant.
/// </remarks>
internal sealed class MoveTransitions(
    string self,
    ImmutableArray<string> sites,
    MoveHistory history,
    MoveHolds holds,
    OperationQueues queues,
    OperationTransitions operations)
{
    /// <summary>Begins a move from this group. Of two moves of one replicant, the first counts.</summary>
    public void Close(long index, ClosingEntry closing, List<Effect> effects)
    {
        var (key, to) = (closing.Move.Replicant, closing.Sites);
        if (IsMovingOrAway(key, index) || !to.Any(sites.Contains) || to.SequenceEqual(sites)) return;
        history.Begin(new MoveState(index, closing, sites));
        AddMark(key, new MoveMark(index, MoveMarkKind.Closed, closing.Move.Id, GroupId.Of(to.AsSpan()), to, 0), effects);
    }

    /// <summary>Settles a move to this group. The first opening entry counts, also one that cancels the move.</summary>
    public void Open(long index, OpeningEntry opening, List<Effect> effects)
    {
        if (history.SettledBefore(opening.Key, opening.Move, index) is not null) return;
        var kind = opening.Record is null ? MoveMarkKind.CalledOff : MoveMarkKind.Opened;
        var mark = new MoveMark(index, kind, opening.Move, opening.From, opening.FromSites, opening.ClosedAt) { Former = opening.Former };
        AddMark(opening.Key, mark, effects);
        if (opening.Record is not { } record) return;
        effects.Add(new ReplicantOpened(record, opening.From));
        AddCopies(index, opening.Copies, record.CreatedBy, opening.FromSites, effects);
    }

    /// <summary>Ends a move from this group. Without an opening, the replicant stays.</summary>
    public void End(long index, MovedEntry moved, List<Effect> effects)
    {
        if (!history.TryEnd(moved.Move, out var move)) return;
        if (moved.OpenedAt == 0)
        {
            AddMark(move.Key, new MoveMark(index, MoveMarkKind.Returned, move.Id, default, [], 0), effects);
            return;
        }

        AnnounceMarks(move.Key, effects);
        if (sites.Contains(self) && move.To.Contains(self)) effects.Add(new ReplicantHandedOver(move, moved.OpenedAt));
        if (move.Closing.DeletesReplica) DeleteReplicas(index, move, effects);
        else if (sites.Contains(self) && !move.To.Contains(self)) holds.BeginLeaving(move);
        holds.LeaveIfDone(move.Key, effects);
        if (queues.Of(move.Key) is [var first, ..]) operations.ExecuteNext(first, effects);
    }

    /// <summary>Ends a replicant that all its sites have handed over to another protocol.</summary>
    public void Leave(long index, LeftEntry left, List<Effect> effects)
    {
        var (key, to) = (left.Key, GroupId.Of(left.Sites.AsSpan(), Operation.Mergeable));
        if (IsMovingOrAway(key, index) || history.MarksOf(key).Any(mark => mark.Move == left.Move && mark.Index < index)) return;
        AddMark(key, new MoveMark(index, MoveMarkKind.Closed, left.Move, to, left.Sites, 0), effects);
        if (history.LeavesAfter(key, index - 1)) effects.Add(new ReplicantLeft(key));
    }

    /// <summary>Gives the group back the name of a replicant that has left it and is deleted at all its former sites.</summary>
    /// <remarks>This log alone does not show whether the replicant still exists. Without the entry, it could be created twice.</remarks>
    public void Free(long index, FreedEntry freed, List<Effect> effects)
    {
        if (history.OpenOf(freed.Key) is not null) return;
        if (history.LastBefore(freed.Key, index) is not { Kind: MoveMarkKind.Closed } closed || closed.Move != freed.Move) return;
        AddMark(freed.Key, new MoveMark(index, MoveMarkKind.Returned, default, default, [], 0), effects);
    }

    /// <summary>Makes a replicant of an existing resource, or recreates some of a replicant's replicas.</summary>
    public void Adopt(long index, AdoptedEntry adopted, List<Effect> effects)
    {
        // A replicant that has moved meanwhile is another group's. The proposer observes it again.
        var record = adopted.Record;
        if (IsMovingOrAway(record.Key, index)) return;

        // An operation that came in between may give the replicant a replica again.
        if (record.LocalIds.IsEmpty && queues.Of(record.Key).Count > 0) return;
        effects.Add(new ReplicantAdopted(record));
        AddCopies(index, adopted.Copies, record.CreatedBy, [.. record.LocalIds.Keys], effects);
    }

    private bool IsMovingOrAway(ReplicantKey key, long index) => history.OpenOf(key) is not null || history.IsAway(key, index);

    // Copies are operations like others. They are accepted from the start, and applied at the sites that have a replica.
    private void AddCopies(
        long index, ImmutableArray<Operation> copies, OperationId createdBy, ImmutableArray<string> holders, List<Effect> effects)
    {
        for (var part = 0; part < copies.Length; part++)
        {
            if (queues.Contains(copies[part].Id)) continue;
            var copy = new OperationState(copies[part], index, copies[part].Origin, sites)
            {
                Part = part,
                Decision = Decision.Accepted,
                Makes = createdBy,
            };
            foreach (var site in holders) copy.Set(site, SiteStep.Applied, null);
            operations.Add(copy, index);
            if (part == 0) operations.ExecuteNext(copy, effects);
            if (copy.IsFinished) operations.Finish(copy, effects);
        }
    }

    private void DeleteReplicas(long index, MoveState move, List<Effect> effects)
    {
        if (queues.Contains(move.Id)) return;
        var closing = move.Closing;
        var deletion = new OperationState(closing.Deletion, move.Index, closing.Move.Origin, sites) { Decision = Decision.Accepted };
        foreach (var staying in move.Staying) deletion.Set(staying, SiteStep.Skipped, null);
        if (deletion.IsFinished) return;
        operations.Add(deletion, index);
        if (deletion.StepAt(self) == SiteStep.Removed) effects.Add(new ReplicantLeft(move.Key));
        if (deletion.IsFinished) operations.Finish(deletion, effects);
    }

    private void AddMark(ReplicantKey key, MoveMark mark, List<Effect> effects)
    {
        history.Add(key, mark);
        AnnounceMarks(key, effects);
    }

    private void AnnounceMarks(ReplicantKey key, List<Effect> effects) =>
        effects.Add(new MoveMarksChanged(new ReplicantMoves(key, history.MarksOf(key))));
}

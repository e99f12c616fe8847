using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Log;

/// <summary>
/// What a <see cref="GroupLog"/> holds in memory: where its entries lie, the term and vote, and the commit index. It does no I/O, and
/// asserts the log's invariants. Each member is atomic.
/// </summary>
internal sealed class GroupLogState
{
    private readonly GroupId _id;
    private readonly Lock _gate = new();
    private readonly EntryIndex _entries;
    private readonly RecentEntries _recent;
    private readonly PriorityQueue<TaskCompletionSource, long> _commitWaiters = new();
    private readonly SortedList<long, FoundingRecord> _rosters = [];
    private (long Term, string? VotedFor) _vote;
    private long _commitIndex;
    private long _checkedCommit;

    public GroupLogState(GroupId id, RecoveredGroup recovered, RecentBudget budget, long appliedIndex)
    {
        (_id, _entries, _recent, _vote) = (id, recovered.Entries, new RecentEntries(budget), (recovered.Term, recovered.VotedFor));
        _commitIndex = Math.Min(Math.Max(recovered.CommitIndex, appliedIndex), _entries.Last);
        _commitIndex = Math.Max(_commitIndex, _entries.First - 1);
        foreach (var (index, roster) in recovered.Rosters) _rosters.Add(index, roster);
        if (Invariants.AreChecked) CheckCommit();
    }

    public (long Term, string? VotedFor) Vote
    {
        get
        {
            lock (_gate) return _vote;
        }

        set
        {
            lock (_gate) _vote = value;
        }
    }

    /// <summary>The indices of the first, the last committed and the last entry.</summary>
    public (long First, long Commit, long Last) Indices
    {
        get
        {
            lock (_gate) return (_entries.First, _commitIndex, _entries.Last);
        }
    }

    public (long Index, long Term) Last
    {
        get
        {
            lock (_gate) return (_entries.Last, _entries.TermOf(_entries.Last) ?? 0);
        }
    }

    public FoundingRecord? RosterAfter(long index)
    {
        lock (_gate)
        {
            foreach (var (at, roster) in _rosters)
            {
                if (at > index) return roster;
            }

            return null;
        }
    }

    public bool HasCommittedRosterAfter(int generation)
    {
        lock (_gate)
        {
            foreach (var (at, roster) in _rosters)
            {
                // A leader appends a change only when the one before is committed.
                if (roster.Generation > (at <= _commitIndex ? generation : generation + 1)) return true;
            }

            return false;
        }
    }

    public long? TermOf(long index)
    {
        lock (_gate) return _entries.TermOf(index);
    }

    /// <summary>An entry itself if it is in memory; else its position and term.</summary>
    /// <exception cref="OperationLogException">The log does not have the entry.</exception>
    public (LoggedEntry? Held, long Position, long Term) Locate(long index)
    {
        lock (_gate)
        {
            if (_recent.Find(index) is { } held) return (held, 0, 0);
            if (index < _entries.First || index > _entries.Last)
            {
                throw new OperationLogException(
                    OperationLogError.NoRecord, $"group {_id} holds entries {_entries.First} to {_entries.Last}, not {index}");
            }

            return (null, _entries.PositionOf(index), _entries.TermOf(index)!.Value);
        }
    }

    /// <summary>Whether an entry from the leader needs no append: it is committed, or is there with the same term.</summary>
    public bool Has(long index, long term)
    {
        lock (_gate)
        {
            if (index > _entries.Last + 1) throw new InvalidOperationException($"entry {index} would leave a gap after {_entries.Last}");
            return index <= _commitIndex || _entries.TermOf(index) == term;
        }
    }

    /// <summary>Adds an entry in place of all from its index on. Entries that are not durable stay in memory, to be readable.</summary>
    public void Append(long index, LoggedEntry entry, long position, long durableUntil)
    {
        lock (_gate)
        {
            if (Invariants.AreChecked) CheckAppended(index, entry.Term);
            _entries.DropFrom(index);
            _recent.DropFrom(index);
            while (_rosters.Count > 0 && _rosters.GetKeyAtIndex(_rosters.Count - 1) >= index) _rosters.RemoveAt(_rosters.Count - 1);
            if (entry.Kind == EntryKind.Roster && FoundingRecord.Read(entry.Data.Span) is { } roster) _rosters.Add(index, roster);
            _entries.Add(entry.Term, position);
            _recent.Add(index, entry);
            while (_recent.HoldsTooMuch && (_recent.First < _entries.First || _entries.PositionOf(_recent.First) < durableUntil))
                _recent.DropFirst();
        }
    }

    /// <summary>The last entry up to an index, with its position, if it is not committed yet.</summary>
    public (long Index, long Position)? Uncommitted(long index)
    {
        lock (_gate)
        {
            index = Math.Min(index, _entries.Last);
            return index <= _commitIndex ? null : (index, _entries.PositionOf(index));
        }
    }

    /// <returns>How many entries were not committed before.</returns>
    public long Commit(long index)
    {
        lock (_gate)
        {
            var before = _commitIndex;
            if (index <= before) return 0;
            _commitIndex = index;
            if (Invariants.AreChecked) CheckCommit();
            while (_commitWaiters.TryPeek(out _, out var awaited) && awaited <= index) _commitWaiters.Dequeue().TrySetResult();
            return index - before;
        }
    }

    public Task WaitCommittedAsync(long index)
    {
        lock (_gate)
        {
            if (index <= _commitIndex) return Task.CompletedTask;
            var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _commitWaiters.Enqueue(waiter, index);
            return waiter.Task;
        }
    }

    /// <summary>Replaces all entries up to one by a snapshot. Later entries stay only if that one has the snapshot's term.</summary>
    public void ReplaceBySnapshot(long index, long term)
    {
        lock (_gate)
        {
            _recent.Clear();
            if (index >= _entries.First && _entries.TermOf(index) == term) _entries.DropUntil(index);
            else _entries.Reset(index, term);
            _commitIndex = Math.Max(_commitIndex, index);
            if (Invariants.AreChecked) CheckCommit();
        }
    }

    /// <summary>Drops the entries from memory, if all are durable.</summary>
    public void Forget(long durableUntil)
    {
        lock (_gate)
        {
            if (_entries.Last < _entries.First || _entries.PositionOf(_entries.Last) < durableUntil) _recent.Clear();
        }
    }

    /// <summary>The index of the first entry that the machine needs or that is not committed.</summary>
    public long FirstNeeded(long neededFrom)
    {
        lock (_gate) return Math.Max(_entries.First, Math.Min(neededFrom, _commitIndex + 1));
    }

    /// <summary>The lowest position of the entries from <see cref="FirstNeeded"/> on; null when there are none.</summary>
    public long? OldestNeeded(long neededFrom)
    {
        lock (_gate)
        {
            long? oldest = null;
            for (var index = FirstNeeded(neededFrom); index <= _entries.Last; index++)
                oldest = Math.Min(oldest ?? long.MaxValue, _entries.PositionOf(index));
            return oldest;
        }
    }

    /// <summary>The index of the last entry that lies before a position.</summary>
    public long LastBefore(long position)
    {
        lock (_gate)
        {
            var last = _entries.Last;
            while (last >= _entries.First && _entries.PositionOf(last) >= position) last--;
            return last;
        }
    }

    /// <summary>Drops the entries before a position that this site does not need. A member that needs them gets a snapshot.</summary>
    /// <returns>The index of the first entry that stays, and the term of the one before it.</returns>
    public (long First, long TermBefore) DropBefore(long position, long neededFrom)
    {
        lock (_gate)
        {
            // Also those that were written again since: they lie further on than ones that come after them.
            var first = Math.Min(FirstNeeded(neededFrom), Math.Max(_entries.First, LastBefore(position) + 1));
            _entries.DropUntil(first - 1);
            while (_recent.First < first && _recent.Find(_recent.First) is not null) _recent.DropFirst();
            while (_rosters.Count > 0 && _rosters.GetKeyAtIndex(0) < first) _rosters.RemoveAt(0);
            if (Invariants.AreChecked) CheckCommit();
            return (first, _entries.SnapshotTerm);
        }
    }

    /// <summary>Notes that an entry was written again at another position.</summary>
    public void Move(long index, long position)
    {
        lock (_gate) _entries.Move(index, position);
    }

    /// <summary>Asserts that terms never fall, and that this site votes once in a term.</summary>
    public void CheckVote(long term, string? votedFor)
    {
        var (was, wasFor) = Vote;
        if (term < was) throw new InvariantException($"group {_id} goes back from term {was} to {term}");
        if (term == was && wasFor is not null && votedFor != wasFor)
            throw new InvariantException($"group {_id} voted for {wasFor} in term {term}, and now for {votedFor ?? "nobody"}");
    }

    // A committed entry is in the log or in the snapshot before it, and stays committed.
    private void CheckCommit()
    {
        if (_commitIndex < _entries.First - 1 || _commitIndex > _entries.Last)
            throw new InvariantException($"group {_id} has entries {_entries.First} to {_entries.Last}, and {_commitIndex} are committed");
        if (_commitIndex < _checkedCommit)
            throw new InvariantException($"group {_id} had {_checkedCommit} entries committed, and now {_commitIndex}");
        _checkedCommit = _commitIndex;
    }

    private void CheckAppended(long index, long term)
    {
        if (index <= _commitIndex)
            throw new InvariantException($"entry {index} of group {_id} is committed, and would be replaced by one of term {term}");
        if (_entries.TermOf(index - 1) is { } before && before > term)
            throw new InvariantException($"entry {index} of group {_id} has term {term}, and the one before it term {before}");
    }
}

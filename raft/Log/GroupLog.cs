using System.Diagnostics.CodeAnalysis;
using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Log;

/// <summary>
/// One group's log in the log of its site: entries, term and vote, and how far it is committed. It writes each record, and then changes
/// its <see cref="GroupLogState"/>. Knows nothing of Raft's rules but what a record means. Safe for use by many at once.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of.")]
internal sealed class GroupLog
{
    /// <summary>Bytes that a record of the operation log takes beside what it carries, and a little for what that is framed in.</summary>
    private const int LogRecordOverhead = 128;

    private readonly IOperationLog _log;
    private readonly GroupLogState _state;

    // Held while a record is given its place, so that entries lie in the order of their indices.
    private readonly SemaphoreSlim _appending = new(1, 1);

    private long _recordedCommit;
    private int _votesUnderWay;
    private FoundingRecord? _founding;
    private (long Index, long Term)? _restoring;

    /// <summary>Makes the log of what was found, or of a group without records.</summary>
    /// <param name="id">The group.</param>
    /// <param name="log">The site's log.</param>
    /// <param name="recovered">What was found; complete.</param>
    /// <param name="budget">What the groups of the site hold in memory.</param>
    /// <param name="appliedIndex">Index of the last entry that the machine has applied durably: it is committed.</param>
    public GroupLog(GroupId id, IOperationLog log, RecoveredGroup recovered, RecentBudget budget, long appliedIndex)
    {
        (Id, _log, _state) = (id, log, new GroupLogState(id, recovered, budget, appliedIndex));
        (_restoring, _recordedCommit) = (recovered.Restoring, CommitIndex);
    }

    /// <summary>The group.</summary>
    public GroupId Id { get; }

    /// <summary>Called, outside of any lock, when more is committed.</summary>
    public Action<long>? Committed { get; set; }

    /// <summary>Called just before this site's vote for a candidate counts.</summary>
    public Action? Voting { get; set; }

    /// <summary>Called when that vote is durable.</summary>
    public Action? Voted { get; set; }

    /// <inheritdoc cref="IGroupMachine.ToStored"/>
    public Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> ToStored { get; init; } = static entry => entry;

    /// <inheritdoc cref="IGroupMachine.FromStored"/>
    public Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> FromStored { get; init; } = static stored => stored;

    /// <summary>How many terms a campaign leaves out.</summary>
    public Func<long> TermsToSkip { get; init; } = static () => 0;

    /// <summary>The term.</summary>
    public long Term => _state.Vote.Term;

    /// <summary>Whom this site has voted for in the term; null for nobody.</summary>
    public string? VotedFor => _state.Vote.VotedFor;

    /// <summary>Whether a change of the term or the vote is waiting for the disk.</summary>
    public bool IsVoting => Volatile.Read(ref _votesUnderWay) > 0;

    /// <summary>Index of the first entry that is there.</summary>
    public long FirstIndex => _state.Indices.First;

    /// <summary>Index of the last entry.</summary>
    public long LastIndex => _state.Indices.Last;

    /// <summary>Index of the last entry known as committed.</summary>
    public long CommitIndex => _state.Indices.Commit;

    /// <summary>Last index and its term, as one.</summary>
    public (long Index, long Term) Last => _state.Last;

    /// <summary>The roster of the first entry after <paramref name="index"/> that changes the members' incarnations, if any.</summary>
    public FoundingRecord? RosterAfter(long index) => _state.RosterAfter(index);

    /// <summary>Whether the log shows that a change of the roster is committed that comes after a generation.</summary>
    public bool HasCommittedRosterAfter(int generation) => _state.HasCommittedRosterAfter(generation);

    /// <summary>The term of an entry; null when it is not there any more, or not yet.</summary>
    public long? TermOf(long index) => _state.TermOf(index);

    /// <summary>The term and vote are changed; durable when it completes.</summary>
    public async ValueTask VoteAsync(long term, string? votedFor)
    {
        Interlocked.Increment(ref _votesUnderWay);
        try
        {
            await WaitDurableAsync(await WriteVoteAsync(term, votedFor));
            if (votedFor is not null) Voted?.Invoke();
        }
        finally
        {
            Interlocked.Decrement(ref _votesUnderWay);
        }
    }

    private async ValueTask<long> WriteVoteAsync(long term, string? votedFor)
    {
        await _appending.WaitAsync();
        try
        {
            if (Invariants.AreChecked) _state.CheckVote(term, votedFor);
            var position = await WriteAsync(GroupRecordKind.Vote, 0, term, votedFor is null ? default : Encoding.ASCII.GetBytes(votedFor));
            if (votedFor is not null) Voting?.Invoke();
            _state.Vote = (term, votedFor);
            return position;
        }
        finally
        {
            _appending.Release();
        }
    }

    /// <summary>This site begins to campaign in a later term, voting for itself; durable when it completes.</summary>
    /// <returns>The term.</returns>
    public async ValueTask<long> CampaignAsync(string site)
    {
        var term = Term + 1 + TermsToSkip();
        await VoteAsync(term, site);
        return term;
    }

    /// <summary>Reads an entry.</summary>
    /// <exception cref="OperationLogException">It is not there, or cannot be read.</exception>
    public async ValueTask<LoggedEntry> ReadAsync(long index, CancellationToken cancellation = default)
    {
        var (held, position, term) = _state.Locate(index);
        if (held is { } entry) return entry;
        var record = await _log.ReadAsync(position, cancellation);
        return LoggedEntry.Read(term, LoggedEntry.Convert(record.Payload, FromStored))
            ?? throw new OperationLogException(OperationLogError.Damaged, $"entry {index} of group {Id} at position {position} is none");
    }

    /// <summary>Index of the last entry, once the appends that have begun are over.</summary>
    public async ValueTask<long> LastAfterAppendsAsync(CancellationToken cancellation)
    {
        await _appending.EnterAsync(cancellation);
        _appending.Release();
        return LastIndex;
    }

    /// <summary>
    /// At the leader: appends an entry of its term. Completes when the entry has its place, not when it is durable: the
    /// leader counts its own copy when <see cref="CommitAsync"/> has waited for it.
    /// </summary>
    /// <param name="term">The term in which this site leads.</param>
    /// <param name="kind">What the entry is.</param>
    /// <param name="data">What it carries; copied.</param>
    /// <param name="room">What of the room in the site's log it may take.</param>
    /// <param name="cancellation">Cancels the waiting; then nothing was appended.</param>
    /// <returns>Its index; 0 when the term has passed, and nothing was appended.</returns>
    public async ValueTask<long> TryAppendAsync(
        long term, EntryKind kind, ReadOnlyMemory<byte> data, RoomFor room = RoomFor.Record, CancellationToken cancellation = default)
    {
        await _appending.EnterAsync(cancellation);
        try
        {
            // No other leader has appended anything in this term, and none can: terms change under the same semaphore.
            if (Term != term) return 0;
            var (_, commit, last) = _state.Indices;
            await AppendAsync(last + 1, LoggedEntry.Make(term, kind, commit, data.Span), room, cancellation);
            return last + 1;
        }
        finally
        {
            _appending.Release();
        }
    }

    /// <summary>
    /// At a follower: takes entries from the leader. An entry that is there with the same term is passed over; one with
    /// another term is dropped with all after it, unless it is committed. Not durable when it completes.
    /// </summary>
    /// <param name="start">Index of the first of them; not past the end of the log.</param>
    /// <param name="entries">The entries.</param>
    /// <param name="cancellation">Cancels the waiting; some of them may have been appended.</param>
    public async ValueTask TakeAsync(long start, IReadOnlyList<LoggedEntry> entries, CancellationToken cancellation = default)
    {
        if (entries.Count == 0) return;
        var last = start + entries.Count - 1;
        await _appending.EnterAsync(cancellation);
        try
        {
            for (var index = start; index <= last; index++)
            {
                var entry = entries[(int)(index - start)];
                if (!_state.Has(index, entry.Term)) await AppendAsync(index, entry, RoomFor.Record, cancellation);
            }
        }
        finally
        {
            _appending.Release();
        }
    }

    /// <summary>Completes when the entries up to an index are durable, as far as the log holds them.</summary>
    public ValueTask WaitEntryDurableAsync(long index) =>
        _state.Uncommitted(index) is { } entry && entry.Position >= _log.DurableUntil ? WaitDurableAsync(entry.Position) : default;

    /// <summary>
    /// What is committed is known; completes when this site's own entries up to there are durable. Never goes back.
    /// </summary>
    /// <returns>How many entries were not known as committed before.</returns>
    public async ValueTask<long> CommitAsync(long index)
    {
        if (_state.Uncommitted(index) is not { } entry) return 0;
        if (entry.Position >= _log.DurableUntil) await WaitDurableAsync(entry.Position);
        var count = _state.Commit(entry.Index);
        if (count > 0) Committed?.Invoke(entry.Index);
        return count;
    }

    /// <summary>Completes when the entry at an index is committed; at once when it is.</summary>
    public Task WaitCommittedAsync(long index) => _state.WaitCommittedAsync(index);

    /// <summary>Records how far the group is committed, as far as no record tells yet; not durable when it completes.</summary>
    public async Task RecordCommitAsync()
    {
        var index = CommitIndex;
        if (index <= _recordedCommit) return;
        await WriteAsync(GroupRecordKind.Commit, index, 0, default);
        _recordedCommit = index;
    }

    /// <summary>Records how the group was founded; durable when it completes.</summary>
    /// <returns>The record's position.</returns>
    public ValueTask<long> RecordFoundingAsync(FoundingRecord founding, RoomFor room = RoomFor.Record) =>
        RecordAsync(GroupRecordKind.Founding, founding.Index, 0, () => _founding = founding, founding.ToBytes(), room);

    /// <summary>Notes that the machine is about to be replaced by a snapshot; durable when it completes.</summary>
    public async Task RecordRestoringAsync(long index, long term) =>
        await RecordAsync(GroupRecordKind.Restoring, index, term, () => _restoring = (index, term));

    /// <summary>
    /// Everything up to an entry is replaced by a snapshot, which the machine has taken over; durable when it completes.
    /// </summary>
    public async Task ReplaceAsync(long index, long term) => await RecordAsync(GroupRecordKind.Snapshot, index, term, () =>
    {
        (_restoring, _recordedCommit) = (null, Math.Max(_recordedCommit, index));
        _state.ReplaceBySnapshot(index, term);
    });

    /// <summary>Lets go of the entries in memory; they are read from the log from now on.</summary>
    public void Forget() => _state.Forget(_log.DurableUntil);

    /// <summary>
    /// Writes forward what the group needs and has before a position, so that this part of the site's log can go. Durable
    /// when it completes.
    /// </summary>
    /// <param name="before">The position.</param>
    /// <param name="neededFrom">Index of the first entry that the machine needs; older ones before the position are dropped.</param>
    /// <param name="founding">How the group was founded.</param>
    /// <returns>Position of the oldest record that the group needs from now on.</returns>
    /// <exception cref="OperationLogException">There is no room for it, or the log failed; the old records are needed still.</exception>
    public async ValueTask<long> ForwardAsync(long before, long neededFrom, FoundingRecord founding)
    {
        await _appending.WaitAsync();
        long oldest, last;
        try
        {
            // Until the old records go these tell the same once more; after that they are all there is.
            founding = _founding ?? founding;
            oldest = await AgainAsync(GroupRecordKind.Founding, founding.Index, 0, founding.ToBytes());
            await AgainAsync(GroupRecordKind.Vote, 0, Term, VotedFor is { } voted ? Encoding.ASCII.GetBytes(voted) : default);
            var (first, term) = _state.DropBefore(before, neededFrom);
            await AgainAsync(GroupRecordKind.Begin, first - 1, term, default);
            if (_restoring is { } restoring) await AgainAsync(GroupRecordKind.Restoring, restoring.Index, restoring.Term, default);
            var commit = CommitIndex;
            last = await AgainAsync(GroupRecordKind.Commit, commit, 0, default);
            _recordedCommit = Math.Max(_recordedCommit, commit);
            // All up to the last one that lies there, without a gap: some were written again before, and lie further on.
            for (long index = first, until = _state.LastBefore(before); index <= until; index++)
            {
                var entry = await ReadAsync(index);
                last = await AgainAsync(GroupRecordKind.EntryAgain, index, entry.Term, StoredFormOf(entry));
                _state.Move(index, last);
            }
        }
        finally
        {
            _appending.Release();
        }

        await WaitDurableAsync(last);
        return Math.Min(oldest, OldestNeeded(0) ?? oldest);
    }

    /// <summary>Position of the oldest entry that the machine needs or that is not committed; null when there is none.</summary>
    /// <param name="neededFrom">Index of the first entry that the machine needs.</param>
    public long? OldestNeeded(long neededFrom) => _state.OldestNeeded(neededFrom);

    /// <summary>Bytes that <see cref="ForwardAsync"/> would write, about; when it is more than a bound, some number past that.</summary>
    /// <param name="before">The position.</param>
    /// <param name="neededFrom">Index of the first entry that the machine needs.</param>
    /// <param name="max">The bound.</param>
    /// <exception cref="OperationLogException">An entry cannot be read.</exception>
    public async Task<long> SizeToForwardAsync(long before, long neededFrom, long max)
    {
        // The five records that tell of the group itself.
        var size = 5L * LogRecordOverhead;
        for (long index = _state.FirstNeeded(neededFrom), until = _state.LastBefore(before); index <= until && size <= max; index++)
            size += StoredFormOf(await ReadAsync(index)).Length + LogRecordOverhead;
        return size;
    }

    private async ValueTask AppendAsync(long index, LoggedEntry entry, RoomFor room, CancellationToken cancellation)
    {
        var position = await WriteAsync(GroupRecordKind.Entry, index, entry.Term, StoredFormOf(entry), room, cancellation);
        _state.Append(index, entry, position, _log.DurableUntil);
        _recordedCommit = Math.Max(_recordedCommit, entry.CommitIndex);
    }

    private ReadOnlyMemory<byte> StoredFormOf(LoggedEntry entry)
    {
        try
        {
            return LoggedEntry.Convert(entry.Bytes, ToStored);
        }
        catch (IOException e)
        {
            // Nothing was appended, and the next attempt may succeed, as on a full disk.
            throw new OperationLogException(OperationLogError.Full, e.Message, e);
        }
    }

    // The change is made before any other record is written, and the record is durable when this completes.
    private async ValueTask<long> RecordAsync(
        GroupRecordKind kind, long index, long term, Action change, ReadOnlyMemory<byte> payload = default, RoomFor room = RoomFor.Record)
    {
        await _appending.WaitAsync();
        long position;
        try
        {
            position = await WriteAsync(kind, index, term, payload, room);
            change();
        }
        finally
        {
            _appending.Release();
        }

        await WaitDurableAsync(position);
        return position;
    }

    private ValueTask<long> AgainAsync(GroupRecordKind kind, long index, long term, ReadOnlyMemory<byte> payload) =>
        WriteAsync(kind, index, term, payload, RoomFor.Reclaiming);

    private ValueTask<long> WriteAsync(
        GroupRecordKind kind, long index, long term, ReadOnlyMemory<byte> payload, RoomFor room = RoomFor.Record,
        CancellationToken cancellation = default)
    {
        var record = new LogRecord { Group = Id, Kind = (byte)kind, Index = (ulong)index, Term = (ulong)term, Payload = payload };
        return kind == GroupRecordKind.Entry
            ? _log.AppendToBatchAsync(record, room, cancellation)
            : _log.AppendAsync(record, room, cancellation);
    }

    private ValueTask WaitDurableAsync(long position) => _log.WaitDurableAsync(position);
}

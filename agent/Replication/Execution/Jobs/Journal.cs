using System.Collections.Concurrent;
using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>
/// A write-ahead journal, in this site's operation log, for requests whose execution no read can verify. It notes that a request is about
/// to be sent, and then its response. After a crash, an operation with the first note and without the second is in doubt.
/// </summary>
/// <remarks>A guess's <see cref="ReplicaAddress.OtherPaths"/> are locked: they have values of the response, such as its key.</remarks>
internal sealed class Journal
{
    /// <summary>The stored kind of a record that notes a request before it is sent.</summary>
    public const byte SendingKind = 128;

    /// <summary>The stored kind of a record that notes a response.</summary>
    public const byte ResponseKind = 129;

    // The journal holds its records in the log like a group. No set of sites has this id.
    private static readonly GroupId Owner = new(1);

    private readonly ConcurrentDictionary<OperationId, Note> _notes;
    private readonly IOperationLog _log;
    private readonly LogRetention _retention;
    private readonly Keyring _keyring;
    private readonly Lock _gate = new();
    private long _heldFrom = long.MaxValue;
    private long _lastPosition = -1;

    /// <summary>The journal's state of one operation.</summary>
    /// <param name="Group">The operation's group.</param>
    /// <param name="Index">The operation's index in the group's log.</param>
    /// <param name="Position">The position of the operation's oldest journal record in this site's log.</param>
    /// <param name="Status">The response's status; 0 while only the request is noted.</param>
    /// <param name="LocalId">The id in the response; empty for none.</param>
    internal sealed record Note(GroupId Group, long Index, long Position, int Status, string LocalId)
    {
        /// <summary>In a record: the end of the id, locked; empty for nothing.</summary>
        public ReadOnlyMemory<byte> Locked { get; init; }
    }

    /// <summary>The payload of a record: the group, the entry's index, the operation, the status, the id, and what is locked.</summary>
    internal static ReadOnlyMemory<byte> Encode(OperationId id, Note note)
    {
        var writer = new EntryWriter().Id(new(note.Group.Value)).Number(note.Index).Id(id).Small(note.Status).Text(note.LocalId);
        return (note.Locked.IsEmpty ? writer : writer.Bytes(note.Locked.Span)).Written;
    }

    /// <summary>Reads what <see cref="Encode"/> wrote; null for any other payload.</summary>
    internal static (OperationId Id, Note Note)? Decode(long position, ReadOnlyMemory<byte> payload)
    {
        var reader = new EntryReader(payload);
        var (group, index, id) = (new GroupId(reader.Id().Value), reader.Number(), reader.Id());
        var note = new Note(group, index, position, reader.Small(), reader.Text(Bounds.LocalIdSizeMax));
        if (reader.IsWhole) return (id, note);
        note = note with { Locked = reader.Bytes(2 * Bounds.LocalIdSizeMax) };
        return reader.IsWhole && !note.Locked.IsEmpty ? (id, note) : null;
    }

    private Journal(IOperationLog log, LogRetention retention, Keyring keyring, ConcurrentDictionary<OperationId, Note> notes) =>
        (_log, _retention, _keyring, _notes) = (log, retention, keyring, notes);

    /// <summary>The names of the keys that the notes need.</summary>
    public IEnumerable<UInt128> KeyNames => _notes.Where(static one => HasPaths(one.Value)).Select(static one => KeyNameOf(one.Key));

    /// <summary>Collects the journal's records while the log is opened.</summary>
    internal sealed class Recovery
    {
        private readonly ConcurrentDictionary<OperationId, Note> _notes = new();

        /// <summary>Reads a record of the log. Records of other kinds are skipped.</summary>
        public void Visit(long position, in LogRecord record, ReadOnlySpan<byte> payload)
        {
            if (record.Kind is not (SendingKind or ResponseKind)) return;
            if (Decode(position, payload.ToArray()) is not (var id, var note)) return;
            _notes.AddOrUpdate(id, note, (_, known) => known with { Status = note.Status, LocalId = note.LocalId, Locked = note.Locked });
        }

        /// <summary>The journal of the log that was opened.</summary>
        public Journal Open(IOperationLog log, LogRetention retention, Keyring? keyring = null)
        {
            // Without its key, a guess has no other paths to try.
            keyring ??= Keyring.InMemory();
            foreach (var (id, note) in _notes.Where(static one => !one.Value.Locked.IsEmpty))
            {
                var paths = Encoding.UTF8.GetString(keyring.Unlock(KeyNameOf(id), note.Locked.Span) ?? []);
                _notes[id] = note with { LocalId = note.LocalId + paths, Locked = default };
            }

            var journal = new Journal(log, retention, keyring, _notes);
            journal.Retain();
            retention.ForwardBy(Owner, journal.ForwardAsync);
            return journal;
        }
    }

    /// <summary>An operation's note; null for none.</summary>
    public Note? Find(OperationId id) => _notes.GetValueOrDefault(id);

    /// <summary>Whether an operation was sent, and no response has shown that the service left it unexecuted.</summary>
    public bool MayBeExecuted(OperationId id) =>
        Find(id)?.Status is { } status && (status == 0 || ServiceStatus.IsSuccess(status) || ServiceStatus.IsServerError(status));

    /// <summary>Notes, durably, that an operation is about to be sent.</summary>
    /// <exception cref="OperationLogException">The note is not stored, so the operation must not be sent.</exception>
    public async ValueTask NoteSendingAsync(GroupId group, long index, OperationId id)
    {
        // A request that was turned away unprocessed has a status on record. It needs a new note when it is sent again.
        if (_notes.GetValueOrDefault(id) is { Status: 0 }) return;
        var position = await AppendAsync(SendingKind, id, new Note(group, index, 0, 0, ""));
        await _log.WaitDurableAsync(position);
    }

    /// <summary>Notes the response. The note becomes durable with the log's next flush.</summary>
    public async Task NoteResponseAsync(OperationId id, int status, string localId)
    {
        if (!_notes.TryGetValue(id, out var note)) return;
        try
        {
            await AppendAsync(ResponseKind, id, note with { Status = status, LocalId = localId });
        }
        catch (OperationLogException)
        {
            // Without this note a crash leaves the operation in doubt, which is safe.
        }
    }

    /// <summary>
    /// Notes, durably, a request that the service has accepted and not finished. A read might not distinguish its resource from another
    /// one of the same name.
    /// </summary>
    public async Task NoteAcceptedAsync(GroupId group, long index, OperationId id, int status, string localId)
    {
        if (Find(id) is { } known && (known.LocalId.Length > 0 || localId.Length == 0)) return;
        await NoteDurablyAsync(id, new(group, index, 0, status, localId));
    }

    /// <summary>Notes, durably, that a request without a note has not reached the application.</summary>
    public Task NoteUnprocessedAsync(GroupId group, long index, OperationId id) => NoteDurablyAsync(id, new(group, index, 0, 503, ""));

    /// <summary>The id under which a 403 for an operation is noted, and the reverse. That note says nothing of its execution.</summary>
    public static OperationId RefusalIdOf(OperationId id) => new(id.Value ^ 403);

    /// <summary>Notes, durably, that the service has forbidden a change. Its replica may be gone before the next attempt.</summary>
    public Task NoteForbiddenAsync(GroupId group, long index, OperationId id) =>
        WasForbidden(id) ? Task.CompletedTask : NoteDurablyAsync(RefusalIdOf(id), new(group, index, 0, 403, ""));

    /// <summary>Whether the service has responded with 403 to an operation that is still open, also in an earlier run.</summary>
    public bool WasForbidden(OperationId id) => Find(RefusalIdOf(id)) is { Status: 403 };

    private async Task NoteDurablyAsync(OperationId id, Note note)
    {
        try
        {
            await _log.WaitDurableAsync(await AppendAsync(ResponseKind, id, note));
        }
        catch (OperationLogException)
        {
            // Without this note, a read decides after a crash.
        }
    }

    /// <summary>Makes the notes so far durable; false when the log has failed.</summary>
    public async Task<bool> TrySyncAsync()
    {
        try
        {
            if (Volatile.Read(ref _lastPosition) is var last && last >= _log.DurableUntil) await _log.WaitDurableAsync(last);
            return true;
        }
        catch (OperationLogException)
        {
            return false;
        }
    }

    private async Task<long> AppendAsync(byte kind, OperationId id, Note note)
    {
        var position = await _log.AppendAsync(new LogRecord { Group = Owner, Kind = kind, Payload = Stored(id, note) });
        _notes.AddOrUpdate(id, note with { Position = position }, (_, known) => note with { Position = known.Position });

        // Until now the group has held the log, by the operation's own entry, which lies before this record.
        lock (_gate)
        {
            _lastPosition = Math.Max(_lastPosition, position);
            if (position < _heldFrom) _retention.Keep(Owner, _heldFrom = position);
        }

        return position;
    }

    /// <summary>Forgets an operation that certainly was not executed, or that a person retries.</summary>
    public void Forget(OperationId id)
    {
        if (_notes.TryRemove(id, out _)) Retain();
    }

    /// <summary>Forgets the operations before the index from which a group's entries are applied again after a crash.</summary>
    /// <remarks>
    /// A note must outlive the recording of its outcome, because the next start may not know yet that the outcome's entry is committed.
    /// </remarks>
    public void ForgetBefore(GroupId group, long index)
    {
        foreach (var (id, note) in _notes)
        {
            if (note.Group == group && note.Index < index) _notes.TryRemove(id, out _);
        }

        Retain();
    }

    /// <summary>A group's operations that have notes.</summary>
    public List<OperationId> NotedOf(GroupId group)
    {
        var noted = new List<OperationId>();
        foreach (var (id, note) in _notes)
        {
            if (note.Group == group) noted.Add(id);
        }

        return noted;
    }

    /// <summary>Forgets operations whose outcomes are durable elsewhere.</summary>
    public void Forget(List<OperationId> ids)
    {
        foreach (var id in ids) _notes.TryRemove(id, out _);
        Retain();
    }

    // Copies old notes to the log's end. A response that is noted meanwhile may be lost in a crash, which is safe: it is in doubt.
    private async ValueTask ForwardAsync(long before)
    {
        var last = -1L;
        foreach (var (id, note) in _notes.Where(pair => pair.Value.Position < before))
        {
            var record = new LogRecord { Group = Owner, Kind = note.Status == 0 ? SendingKind : ResponseKind, Payload = Stored(id, note) };
            last = await _log.AppendAsync(record, RoomFor.Reclaiming);
            _notes.TryUpdate(id, note with { Position = last }, note);
        }

        if (last >= 0) await _log.WaitDurableAsync(last);
        Retain();
    }

    private static bool HasPaths(Note note) => ReplicaAddress.Parse(note.LocalId) is { Kind: AddressKind.Unconfirmed, Detail.Length: > 0 };

    // A note may outlive its request, whose key has the operation's id for its name.
    private static UInt128 KeyNameOf(OperationId id) => ~id.Value;

    private ReadOnlyMemory<byte> Stored(OperationId id, Note note)
    {
        if (!HasPaths(note)) return Encode(id, note);
        var guess = ReplicaAddress.Parse(note.LocalId);
        var locked = _keyring.Lock(KeyNameOf(id), Encoding.UTF8.GetBytes(guess.Detail));
        return Encode(id, note with { LocalId = (guess with { Detail = "" }).ToString(), Locked = locked });
    }

    private void Retain()
    {
        lock (_gate)
        {
            _heldFrom = _notes.IsEmpty ? long.MaxValue : _notes.Values.Min(note => note.Position);
            if (_heldFrom == long.MaxValue) _retention.Forget(Owner);
            else _retention.Keep(Owner, _heldFrom);
        }
    }
}

using System.Buffers;
using Cheops.Agent.Replication.Baselines;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>The values of the table's records: a replicant, and after it this site's <see cref="ReplicaNote"/>.</summary>
/// <remarks>
/// A note has no key of its own, since each key costs memory. A value with a note begins with <see cref="Noted"/> and the record's
/// length. Whoever changes a value holds the store's lock.
/// </remarks>
internal sealed class StoredRecords(string site, IReplicantTable table)
{
    /// <summary>Most notes of new replicas that wait for their records.</summary>
    private const int WaitingMax = 4_096;

    // No record has this version.
    private const byte Noted = 0x80;

    private readonly OrderedDictionary<ReplicantKey, ReplicaNote> _waiting = [];

    public NoteTally Tally { get; } = new(table);

    /// <summary>Counts the changes of notes. A checkpoint gives back the disk that they take.</summary>
    public int Changes { get; private set; }

    public static ReplicantRecord? RecordIn(ReadOnlyMemory<byte> value) => ReplicantRecord.Decode(Split(value).Record);

    public static ReplicaNote NoteIn(ReadOnlyMemory<byte> value) => ReplicaNote.Decode(Split(value).Note) ?? ReplicaNote.Empty;

    public ReplicantRecord? Read(ReadOnlySpan<byte> recordKey) => RecordIn(ValueOf(recordKey));

    public ReplicaNote NoteOf(ReplicantRecord record) => NoteIn(ValueOf(ReplicantRecord.TableKey(record.Group, record.Key)));

    /// <summary>Stores a record. Its note stays, but a baseline ends with its replica.</summary>
    /// <param name="record">The record.</param>
    /// <param name="findFormer">Finds the record of the group that the replicant comes from.</param>
    public void Put(ReplicantRecord record, Func<ReplicantKey, ReplicantRecord?> findFormer)
    {
        var recordKey = ReplicantRecord.TableKey(record.Group, record.Key);
        var value = ValueOf(recordKey);
        var stored = NoteIn(value);
        var note = value.IsEmpty && record.Moves > 0 && findFormer(record.Key) is { } former
            ? NoteOf(former) with { Finding = null }
            : stored;
        var isWaiting = _waiting.TryGetValue(record.Key, out var made) && record.LocalIds.ContainsKey(site) && !record.IsTerminating;
        if (isWaiting) note = made! with { Finding = note.Finding };
        else if (record.IsTerminating) note = ReplicaNote.Empty;
        else if (!record.LocalIds.ContainsKey(site)) note = new() { Finding = note.Finding, Marks = note.Marks & NoteMarks.Ended };
        Write(recordKey, record, stored, note);
        if (isWaiting) _waiting.Remove(record.Key);
    }

    public void Remove(GroupId group, ReplicantKey key)
    {
        var recordKey = ReplicantRecord.TableKey(group, key);
        var stored = NoteIn(ValueOf(recordKey));
        table.Remove(recordKey);
        Tally.Change(group, key, stored, ReplicaNote.Empty);
    }

    /// <summary>Changes the note of a record that is stored.</summary>
    public void Edit(ReplicantRecord record, Func<ReplicaNote, ReplicaNote> edit)
    {
        var recordKey = ReplicantRecord.TableKey(record.Group, record.Key);
        var stored = NoteIn(ValueOf(recordKey));
        var note = edit(stored);
        if (ReferenceEquals(note, stored) || note.Encode().Span.SequenceEqual(stored.Encode().Span)) return;
        Write(recordKey, record, stored, note);
        Changes++;
    }

    public ReplicaNote? AwaitedNoteOf(ReplicantKey key) => _waiting.GetValueOrDefault(key);

    /// <summary>Keeps the note of a new replica until its record has that replica.</summary>
    public void Await(ReplicantKey key, ReplicaNote note)
    {
        if (_waiting.Count >= WaitingMax) _waiting.RemoveAt(0);
        _waiting[key] = note;
    }

    private void Write(byte[] recordKey, ReplicantRecord record, ReplicaNote stored, ReplicaNote note)
    {
        var value = record.Encode();
        if (note is not { Marks: NoteMarks.None, Finding: null, Fields.IsEmpty: true, ChangedUnixMs: 0 })
        {
            var noted = new EntryWriter(value.Length + 128).Byte(Noted).Bytes(value.Span).Append(note.Encode().Span).Written;
            if (noted.Length <= Bounds.TableValueSizeMax) value = noted;
            else note = ReplicaNote.Empty;
        }

        Tally.Prepare(note);
        table.Put(recordKey, value.Span);
        Tally.Change(record.Group, record.Key, stored, note);
    }

    private ReadOnlyMemory<byte> ValueOf(ReadOnlySpan<byte> recordKey)
    {
        if (recordKey.Length > Bounds.TableKeySizeMax || !table.MayHold(recordKey)) return default;
        var value = new ArrayBufferWriter<byte>(384);
        return table.TryGet(recordKey, value) ? value.WrittenMemory : default;
    }

    private static (ReadOnlyMemory<byte> Record, ReadOnlyMemory<byte> Note) Split(ReadOnlyMemory<byte> value)
    {
        if (value.Span is not [Noted, ..]) return (value, default);
        var reader = new EntryReader(value[1..]);
        var record = reader.Bytes(Bounds.TableValueSizeMax);
        return reader.Failed ? default : (record, value[(1 + sizeof(int) + record.Length)..]);
    }
}

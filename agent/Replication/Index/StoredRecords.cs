using System.Buffers;
using Cheops.Agent.Replication.Baselines;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>The values of the table's records: a replicant, and after it this site's <see cref="ReplicaNote"/>.</summary>
/// <remarks>
/// A note has no key of its own, since each key costs memory. A value with a note begins with <see cref="Noted"/> and the record's
/// length. Whoever changes a value holds the store's lock. A new replicant's record changes with each site's report, so it may stay in
/// memory until its create is finished. The log has all of it until then.
/// </remarks>
internal sealed class StoredRecords(string site, IReplicantTable table)
{
    /// <summary>Most notes of new replicas that wait for their records.</summary>
    private const int WaitingMax = 4_096;

    // No record has this version.
    private const byte Noted = 0x80;

    /// <summary>Most characters in the texts of a record that stays in memory. The table certainly takes one of that size later.</summary>
    private const int UnwrittenLengthMax = 4 * 1024;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? ReadBuffer;

    private readonly OrderedDictionary<ReplicantKey, ReplicaNote> _waiting = [];
    private readonly RecordCache _cache = new();

    public NoteTally Tally { get; } = new(table);

    /// <summary>Counts the changes of notes. A checkpoint gives back the disk that they take.</summary>
    public int Changes { get; private set; }

    public static ReplicantRecord? RecordIn(ReadOnlyMemory<byte> value) => ReplicantRecord.Decode(Split(value).Record);

    public static ReplicaNote NoteIn(ReadOnlyMemory<byte> value) => ReplicaNote.Decode(Split(value).Note) ?? ReplicaNote.Empty;

    public ReplicantRecord? Read(ReadOnlySpan<byte> recordKey) => Find(recordKey)?.Record;

    public ReplicaNote NoteOf(ReplicantRecord record) => NoteAt(ReplicantRecord.TableKey(record.Group, record.Key));

    /// <summary>Shows the key and the value of each record until the visitor returns false.</summary>
    public void Visit(TableVisitor visitor)
    {
        var (unwritten, goesOn) = (_cache.Unwritten, true);
        var shown = unwritten.Select(static one => Convert.ToBase64String(one.Key)).ToHashSet(StringComparer.Ordinal);
        table.Visit(
            IndexKeys.Records,
            (key, value) => goesOn = (shown.Count > 0 && shown.Contains(Convert.ToBase64String(key))) || visitor(key, value));
        foreach (var one in unwritten) goesOn = goesOn && visitor(one.Key, Encode(one.Record!, one.Note).Value.Span);
    }

    /// <summary>Stores a record. Its note stays, but a baseline ends with its replica.</summary>
    /// <param name="record">The record.</param>
    /// <param name="findFormer">Finds the record of the group that the replicant comes from.</param>
    /// <param name="mayWait">Whether an open create has made the change, so that the table need not have it yet.</param>
    public void Put(ReplicantRecord record, Func<ReplicantKey, ReplicantRecord?> findFormer, bool mayWait = false)
    {
        var recordKey = ReplicantRecord.TableKey(record.Group, record.Key);
        var found = Find(recordKey);
        var stored = found?.Note ?? ReplicaNote.Empty;
        var note = found is null && record.Moves > 0 && findFormer(record.Key) is { } former
            ? NoteOf(former) with { Finding = null }
            : stored;
        var isWaiting = _waiting.TryGetValue(record.Key, out var made) && record.LocalIds.ContainsKey(site) && !record.IsTerminating;
        if (isWaiting) note = made! with { Finding = note.Finding };
        else if (record.IsTerminating) note = ReplicaNote.Empty;
        else if (!record.LocalIds.ContainsKey(site))
            note = new() { Finding = note.Finding, Marks = note.Marks & NoteMarks.Ended, CleanAfter = note.CleanAfter };
        Write(recordKey, record, stored, note, mayWait && record.Moves == 0 && IsSmall(recordKey, record));
        if (isWaiting) _waiting.Remove(record.Key);
    }

    public void Remove(GroupId group, ReplicantKey key)
    {
        var recordKey = ReplicantRecord.TableKey(group, key);
        var stored = NoteAt(recordKey);
        table.Remove(recordKey);
        _cache.Remove(recordKey);
        Tally.Change(group, key, stored, ReplicaNote.Empty);
    }

    /// <summary>Changes the note of a record that is stored.</summary>
    public void Edit(ReplicantRecord record, Func<ReplicaNote, ReplicaNote> edit)
    {
        var recordKey = ReplicantRecord.TableKey(record.Group, record.Key);
        var stored = NoteAt(recordKey);
        var note = edit(stored);
        if (ReferenceEquals(note, stored) || note.Encode().Span.SequenceEqual(stored.Encode().Span)) return;
        Write(recordKey, record, stored, note, mayWait: false);
        Changes++;
    }

    /// <summary>Gives the table a record that it lacks.</summary>
    public void Flush(GroupId group, ReplicantKey key)
    {
        if (_cache.UnwrittenCount > 0 && _cache.FindUnwritten(ReplicantRecord.TableKey(group, key)) is { } one) Flush(one);
    }

    /// <summary>Gives the table all records that it lacks.</summary>
    public void Flush()
    {
        foreach (var one in _cache.Unwritten) Flush(one);
    }

    /// <inheritdoc cref="RecordCache.Age"/>
    public void Age() => _cache.Age();

    /// <summary>Keeps the note of a new replica until its record has that replica.</summary>
    public void Await(ReplicantKey key, ReplicaNote note)
    {
        if (_waiting.Count >= WaitingMax) _waiting.RemoveAt(0);
        _waiting[key] = note;
    }

    private static bool IsSmall(byte[] recordKey, ReplicantRecord record)
    {
        var length = recordKey.Length + record.Resource.Length + record.User.Length + record.Shares.Length;
        foreach (var (at, id) in record.LocalIds)
            length += (2 * at.Length) + id.Length + record.Identities.GetValueOrDefault(at, "").Length;
        foreach (var group in record.UserGroups) length += sizeof(int) + group.Length;
        return recordKey.Length <= Bounds.TableKeySizeMax && length <= UnwrittenLengthMax && record.Earlier is null;
    }

    // A note that does not fit beside its record is left out.
    private static (ReadOnlyMemory<byte> Value, ReplicaNote Note) Encode(ReplicantRecord record, ReplicaNote note)
    {
        var value = record.Encode();
        if (note is { Marks: NoteMarks.None, Finding: null, Fields.IsEmpty: true, ChangedUnixMs: 0, CleanAfter: 0 })
            return (value, ReplicaNote.Empty);
        var noted = new EntryWriter(value.Length + 128).Byte(Noted).Bytes(value.Span).Append(note.Encode().Span).Written;
        return noted.Length <= Bounds.TableValueSizeMax ? (noted, note) : (value, ReplicaNote.Empty);
    }

    private void Flush(StoredRecord one) => Write(one.Key, one.Record!, one.Note, one.Note, mayWait: false);

    private void Write(byte[] recordKey, ReplicantRecord record, ReplicaNote stored, ReplicaNote note, bool mayWait)
    {
        mayWait &= _cache.UnwrittenCount < RecordCache.RecordsMax;
        (var value, note) = mayWait ? (default, note) : Encode(record, note);
        Tally.Prepare(note);
        if (!mayWait) table.Put(recordKey, value.Span);
        _cache.Set(new(recordKey, record, note), isWritten: !mayWait);
        Tally.Change(record.Group, record.Key, stored, note);
    }

    private ReplicaNote NoteAt(ReadOnlySpan<byte> recordKey) => Find(recordKey)?.Note ?? ReplicaNote.Empty;

    private StoredRecord? Find(ReadOnlySpan<byte> recordKey)
    {
        var version = _cache.Version;
        if (_cache.Find(recordKey) is { } cached) return cached;
        if (recordKey.Length > Bounds.TableKeySizeMax || !table.MayHold(recordKey)) return null;
        var value = ReadBuffer ??= new(512);
        value.ResetWrittenCount();
        if (!table.TryGet(recordKey, value)) return null;
        var read = new StoredRecord(recordKey.ToArray(), RecordIn(value.WrittenMemory), NoteIn(value.WrittenMemory));
        _cache.Offer(read, version);
        return read;
    }

    private static (ReadOnlyMemory<byte> Record, ReadOnlyMemory<byte> Note) Split(ReadOnlyMemory<byte> value)
    {
        if (value.Span is not [Noted, ..]) return (value, default);
        var reader = new EntryReader(value[1..]);
        var record = reader.Bytes(Bounds.TableValueSizeMax);
        return reader.Failed ? default : (record, value[(1 + sizeof(int) + record.Length)..]);
    }
}

using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>What a site knows of its replica beyond the watched fields. The numbers are stored.</summary>
[Flags]
internal enum NoteMarks
{
    None = 0,

    /// <summary>The watched fields are those that users' requests have named since the create.</summary>
    Written = 1,

    /// <summary>The watched fields come from a copy or a comparison.</summary>
    Guessed = 2,

    /// <summary>The replica was read without a credential, so a 404 does not hide it.</summary>
    Open = 4,

    /// <summary>The effect of an operation is not known, so only a comparison can renew the baseline.</summary>
    Unsure = 8,

    /// <summary>This site has decided that operation, and its service finishes it later.</summary>
    Leads = 16,

    /// <summary>The service takes another form than it shows, so no body may be built from a read.</summary>
    OtherForm = 32,

    /// <summary>A user has written a credential that no read shows.</summary>
    WriteOnly = 64,

    /// <summary>The replica is data, or is too large for a document. It is watched by the headers of a HEAD.</summary>
    Bulky = 128,

    /// <summary>A client's write that was no operation has changed the replica.</summary>
    Touched = 256,

    /// <summary>The last observation could not read the replica.</summary>
    Unchecked = 512,

    /// <summary>A credential would let it.</summary>
    NeedsCredential = 1024,

    /// <summary>The replicas have ended at all sites without an operation.</summary>
    Ended = 2048,

    /// <summary>A client's write that was no operation has named the replica, and no observation has shown yet what it did.</summary>
    MaybeTouched = 4096,

    /// <summary>A user has written headers with it that the service keeps, and a copy does not send.</summary>
    WithHeaders = 8192,

    /// <summary>An operation below the replica may have been an action that has changed it, and no effect has said how.</summary>
    MaybeActedOn = 16384,

    /// <summary>The service shows the JSON of the last PUT byte for byte, as an object store does.</summary>
    AsWritten = 32768,

    /// <summary>The body of the replica's POST has chosen its id, so a copy keeps that id.</summary>
    NamedByPost = 65536,
}

/// <summary>A site's baseline of its replica, and its finding on the replicant. It lies in the record, and no other site gets it.</summary>
/// <remarks>
/// A note has no sync of its own, so a crash may lose its last renewals. The log, or with <c>&amp;~</c> the site's stamp, then shows a
/// later operation than the note. A replay of the log marks the baseline as unsure, since the group soon forgets a finished operation. The
/// site is not trusted until a verdict finds all sites equal, which the sweep asks for. If an operation finds the replica changed before
/// that verdict, it marks the baseline as unsure.
/// </remarks>
internal sealed record ReplicaNote
{
    /// <summary>The marks that end when an observation finds the replica as its baseline has it.</summary>
    public const NoteMarks Doubts = NoteMarks.MaybeTouched | NoteMarks.MaybeActedOn;

    private const byte Format = 1;

    public static ReplicaNote Empty { get; } = new();

    public NoteMarks Marks { get; init; }

    public Finding? Finding { get; init; }

    public ImmutableArray<WatchedField> Fields { get; init; } = [];

    /// <summary>The watched ones of the <see cref="ExactValues"/>.</summary>
    public ImmutableArray<WatchedField> Exact { get; init; } = [];

    /// <summary>When the newest operation entered that the baseline knows of.</summary>
    public long ChangedUnixMs { get; init; }

    /// <summary>The number of the service's last broad write before the replica's last clean check; 0 for none.</summary>
    public long CleanAfter { get; init; }

    /// <summary>The fields that lack an effect, or that a client has touched, for a person. The agent may be unable to read them.</summary>
    public string Suspected { get; init; } = "";

    public bool HasBaseline => Has(NoteMarks.Written | NoteMarks.Guessed);

    /// <summary>Whether a difference may be a client's own work, so that no site may be called wrong.</summary>
    public bool IsOfClient => Has(NoteMarks.Touched | NoteMarks.MaybeTouched);

    /// <summary>Whether an operation has not had its effect here.</summary>
    public bool LacksEffect => !Has(NoteMarks.Unsure) && Fields.Any(static watched => watched.Has(WatchMarks.Lacking));

    public bool Has(NoteMarks any) => (Marks & any) != 0;

    public ReplicaNote With(NoteMarks marks, bool areSet = true) => this with { Marks = areSet ? Marks | marks : Marks & ~marks };

    public ReplicaNote Without(NoteMarks marks) => With(marks, areSet: false);

    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new EntryWriter(32 + (9 * Fields.Length)).Byte(Format).Small((int)Marks).Byte(Finding is null ? (byte)0 : (byte)1);
        Finding?.Write(writer);
        Write(writer.Number(ChangedUnixMs).Text(Suspected), Fields);
        if (CleanAfter != 0 || !Exact.IsEmpty) writer.Number(CleanAfter);
        if (!Exact.IsEmpty) Write(writer, Exact);
        return writer.Written;
    }

    /// <summary>Null when it is malformed, or of a later format.</summary>
    public static ReplicaNote? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        if (reader.Byte() != Format) return null;
        var note = new ReplicaNote
        {
            Marks = (NoteMarks)reader.Small(),
            Finding = reader.Byte() != 0 ? Finding.Read(ref reader) : null,
            ChangedUnixMs = reader.Number(),
            Suspected = reader.Text(Bounds.ResponseExcerptSizeMax),
            Fields = ReadFields(ref reader),
        };
        if (!reader.IsWhole) note = note with { CleanAfter = reader.Number() };
        if (!reader.IsWhole) note = note with { Exact = ReadFields(ref reader) };
        return reader.IsWhole && note.Fields.Length <= Baseline.FieldsMax ? note : null;
    }

    private static void Write(EntryWriter writer, ImmutableArray<WatchedField> fields)
    {
        writer.Byte((byte)fields.Length);
        foreach (var field in fields) writer.Small((int)field.Name).Small((int)field.Value).Byte((byte)field.Marks);
    }

    private static ImmutableArray<WatchedField> ReadFields(ref EntryReader reader)
    {
        var fields = new WatchedField[reader.Byte()];
        for (var at = 0; at < fields.Length; at++) fields[at] = new((uint)reader.Small(), (uint)reader.Small(), (WatchMarks)reader.Byte());
        return [.. fields];
    }
}

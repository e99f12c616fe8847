using System.Globalization;
using System.Security.Cryptography;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>Something that was acknowledged and has lost. It is a pure function of the record, so it is the same at all sites.</summary>
/// <param name="Key">The replicant.</param>
/// <param name="Note">What has lost, and to what.</param>
/// <param name="Sources">What ends it. Equal conflicts show once, so there may be several.</param>
internal sealed record Conflict(ReplicantKey Key, ConflictNote Note, List<Removal> Sources)
{
    /// <summary>The reason of a field's conflict with a concurrent change. Records store it.</summary>
    public const string Overruled = "another change has won";

    /// <summary>Its name for people. It is not made of the value, which could then be guessed.</summary>
    public string Id => field ??= Convert.ToHexStringLower(
        SHA256.HashData(new EntryWriter().Number(Note.Dot.Writer).Number(Note.Dot.Number).Text(Note.Lost.Path).Written.Span).AsSpan(0, 6));

    public string FieldName => Note.Kind == ConflictKind.Field ? FieldPointer.Display(Note.Lost.Path) : "";

    /// <summary>What ends it, where the resource is a tool's own record; null for any other.</summary>
    public string? Advice { get; init; }

    public string Reason => Advice is null ? Note.Reason : $"{Note.Reason}; {Advice}";

    /// <summary>Names the field, the site and the time, and no value.</summary>
    public string Summary
    {
        get
        {
            var site = Note.Author.Site;
            var at = DateTimeOffset.FromUnixTimeMilliseconds(Note.Author.AtUnixMs).ToString("u", CultureInfo.InvariantCulture);
            var loss = Note switch
            {
                { Kind: ConflictKind.Field, Reason: Overruled, KeptBy: { } winner } =>
                    $"{site}'s change of {FieldName} ({at}) was overwritten by a concurrent change at {winner.Site}",
                { Kind: ConflictKind.Field } => $"{site}'s change of {FieldName} ({at}) was discarded: {Note.Reason}",
                { Kind: ConflictKind.Document } => $"{site}'s version of the resource ({at}) was discarded: {Note.Reason}",
                _ => $"{site}'s action ({at}) may not have the same effect at all sites: {Note.Reason}",
            };
            return Advice is null ? loss : $"{loss}; {Advice}";
        }
    }

    /// <summary>The conflicts of a record, oldest first.</summary>
    public static List<Conflict> In(MergeRecord record)
    {
        var (merged, found) = (new MergedDocument(record), new List<Conflict>());
        foreach (var note in record.Remarks.OfType<ConflictNote>()) found.Add(new(record.Key, note, [new(note.Dot)]));
        foreach (var change in record.Edits)
        {
            foreach (var field in change.Values)
            {
                if (!field.IsQuiet && !merged.Shows(change, field) && LossOf(record, merged, new(change, field)) is { } loss)
                    found.Add(new(record.Key, loss, SourcesOf(merged, change, field)));
            }
        }

        found.Sort(static (one, other) => one.Note.Dot == other.Note.Dot
            ? string.CompareOrdinal(one.Note.Lost.Path, other.Note.Lost.Path)
            : one.Note.Dot.IsBefore(other.Note.Dot) ? -1 : 1);
        var firsts = new Dictionary<string, Conflict>(StringComparer.Ordinal);
        return found.FindAll(conflict =>
        {
            var note = conflict.Note;
            var content = note.Kind == ConflictKind.Action ? $"{note.Request?.Id}" : $"{note.Lost.Path}\0{note.Lost.Content}";
            if (firsts.TryAdd(content, conflict)) return true;

            firsts[content].Sources.AddRange(conflict.Sources);
            return false;
        });
    }

    // An element that has lost ends with its members, or its bare presence would be the next conflict.
    private static List<Removal> SourcesOf(MergedDocument merged, Change change, Field field) =>
    [
        .. change.Values
            .Where(one => one.Kind == FieldKind.Element && FieldPointer.IsBelow(field.Path, one.Path) && !merged.Shows(change, one))
            .Prepend(field).Select(one => new Removal(change.Dot, one.Path)),
    ];

    private static ConflictNote? LossOf(MergeRecord record, MergedDocument merged, SetValue value)
    {
        var (change, field) = value;
        var shown = merged.At(field.Path);
        if (Field.AreSame(field.Content, shown?.Field.Content) || (field.Content == "null" && shown?.Field.Content is null)) return null;

        // The members of an element say more than its presence.
        if (field is { Kind: FieldKind.Element, Content: not null } && change.Values.Any(one => FieldPointer.IsBelow(one.Path, field.Path)))
            return null;

        // Its site is about to keep the whole document.
        var isDeleted = change.Kind != ChangeKind.Create && !change.Creates.Any(record.IsLive);
        if (isDeleted && record.ReplicaOf(change.Site) is not null && record.Edits.Any(deletion =>
            deletion.Kind == ChangeKind.Deletion && !deletion.Basis.Covers(change.Dot)
            && !record.ProgressOf(change.Site).Passed.Covers(deletion.Dot)))
        {
            return null;
        }

        // A list that is sent with keys may be shown without. That hides the elements as they were sent, and overrules nobody.
        var above = shown is null ? merged.Above(value) : null;
        if (!isDeleted && field.IsWriteOnly && above?.Change is { } list && (list.Dot == change.Dot || list.Basis.Covers(change.Dot)))
            return null;

        var winner = (shown ?? above)?.Change ?? merged.Base;
        var reason = isDeleted || winner is null ? "the resource was deleted"
            : winner.Kind == ChangeKind.Reassertion ? $"{winner.Site} could not take it"
            : Overruled;
        return new(ConflictKind.Field, field, change.Author, reason)
        {
            Dot = change.Dot,
            Request = field.IsOpaque ? change.Request : null,
            Kept = shown?.Field.Content,
            KeptBy = winner?.Kind != ChangeKind.Reassertion
                ? winner?.Author
                : record.Edits.LastOrDefault(HasSetShown)?.Author ?? winner.Author with { User = "" },
        };

        // A reassertion is sent as the user of the change that it answers, who has not written its values.
        bool HasSetShown(Change other) => other.Kind != ChangeKind.Reassertion
            && other.Values.Any(one => one.Path == field.Path && Field.AreSame(one.Content, shown?.Field.Content));
    }
}

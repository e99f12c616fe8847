using System.Text;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>
/// Says whose rights a site's service is to judge before its replica gets a value. A reassertion has no author, since it only repeats what
/// users have written at its site. So it is never trusted, whichever release has sent it.
/// </summary>
/// <remarks>
/// The author is a change with the same value, else the oldest request that asks for it. A value without either is one that the site has
/// held before, or that bypassed the agent, or whose request has made way for later ones (<see cref="MayHaveLostAuthor"/>).
/// </remarks>
/// <param name="record">The record.</param>
/// <param name="site">The site.</param>
/// <param name="formOf">Reads a recorded request.</param>
internal sealed class ValueAuthors(MergeRecord record, string site, Func<Operation, RequestForm> formOf)
{
    private readonly MergedDocument _merged = new(record);
    private readonly Dictionary<Dot, RequestForm> _forms = [];

    /// <summary>The change with whose request a value is written; null when the site has accepted the value before.</summary>
    /// <remarks><see cref="RecordPruning"/> keeps the requests as long as a site may need them for this.</remarks>
    public Change? Of(Field value)
    {
        var winner = _merged.At(value.Path)?.Change ?? _merged.Base;
        var author = winner is { Kind: ChangeKind.Reassertion } ? Behind(winner, value) : winner;
        return author is { Request: not null } && !IsAccepted(author) ? author : null;
    }

    /// <summary>Whether a reassertion may have a value from an action that the site has forbidden. No request writes that alone.</summary>
    public bool IsOfForbiddenAction(Field value) => _merged.At(value.Path)?.Change.Kind == ChangeKind.Reassertion
        && record.ProgressOf(site).Unapplied.Any(record.IsForbiddenAction)
        && record.Touched.Exists(path => FieldPointer.IsWithin(value.Path, path));

    /// <summary>Whether another site reasserts a value whose request may be among the replaced changes that were not kept.</summary>
    public bool MayHaveLostAuthor(Field value) =>
        value.Overrides && _merged.At(value.Path)?.Change is { Kind: ChangeKind.Reassertion } winner && winner.Site != site
        && record.Edits.Count(static one => one is { Kind: ChangeKind.Values, Values.IsEmpty: true }) >= Bounds.MergeReplacedKept
        && !record.Touched.Exists(path => FieldPointer.IsWithin(value.Path, path)) && Behind(winner, value) is null;

    private bool IsAccepted(Change change) => change.Site == site || record.ReplicaOf(site)?.Creates.FirstOrDefault() == change.Dot;

    // A change that the reasserting site could not take has taken the value out of the record. Then only its author's request has it.
    private Change? Behind(Change reassertion, Field value)
    {
        var known = record.Edits.Where(one => one.Kind is ChangeKind.Create or ChangeKind.Values && reassertion.IsAfter(one)).ToList();
        return known.FindLast(change => change.Values.Any(one => one.Path == value.Path && Field.AreSame(one.Content, value.Content)))
            ?? known.Find(change => change.Request is not null && reassertion.Basis.Covers(change.Dot) && Asks(FormOf(change), value));
    }

    private RequestForm FormOf(Change change) =>
        _forms.TryGetValue(change.Dot, out var form) ? form : _forms[change.Dot] = formOf(change.Request!);

    private static bool Asks(RequestForm form, Field value)
    {
        if (form.Sent is { Fields: var sent })
        {
            var isWhole = form.Request.Method != "PATCH" || form.IsApply;
            return sent.Shows(value) && (value.Content is not null || isWhole || sent.Has(value.Path));
        }

        // A JSON patch, a form or a binary body is no document, but has the content, or names the field that it removes.
        var text = value is { Kind: FieldKind.Leaf, Content: { } content } ? content.Trim('"') : FieldPointer.LastName(value.Path);
        return form.Request.Body.Span.IndexOf(Encoding.UTF8.GetBytes(text)) >= 0;
    }
}

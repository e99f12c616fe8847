using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>Says which values a site writes into its replica, and which it reasserts.</summary>
internal static class WritePlans
{
    /// <summary>The winning values of some changes of one user.</summary>
    /// <param name="record">The record.</param>
    /// <param name="site">The site.</param>
    /// <param name="changes">The changes. The first lends its request.</param>
    /// <param name="restoresWinners">Whether their losing values may be in the replica, so that the winners are written again.</param>
    /// <param name="isHidden">Whether the replica has no value now, so that any write must bring all of them.</param>
    public static ValueWrite OfChanges(
        MergeRecord record, string site, List<Change> changes, bool restoresWinners = false, bool isHidden = false)
    {
        var (merged, progress) = (new MergedDocument(record), record.ProgressOf(site));
        var paths = changes.SelectMany(change => change.Values
            .Where(value => restoresWinners || value.Kind == FieldKind.Order || merged.Shows(change, value))
            .Select(static value => value.Path));
        var values = merged.ToWrite(paths, MayWrite);
        if (isHidden && values.Count > 0 && changes[0].Kind == ChangeKind.Values)
            values = merged.ToWrite(merged.Shown.Select(static value => value.Field.Path), MayWrite);
        var elements = values.FindAll(static value => value is { Kind: FieldKind.Element, Content: not null });
        var awaited = merged.Shown.Where(value => !MayWrite(value.Change)).Select(static value => value.Field.Path)
            .Where(path => elements.Exists(element => FieldPointer.IsBelow(path, element.Path)));
        return Plan(record, progress, values, changes[0].Manager) with { Awaited = elements.Count == 0 ? [] : [.. awaited] };

        bool MayWrite(Change change) => progress.Holds(change) || changes.Exists(one => one.Dot == change.Dot);
    }

    /// <summary>All that a replica needs to be the merged document, but for the changes that are still to come.</summary>
    /// <param name="record">The record.</param>
    /// <param name="site">The site.</param>
    /// <param name="shape">The kind of resource.</param>
    /// <param name="replica">The replica.</param>
    /// <param name="keepsActions">Whether it is of the latest create already, so that what actions and its service have set stays.</param>
    public static ValueWrite OfDocument(MergeRecord record, string site, DocumentShape shape, Document replica, bool keepsActions)
    {
        var (merged, progress, isOfController) = (new MergedDocument(record), record.ProgressOf(site), shape.OfControllers(replica));
        var paths = merged.Shown.Select(static value => value.Field.Path);
        var values = merged.ToWrite(paths, change => progress.Holds(change) || ReferenceEquals(change, merged.Base));
        var filled = values.FindAll(static value => value.Content is not null);
        values.RemoveAll(value => value.Kind != FieldKind.Order && replica.Fields.Shows(value));

        // A create's null gives way to what was put there since.
        values.RemoveAll(value => value.Content == "null" && IsFilled(value.Path));

        // Of a create that could not be read, nothing says which fields it lacks.
        var isKnown = merged.Shown.Any() && merged.Base?.Values.Any(static value => value.IsOpaque) == false;
        foreach (var own in isKnown ? replica.Fields.All : [])
        {
            var isOfUser = IsOfUser(own, shape, isOfController);

            // A change may have set a member of an element that only a lost change had added. The other sites then make the element.
            if (isOfUser && merged.At(own.Path) is null && !(own.Kind == FieldKind.Element && IsFilled(own.Path)))
                values.Add(own with { Content = null });
        }

        var touched = record.Touched;
        values.RemoveAll(value => keepsActions && (touched.Contains(value.Path) || FieldPointer.IsAmong(value.Path, shape.Kind.Bookkeeping)
            || value is { IsQuiet: true, IsDerived: true } or { IsWriteOnly: true } or { IsOpaque: true }));

        // An order is no difference by itself, and places the elements that come back.
        var grown = values.Where(static value => value is { Kind: FieldKind.Element, Content: not null })
            .Select(static value => FieldPointer.Parent(value.Path)).ToList();
        values.RemoveAll(value =>
            keepsActions && !value.Overrides && !(value.Kind == FieldKind.Order && grown.Contains(FieldPointer.Parent(value.Path))));
        return Plan(record, progress, values, merged.Base?.Manager ?? "");

        bool IsFilled(string path) => filled.Exists(value => FieldPointer.IsBelow(value.Path, path));
    }

    /// <summary>A write that also keeps the replica's fields that the record lacks, since a broad write may have added them.</summary>
    public static ValueWrite KeepingAdded(MergeRecord record, DocumentShape shape, Document replica, ValueWrite write)
    {
        var (merged, isOfController) = (new MergedDocument(record), shape.OfControllers(replica));
        var added = replica.Fields.All.Where(own => IsOfUser(own, shape, isOfController) && merged.At(own.Path) is null
            && !write.Values.Exists(value => FieldPointer.Overlap(value.Path, own.Path)));
        return write with { Held = [.. write.Held, .. added] };
    }

    /// <summary>The part of a write that one user makes.</summary>
    /// <param name="record">The record.</param>
    /// <param name="site">The site.</param>
    /// <param name="write">The whole write.</param>
    /// <param name="others">Its values that other users are still to write.</param>
    /// <param name="manager">The manager of the user's request.</param>
    public static ValueWrite Without(MergeRecord record, string site, ValueWrite write, List<Field> others, string manager)
    {
        var values = write.Values.FindAll(value => !others.Contains(value));
        var awaited = others.Select(static other => other.Path).Concat(write.Awaited).Where(path =>
            values.Exists(value => value is { Kind: FieldKind.Element, Content: not null } && FieldPointer.IsBelow(path, value.Path)));
        return Plan(record, record.ProgressOf(site), values, manager) with { Awaited = [.. awaited] };
    }

    /// <summary>
    /// The present values by which a site answers a change that its service refuses. There are none unless the change did not know one of
    /// the site's own, since any other refusal is no matter of merging.
    /// </summary>
    public static List<Field> ToReassert(MergeRecord record, string site, Change refused, List<Field> written, Document replica)
    {
        var own = new List<Field>();
        var isUnknown = false;
        foreach (var change in record.Changes.Where(change => change.Site == site))
        {
            if (change.Kind != ChangeKind.Create && !change.Creates.Any(record.IsLive)) continue;

            var isConcurrent = !refused.Basis.Covers(change.Dot);
            isUnknown |= isConcurrent && !change.Touched.IsEmpty;
            own.AddRange(change.Values.Where(value => !value.IsOpaque && (isConcurrent
                || (change.Kind != ChangeKind.Create && !value.IsQuiet && refused.Kind == ChangeKind.Reassertion && IsWritten(value)))));
        }

        if ((own.Count == 0 && !isUnknown) || written.Exists(static value => value.IsOpaque)) return [];

        return PresentAt([.. written, .. own.Where(static value => !value.IsWriteOnly)], replica);

        bool IsWritten(Field value) => written.Exists(one => one.Path == value.Path);
    }

    /// <summary>What a replica has in the place of some values.</summary>
    public static List<Field> PresentAt(List<Field> paths, Document replica)
    {
        // An element that is reasserted begins anew at the other sites, so its members go with it.
        var within = replica.Fields.All.Where(field => paths.Exists(one => one.Overrides && FieldPointer.IsBelow(field.Path, one.Path)));
        return
        [
            .. paths.Where(value => value.Kind != FieldKind.Order || replica.Fields.Has(value.Path))
                .Select(value => replica.Fields[value.Path] ?? new Field(value.Path, null, value.Kind))
                .Concat(within)
                .DistinctBy(static field => field.Path),
        ];
    }

    private static bool IsOfUser(Field field, DocumentShape shape, Predicate<string> isOfController) =>
        !field.IsQuiet && field.Content != "null"
        && !shape.LooksSiteOwn(field, isOfController) && !FieldPointer.IsAmong(field.Path, shape.Kind.Bookkeeping);

    private static ValueWrite Plan(MergeRecord record, SiteProgress progress, List<Field> values, string manager)
    {
        // A value that a later change has taken out is in the replica until that change comes, so its path counts too.
        var (held, applied) = (new List<Field>(), new List<Field>());
        foreach (var (change, field) in new MergedDocument(record).Shown)
        {
            if (field.IsDerived || (field.IsWriteOnly && !progress.Holds(change))) continue;

            held.Add(field);
            if (manager.Length > 0 && change.Manager == manager) applied.Add(field);
        }

        return new(values, [.. held, .. record.Touched.Select(static path => new Field(path, null))], applied);
    }
}

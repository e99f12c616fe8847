using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>
/// Finds out whether the order of actions has mattered. Sites that have carried out the same changes compare the fields that actions have
/// changed. The site whose last step was the newest user's change is right, since it has kept the order of the stamps.
/// </summary>
/// <remarks>
/// A site that holds values which an action did not know reads them afterwards, and adds those that the action has overwritten. Each site's
/// progress names those fields, so they outlive a lost disk. A site yields when it has left out an action, or a reassertion has overwritten
/// one: it loses the comparison.
/// Only JSON fields other than timestamps are compared. Two actions that change none, such as PROPPATCH requests, end as a conflict.
/// Actions on a list that has no <c>parts</c> in the profile end as conflicts if their order matters.
/// </remarks>
internal static class ActionOrder
{
    /// <summary>The reason of a conflict between actions that cannot be compared. Records store it.</summary>
    public const string Unverifiable = "the sites have executed it and another action in different orders, and no read shows their results";

    /// <summary>Whether a site has executed an action and a concurrent one, and neither has changed a field.</summary>
    /// <remarks>Each ran first at its own site. Equal requests have no order. An open conflict stands for later ones.</remarks>
    public static bool IsUnverifiable(MergeRecord record, SiteProgress own, Change action) => IsUnseen(action)
        && !record.Remarks.Any(static remark => remark is ConflictNote { Reason: Unverifiable })
        && record.Changes.Any(other => IsUnseen(other) && other.Dot != action.Dot && own.Holds(other)
            && !action.Basis.Covers(other.Dot) && !other.Basis.Covers(action.Dot) && !AreEqual(action.Request!, other.Request!));

    /// <summary>The step of a site that has nothing else to do; null for none.</summary>
    public static NextStep? NextStep(MergeRecord record, string site, ImmutableArray<string> sites)
    {
        if (!sites.Any(one => record.ProgressOf(one).Deviates(Deviation.Reordered))) return null;

        var own = record.ProgressOf(site);
        var agrees = own.Deviates(Deviation.Reordered) ? new NextStep(StepKind.Agree) : null;
        if (record.Touched.Count == 0) return agrees;
        if (!HasObserved(record, own)) return new(StepKind.Observe);

        var ready = Ready(record, sites);
        if (!ready.Contains(own)) return null;
        if (ready.TrueForAll(other => Differences(own, other).Count == 0))
            return sites.All(one => ready.Exists(other => other.Site == one) || IsWithoutReplica(record, one)) ? agrees : null;

        // A site that may lack actions also waits for one that has them and only lags, or both would reassert at once.
        var isOutranked = ready.Exists(other => Outranks(other, own)) || (own.Deviates(Deviation.Yields) && sites.Any(IsAwaited));
        return own.Reassertions < Bounds.MergeReassertionsMax && !isOutranked ? new(StepKind.Reassert) : null;

        bool IsAwaited(string one) => record.ProgressOf(one) is var other && !other.Deviates(Deviation.Yields) && MayCompare(record, other);
    }

    /// <summary>A site's progress with what it has read of the fields that actions have changed.</summary>
    /// <remarks>
    /// Another site may find only later that an action overwrites a field. A change of that field has then not counted as a step here. If
    /// its value shows, it has come after the action.
    /// </remarks>
    public static SiteProgress Observed(MergeRecord record, SiteProgress own, ImmutableArray<Field> observed)
    {
        own = own with { Observed = observed };
        if (record.Changes.FirstOrDefault(change => change.Kind == ChangeKind.Action && change.Stamp == own.LastStep) is not { } action)
            return own;

        var later = record.Edits.Where(change => change.Kind == ChangeKind.Values && own.Holds(change)
            && !change.Basis.Covers(action.Dot) && !action.Basis.Covers(change.Dot) && change.Values.Any(Shows));
        return own with { LastStep = later.MaxBy(static change => change.Stamp)?.Stamp ?? own.LastStep };

        bool Shows(Field value) => value.Content is not null && !record.Changes.Any(one => one.Touched.Contains(value.Path))
            && observed.Any(field => field.Path == value.Path && Field.AreSame(field.Content, value.Content));
    }

    /// <summary>Records a site's values where others differ, and the others' values as conflicts.</summary>
    public static void Reassert(RecordEdit edit, ImmutableArray<string> sites, Change reassertion)
    {
        var (own, values) = (edit.Progress, new List<Field>());
        foreach (var other in Ready(edit.Record, sites))
        {
            foreach (var kept in Differences(own, other))
            {
                if (!values.Contains(kept)) values.Add(kept);
                if (other.Deviates(Deviation.Yields) && !own.Deviates(Deviation.Yields)) continue;

                var lost = other.Observed.First(field => field.Path == kept.Path);
                edit.Add(new ConflictNote(ConflictKind.Field, lost, AuthorAt(other), "the sites have executed changes in different orders")
                {
                    Kept = kept.Content,
                    KeptBy = AuthorAt(own),
                });
            }
        }

        if (values.Count > 0) edit.Make(reassertion with { Values = [.. values] });

        Author AuthorAt(SiteProgress progress) =>
            edit.Record.Changes.FirstOrDefault(change => change.Stamp == progress.LastStep)?.Author
            ?? new Author("", progress.Site, reassertion.Author.AtUnixMs);
    }

    private static bool IsUnseen(Change change) =>
        change is { Kind: ChangeKind.Action, Touched.IsEmpty: true, Request: { } request } && !request.IsRepair();

    private static bool AreEqual(Operation one, Operation other) => one.Method == other.Method && one.Target == other.Target
        && one.Body.Span.SequenceEqual(other.Body.Span) && one.BodyHash.Span.SequenceEqual(other.BodyHash.Span);

    private static List<SiteProgress> Ready(MergeRecord record, ImmutableArray<string> sites) =>
    [
        .. sites.Select(record.ProgressOf).Where(progress =>
            HasObserved(record, progress) && record.Ahead(progress.Passed, 1).Count == 0 && MayCompare(record, progress)),
    ];

    // Another site may name a further field after this one has read its replica. A replica that is no document has one opaque value.
    private static bool HasObserved(MergeRecord record, SiteProgress progress) => progress.Observed is [{ IsOpaque: true }]
        || (!progress.Observed.IsEmpty && record.Touched.TrueForAll(path => progress.Observed.Any(field => field.Path == path)));

    // A site with an action in doubt may lack it, and its values would undo that action everywhere.
    private static bool MayCompare(MergeRecord record, SiteProgress progress) => record.LiveReplicaOf(progress.Site) is not null
        && progress.Unapplied.All(unapplied => unapplied.Kind == UnappliedState.Skipped || record.Find(unapplied.Change) is null);

    private static bool IsWithoutReplica(MergeRecord record, string site) =>
        record.ReplicaOf(site) is null && record.Ahead(record.ProgressOf(site).Passed, 1).Count == 0;

    private static List<Field> Differences(SiteProgress own, SiteProgress other) =>
        [.. own.Observed.Where(field => other.Observed.Any(one => one.Path == field.Path && (field.Kind == FieldKind.Element
            ? one.Content != field.Content
            : !Field.AreAlike(one.Content, field.Content))))];

    private static bool Outranks(SiteProgress one, SiteProgress other) =>
        one.Deviates(Deviation.Yields) != other.Deviates(Deviation.Yields) ? other.Deviates(Deviation.Yields)
        : one.LastStep != other.LastStep ? one.LastStep > other.LastStep
        : string.CompareOrdinal(one.Site, other.Site) < 0;
}

using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>Builds the next delta of a record at one site. The record itself stays as it is.</summary>
/// <param name="record">The record.</param>
/// <param name="site">The site.</param>
/// <param name="last">The site's writer, with the highest number that it knows.</param>
internal sealed class RecordEdit(MergeRecord record, string site, Dot last)
{
    private readonly List<Fact> _added = [];
    private readonly List<Removal> _removed = [];
    private Dot _last = last;

    public MergeRecord Record => record;

    /// <summary>The site's progress after the edit.</summary>
    public SiteProgress Progress { get; set; } = record.ProgressOf(site);

    /// <summary>The site's replica after the edit; null for none.</summary>
    public Replica? Replica { get; set; } = record.ReplicaOf(site);

    /// <summary>What the site's users have seen: the document of the changes that its replica holds.</summary>
    public MergedDocument Seen => field ??= new(record, record.ProgressOf(site).Holds);

    /// <summary>What the replica has shown before the change that is made; null when that is not known.</summary>
    public FieldSet? Before { get; set; }

    public Fact Add(Fact fact)
    {
        _added.Add(fact with { Dot = _last = _last with { Number = _last.Number + 1 }, Site = site });
        return _added[^1];
    }

    public void Remove(Removal removal) => _removed.Add(removal);

    public void Mark(Deviation deviation) => Progress = Progress with { Deviation = Progress.Deviation | deviation };

    public void Unmark(Deviation deviation) => Progress = Progress with { Deviation = Progress.Deviation & ~deviation };

    /// <summary>Records the id that a change has given the replica or has confirmed, or its new identity. Either may be empty.</summary>
    public void Retie(string? localId, string? identity)
    {
        if (Replica is null || string.IsNullOrEmpty(localId + identity)) return;

        var (tied, known) = (Replica.Replicant.TiedAt(site), Replica.Replicant.LocalIds[site]);
        identity ??= localId == known ? tied.Identities.GetValueOrDefault(site, "") : ServiceResult.Given;
        Replica = Replica with { Replicant = tied.WithReplicaOf(site, localId ?? known, identity) };
    }

    /// <summary>Records what the result of a change says of the replica.</summary>
    public void Retie(ServiceResult result) => Retie(
        result.LocalId,
        result.Identity.Length == 0
            ? null
            : ResourceIdentity.WithMarkOf(Replica?.Replicant.Identities.GetValueOrDefault(site) ?? "", result.Identity));

    /// <summary>Records a change that this site's replica holds already.</summary>
    /// <param name="change">The change.</param>
    /// <param name="mayRepeat">False if its request would do more to another replica than the change says.</param>
    public Change Make(Change change, bool mayRepeat = true)
    {
        var isReassertion = change.Kind == ChangeKind.Reassertion;
        var values = change.Values.RemoveAll(FillsUnset);
        foreach (var path in values.IsEmpty ? [] : Seen.TurnedBy(values)) values = values.Add(new(path, null, Marks: FieldMarks.Quiet));
        TakeOutSeen(change);
        change = (Change)Add(change with
        {
            Values = isReassertion ? ImmutableArray.CreateRange(values, static value => value.Marked(FieldMarks.Quiet)) : values,
            Stamp = Math.Max(Math.Max(record.HighestStamp, Progress.Stamp) + 1, isReassertion ? 0 : change.Author.AtUnixMs * 1000),
            Basis = Progress.Passed,
            IsRepeatable = record.IsWhole(Progress) && !isReassertion && mayRepeat,
            Creates = change.Creates.IsEmpty ? Replica?.Creates ?? [] : change.Creates,
        });

        if (change.Kind == ChangeKind.Deletion) _removed.AddRange(change.Creates.Select(static create => new Removal(create)));
        if (change.Kind == ChangeKind.Values) TrimReplaced();
        if (change.Kind == ChangeKind.Values) TakeOutNotesOf(change.Values);

        var lastStep = Progress.LastStep;
        Pass(change);
        if (isReassertion) Progress = Progress with { Reassertions = (byte)(Progress.Reassertions + 1), LastStep = lastStep };
        return change;
    }

    /// <summary>Remembers the fields that a change has touched. Every site keeps them, since the origin may lose its data.</summary>
    public void NoteTouched(Change change)
    {
        var touched = Progress.Touched.IsEmpty && !Hides(change) ? change.Touched : change.Touched.AddRange(HiddenUnseen(change));
        if (change.Creates.IsEmpty || change.Creates.Any(record.IsLive)) NoteTouched(touched);
    }

    /// <summary>Remembers fields that an action has changed.</summary>
    public void NoteTouched(IReadOnlyCollection<string> paths)
    {
        if (paths.Count > 0) Progress = Progress with { Touched = [.. paths.Union(Progress.Touched).Take(Bounds.MergeTouchedMax)] };
    }

    // A deletion that keeps its resource also hides the fields that its own site did not have yet.
    private IEnumerable<string> HiddenUnseen(Change change) => record.Changes
        .Where(other => Hides(other) != Hides(change) && !change.Basis.Covers(other.Dot) && !other.Basis.Covers(change.Dot))
        .SelectMany(other => Hides(change) ? other.Values : change.Values)
        .Where(static value => value.IsComparable).Select(static value => value.Path);

    private static bool Hides(Change change) => change is { Kind: ChangeKind.Action, Request.Method: "DELETE" };

    /// <summary>Records that the site has passed a change: as unapplied, or else for good.</summary>
    public void Pass(Change change, UnappliedChange? unapplied = null)
    {
        NoteTouched(change);
        var others = Progress.Unapplied.RemoveAll(one => one.Change == change.Dot || IsForgotten(one));
        var isOfUser = change.Kind != ChangeKind.Reassertion;
        var isStep = change.Kind is ChangeKind.Action or ChangeKind.Create || !change.Touched.IsEmpty
            || record.Progresses.Any(one => !one.Touched.IsEmpty && change.Values.Any(value => one.Touched.Contains(value.Path)));
        Progress = Progress with
        {
            Passed = Progress.Passed.With(change.Basis).With(change.Dot),
            Unapplied = unapplied is null ? others : others.Add(unapplied),
            Stamp = Math.Max(Progress.Stamp, change.Stamp),
            LastStep = !isStep ? Progress.LastStep : isOfUser ? change.Stamp : 0,
            Reassertions = isOfUser && !Progress.Passed.Covers(change.Dot) ? (byte)0 : Progress.Reassertions,
            Observed = [],
        };

        // Only the last of very many actions that were left out are told as such. One that was forbidden must stay known.
        bool IsForgotten(UnappliedChange one) => one.Kind == UnappliedState.Skipped && Progress.Unapplied.Length > Bounds.MergeReplacedKept
            && record.Find(one.Change) is { Values.IsEmpty: true } && one != Progress.Unapplied.FirstOrDefault(record.IsForbiddenAction);
    }

    /// <summary>The delta; null when nothing was edited.</summary>
    public Delta? Finish()
    {
        if (record.ReplicaOf(site) is var former && !ReferenceEquals(former, Replica))
        {
            if (former is not null) Remove(new(former.Dot));
            if (Replica is not null) Add(Replica);
        }

        if (_added.Count + _removed.Count == 0 && ReferenceEquals(Progress, record.ProgressOf(site))) return null;

        if (Progress.Deviates(Deviation.Partial) && record.Ahead(Progress.Passed, 1).Count == 0) Unmark(Deviation.Partial);
        if (Replica is null) Progress = Progress with { Deviation = Deviation.None, Touched = [] };
        Add(Progress with { Unapplied = Progress.Unapplied.RemoveAll(unapplied => record.Find(unapplied.Change) is null) });
        return new(record.Key, [.. _added], [.. _removed]);
    }

    // Two sites may each put a member where the create had a null. Neither must override the other's. But a value that has lost to
    // the null would show again if nothing took its place.
    private bool FillsUnset(Field value) => value is { Content: null, Kind: FieldKind.Leaf }
        && Seen.At(value.Path) is { Change.Kind: ChangeKind.Create, Field.Content: "null" }
        && !record.Edits.Any(edit => edit.Values.Any(lost => lost.Path == value.Path && lost.Content is not (null or "null")));

    // A value that had lost before was not seen, and stays a conflict, unless the user has set it again.
    private void TakeOutSeen(Change change)
    {
        var replacesAll = change.Kind is ChangeKind.Deletion or ChangeKind.Create;
        if (!replacesAll && change.Values.IsEmpty) return;

        var (written, above) = (new Dictionary<string, Field>(StringComparer.Ordinal), new HashSet<string>(StringComparer.Ordinal));
        foreach (var value in change.Values)
        {
            written[value.Path] = value;
            for (var path = value.Path; value.Content is not null && (path = FieldPointer.Parent(path)).Length > 0;) above.Add(path);
        }

        // A change that was left out here may be in the replica all the same, by a repair.
        foreach (var unheld in Progress.Unapplied.Select(unapplied => record.Find(unapplied.Change)).OfType<Change>())
        {
            foreach (var old in unheld.Values.Where(old => (written.ContainsKey(old.Path) || IsOverridden(old.Path)) && !old.IsOpaque))
            {
                if (Before?.Shows(old) == true) Remove(new(unheld.Dot, old.Path));
            }
        }

        foreach (var earlier in record.Edits.Where(earlier => !earlier.Values.IsEmpty && Progress.Holds(earlier)))
        {
            var ends = change.Kind == ChangeKind.Deletion && earlier.Kind == ChangeKind.Create;
            var isOfReplica = earlier.Kind == ChangeKind.Create || earlier.Creates.Any(create => Replica?.Creates.Contains(create) == true);
            foreach (var old in earlier.Values)
            {
                var isEqual = written.TryGetValue(old.Path, out var value) && Field.AreSame(value.Content, old.Content);

                // If a reassertion loses, the user's value that it stood for is the conflict.
                if (isEqual && change.Kind == ChangeKind.Reassertion && !old.IsQuiet && earlier.Kind != ChangeKind.Create) continue;

                var isReplaced = replacesAll || value is not null || IsOverridden(old.Path) || (old.IsTerminal && above.Contains(old.Path));
                if (!isEqual && !(isReplaced && isOfReplica)) continue;

                var wasSeen = isEqual || old.IsQuiet || WasShown(earlier, old);
                if (wasSeen && !ends) Remove(new(earlier.Dot, old.Path));
                else if (!wasSeen && ends) Add(new ConflictNote(ConflictKind.Field, old, earlier.Author, "the resource was deleted"));
                else if (!wasSeen && value is not null && change.Kind == ChangeKind.Values && old.Content is null) KeepAsNote(earlier, old);
            }
        }

        bool IsOverridden(string path) => FieldPointer.Parent(path) is { Length: > 0 } parent
            && (written.GetValueOrDefault(parent) is { Overrides: true } || IsOverridden(parent));
    }

    // A user who sets a lost value again ends its conflict.
    private void TakeOutNotesOf(ImmutableArray<Field> values)
    {
        foreach (var note in record.Remarks.OfType<ConflictNote>().Where(static one => one is { Kind: ConflictKind.Field, Request: null }))
        {
            if (values.Any(value => value.Path == note.Lost.Path && Field.AreSame(value.Content, note.Lost.Content))) Remove(new(note.Dot));
        }
    }

    // Other sites cannot tell a removal that had lost from one that this site has pruned, and drop both (RecordPruning).
    private void KeepAsNote(Change earlier, Field removal)
    {
        Remove(new(earlier.Dot, removal.Path));
        var shown = Seen.At(removal.Path);
        Add(new ConflictNote(ConflictKind.Field, removal, earlier.Author, Conflict.Overruled)
        {
            Kept = shown?.Field.Content,
            KeptBy = shown?.Change.Author,
        });
    }

    // A change that the replica lacks may have taken out the winner, or the create. What it knew and has left had lost. What has lost to
    // such a change was passed without being written. Without its create the record does not say what shows, and only a read does.
    private bool WasShown(Change earlier, Field old) =>
        (Field.AreSame(old.Content, Seen.At(old.Path)?.Field.Content) || (Seen.Base is null && Before?.Shows(old) == true))
        && !record.Edits.Any(later => !Progress.Holds(later) && (later.Kind == ChangeKind.Deletion
            ? later.Basis.Covers(earlier.Dot) || (Replica is { Creates.Length: > 1 } && later.Creates.Any(Replica.Creates.Contains))
            : later.IsAfter(earlier) && later.Values.Any(value => value.Overrides && FieldPointer.IsWithin(old.Path, value.Path))));

    // A site that is a little behind repeats each request. One that is far behind gets only the state that each action has met.
    private void TrimReplaced()
    {
        var kept = 0;
        for (var at = record.Edits.Count - 1; at >= 0 && kept <= 2 * Bounds.MergeReplacedKept; at--)
        {
            if (record.Edits[at] is not { Kind: ChangeKind.Values, Values.IsEmpty: true } replaced) continue;

            if (++kept > Bounds.MergeReplacedKept && Progress.Holds(replaced) && !IsFollowedByAction(replaced)) Remove(new(replaced.Dot));
        }

        bool IsFollowedByAction(Change change) => record.Ahead(change.Basis.With(change.Dot), 1) is [{ Kind: ChangeKind.Action }];
    }
}

using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Watching;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>One observation of this site's replica. <see cref="ObservedState.Gone"/> is certain here.</summary>
/// <param name="State">What it has shown.</param>
/// <param name="Record">The replicant.</param>
/// <param name="Note">Its note afterwards.</param>
internal sealed record Observation(ObservedState State, ReplicantRecord Record, ReplicaNote Note)
{
    /// <summary>Null unless the replica is present, and its fields are watched.</summary>
    public ReplicaFields? Fields { get; init; }

    /// <summary>The names of the fields that have left the baseline.</summary>
    public HashSet<uint> Moved { get; init; } = [];

    /// <summary>Whether one of the <see cref="ExactValues"/> has changed. Only a comparison of the sites can say what that means.</summary>
    public bool HasExactMoved { get; init; }

    /// <inheritdoc cref="ObservationMarks.Anonymous"/>
    public bool IsAnonymous { get; init; }

    /// <summary>Whether the replica may have been changed or lost past the agent, or may lack an effect.</summary>
    public bool IsSuspect => State switch
    {
        ObservedState.Gone => !Note.Has(NoteMarks.Ended),
        ObservedState.Present => Moved.Count > 0 || HasExactMoved || Note.Has(NoteMarks.Unsure | NoteMarks.Touched),
        _ => State == ObservedState.Unreadable && (Note.LacksEffect || Note.Has(NoteMarks.Touched)),
    };
}

/// <summary>Reads this site's replicas as the agent, and holds them against their baselines. It changes no replica.</summary>
internal sealed class LocalObserver(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaViewer viewer, ReplicaActivity activity,
    ReplicaProbe probe, BroadWrites writes)
{
    /// <summary>How often a list must show the same other order. A service may show a set in another order each time.</summary>
    private const int OrderReads = 8;

    private readonly string _site = context.Site;

    public ReplicaViewer Viewer => viewer;

    public ReplicaActivity Activity => activity;

    public BroadWrites Writes => writes;

    /// <summary>Observes a replica; null when this site has no such replicant with other sites.</summary>
    /// <param name="key">The replicant.</param>
    /// <param name="isForVerdict">Whether a second read is to show which fields change by themselves. Those are then exempt.</param>
    public async Task<Observation?> ObserveAsync(ReplicantKey key, bool isForVerdict)
    {
        using var visit = activity.Observe(key);
        if (index.Find(key) is not { IsTerminating: false, LocalIds.IsEmpty: false } record
            || groups.Find(record.Group) is not { Sites.Length: > 1 } group)
        {
            return null;
        }

        var seen = new Observation(ObservedState.Busy, record, index.Notes.Of(record));
        if (!IsAtRest(group, record)) return seen;
        if (!record.LocalIds.ContainsKey(_site)) return Ending(seen with { State = ObservedState.Gone });
        if (record.IsUnconfirmedAt(_site) || record.IsProvisionalAt(_site)) return seen with { State = ObservedState.Unreadable };

        using var documents = context.Documents.OpenUnlessWithin();
        var (own, reader, lastWrite) = (index.Differences.Find(record), viewer.AsOperator(record), writes.LastIn(key.Service));
        var read = await viewer.ReadAsync(record, reader, seen.Note.Has(NoteMarks.Bulky), context.Closing);
        if (isForVerdict && read.Fields is { } first && viewer.BaselineOf(key, seen.Note) is var baseline
            && (!baseline.IsComplete || baseline.MovedIn(first).Count > 0))
        {
            read = await viewer.ReadAsync(record, reader, read.IsBulky, context.Closing);
            read = read with { Fields = read.Fields?.Exempting([.. read.Fields.PathsDifferingFrom(first)]) };
        }

        if (isForVerdict && read.Fields is { } fields) seen = seen with { Note = await WithoutShuffledAsync(seen, reader, fields, visit) };
        read = viewer.WithOwnValues(record, read);
        var isCrossed = visit.IsCrossed || !IsAtRest(group, record) || index.Differences.Find(record) != own;
        return isCrossed ? seen : NoteIfClean(Ending(Judge(seen, reader, read)), lastWrite);
    }

    /// <summary>Whether a fleet's resource may differ from its edition. No other site has a say in that.</summary>
    public async Task<bool> IsSuspectInFleetAsync(ReplicantRecord record)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        var note = index.Notes.Of(record);
        var read = await viewer.ReadAsync(record, viewer.AsOperator(record), note.Has(NoteMarks.Bulky), context.Closing);
        read = viewer.WithOwnValues(record, read);

        // An edition may have fields that the baseline lacks, so only a comparison with the edition ends a broad write.
        return read.State is not (ObservedState.Busy or ObservedState.Unknown)
            && (read.Fields is not { } fields || !note.HasBaseline || viewer.BaselineOf(record.Key, note).MovedIn(fields).Count > 0
                || viewer.ExactMovedIn(record.Key, note, fields).Any() || writes.LastIn(record.Key.Service) > note.CleanAfter);
    }

    /// <summary>What shows whether a repair has brought the replica all that users wrote.</summary>
    public async Task<CopyFacts> ReadCopyFactsAsync(ReplicantRecord record)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        var note = index.Notes.Of(record.Key);
        var read = note.Has(NoteMarks.AsWritten) && record.LocalIds.ContainsKey(_site)
            ? await viewer.ReadAsync(record, viewer.AsOperator(record), isBulky: false, context.Closing)
            : null;
        return new(note.Marks, read?.Reply.Response is { Status: 200 } file ? Digests.Of(file.Body.Span) : 0);
    }

    /// <summary>The replica's values at some paths, as JSON text; empty for an absent one. Null when they cannot be read.</summary>
    public async Task<string[]?> ReadValuesAsync(ReplicantKey key, string[] paths) =>
        await ObserveAsync(key, isForVerdict: false) is { Fields: { } fields }
            ? Array.ConvertAll(paths, path => Excerpts.Of((fields[path] ?? fields.Exact.Find(FieldNames.Of(path)))?.Shown ?? ""))
            : null;

    /// <summary>This site's part of a verdict.</summary>
    public SiteObservation Describe(Observation seen, ReadOnlySpan<byte> verdictKey)
    {
        var (record, note) = (seen.Record, seen.Note);

        // After a broad write the site stays the culprit, so that a person can have it repaired. The finding names that write.
        var isTouched = note.IsOfClient && writes.CauseOf(record.Key).Length == 0;
        var marks = (IsTrusted(seen) ? ObservationMarks.Trusted : 0) | (IsIncomplete(record) ? ObservationMarks.Incomplete : 0)
            | (note.Has(NoteMarks.Leads) ? ObservationMarks.Leads : 0) | (isTouched ? ObservationMarks.Touched : 0)
            | (note.Has(NoteMarks.Written) ? ObservationMarks.Written : 0) | (note.Finding is null ? 0 : ObservationMarks.HasFinding)
            | (seen.IsAnonymous ? ObservationMarks.Anonymous : 0);
        var described = new SiteObservation(_site, seen.State) { Marks = marks };
        if (seen.Fields is not { } fields) return described with { Marks = marks | ObservationMarks.Bulky };

        var baseline = viewer.BaselineOf(record.Key, note);
        described = described.With(fields, baseline, verdictKey).WithExact(fields.Exact, note.Exact, baseline.Salt, verdictKey);
        return described.Has(ObservationMarks.Trusted | ObservationMarks.Incomplete | ObservationMarks.Bulky)
            ? described
            : LoggedFieldsOf(seen)?.Apply(described, fields) ?? described;
    }

    /// <summary>
    /// Whether the baseline has had every effect. A crash loses its latest renewals, and the log then shows a later operation.
    /// </summary>
    public bool IsTrusted(Observation seen) => seen.Note.HasBaseline && !seen.Note.Has(NoteMarks.Unsure) && !IsIncomplete(seen.Record)
        && !IsOutdated(seen);

    /// <summary>Whether this site has applied a later operation than its note knows of, as after a crash.</summary>
    public bool IsOutdated(Observation seen) => LastAppliedUnixMs(seen.Record) > seen.Note.ChangedUnixMs;

    public long LastAppliedUnixMs(ReplicantRecord record) => groups.Find(record.Group)?.LastAppliedUnixMs(record.Key, _site) ?? 0;

    /// <summary>Whether an operation has failed here, or was skipped.</summary>
    public bool IsIncomplete(ReplicantRecord record) =>
        groups.Find(record.Group)?.BacklogOf(record.Key).HasFailedAt(_site) == true || index.Skipped.Has(record, _site);

    // The note without the exact values that change from read to read.
    private async Task<ReplicaNote> WithoutShuffledAsync(
        Observation seen, DecodedOperation reader, ReplicaFields first, ReplicaActivity.Visit visit)
    {
        var (record, moved) = (seen.Record, viewer.ExactMovedIn(seen.Record.Key, seen.Note, first).Select(static one => one.Name).ToList());
        var lists = first.Exact.Forms.Where(form => moved.Contains(form.Name)).ToList();
        for (var left = OrderReads; left > 0 && lists.Count > 0; left--)
        {
            if ((await viewer.ReadAsync(record, reader, isBulky: false, context.Closing)).Fields is not { } again) break;
            if (lists.Except(again.Exact.Forms).Select(static form => form.Name).ToList() is not [_, ..] shuffled) continue;

            index.Notes.Edit(record.Key, note => visit.IsCrossed ? note : Without(note));
            return Without(seen.Note);

            ReplicaNote Without(ReplicaNote note) => note with { Exact = note.Exact.RemoveAll(one => shuffled.Contains(one.Name)) };
        }

        return seen.Note;
    }

    private LoggedFields? LoggedFieldsOf(Observation seen) =>
        groups.Find(seen.Record.Group) is not { } group || context.ResourceOf(seen.Record) is not { } kind ? null
        : group.RecordedValues(seen.Record.Key) is { } recorded ? FieldSelection.LoggedIn(kind, recorded)
        : index.Notes.LostEffects(seen.Record.Key, seen.Note, group.BacklogOf(seen.Record.Key).Queue);

    private bool IsAtRest(ISiteGroup group, ReplicantRecord record) =>
        group.IsReady && group.BacklogOf(record.Key) is { MovingTo.IsEmpty: true } backlog && backlog.OpenAt(_site) == 0
        && index.Handovers.Find(record.Key) is null && index.Unverified.Find(record.Key) is null
        && index.Differences.Find(record) is null or { Before: "", IsOverwritten: false };

    private Observation NoteIfClean(Observation seen, long lastWrite)
    {
        if (seen is { State: ObservedState.Present, Moved.Count: 0, Note.HasBaseline: true } && !seen.Note.Has(NoteMarks.Unsure))
            writes.NoteClean(seen.Record.Key, lastWrite);
        return seen;
    }

    // A resource that expires, such as a job, ends at each site in its own time.
    private Observation Ending(Observation seen) =>
        (seen.State == ObservedState.Gone || seen is { State: ObservedState.Unreadable, IsAnonymous: true })
            && context.ResourceOf(seen.Record) is { ExpiresIf.IsEmpty: false }
            && seen.Record.LocalIds.ContainsKey(_site)
            ? seen with { State = ObservedState.Unreadable, IsAnonymous = false }
            : seen;

    // The observation with what a read has shown.
    private Observation With(Observation seen, DecodedOperation reader, WatchedRead read, bool isHidden)
    {
        var fields = read.State == ObservedState.Present ? read.Fields : null;
        var baseline = viewer.BaselineOf(seen.Record.Key, seen.Note);
        return seen with
        {
            State = isHidden ? ObservedState.Unreadable : read.State,
            Fields = fields,
            Moved = fields is null ? [] : baseline.MovedIn(fields),
            HasExactMoved = fields?.Exact is { } exact
                && (exact.MovedFrom(seen.Note.Exact, baseline.Salt).Any() || exact.HasUncomparedPart(seen.Note.Exact, baseline.Salt)),
            IsAnonymous = (isHidden || read.State == ObservedState.Present) && viewer.IsAnonymous(reader),
        };
    }

    private Observation Judge(Observation seen, DecodedOperation reader, WatchedRead read)
    {
        var (key, status) = (seen.Record.Key, read.Reply.Response?.Status);
        var isHidden = read.State == ObservedState.Gone && status != 200 && !probe.WouldShow(seen.Record, reader, read.Reply);
        seen = With(seen, reader, read, isHidden);
        if (seen.State == ObservedState.Busy || (seen.State == ObservedState.Unknown && status is null)) return seen;

        var isRead = seen.State is ObservedState.Present or ObservedState.Gone;
        var isUncompared = !seen.Note.HasBaseline && seen.State == ObservedState.Present
            && !context.AreAllChecking(groups.SitesOf(seen.Record.Group));
        index.Notes.Edit(key, Mark);
        return seen with { Note = Mark(seen.Note) };

        ReplicaNote Mark(ReplicaNote note)
        {
            note = note.With(NoteMarks.Unchecked, !isRead || isUncompared)
                .With(NoteMarks.NeedsCredential, isHidden || status is 401 or 403);
            if (seen.State != ObservedState.Present) return note;
            var isOpen = seen.Moved.Count == 0 && seen.IsAnonymous;
            var isBulky = read.IsBulky && seen.Moved.Count == 0;
            return note.Without(NoteMarks.Ended | (seen.Moved.Count == 0 ? ReplicaNote.Doubts : 0))
                .With((isOpen ? NoteMarks.Open : 0) | (isBulky ? NoteMarks.Bulky : 0));
        }
    }
}

using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Watching;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>One look at this site's replica. <see cref="LookState.Gone"/> is certain here.</summary>
/// <param name="State">What it has shown.</param>
/// <param name="Record">The replicant.</param>
/// <param name="Note">Its note after the look.</param>
internal sealed record Look(LookState State, ReplicantRecord Record, ReplicaNote Note)
{
    /// <summary>Null unless the replica is present, and its fields are watched.</summary>
    public ReplicaFields? Fields { get; init; }

    /// <summary>The names of the fields that have left the baseline.</summary>
    public HashSet<uint> Moved { get; init; } = [];

    /// <inheritdoc cref="LookMarks.Anonymous"/>
    public bool IsAnonymous { get; init; }

    /// <summary>Whether the replica may have been changed or lost past the agent, or may lack an effect.</summary>
    public bool IsSuspect => State switch
    {
        LookState.Gone => !Note.Has(NoteMarks.Ended),
        LookState.Present => Moved.Count > 0 || Note.Has(NoteMarks.Unsure | NoteMarks.Touched),
        _ => State == LookState.Unreadable && (Note.LacksEffect || Note.Has(NoteMarks.Touched)),
    };
}

/// <summary>Reads this site's replicas as the agent, and holds them against their baselines. It changes no replica.</summary>
internal sealed class ReplicaLooks(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaViewer viewer, ReplicaActivity activity,
    ReplicaProbe probe, BroadWrites writes)
{
    private readonly string _site = context.Site;

    public ReplicaViewer Viewer => viewer;

    public ReplicaActivity Activity => activity;

    public BroadWrites Writes => writes;

    /// <summary>Looks at a replica; null when this site has no such replicant with other sites.</summary>
    /// <param name="key">The replicant.</param>
    /// <param name="isForVerdict">Whether a second read is to show which fields change by themselves. Those are then exempt.</param>
    public async Task<Look?> LookAsync(ReplicantKey key, bool isForVerdict)
    {
        using var visit = activity.Look(key);
        if (index.Find(key) is not { IsTerminating: false, LocalIds.IsEmpty: false } record
            || groups.Find(record.Group) is not { Sites.Length: > 1 } group)
        {
            return null;
        }

        var look = new Look(LookState.Busy, record, index.Notes.Of(record));
        if (!IsAtRest(group, record)) return look;
        if (!record.LocalIds.ContainsKey(_site)) return Ending(look with { State = LookState.Gone });
        if (record.IsUnconfirmedAt(_site) || record.IsProvisionalAt(_site)) return look with { State = LookState.Unreadable };

        using var documents = context.Documents.OpenUnlessWithin();
        var (own, reader, lastWrite) = (index.Differences.Find(record), viewer.AsOperator(record), writes.LastIn(key.Service));
        var sight = await viewer.ReadAsync(record, reader, look.Note.Has(NoteMarks.Bulky), context.Closing);
        if (isForVerdict && sight.Fields is { } first && viewer.BaselineOf(key, look.Note) is var baseline
            && (!baseline.IsComplete || baseline.MovedIn(first).Count > 0))
        {
            sight = await viewer.ReadAsync(record, reader, sight.IsBulky, context.Closing);
            sight = sight with { Fields = sight.Fields?.Exempting([.. sight.Fields.PathsDifferingFrom(first)]) };
        }

        var isCrossed = visit.IsCrossed || !IsAtRest(group, record) || index.Differences.Find(record) != own;
        return isCrossed ? look : NoteIfClean(Ending(Judge(look, reader, sight)), lastWrite);
    }

    /// <summary>Whether a fleet's resource may differ from its edition. No other site has a say in that.</summary>
    public async Task<bool> IsSuspectInFleetAsync(ReplicantRecord record)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        var note = index.Notes.Of(record);
        var sight = await viewer.ReadAsync(record, viewer.AsOperator(record), note.Has(NoteMarks.Bulky), context.Closing);

        // An edition may have fields that the baseline lacks, so only a comparison with the edition ends a broad write.
        return sight.State is not (LookState.Busy or LookState.Unknown)
            && (sight.Fields is not { } fields || !note.HasBaseline || viewer.BaselineOf(record.Key, note).MovedIn(fields).Count > 0
                || writes.LastIn(record.Key.Service) > note.CleanAfter);
    }

    /// <summary>This site's part of a verdict.</summary>
    public SiteLook Describe(Look look, ReadOnlySpan<byte> verdictKey)
    {
        var (record, note) = (look.Record, look.Note);

        // After a broad write the site stays the culprit, so that a person can have it repaired. The finding names that write.
        var isTouched = note.IsOfClient && writes.CauseOf(record.Key).Length == 0;
        var marks = (IsTrusted(look) ? LookMarks.Trusted : 0) | (IsIncomplete(record) ? LookMarks.Incomplete : 0)
            | (note.Has(NoteMarks.Leads) ? LookMarks.Leads : 0) | (isTouched ? LookMarks.Touched : 0)
            | (note.Has(NoteMarks.Written) ? LookMarks.Written : 0) | (note.Finding is null ? 0 : LookMarks.HasFinding)
            | (look.IsAnonymous ? LookMarks.Anonymous : 0);
        var described = new SiteLook(_site, look.State) { Marks = marks };
        return look.Fields is { } fields
            ? described.With(fields, viewer.BaselineOf(record.Key, note), verdictKey)
            : described with { Marks = marks | LookMarks.Bulky };
    }

    /// <summary>
    /// Whether the baseline has had every effect. A crash loses its latest renewals, and the log then shows a later operation.
    /// </summary>
    public bool IsTrusted(Look look) => look.Note.HasBaseline && !look.Note.Has(NoteMarks.Unsure) && !IsIncomplete(look.Record)
        && !IsOutdated(look);

    /// <summary>Whether this site has applied a later operation than its note knows of, as after a crash.</summary>
    public bool IsOutdated(Look look) => LastAppliedUnixMs(look.Record) > look.Note.ChangedUnixMs;

    public long LastAppliedUnixMs(ReplicantRecord record) => groups.Find(record.Group)?.LastAppliedUnixMs(record.Key, _site) ?? 0;

    /// <summary>Whether an operation has failed here, or was skipped.</summary>
    public bool IsIncomplete(ReplicantRecord record) =>
        groups.Find(record.Group)?.BacklogOf(record.Key).HasFailedAt(_site) == true || index.Skipped.Has(record, _site);

    private bool IsAtRest(ISiteGroup group, ReplicantRecord record) =>
        group.IsReady && group.BacklogOf(record.Key) is { MovingTo.IsEmpty: true } backlog && backlog.OpenAt(_site) == 0
        && index.Handovers.Find(record.Key) is null && index.Unverified.Find(record.Key) is null
        && index.Differences.Find(record) is null or { Before: "", IsOverwritten: false };

    private Look NoteIfClean(Look look, long lastWrite)
    {
        if (look is { State: LookState.Present, Moved.Count: 0, Note.HasBaseline: true } && !look.Note.Has(NoteMarks.Unsure))
            writes.NoteClean(look.Record.Key, lastWrite);
        return look;
    }

    // A resource that expires, such as a job, ends at each site in its own time.
    private Look Ending(Look look) =>
        (look.State == LookState.Gone || look is { State: LookState.Unreadable, IsAnonymous: true })
            && context.ResourceOf(look.Record) is { ExpiresIf.IsEmpty: false }
            && look.Record.LocalIds.ContainsKey(_site)
            ? look with { State = LookState.Unreadable, IsAnonymous = false }
            : look;

    // The look with what a read has shown.
    private Look With(Look look, DecodedOperation reader, Sight sight, bool isHidden)
    {
        var fields = sight.State == LookState.Present ? sight.Fields : null;
        return look with
        {
            State = isHidden ? LookState.Unreadable : sight.State,
            Fields = fields,
            Moved = fields is null ? [] : viewer.BaselineOf(look.Record.Key, look.Note).MovedIn(fields),
            IsAnonymous = (isHidden || sight.State == LookState.Present) && viewer.IsAnonymous(reader),
        };
    }

    private Look Judge(Look look, DecodedOperation reader, Sight sight)
    {
        var (key, status) = (look.Record.Key, sight.Reply.Response?.Status);
        var isHidden = sight.State == LookState.Gone && status != 200 && !probe.WouldShow(look.Record, reader, sight.Reply);
        look = With(look, reader, sight, isHidden);
        if (look.State == LookState.Busy || (look.State == LookState.Unknown && status is null)) return look;

        var isRead = look.State is LookState.Present or LookState.Gone;
        var isUncompared = !look.Note.HasBaseline && look.State == LookState.Present
            && !context.AreAllChecking(groups.SitesOf(look.Record.Group));
        index.Notes.Edit(key, Mark);
        return look with { Note = Mark(look.Note) };

        ReplicaNote Mark(ReplicaNote note)
        {
            note = note.With(NoteMarks.Unchecked, !isRead || isUncompared)
                .With(NoteMarks.NeedsCredential, isHidden || status is 401 or 403);
            if (look.State != LookState.Present) return note;
            var isOpen = look.Moved.Count == 0 && look.IsAnonymous;
            var isBulky = sight.IsBulky && look.Moved.Count == 0;
            return note.Without(NoteMarks.Ended | (look.Moved.Count == 0 ? ReplicaNote.Doubts : 0))
                .With((isOpen ? NoteMarks.Open : 0) | (isBulky ? NoteMarks.Bulky : 0));
        }
    }
}

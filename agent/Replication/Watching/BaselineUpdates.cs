using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>
/// Renews this site's baselines after writes. The deciding site takes the effect from its <see cref="ObservedWrite"/>, and a following
/// site compares its own with that. After a 202, the baseline is unsure until a verdict.
/// </summary>
internal sealed class BaselineUpdates(
    ReplicationContext context, GroupRegistry groups, ReplicaNotes notes, ReplicaViewer viewer, WriteObserver observer)
{
    /// <summary>Most kinds of resources whose own values the log has told of.</summary>
    private const int ToldKindsMax = 256;

    // A service may show a change a moment after it has accepted it.
    private static readonly int[] PausesMs = [30, 120];

    private static readonly string[] StoredHeaders =
        ["Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"];
    private static readonly string[] UnshownHeaders = ["-tagging", "-acl"];

    private readonly string _site = context.Site;
    private readonly ExpiringMap<string, bool> _told = new(ToldKindsMax, TimeSpan.MaxValue, context.Time);
    private readonly ActionEffects _actions = new(context.Time);

    /// <summary>One executed create or change, with the note that it leaves.</summary>
    private sealed class Result(ExecutionJob job, ExecutionOutcome outcome, ReplicaNote note)
    {
        public ExecutionJob Job => job;

        public DecodedOperation Operation => job.Operation;

        public bool IsCreate => job.Operation.Kind == OperationKind.Create;

        public bool IsOfItem => RequestForm.BelowOf(job.Operation.Profile, job.Operation).Length == 0;

        public bool IsCopy => job.View.Makes != job.View.Id;

        public ExecutionOutcome Outcome { get; set; } = outcome;

        public ReplicaNote Note { get; set; } = note;

        public bool IsSuspect { get; set; }

        /// <summary>The number of the last broad write before the operation.</summary>
        public long LastWrite { get; init; }

        public ObservedWrite Write => Outcome.Observed!;

        public ReplicantRecord Record => Write.Replicant;

        public WatchedRead After => Write.After;

        public void Take(OperationEffect effect) => Outcome = Outcome with { Result = Outcome.Result with { Effect = effect.Encode() } };
    }

    /// <summary>Renews a baseline after a create or a change.</summary>
    /// <param name="job">The operation.</param>
    /// <param name="done">Its outcome, with what was observed.</param>
    /// <param name="lastWrite">The number of the last broad write before it.</param>
    /// <returns>The outcome with the effect, or with a remark on how this site's result differs.</returns>
    public async Task<ExecutionOutcome> RenewAsync(ExecutionJob job, ExecutionOutcome done, long lastWrite)
    {
        var key = done.Observed!.Replicant.Key;
        var result = new Result(job, done, job.Operation.Kind == OperationKind.Create ? ReplicaNote.Empty : notes.Of(key))
        {
            LastWrite = lastWrite,
        };
        var baseline = viewer.BaselineOf(key, result.Note);
        var effect = job.Decides ? null : OperationEffect.Decode(job.Effect);
        if (done.Result.Status == 202 || result.After is not { State: ObservedState.Present, Fields: not null }) Await(result, baseline);
        else if (result.After.IsBulky) await CheckDataAsync(result, baseline, effect);
        else if (job.Decides && (result.IsCreate || result.Write.Before?.Fields is not null)) Take(result, baseline);
        else if (effect is not null) await FollowAsync(result, baseline, effect);
        else Presume(result, baseline);
        result.Note = result.Note with { Exact = ExactAfter(result, baseline.Salt) };
        DoubtIfOutdated(result);
        NoteIfClean(result);
        Conclude(result);
        return result.Outcome;
    }

    /// <inheritdoc cref="IEffectCheck.NoteWrittenAsync"/>
    public async Task RenewWrittenAsync(
        ReplicantRecord record, DecodedOperation writer, ContentRead? before, IReadOnlyCollection<Field> values, long atUnixMs)
    {
        var note = notes.Of(record.Key);
        var seen = await observer.ReadAsync(record, writer, note.Has(NoteMarks.Bulky), context.Closing);
        var (baseline, after) = (viewer.BaselineOf(record.Key, note), seen.Fields ?? ReplicaFields.None);
        var drifted = baseline.MovedIn((before is null ? null : viewer.Parse(record, before).Fields) ?? ReplicaFields.None);
        var renewals = from value in values
                       where value is { IsWriteOnly: false, IsOpaque: false }
                           && (value.Content is null || after[FieldSelection.PathOf(value)] is not null)
                       let renewal = baseline.Covering(FieldSelection.PathOf(value), WatchMarks.Latest)
                       where !(after.IsParent(renewal.Name) && drifted.Contains(renewal.Name))
                       let isUsers = value is { IsDerived: false, IsQuiet: false } && after[renewal.Path!] is not { LooksOwn: true }
                       where isUsers || after.AreAllUsers || baseline.Find(renewal.Name) is not null
                       select renewal with { Marks = renewal.Marks | ((baseline.Find(renewal.Name)?.Marks ?? 0) & WatchMarks.Unshared) };
        if (seen.Fields is not null) baseline = seen.IsBulky ? baseline.OfData(after) : baseline.WithoutLatest().With(after, renewals);
        var isUnsure = seen.Fields is null ? !seen.IsBulky : baseline.MovedIn(after).Count > 0;
        note = note with { Fields = baseline.Fields, Exact = after.Exact.AfterWrite(note.Exact, baseline.Salt, [], static _ => false) };
        Store(record.Key, note.With(isUnsure ? NoteMarks.Unsure : 0), atUnixMs, seen.Fields);
        if (isUnsure || note.Finding is not null) Suspect(record.Key);
    }

    /// <summary>A repair gives its sites the state of its source. One that names its fields leaves the others as they are.</summary>
    public async Task RenewRepairedAsync(ExecutionJob job, ReplicantRecord record)
    {
        var (operation, note) = (job.Operation, notes.Of(record.Key));
        var seen = job.Decides || operation.RepairsAt(_site)
            ? await viewer.ReadAsync(record, viewer.AsOperator(record), note.Has(NoteMarks.Bulky), context.Closing)
            : null;
        if (seen?.Fields is { } now)
        {
            var (baseline, named) = (viewer.BaselineOf(record.Key, note), operation.RepairedFields());
            var renewals = from name in baseline.MovedIn(now)
                           let path = now.PathOf(name)
                           where named is null || named.Contains(name)
                               || now.All.Any(leaf => named.Contains(leaf.Name) && leaf.IsAmong(one => one == name))
                           select new Renewal(name, path, (baseline.Find(name)?.Marks ?? 0) & ~WatchMarks.Lacking);
            note = (note with { Fields = baseline.With(now, renewals).Fields })
                .Without(named is null ? NoteMarks.Unsure | NoteMarks.Leads : 0);
        }

        Store(record.Key, note, operation.AtUnixMs, seen?.Fields);
        Suspect(record.Key);
    }

    public void Suspect(ReplicantKey key, bool mayBeUnfinished = false) =>
        context.Events.Publish(new ReplicaSuspected(key) { MayBeUnfinished = mayBeUnfinished });

    // Only a PATCH is known to leave alone what it does not name. A value that is gone has no path, and is kept for its finding.
    private static ImmutableArray<WatchedField> ExactAfter(Result result, byte[] salt)
    {
        var (write, note) = (result.Write, result.Note);
        if (result.Outcome.Result.Status == 202 || write.After is not { State: ObservedState.Present, IsBulky: false, Fields: { } after })
            return [];

        var isPatch = write.Request.Method == "PATCH" && !note.Has(NoteMarks.AsWritten);
        return after.Exact.AfterWrite(note.Exact, salt, FieldSelection.ExactAsWritten(write), moved =>
            isPatch && (moved is null ? note.Finding is not null : !write.Written.Names(ExactValues.FieldOf(moved.Path))));
    }

    // Only a write of all the data ends earlier drift, so only that renews their baseline.
    private async Task CheckDataAsync(Result result, Baseline baseline, OperationEffect? effect)
    {
        if (!result.IsCreate && !WriteObserver.IsPutOfItem(result.Operation))
        {
            Presume(result, baseline);
            return;
        }

        baseline = baseline.OfData(result.After.Fields!);
        result.Note = result.Note with { Fields = baseline.Fields };
        if (effect is not null) await FollowAsync(result, baseline, effect);
        else if (result.Job.Decides) result.Take(RulesFor(result, baseline).TakeData());
    }

    private void Take(Result result, Baseline baseline)
    {
        var earlier = result.Write.Before;
        var (before, after) = (earlier?.Fields ?? ReplicaFields.None, result.After.Fields!);
        var drifted = result.IsCreate ? [] : baseline.MovedIn(before);

        // What has left an unsure baseline need not be drift. But a parent's renewal would take all its fields for right.
        if (result.Note.Has(NoteMarks.Unsure)) drifted.RemoveWhere(name => !after.IsParent(name));
        var (renewed, effect) = RulesFor(result, baseline).Take(before, drifted, IssuedIn(result));
        (result.Note, result.IsSuspect) = (result.Note with { Fields = renewed.Fields }, drifted.Count > 0);
        if (!result.IsSuspect && !result.IsCreate) result.IsSuspect = renewed.MovedIn(after).Count > 0;

        // Nothing else tells a following site whether it has executed such a PUT before a crash.
        var revision = result.Operation.Method == "PUT" && effect.RepeatsValues && earlier?.Reply.Response is { } read
            ? OwnRevision.NumberIn(result.Operation.ResourceProfile, read)
            : null;
        result.Take(revision is { } number ? effect.AtRevision(number) : effect);
    }

    private async Task FollowAsync(Result result, Baseline baseline, OperationEffect effect)
    {
        var followed = RulesFor(result, baseline).Follow(effect, result.IsCreate);
        foreach (var pauseMs in result.After.Read is null ? [0, .. PausesMs] : PausesMs)
        {
            if (followed.Differing.Count == 0) break;
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), context.Time, context.Closing);
            if (await observer.ObserveAgainAsync(result.Write) is not { } again) break;
            result.Outcome = result.Outcome with { Observed = again };
            followed = RulesFor(result, baseline).Follow(effect, result.IsCreate);
        }

        var hasMoved = !result.IsCreate && followed.Baseline.MovedIn(result.After.Fields!).Count > 0;
        result.Note = (result.Note with { Fields = followed.Baseline.Fields }).With(followed.IsUnsure ? NoteMarks.Unsure : 0);
        result.IsSuspect = hasMoved || followed.Differing.Count > 0
            || effect.Fields.Any(static field => field.Role == EffectRole.Uncompared);

        // An action names no fields, so its effect has only those that the deciding site watches. A crash may have left that one none.
        if (hasMoved && followed.Differing.Count == 0 && !result.IsOfItem) result.Note = result.Note.With(NoteMarks.MaybeActedOn);
        if (!result.IsSuspect && !result.IsOfItem) _actions.Confirm(result.Operation, effect);
        if (followed.Differing.Count > 0)
        {
            result.Note = result.Note with { Suspected = ReplicaFields.Display(followed.Differing) };
            Remark(result, EffectRemarks.Differs(result.Note.Suspected, result.Job.View.Decider));
        }
        else if ((followed.Own.Count > 0 || effect.Fields.Any(static field => field.Role == EffectRole.Issued))
            && followed.Own.Union(RulesFor(result, baseline).IssuedOtherwise(effect, IssuedIn(result))).ToList() is [_, ..] own)
        {
            var fields = ReplicaFields.Display(own);
            Remark(result, EffectRemarks.Own(fields, result.Job.View.Decider));
            if (_told.Find($"{WriteObserver.KindOf(result.Operation)} {fields}")) return;
            _told.Set($"{WriteObserver.KindOf(result.Operation)} {fields}", true);
            context.Events.Publish(new OwnValuesMade(result.Record.Key, fields));
        }
    }

    // No effect has come: from a copy, a snapshot, an agent of 0.2.0, or a deciding site that could not read.
    private void Presume(Result result, Baseline baseline)
    {
        var presumed = RulesFor(result, baseline).Presume(result.IsCreate, result.IsCopy ? WatchMarks.Guessed : WatchMarks.None);
        var hasMoved = !result.IsCreate && presumed.MovedIn(result.After.Fields!).Count > 0;
        result.Note = (result.Note with { Fields = presumed.Fields }).With(hasMoved ? NoteMarks.Unsure : 0);
        result.IsSuspect = hasMoved || groups.Find(result.Job.Group) is not { } group || context.AreAllChecking(group.RemainingSites);
    }

    private void Await(Result result, Baseline baseline)
    {
        result.Note = result.Note.With(NoteMarks.Bulky, result.After.IsBulky);
        if (result.After.IsBulky)
        {
            result.Note = result.Note with { Fields = [] };
            return;
        }

        var awaited = RulesFor(result, baseline).Await(result.IsCopy ? WatchMarks.Guessed : WatchMarks.None);
        var isDeferred = result.Outcome.Result.Status == 202 || result.After.State == ObservedState.Busy;
        result.Note = (result.Note with { Fields = awaited.Fields }).With(NoteMarks.Unsure)
            .With(NoteMarks.Leads, isDeferred && result.Job.Decides);
        result.IsSuspect = true;
    }

    // A crash has lost a renewal. The next one would hide that, and the lost operation's work would pass for drift.
    private void DoubtIfOutdated(Result result)
    {
        if (result is not { IsCreate: false, IsSuspect: true }) return;
        if (groups.Find(result.Job.Group)?.LastAppliedUnixMs(result.Record.Key, _site) > result.Note.ChangedUnixMs)
            result.Note = result.Note.With(NoteMarks.Unsure);
    }

    // No earlier write can have changed a new replica.
    private void NoteIfClean(Result result)
    {
        var note = result.Note;
        var isClean = result.IsCreate || (result is { IsSuspect: false, After.Fields: { } now } && note.HasBaseline
            && !note.Has(NoteMarks.Unsure) && viewer.BaselineOf(result.Record.Key, note).MovedIn(now).Count == 0);
        if (isClean) result.Note = note with { CleanAfter = result.LastWrite };
    }

    // A service that shows all writes may show one under another name, as Kubernetes does a Secret's stringData.
    private static bool HidesSecret(Result result) =>
        result.Write.Written.HasWriteOnly && result.Operation.ResourceProfile?.Traits.EchoesWrites != true;

    private void Conclude(Result result)
    {
        var (note, key, operation) = (result.Note, result.Record.Key, result.Operation);
        var isOfItem = result.IsOfItem;
        if (result.IsCreate) note = OfCreate(note, result);
        if (result.After.Fields is not null) note = note.With(NoteMarks.Bulky, result.After.IsBulky);
        if (result.After is { Fields: not null, IsBulky: false })
        {
            note = note.With(isOfItem && result.Write.HasOtherForm ? NoteMarks.OtherForm : 0)
                .With(HidesSecret(result) ? NoteMarks.WriteOnly : 0);
        }

        if (isOfItem) note = WithStored(note, result);

        // A service that takes a stranger's write hides nothing from one.
        var isOpen = viewer.IsAnonymous(operation) && result.After.Reply.Response is not { Status: 401 or 403 };
        note = note.With(NoteMarks.Open, isOpen && !note.Has(NoteMarks.NeedsCredential));
        if (result.IsCreate) notes.Begin(key, note with { ChangedUnixMs = operation.AtUnixMs });
        else Store(key, note, operation.AtUnixMs, result.After.Fields);

        // Where the agent may not read, only a user's read can end a finding.
        if (note is { Finding: not null, LacksEffect: false } && note.Has(NoteMarks.NeedsCredential) && !result.IsSuspect
            && result.After.Fields is { } fields && viewer.BaselineOf(key, note).MovedIn(fields).Count == 0)
        {
            notes.Edit(key, stored => stored with { Finding = stored.Finding?.Among(site => site != _site) });
        }

        if (result.IsSuspect || note.Finding is not null) Suspect(key, MayBeUnfinished(result));
    }

    private static bool MayBeUnfinished(Result result) => result.Outcome.Result.Status == 202 || result.After.State != ObservedState.Present
        || result.Note.Fields.Any(static field => field.Has(WatchMarks.Latest) && field.Has(WatchMarks.Lacking));

    private ReplicaNote OfCreate(ReplicaNote note, Result create) => note.With(create.IsCopy ? NoteMarks.Guessed : NoteMarks.Written)
        .With(NoteMarks.NamedByPost, ReplicaCopier.ChoosesId(create.Operation, create.Write.Body, create.Record.LocalIds[_site]));

    private static ReplicaNote WithStored(ReplicaNote note, Result put)
    {
        if (put.Operation.Method != "PUT") return note.Without(NoteMarks.AsWritten);
        var read = put.After.Reply.Response;
        return note.With(NoteMarks.AsWritten, put.Write.IsStoredAsSent)
            .With(NoteMarks.WithHeaders, read is not null && HeaderLines.Where(put.Operation.Headers.Span, IsStored).Length > 0);

        // Clients send "private" and "no-cache" by themselves. No read shows tags or an access control list.
        bool IsStored(string name) => Array.Exists(UnshownHeaders, end => name.EndsWith(end, StringComparison.OrdinalIgnoreCase))
            ? put.Operation.Header(name) != "private"
            : (name.Contains("-meta-", StringComparison.OrdinalIgnoreCase)
                    || StoredHeaders.Contains(name, StringComparer.OrdinalIgnoreCase))
                && put.Operation.Header(name) is not "no-cache" and var value && read!.Header(name) == value;
    }

    private EffectRules RulesFor(Result result, Baseline baseline) =>
        new(baseline, result.After.Fields ?? ReplicaFields.None, result.Write.Written, result.Operation.Id)
        {
            IsUnverified = result.Job.GivenUp.Count > 0,
            IsOfItem = result.IsOfItem,
            UsuallyAltered = result.IsOfItem ? default : _actions.AlteredBy(result.Operation),
        };

    // What a read shows otherwise belongs to the response, and not to the resource.
    private static IEnumerable<Leaf> IssuedIn(Result result)
    {
        if (result is not { IsCreate: true, IsCopy: false, Write.Response: { All.Count: > 0 } response }) return [];
        var isSame = response == result.After.Fields && !result.Write.Written.HasOtherForm;
        var written = isSame ? result.Write.Written : new(result.Write.Sent, default, response);
        return FieldSelection.IssuedIn(result.Operation.ResourceProfile!, response, written)
            .Where(leaf => result.After.Fields![leaf.Path] is not { } read || read.Content == leaf.Content);
    }

    private static void Remark(Result result, string remark)
    {
        var recorded = result.Outcome.Result;
        result.Outcome = result.Outcome with
        {
            Result = recorded with { Excerpt = Excerpts.Of($"{remark}. {recorded.Excerpt}".TrimEnd(' ', '.')) },
        };
    }

    // A verdict may have changed the finding since the note was read. What a client has touched stays so while it shows: else this site
    // would be called wrong, and a repair would undo that client's change.
    private void Store(ReplicantKey key, ReplicaNote note, long atUnixMs, ReplicaFields? now) => notes.Edit(key, stored =>
    {
        const NoteMarks OfClient = NoteMarks.Touched | NoteMarks.MaybeTouched;
        var shows = stored.IsOfClient && (now is null || viewer.BaselineOf(key, note).MovedIn(now).Count > 0);
        return note.Without(NoteMarks.Ended | OfClient).With(shows ? stored.Marks & OfClient : 0) with
        {
            Finding = stored.Finding,
            ChangedUnixMs = Math.Max(stored.ChangedUnixMs, atUnixMs),
            CleanAfter = Math.Max(stored.CleanAfter, note.CleanAfter),
        };
    });
}

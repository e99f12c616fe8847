using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>
/// Observes what each operation has done to this site's replica, under every operator. The deciding site takes the effect, and a following
/// site compares its own result with that. Both renew their baselines.
/// </summary>
/// <remarks>
/// A read that fails never fails the operation: the baseline is then unsure, and a verdict follows.
/// A response replaces the read after it once a read has shown the same fields for that kind of request (<c>ResultReader</c>). After a 202,
/// the baseline is unsure until a verdict.
/// </remarks>
internal sealed class EffectCheck(
    ReplicationContext context, GroupRegistry groups, ReplicaNotes notes, LocalInstance instance, RequestBuilder requests,
    ReplicaViewer viewer, ReplicaActivity activity, RunningCreates creates, BroadWrites writes, WriteReach reach) : IEffectCheck
{
    /// <summary>Most kinds of resources whose own values the log has told of.</summary>
    private const int ToldKindsMax = 256;

    // A service may show a change a moment after it has accepted it.
    private static readonly int[] PausesMs = [30, 120];

    private static readonly string[] StoredHeaders =
        ["Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"];
    private static readonly string[] UnshownHeaders = ["-tagging", "-acl"];

    private readonly string _site = context.Site;
    private readonly ExecutedWrites _executed = new(context.Site, writes, reach);
    private readonly ResultReader _results = new(context, instance, viewer);
    private readonly DeletionCheck _deletions = new(context, instance, viewer);
    private readonly ExpiringMap<string, bool> _told = new(ToldKindsMax, TimeSpan.MaxValue, context.Time);

    /// <summary>One executed create or change, with what is known of its replica.</summary>
    private sealed class Result(ExecutionJob job, ExecutionOutcome outcome, ReplicantRecord record, ReplicaNote note)
    {
        public ExecutionJob Job => job;

        public ReplicantRecord Record => record;

        public DecodedOperation Operation => job.Operation;

        public bool IsCreate => job.Operation.Kind == OperationKind.Create;

        public bool IsCopy => job.View.Makes != job.View.Id;

        public ExecutionOutcome Outcome { get; set; } = outcome;

        public ReplicaNote Note { get; set; } = note;

        public ReadOnlyMemory<byte> Body { get; set; }

        public List<Field>? Sent { get; set; }

        public ReplicaFields? Response { get; set; }

        public WatchedRead After { get; set; } = new(ObservedState.Unknown);

        public WrittenFields Written { get; set; } = null!;

        public bool IsSuspect { get; set; }

        /// <summary>The number of the last broad write before the operation.</summary>
        public long LastWrite { get; init; }

        public bool HasOtherForm => Written.HasOtherForm || Operation.ResourceProfile!.IsReadOnlyForm;

        public void Take(OperationEffect effect) => Outcome = Outcome with { Result = Outcome.Result with { Effect = effect.Encode() } };

        public void See(WatchedRead after)
        {
            After = after;
            Written = new(Sent, Body, after.Fields ?? ReplicaFields.None);
            if (Operation.Method is "PUT" or "PATCH") Written.NameByPath(RequestForm.BelowOf(Operation.Profile, Operation));
        }
    }

    /// <inheritdoc/>
    public IDisposable Changing(ReplicantKey key) => activity.Change(key);

    /// <inheritdoc/>
    public Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run) =>
        _executed.RunAsync(attempt, admitted => RunCheckedAsync(admitted, run));

    private async Task<AttemptResult> RunCheckedAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        var isAlone = job.View.Sites.Length < 2 && operation.Operator != Operation.OfFleet;
        if (operation.ResourceProfile is not { HasNoItems: false, Upload: null } || isAlone) return await run(attempt);
        using var change = activity.Change(job.View.Key);
        using var create = operation.Kind == OperationKind.Create ? creates.Begin(operation) : null;
        var lastWrite = writes.LastIn(job.View.Key.Service);
        var before = await ReadBeforeAsync(attempt);
        var result = await run(
            ReferenceEquals(job.Before, before?.Read) ? attempt : attempt with { Job = job with { Before = before?.Read } });
        create?.Note(result, attempt.Retry);
        if (result.Outcome is not { Kind: OutcomeKind.Done } done)
        {
            if (result.Outcome is { Kind: OutcomeKind.Absent, Result.Status: ServiceResult.NoReplica }) Suspect(job.View.Key);
            return result;
        }

        NoteParent(operation);
        if (ReplicaOf(job, done) is not { } record) return result;
        create?.Record = record;
        if (operation.Kind == OperationKind.Delete)
        {
            creates.NoteDeleted(record);
            return await _deletions.CheckAsync(attempt, record, done);
        }

        if (!operation.IsRepair()) return new(await CheckAsync(job, done, record, before, lastWrite));
        await RenewRepairedAsync(job, record);
        return result;
    }

    /// <inheritdoc/>
    public async Task<BroadWrites.Repair?> BeginRepairAsync(ReplicantRecord record, DecodedOperation reader)
    {
        var repair = writes.BeginRepair(record.Key);
        return repair.Cause.Length > 0 && await IsAsItsBaselineAsync(record, reader) ? null : repair;
    }

    /// <inheritdoc/>
    public bool FollowsBroadWrite(ReplicantKey key) => writes.CauseOf(key).Length > 0;

    /// <inheritdoc/>
    public async Task<bool> MayResetFieldAsync(ReplicantRecord record, MergedRequest request)
    {
        var note = notes.Of(record.Key);
        var seen = await _results.ObserveAsync(record, request.Operation, note.Has(NoteMarks.Bulky), context.Closing);
        return seen.Fields is not { } now
            || RepeatedFields.MayReset(request, now, note.HasBaseline ? viewer.BaselineOf(record.Key, note) : null);
    }

    private async Task<bool> IsAsItsBaselineAsync(ReplicantRecord record, DecodedOperation reader)
    {
        var note = notes.Of(record.Key);
        return note.HasBaseline
            && (await _results.ObserveAsync(record, reader, note.Has(NoteMarks.Bulky), context.Closing)).Fields is { } now
            && viewer.BaselineOf(record.Key, note).MovedIn(now).Count == 0;
    }

    /// <inheritdoc/>
    public bool? ShowsChange(ExecutionJob job, BufferedResponse read)
    {
        if (job is not { Replicant: { } record, Operation.ResourceProfile: not null }) return null;
        if (viewer.FieldsIn(record, job.Operation, read) is not { } now) return null;

        // The fields of a part with a read of its own are absent from the item's read.
        var showsRemovals = !DocumentShape.Of(job.Operation.ResourceProfile).NeedsOwnReads;
        return !job.Decides && OperationEffect.Decode(job.Effect) is { } effect
            ? effect.IsShownIn(now, job.Operation.Id, showsRemovals)
            : HasLeftBaseline(job, now, showsRemovals) ? true : null;
    }

    // A baseline that a crash has set back would show an earlier change. A field that the request does not name may change by itself.
    private bool HasLeftBaseline(ExecutionJob job, ReplicaFields now, bool showsRemovals)
    {
        var (key, change) = (job.View.Key, job.Operation);
        var note = notes.Of(key);
        if (note.Has(NoteMarks.Unsure) || note.LacksEffect || groups.Find(job.Group)?.LastAppliedUnixMs(key, _site) > note.ChangedUnixMs)
            return false;
        var written = new WrittenFields(FieldSelection.SentIn(change.ResourceProfile!, change, change.Body), default, now);
        var baseline = viewer.BaselineOf(key, note);
        return instance.Contents.OwnFields?.HasAny(key) != true
            && (baseline.MovedIn(now).Any(name => now.PathOf(name) is { } path ? written.IsAsWritten(path) : showsRemovals)
                || (note.Has(NoteMarks.Written) && OnlyAdds(written, baseline, now)));
    }

    // The replica has a field that no user had written, and none of a user's that the request omits.
    private static bool OnlyAdds(WrittenFields written, Baseline baseline, ReplicaFields now) =>
        written.Paths.Any(path => now[path] is { LooksOwn: false } leaf && baseline.Find(leaf.Name) is null)
        && baseline.Fields.All(field => now.PathOf(field.Name) is not { } path || written.Names(path));

    /// <inheritdoc/>
    public async Task NoteWrittenAsync(ReplicantRecord record, DecodedOperation writer, IReadOnlyCollection<Field> values, long atUnixMs)
    {
        var note = notes.Of(record.Key);
        var seen = await _results.ObserveAsync(record, writer, note.Has(NoteMarks.Bulky), context.Closing);
        var (baseline, after) = (viewer.BaselineOf(record.Key, note), seen.Fields ?? ReplicaFields.None);
        var renewals = from value in values
                       where value is { IsWriteOnly: false, IsOpaque: false }
                           && (value.Content is null || after[FieldSelection.PathOf(value)] is not null)
                       let renewal = baseline.Covering(FieldSelection.PathOf(value), WatchMarks.Latest)
                       let isUsers = value is { IsDerived: false, IsQuiet: false } && after[renewal.Path!] is not { LooksOwn: true }
                       where isUsers || after.AreAllUsers || baseline.Find(renewal.Name) is not null
                       select renewal with { Marks = renewal.Marks | ((baseline.Find(renewal.Name)?.Marks ?? 0) & WatchMarks.Unshared) };
        if (seen.Fields is not null) baseline = seen.IsBulky ? baseline.OfData(after) : baseline.WithoutLatest().With(after, renewals);
        var isUnsure = seen.Fields is null ? !seen.IsBulky : baseline.MovedIn(after).Count > 0;
        Store(record.Key, (note with { Fields = baseline.Fields }).With(isUnsure ? NoteMarks.Unsure : 0), atUnixMs, seen.Fields);
        if (isUnsure || note.Finding is not null) Suspect(record.Key);
    }

    // All sites execute such an action, so only a comparison can tell its work from drift.
    private void NoteParent(DecodedOperation operation)
    {
        if (!operation.ResourceProfile!.Collection.IsConvention) return;
        var item = FieldPointer.Parent(operation.Replicant.Collection.TrimEnd('/'));
        var parent = new ReplicantKey(operation.Replicant.Service, FieldPointer.Parent(item), FieldPointer.LastSegment(item));
        if (parent.Collection.Length > 0) notes.Edit(parent, static note => note.With(NoteMarks.MaybeActedOn));
    }

    // Without this read, drift would pass for the work of the change. After a first attempt the replica may have the change already.
    private async Task<WatchedRead?> ReadBeforeAsync(Attempt attempt)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        if (job is not { Decides: true, Operation.Kind: OperationKind.Update, Replicant: { IsTerminating: false } record }
            || !record.LocalIds.ContainsKey(_site) || attempt.Retry.MayBeExecuted || operation.IsRepair() || operation.IsDoneAt(_site)
            || IsBulky(operation, notes.Of(record)))
        {
            return null;
        }

        return job.Before is { } read && read.Key == record.Key
            ? viewer.Parse(record, read)
            : await _results.ObserveAsync(record, operation, isBulky: false, attempt.Cancellation);
    }

    // Data that are put at the item's own path make it bulky, and anything else that is put there ends that.
    private static bool IsBulky(DecodedOperation operation, ReplicaNote note) => operation.ResourceProfile!.IsVerbatim
        || (IsPutOfItem(operation)
            ? !operation.BodyHash.IsEmpty && (!operation.IsJson() || operation.BodySize > Bounds.OperationResponseSizeMax)
            : note.Has(NoteMarks.Bulky));

    private static bool IsPutOfItem(DecodedOperation operation) =>
        operation.Method == "PUT" && RequestForm.BelowOf(operation.Profile, operation).Length == 0;

    // The replicant with the replica that the operation has left here; null for none.
    private ReplicantRecord? ReplicaOf(ExecutionJob job, ExecutionOutcome done)
    {
        var (operation, localId) = (job.Operation, done.Result.LocalId);
        if (operation.Kind != OperationKind.Create)
        {
            if (job.Replicant is not { IsTerminating: false } record || !record.LocalIds.ContainsKey(_site)) return null;
            if (record.IsUnconfirmedAt(_site)) return null;
            if (done.Result.Identity is { Length: > 0 } set) record = record with { Identities = record.Identities.SetItem(_site, set) };
            return localId.Length == 0 || localId == record.LocalIds[_site]
                ? record
                : record with { LocalIds = record.LocalIds.SetItem(_site, localId), Identities = record.Identities.Remove(_site) };
        }

        var view = done.MetaId.Length > 0 ? job.View with { Key = job.View.Key with { MetaId = done.MetaId } } : job.View;
        return localId.Length == 0 || view.MayBeAction || Containers.IsMarked(done.Result.Identity)
            || done.Result.Identity == ServiceResult.OfOtherTenant
            ? null
            : AdoptedRecord.Of(operation, job.Group, null, _site, localId) with
            {
                Key = view.Key,
                Shares = job.Replicant?.Shares is { Length: > 0 } shares ? shares : view.Shares,
            };
    }

    private async Task<ExecutionOutcome> CheckAsync(
        ExecutionJob job, ExecutionOutcome done, ReplicantRecord record, WatchedRead? before, long lastWrite)
    {
        var operation = job.Operation;
        var result = new Result(job, done, record, operation.Kind == OperationKind.Create ? ReplicaNote.Empty : notes.Of(record.Key))
        {
            LastWrite = lastWrite,
        };
        var (baseline, isBulky) = (viewer.BaselineOf(record.Key, result.Note), IsBulky(operation, result.Note));
        await ParseAsync(result);
        var effect = job.Decides ? null : OperationEffect.Decode(job.Effect);
        if (_results.Echoes(record, operation) && result.Response is { } shown && IsComplete(shown, baseline))
            result.See(new(ObservedState.Present) { Fields = shown });
        else if (done.Result.Status == 202 && result is { IsCreate: true, Sent: null or [] })
            result.See(new(ObservedState.Unknown));
        else
            result.See(await _results.ReadAsync(record, operation, result.Response, isBulky));

        if (result is { IsCopy: true, IsCreate: true, Written.HasOtherForm: true, Outcome.IsAdopted: false })
            return await _deletions.TakeBackAsync(job, record);

        if (done.Result.Status == 202 || result.After is not { State: ObservedState.Present, Fields: not null }) Await(result, baseline);
        else if (result.After.IsBulky) await CheckDataAsync(result, baseline, effect);
        else if (job.Decides && (result.IsCreate || before?.Fields is not null))
            Take(result, baseline, before);
        else if (effect is not null) await FollowAsync(result, baseline, effect);
        else Presume(result, baseline);
        DoubtIfOutdated(result);
        NoteIfClean(result);
        Conclude(result);
        return result.Outcome with { After = result.After.Read };
    }

    // Only a write of all the data ends earlier drift, so only that renews their baseline.
    private async Task CheckDataAsync(Result result, Baseline baseline, OperationEffect? effect)
    {
        if (!result.IsCreate && !IsPutOfItem(result.Operation))
        {
            Presume(result, baseline);
            return;
        }

        baseline = baseline.OfData(result.After.Fields!);
        result.Note = result.Note with { Fields = baseline.Fields };
        if (effect is not null) await FollowAsync(result, baseline, effect);
        else if (result.Job.Decides) result.Take(RulesFor(result, baseline).TakeData());
    }

    private async Task ParseAsync(Result result)
    {
        var (job, operation) = (result.Job, result.Operation);
        result.Body = operation.Body;
        if (operation is { BodyHash.IsEmpty: false, BodySize: <= Bounds.OperationResponseSizeMax } && operation.IsJson())
        {
            var loading = requests.LoadBodyAsync(job, context.Closing);
            await loading.IgnoringErrors();
            if (loading.IsCompletedSuccessfully) await DocumentShare.CoverAsync(result.Body = await loading);
        }

        result.Sent = FieldSelection.SentIn(operation.ResourceProfile!, operation, result.Body);
        result.Response = viewer.FieldsIn(result.Record, operation, result.Outcome.Response);
    }

    // A response that lacks watched fields may only say that the change was declined.
    private static bool IsComplete(ReplicaFields response, Baseline baseline) => response.AreAllUsers
        || (response.All.Count > 0 && baseline.Fields.All(field => field.Value == 0 || response.PathOf(field.Name) is not null));

    private static void Take(Result result, Baseline baseline, WatchedRead? earlier)
    {
        var (before, after) = (earlier?.Fields ?? ReplicaFields.None, result.After.Fields!);
        var drifted = result.IsCreate || result.Note.Has(NoteMarks.Unsure) ? [] : baseline.MovedIn(before);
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
            if (await _results.ReadAsync(result.Record, result.Operation, result.Response, result.After.IsBulky) is not
                { State: ObservedState.Present, Fields: not null } again) break;
            result.See(again);
            followed = RulesFor(result, baseline).Follow(effect, result.IsCreate);
        }

        var hasMoved = !result.IsCreate && followed.Baseline.MovedIn(result.After.Fields!).Count > 0;
        result.Note = result.Note with { Fields = followed.Baseline.Fields };
        result.IsSuspect = hasMoved || followed.Differing.Count > 0
            || effect.Fields.Any(static field => field.Role == EffectRole.Uncompared);

        // An action names no fields, so its effect has only those that the deciding site watches. A crash may have left that one none.
        if (hasMoved && followed.Differing.Count == 0 && RequestForm.BelowOf(result.Operation.Profile, result.Operation).Length > 0)
            result.Note = result.Note.With(NoteMarks.MaybeActedOn);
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
            if (_told.Find($"{ResultReader.KindOf(result.Operation)} {fields}")) return;
            _told.Set($"{ResultReader.KindOf(result.Operation)} {fields}", true);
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

    private static void Await(Result result, Baseline baseline)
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

    private void Conclude(Result result)
    {
        var (note, key, operation) = (result.Note, result.Record.Key, result.Operation);
        var isOfItem = RequestForm.BelowOf(operation.Profile, operation).Length == 0;
        if (result.IsCreate) note = OfCreate(note, result);
        if (result.After.Fields is not null) note = note.With(NoteMarks.Bulky, result.After.IsBulky);
        if (result.After is { Fields: not null, IsBulky: false })
        {
            note = note.With(isOfItem && result.HasOtherForm ? NoteMarks.OtherForm : 0)
                .With(result.Written.HasWriteOnly ? NoteMarks.WriteOnly : 0);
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
        .With(NoteMarks.NamedByPost, ReplicaCopier.ChoosesId(create.Operation, create.Body, create.Record.LocalIds[_site]));

    // Only an object store shows a document's bytes with an entity tag. A service that parses JSON may show the same bytes by chance.
    private static ReplicaNote WithStored(ReplicaNote note, Result put)
    {
        if (put.Operation.Method != "PUT") return note.Without(NoteMarks.AsWritten);
        var read = put.After.Reply.Response;
        var isAsWritten = read is { Body.IsEmpty: false } && put.Sent is not null && read.Header("ETag") is [not 'W', ..]
            && read.Body.Span.SequenceEqual(put.Body.Span);
        return note.With(NoteMarks.AsWritten, isAsWritten)
            .With(NoteMarks.WithHeaders, read is not null && HeaderLines.Where(put.Operation.Headers.Span, IsStored).Length > 0);

        // Clients send "private" and "no-cache" by themselves. No read shows tags or an access control list.
        bool IsStored(string name) => Array.Exists(UnshownHeaders, end => name.EndsWith(end, StringComparison.OrdinalIgnoreCase))
            ? put.Operation.Header(name) != "private"
            : (name.Contains("-meta-", StringComparison.OrdinalIgnoreCase)
                    || StoredHeaders.Contains(name, StringComparer.OrdinalIgnoreCase))
                && put.Operation.Header(name) is not "no-cache" and var value && read!.Header(name) == value;
    }

    // A repair gives its sites the state of its source. One that names its fields leaves the others as they are.
    private async Task RenewRepairedAsync(ExecutionJob job, ReplicantRecord record)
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

    private static EffectRules RulesFor(Result result, Baseline baseline) =>
        new(baseline, result.After.Fields ?? ReplicaFields.None, result.Written, result.Operation.Id)
        {
            IsUnverified = result.Job.GivenUp.Count > 0,
        };

    // What a read shows otherwise belongs to the response, and not to the resource.
    private static IEnumerable<Leaf> IssuedIn(Result result)
    {
        if (result is not { IsCreate: true, IsCopy: false, Response: { All.Count: > 0 } response }) return [];
        var isSame = response == result.After.Fields && !result.Written.HasOtherForm;
        var written = isSame ? result.Written : new(result.Sent, default, response);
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

    private void Suspect(ReplicantKey key, bool mayBeUnfinished = false) =>
        context.Events.Publish(new ReplicaSuspected(key) { MayBeUnfinished = mayBeUnfinished });
}

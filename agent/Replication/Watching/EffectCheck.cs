using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>
/// Observes what each operation has done to this site's replica, under every operator. The deciding site takes the effect, and a following
/// site compares its own result with that. Both renew their baselines.
/// </summary>
/// <remarks>A read that fails never fails the operation: the baseline is then unsure, and a verdict follows.</remarks>
internal sealed class EffectCheck(
    ReplicationContext context, GroupRegistry groups, ReplicaNotes notes, LocalInstance instance, WriteObserver observer,
    ReplicaViewer viewer, ReplicaActivity activity, RunningCreates creates, BroadWrites writes, WriteReach reach) : IEffectCheck
{
    private readonly string _site = context.Site;
    private readonly ExecutedWrites _executed = new(context.Site, writes, reach);
    private readonly DeletionCheck _deletions = new(context, instance, viewer);
    private readonly BaselineUpdates _baselines = new(context, groups, notes, viewer, observer);

    /// <inheritdoc/>
    public IDisposable Changing(ReplicantKey key) => activity.Change(key);

    /// <inheritdoc/>
    public Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run) =>
        _executed.RunAsync(attempt, admitted => RunCheckedAsync(admitted, run));

    private async Task<AttemptResult> RunCheckedAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        if (!IsObserved(job)) return await run(attempt);
        using var change = activity.Change(job.View.Key);
        using var create = operation.Kind == OperationKind.Create ? creates.Begin(operation) : null;
        var lastWrite = writes.LastIn(job.View.Key.Service);
        var before = await observer.ReadBeforeAsync(attempt);
        var result = await run(
            ReferenceEquals(job.Before, before?.Read) ? attempt : attempt with { Job = job with { Before = before?.Read } });
        create?.Note(result, attempt.Retry);
        if (result.Outcome is not { Kind: OutcomeKind.Done } done)
        {
            if (result.Outcome is { Kind: OutcomeKind.Absent, Result.Status: ServiceResult.NoReplica }) _baselines.Suspect(job.View.Key);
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

        if (!operation.IsRepair()) return new(await ObserveAsync(job, done, record, before, lastWrite));
        await _baselines.RenewRepairedAsync(job, record);
        return result;
    }

    private async Task<ExecutionOutcome> ObserveAsync(
        ExecutionJob job, ExecutionOutcome done, ReplicantRecord record, WatchedRead? before, long lastWrite)
    {
        var write = await observer.ObserveAsync(job, record, before, done.Result.Status, done.Response);
        if (IsAlone(job)) return done with { Observed = write };

        var isCopy = job.Operation.Kind == OperationKind.Create && job.View.Makes != job.View.Id;
        return isCopy && write.Written.HasOtherForm && !done.IsAdopted
            ? await _deletions.TakeBackAsync(job, record)
            : await _baselines.RenewAsync(job, done with { Observed = write }, lastWrite);
    }

    // Such a replica has no baseline.
    private static bool IsAlone(ExecutionJob job) => job.View.Sites.Length < 2 && job.Operation.Operator != Operation.OfFleet;

    private static bool IsObserved(ExecutionJob job) => job.Operation.ResourceProfile is { HasNoItems: false, Upload: null }
        && (!IsAlone(job) || (job.RecordsChange && job.Operation.Kind != OperationKind.Delete && !job.Operation.IsRepair()));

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
        var seen = await observer.ReadAsync(record, request.Operation, note.Has(NoteMarks.Bulky), context.Closing);
        return seen.Fields is not { } now
            || RepeatedFields.MayReset(request, now, note.HasBaseline ? viewer.BaselineOf(record.Key, note) : null);
    }

    private async Task<bool> IsAsItsBaselineAsync(ReplicantRecord record, DecodedOperation reader)
    {
        var note = notes.Of(record.Key);
        return note.HasBaseline
            && (await observer.ReadAsync(record, reader, note.Has(NoteMarks.Bulky), context.Closing)).Fields is { } now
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
    public Task NoteWrittenAsync(
        ReplicantRecord record, DecodedOperation writer, ContentRead? before, IReadOnlyCollection<Field> values, long atUnixMs) =>
        _baselines.RenewWrittenAsync(record, writer, before, values, atUnixMs);

    // All sites execute such an action, so only a comparison can tell its work from drift.
    private void NoteParent(DecodedOperation operation)
    {
        if (!operation.ResourceProfile!.Collection.IsConvention) return;
        var item = FieldPointer.Parent(operation.Replicant.Collection.TrimEnd('/'));
        var parent = new ReplicantKey(operation.Replicant.Service, FieldPointer.Parent(item), FieldPointer.LastSegment(item));
        if (parent.Collection.Length > 0) notes.Edit(parent, static note => note.With(NoteMarks.MaybeActedOn));
    }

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
}

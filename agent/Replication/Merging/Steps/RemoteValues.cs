using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Differences;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>
/// Gives the replica another site's values. A replica that holds just what the change's own did gets the request as it came. Any other gets
/// only the winning values, in a request that is fitted to it.
/// </summary>
/// <remarks>
/// Each method returns whether the step is over, and throws <see cref="IOException"/> to say why it waits.
/// Kubernetes' <c>ownerReferences</c> do not merge, so a change of them reaches only sites that get the request as it came. After
/// client-side applies at two sites, the later manifest counts as the last applied. No apply then prunes a field that only the earlier
/// one added.
/// </remarks>
internal sealed class RemoteValues(StepParts parts)
{
    /// <summary>How long a site sends another site's request as it came, before it fits one to its replica.</summary>
    private const int MergeRepeatMaxMs = 2_000;

    /// <summary>Most values of a refused reassertion that a site tries one by one.</summary>
    private const int SinglyWrittenMax = 16;

    private readonly RecordStore _store = parts.Store;
    private readonly string _site = parts.Site;

    public async Task<bool> WriteIfFitAsync(ChangeAttempt attempt) =>
        await WhyUnfitAsync(attempt) is { } reason ? attempt.Fail(409, reason) : await WriteAsync(attempt);

    // The values within an element would make it of them alone. A concurrent change may have removed it, which the merge settles.
    private async Task<string?> WhyUnfitAsync(ChangeAttempt attempt)
    {
        if (attempt is not { Change.Kind: ChangeKind.Values, Replica: not null, Request: { } request }) return null;
        var elements = request.EditedElements().FindAll(element => !IsChangedConcurrently(attempt, element));
        if (elements.Count == 0) return null;

        var read = await parts.Documents.ReadAsync(attempt.Replicant!, request);
        return !read.IsGoneOrUnauthorized && read.Final().Document is { } replica ? PatchFitter.WhyUnfit(replica, elements) : null;
    }

    private bool IsChangedConcurrently(ChangeAttempt attempt, string element) => attempt.IsConcurrent && _store.Read(() =>
        attempt.Slot.Record.Changes.Any(other => other.Dot != attempt.Change.Dot && !attempt.Change.Basis.Covers(other.Dot)
            && other.Values.Any(value => FieldPointer.Overlap(value.Path, element))));

    private async Task<bool> WriteAsync(ChangeAttempt attempt)
    {
        var (slot, change, retry, request) = (attempt.Slot, attempt.Change, attempt.Retry, attempt.Request!);

        // As at its own site, a change of a replica that is being deleted runs once: it may be the one that lets the deletion end.
        if (attempt is { IsTerminating: true, IsOfReplica: true, MayRevive: false, Retry.MayBeExecuted: false }
            && change.Kind == ChangeKind.Values)
        {
            await attempt.SendAsync(request, static job => job with { IsVerifiedByRead = true });
        }

        if (attempt.Replica is not { Replicant.IsTerminating: false } replica) return attempt.Pass();
        if (!attempt.IsOfReplica && !_store.Read(() => change.Creates.Any(slot.Record.IsLive))) return attempt.Pass();

        // Only the user's own request shows the right to tie. It may overwrite newer values, which a rebase then brings back.
        if (replica.Replicant.IsProvisionalAt(_site))
        {
            var deviation = attempt.IsConcurrent ? Deviation.Stale : Deviation.None;
            return attempt.End(await attempt.SendAsync(request), edit => edit.Mark(deviation));
        }

        if (!_store.Read(() => _store.Durable.Covers(change.Dot))) await _store.SyncAsync();

        // A request below the item cannot be fitted. Nor can data, or a replica that is read in another form than it is written.
        var hasOtherForm = change.Kind == ChangeKind.Values && parts.Shared.Index.Notes.Of(slot.Key).Has(NoteMarks.OtherForm);
        var isOpaque = hasOtherForm || change.Values.Any(static value => value.IsOpaque);
        var isWhole = isOpaque || (change.Kind == ChangeKind.Values && !change.Values.Any(static value => FieldPointer.IsPart(value.Path))
            && RequestForm.BelowOf(parts.Context.ProfileOf(slot.Key), request).Length > 0);
        var mayRepeat = !retry.MayBeExecuted || isOpaque || (isWhole && request.RetrySafety == RetrySafety.Idempotent);
        var isInStep = await MayRepeatAsItCameAsync(attempt, isWhole);
        var isSent = false;
        if (retry.Accepted is not null || isInStep || (isWhole && mayRepeat && Plan([change]).Values.Count > 0))
        {
            var outcome = await attempt.SendAsync(request, job => job with { IsVerifiedByRead = !isOpaque });
            isSent = outcome is { Kind: OutcomeKind.Done };
            if (isOpaque && isSent && !attempt.IsInStep)
                return attempt.End(outcome, edit => RepeatNewer(Merged(attempt, edit), change, hasOtherForm ? "" : change.Values[0].Path));
            if (outcome is null or { Kind: OutcomeKind.Absent } || isOpaque || (isSent && attempt.IsInStep)) return attempt.End(outcome);
            if (ResponseRemarks.IsAny(outcome.Result)) return attempt.End(outcome);

            retry.MayBeExecuted = true;
            if (isWhole && outcome.Response is { } refusal && !isSent)
                return await JudgeAsync(attempt, new(refusal), Plan([change]).Values);
        }

        // Changes that were refused one by one may be valid together.
        var batch = _store.Read(() => slot.Record.ProgressOf(_site).Unapplied
            .Where(other => attempt.Unapplied is not null && other.Kind == UnappliedState.Deferred && other.Change != change.Dot)
            .Select(other => slot.Record.Find(other.Change)).OfType<Change>()
            .Where(other =>
                other is { Kind: ChangeKind.Values, Request: not null, Values: not [{ IsOpaque: true }] }
                && parts.Instance.Client.IsSameUser(request, other.Request))
            .Prepend(change).ToList());
        if (batch.Count > 1 && await FitAsync(attempt, request, read => Plan(batch, held: read)) is { IsDone: true })
            return attempt.Pass(edit => batch.ForEach(one => Merged(attempt, edit).Pass(one)));

        var write = Plan([change], isSent);
        if (write.Values.Count == 0) return attempt.Pass(edit => Merged(attempt, edit));

        return await WriteWinnersAsync(attempt, read => Plan([change], isSent, read), write);

        ValueWrite Plan(List<Change> changes, bool restoresWinners = false, Document? held = null) =>
            _store.Read(() => WritePlans.OfChanges(slot.Record, _site, changes, restoresWinners, IsHidden(replica.Replicant, held)));
    }

    // Two sites that each refuse the other's values as a whole may agree only on some of each. So a site takes what it can of a
    // reassertion, which is no user's request, before it answers. Its answer has all the fields, so that a failure elsewhere becomes void.
    private async Task<bool> WriteWinnersAsync(ChangeAttempt attempt, Func<Document, ValueWrite> plan, ValueWrite write)
    {
        var result = await FitAsync(attempt, attempt.Request!, read => write = plan(read));
        var (all, left) = (write.Values, write.Values.ToList());
        if (attempt.Change.Kind != ChangeKind.Reassertion || !IsInvalid(result?.Refusal) || left.Count is < 2 or > SinglyWrittenMax
            || !left.TrueForAll(static value => value.Kind == FieldKind.Leaf))
        {
            return await JudgeAsync(attempt, result, all);
        }

        foreach (var value in all)
        {
            if (await FitAsync(attempt, attempt.Request!, read => Only(value, plan(read))) is { IsDone: true }) left.Remove(value);
        }

        return await JudgeAsync(attempt, left.Count == 0 ? new() : result, all);

        ValueWrite Only(Field value, ValueWrite whole) =>
            WritePlans.Without(attempt.Slot.Record, _site, whole, whole.Values.FindAll(other => other != value), attempt.Change.Manager);
    }

    private static bool IsInvalid(BufferedResponse? refusal) => refusal is { Status: 400 or 409 or 422 };

    // A request may repeat fields that its user has not changed, and would undo a client's write by a filter at this site.
    private async ValueTask<bool> MayRepeatAsItCameAsync(ChangeAttempt attempt, bool isWhole)
    {
        if (!attempt.IsInStep || attempt.Age.TotalMilliseconds >= MergeRepeatMaxMs || attempt.Retry.MayBeExecuted) return false;
        if (isWhole || attempt.Request is not { } request || parts.Shared.Executor.Effects is not { } effects) return true;
        return !effects.FollowsBroadWrite(attempt.Slot.Key)
            || !await effects.MayResetFieldAsync(attempt.Replicant!, WithRecord(request, attempt.Slot));
    }

    private MergedRequest WithRecord(Operation request, RecordSlot slot)
    {
        var admitted = parts.Documents.Admit(request, slot.Key);
        return _store.Read(() =>
        {
            var (changes, passed) = (slot.Record.Changes, slot.Record.ProgressOf(_site).Passed);
            var known = changes.SelectMany(static change => change.Values).Where(static value => value.Content is not null);
            return new MergedRequest(
                admitted,
                [.. changes.Where(change => !passed.Covers(change.Dot)).SelectMany(static change => change.Values)],
                [.. known.Select(static value => value.Path), .. slot.Record.Touched]);
        });
    }

    private bool IsHidden(ReplicantRecord replicant, Document? replica) =>
        replica is not null && parts.Context.ResourceOf(replicant) is { } kind && HiddenItems.IsHidden(kind, replica.Json);

    /// <summary>Lets the replica stand for another create too, or for one less, and brings it to the latest.</summary>
    public async Task<bool> RebaseAsync(ChangeAttempt attempt, bool isNeeded)
    {
        var (slot, change) = (attempt.Slot, attempt.Change);
        var latest = _store.Read(() => slot.Record.Base);
        var isToCome = latest is null || (latest.Dot != change.Dot && !attempt.Replica!.Creates.Contains(latest.Dot));
        if (!isNeeded || isToCome) return attempt.Pass(edit => Merged(attempt, edit));

        await _store.SyncAsync();
        var request = latest!.Request is { } create
            ? parts.Context.Decode(create)
            : attempt.Request ?? parts.Documents.AsOperator(attempt.Replicant!);
        if (latest.Values.FirstOrDefault(static value => value.IsOpaque) is { } data)
        {
            var isShown = _store.Read(() => new MergedDocument(slot.Record).Shows(latest, data));
            if (!isShown) return attempt.Pass(edit => Merged(attempt, edit));
            if (request.Method != "PUT")
                return attempt.Fail(409, $"{_site} has created a resource of that name too", edit => Merged(attempt, edit));

            return attempt.End(await attempt.SendAsync(request with { Kind = OperationKind.Update }), edit => Merged(attempt, edit));
        }

        var (shape, written) = (parts.Documents.ShapeOf(slot.Key, request.Resource), new List<Field>());

        // An adoption without a copy names no user, and the operator's rights must not bring what somebody has written at its site.
        var hasNoAuthor = latest.Request is null && change.Request is null && !attempt.IsForgotten;
        var result = await FitAsync(attempt, request, replica =>
        {
            var write = _store.Read(() => WritePlans.OfDocument(slot.Record, _site, shape, replica, keepsActions: false));
            written = write.Values;
            return hasNoAuthor ? write with { Values = [] } : write;
        });
        if (hasNoAuthor && result is { IsDone: true } && written.Exists(static value => !value.IsQuiet))
        {
            var reason = $"{latest.Site} has adopted a different resource meanwhile. "
                + $"Run {slot.Key.Advice("repair")} at the site whose replica is right";
            return attempt.Fail(409, reason, edit => Merged(attempt, edit));
        }

        return await JudgeAsync(attempt, result, written);
    }

    // A request has replaced all that is below its path, and so has undone the newer ones there.
    private static void RepeatNewer(RecordEdit edit, Change sent, string path)
    {
        foreach (var newer in edit.Record.Edits.Where(newer => newer.IsAfter(sent) && newer.Request is not null))
        {
            if (edit.Progress.Holds(newer) && newer.Values.Any(value => FieldPointer.IsBelow(value.Path, path)))
                edit.Pass(newer, new(newer.Dot, UnappliedState.Deferred, new(0, "", "")));
        }
    }

    private static RecordEdit Merged(ChangeAttempt attempt, RecordEdit edit)
    {
        edit.Mark(attempt.IsConcurrent && edit.Record.Touched.Count > 0 ? Deviation.Partial | Deviation.Reordered : Deviation.Partial);
        if (attempt.Change.Kind == ChangeKind.Reassertion && UndoesActions(attempt.Change, edit)) edit.Mark(Deviation.Yields);
        if (attempt.Change.Kind == ChangeKind.Create && edit.Replica is { } replica && !replica.Creates.Contains(attempt.Change.Dot))
            edit.Replica = replica with { Creates = replica.Creates.Add(attempt.Change.Dot) };
        return edit;
    }

    // Whether the reassertion overwrites actions that it did not know. Its own site runs them afterwards, and so has the right result.
    private static bool UndoesActions(Change reassertion, RecordEdit edit) => edit.Record.Changes.Any(change =>
        !reassertion.Basis.Covers(change.Dot) && edit.Progress.Holds(change)
        && reassertion.Values.Any(value => change.Touched.Contains(value.Path)));

    // Null when another resource has the replica's name.
    private Task<WriteResult?> FitAsync(ChangeAttempt attempt, Operation request, Func<Document, ValueWrite> plan) =>
        new FittedWriter(parts, attempt.Slot, attempt.Replicant!, attempt.AllowFallback).WriteAsync(request, plan);

    private async Task<bool> JudgeAsync(ChangeAttempt attempt, WriteResult? result, List<Field> written)
    {
        var (slot, change) = (attempt.Slot, attempt.Change);
        if (result is null) return Lost();
        if (result.IsDone) return attempt.Pass(Merge);
        if (result.Refusal is not { } refusal) return attempt.Fail(409, $"the replica differs in {result.Lacking}", Merge);

        var isLasting = TransientRefusals.IsLasting(attempt.Retry, parts.Context.Time);
        await attempt.NoteRefusalAsync(refusal);
        if ((!isLasting && TransientRefusals.MayBeOfStartup(refusal)) || await attempt.IsBlockedAsync(refusal))
            throw new IOException($"the service responded with {refusal.Status}");

        var refused = new ServiceResult(refusal.Status, "", Excerpts.Of(refusal));
        var isInvalid = IsInvalid(refusal);
        if (isInvalid && attempt.Unapplied is null && HasOthersLeft(attempt)) return attempt.Pass(Merge, UnappliedState.Deferred, refused);

        // Only the site itself can tell a lost replica from one that is hidden from this user.
        var reader = isInvalid && change.Request is { } request ? parts.Documents.Admit(request, slot.Key) : null;
        var read = await parts.Documents.ReadAnyhowAsync(attempt.Replicant!, reader);
        var isOpen = change.Request is not { Credentials.IsEmpty: false } || parts.Instance.Client.HasSiteCredential(slot.Key.Service);
        if (read.IsGone && isOpen) return Lost();

        // A site that has refused a change for its own reasons must not take it back everywhere after an edit of its own.
        var mayReassert = isInvalid && attempt.Unapplied is not { Kind: UnappliedState.Retried }
            && parts.Shared.Index.Notes.WhyWrong(attempt.Replicant!, _site) is null;
        var present = mayReassert ? ValuesToReassert(attempt, written, read) : [];
        if (present.Count == 0)
        {
            parts.Context.Events.Publish(new OperationRefused(_store.ViewOf(slot, change), refusal.Status, IsInDoubt: false));
            return attempt.Pass(Merge, UnappliedState.Failed, refused);
        }

        // The refused values were never seen here, so the reassertion leaves them in the record, as conflicts.
        var reassertion = parts.OwnChange(ChangeKind.Reassertion, change.Request) with { Values = [.. present], Manager = change.Manager };
        _store.Transact(() =>
        {
            attempt.Pass(Merge, UnappliedState.Failed, refused);
            _store.Edit(slot.Key, edit => Reassert(edit, reassertion, change));
        });
        return true;

        void Merge(RecordEdit edit) => Merged(attempt, edit);

        bool Lost() => attempt.End(ExecutionOutcome.NoReplica($"the replica at {_site} is missing"));
    }

    // Each user's change is refused once, so those reassertions count as one. One is then left for another site's reassertion.
    private static void Reassert(RecordEdit edit, Change reassertion, Change refused)
    {
        var isRepeated = refused.Kind != ChangeKind.Reassertion && edit.Progress.Reassertions == 1;
        edit.Make(reassertion);
        edit.Pass(refused);
        if (isRepeated) edit.Progress = edit.Progress with { Reassertions = 1 };
    }

    // The replica's own values in the fields that the service has refused to change; none when the site has reasserted too often.
    private List<Field> ValuesToReassert(ChangeAttempt attempt, List<Field> written, ReplicaRead read)
    {
        var (record, change) = (attempt.Slot.Record, attempt.Change);
        if (change.Request is null || read.Final().Document is not { } replica) return [];

        var isFirstRefusal = attempt.Unapplied is null && change.Kind != ChangeKind.Reassertion;
        return _store.Read(() => isFirstRefusal || record.ProgressOf(_site).Reassertions < Bounds.MergeReassertionsMax
            ? WritePlans.ToReassert(record, _site, change, written, replica)
            : []);
    }

    private bool HasOthersLeft(ChangeAttempt attempt) => _store.Read(() => attempt.Slot.Record.ProgressOf(_site) is var progress
        && (attempt.Slot.Record.Ahead(progress.Passed.With(attempt.Change.Dot), 1).Count > 0
            || progress.Unapplied.Any(static unapplied => unapplied.Kind == UnappliedState.Deferred)));
}

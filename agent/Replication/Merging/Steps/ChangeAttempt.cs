using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>One attempt to carry out another site's change here, with the replica's turn. The record may change meanwhile.</summary>
internal sealed class ChangeAttempt
{
    private readonly StepParts _parts;
    private readonly Prerequisites _prerequisites;
    private readonly long _passedBefore;
    private readonly bool _mayUseSiteCredential;

    /// <remarks>The caller holds the group's lock.</remarks>
    public ChangeAttempt(StepParts parts, Prerequisites prerequisites, RecordSlot slot, Change change, RetryState retry)
    {
        (_parts, _prerequisites, _passedBefore, Slot, Change, Retry) = (parts, prerequisites, prerequisites.Passed, slot, change, retry);
        var progress = slot.Record.ProgressOf(parts.Site);
        (Replica, Replicant) = (slot.Record.ReplicaOf(parts.Site), parts.Store.ReplicantOf(slot));
        Unapplied = progress.UnappliedOf(change.Dot);
        IsConcurrent = !change.Basis.Covers(progress.Passed);
        IsForgotten = Unapplied is null && parts.Store.MayBeForgotten(change);

        // A later change may be in the replica already, if its response was lost before this one arrived.
        IsInStep = change.IsRepeatable && !IsForgotten && slot.Record.IsWhole(progress) && progress.Passed.IsSameAs(change.Basis)
            && slot.Sent.All(sent => sent == change.Dot || progress.Passed.Covers(sent));
        _mayUseSiteCredential = Rulings(slot.Record).Any(static ruling => ruling.IsForWaiting);
    }

    public RecordSlot Slot { get; }

    public Change Change { get; }

    /// <summary>Remembers a 403, so that no automatic repair brings the change if the replica is lost before the next attempt.</summary>
    public Task NoteRefusalAsync(BufferedResponse refusal) => refusal.Status == 403 && Change.Request is { } request
        ? _parts.Shared.Journal.NoteForbiddenAsync(_parts.Store.Id, 0, request.Id)
        : Task.CompletedTask;

    /// <summary>The change's request; null when it has none.</summary>
    public DecodedOperation? Request => field ??= Change.Request is { } request ? _parts.Context.Decode(request) : null;

    public RetryState Retry { get; }

    private bool WasForbidden => Change.Request is { } request && _parts.Shared.Journal.WasForbidden(request.Id);

    public Replica? Replica { get; }

    public ReplicantRecord? Replicant { get; }

    /// <summary>How an earlier attempt has ended; null at the first.</summary>
    public UnappliedChange? Unapplied { get; }

    /// <summary>Whether the replica holds changes that the change did not know.</summary>
    public bool IsConcurrent { get; }

    /// <summary>Whether the replica holds exactly what the change's own did.</summary>
    public bool IsInStep { get; }

    /// <summary>Whether this site may have carried it out before it lost data.</summary>
    public bool IsForgotten { get; }

    /// <summary>How the site has passed the change, for its trace; null while it has not, or is to try it again.</summary>
    public string? Outcome { get; private set; }

    public bool IsOfReplica => Replica is not null && Change.Creates.Any(Replica.Creates.Contains);

    public bool IsTerminating => Replica is { Replicant.IsTerminating: true };

    /// <summary>Whether its request might bring a deleted replica back, of which it did not know.</summary>
    public bool MayRevive =>
        IsTerminating && IsConcurrent && _parts.Context.ResourceOf(Replica!.Replicant) is not { Traits.RefusesRevival: true };

    public TimeSpan Age => _parts.Context.Time.GetElapsedTime(Retry.StartedAt);

    /// <summary>Whether a refusal may only mean that another replicant's change comes first, or has come since the request.</summary>
    public async Task<bool> IsBlockedAsync(BufferedResponse refusal)
    {
        if (Request is not { } request) return false;

        var (isOvertaken, predecessors) =
            _parts.Store.Read(() => (_prerequisites.Passed != _passedBefore, _prerequisites.PredecessorsOf(Slot, Change)));
        return (isOvertaken && Change.Kind != ChangeKind.Action && Age.TotalMilliseconds < Bounds.FollowPauseMinMs)
            || await RefusalCauses.FindAsync(_parts.Context, request, refusal, predecessors, readMax: predecessors.Count) is not null;
    }

    public MergeExecution ExecutionOf(DecodedOperation request, Func<ExecutionJob, ExecutionJob>? edit = null)
    {
        var store = _parts.Store;
        var job = new ExecutionJob(store.Id, request, store.ViewOf(Slot, Change), Replicant, Decides: false, Retry.MayBeExecuted)
        {
            IsForgotten = IsForgotten,
            Effect = IsInStep || Change.Kind is ChangeKind.Create or ChangeKind.Deletion ? request.RecordedEffect() : default,
            BegunAtUnixMs = Slot.Begun?.Author.AtUnixMs,
            IsConfirmed = Unapplied is { Kind: UnappliedState.Retried },
            MayUseSiteCredential = _mayUseSiteCredential,
            BodyHolders = [Change.Site, .. store.Remaining.Remove(Change.Site)],
        };
        return new(_parts, Slot, edit?.Invoke(job) ?? job) { IsBlockedAsync = IsBlockedAsync };
    }

    /// <summary>Sends a request as it came. Null when it is to be tried again.</summary>
    public Task<ExecutionOutcome?> SendAsync(DecodedOperation request, Func<ExecutionJob, ExecutionJob>? edit = null) =>
        _parts.Shared.Executor.AttemptAsync(ExecutionOf(request, edit), Retry);

    /// <summary>Lets the requests that this site makes for a user fall back to other credentials, as the executor's do.</summary>
    public DecodedOperation AllowFallback(DecodedOperation request) =>
        request.WithFallback(new(_mayUseSiteCredential, () => ExecutionOf(request).ReadSuccessorsAsync()));

    /// <summary>Records that the site has passed the change.</summary>
    /// <returns>True, which says that the step is over.</returns>
    public bool Pass(Action<RecordEdit>? also = null, UnappliedState? kind = null, ServiceResult? result = null)
    {
        if (kind == UnappliedState.InDoubt) _parts.Context.Events.Publish(OperationInDoubt.Of(_parts.Store.ViewOf(Slot, Change), result!));
        _parts.Store.Edit(Slot.Key, edit =>
        {
            _prerequisites.Passed++;
            if (Slot.Begun?.Dot == Change.Dot && kind != UnappliedState.InDoubt) _parts.Store.SaveUnderWay(Slot, Slot.Intent, null);

            // A replica that has skipped changes lacks what they left to the ones that are still to come.
            if (!edit.Progress.Passed.Covers(Change.Basis)) edit.Mark(Deviation.Partial);
            var wasRefused = WasForbidden || edit.Progress.UnappliedOf(Change.Dot) is { Kind: not UnappliedState.Skipped };
            edit.Pass(Change, kind is { } unapplied ? SkippedValues.Noted(new(Change.Dot, unapplied, result!), wasRefused) : null);
            foreach (var ruling in kind == UnappliedState.Deferred ? [] : Rulings(edit.Record)) edit.Remove(new(ruling.Dot));
            also?.Invoke(edit);
        });
        Outcome = kind switch
        {
            null => "applied",
            UnappliedState.Skipped => "skipped",
            UnappliedState.Failed => "failed",
            UnappliedState.InDoubt => "in-doubt",
            _ => null,
        };
        return true;
    }

    public bool Skip(int status, string reason, Action<RecordEdit>? also = null) =>
        Pass(also, UnappliedState.Skipped, new(status, "", reason));

    public bool Fail(int status, string reason, Action<RecordEdit>? also = null)
    {
        _parts.Context.Events.Publish(new OperationFailed(_parts.Store.ViewOf(Slot, Change), reason));
        return Pass(also, UnappliedState.Failed, new(status, "", Excerpts.Of(reason)));
    }

    /// <summary>Records the executor's outcome; false when there is none yet.</summary>
    public bool End(ExecutionOutcome? outcome, Action<RecordEdit>? ifDone = null) => outcome?.Kind switch
    {
        null => false,
        OutcomeKind.Done => Pass(edit =>
        {
            if (Change.Request?.Kind == OperationKind.Update) edit.Retie(outcome.Result);
            ifDone?.Invoke(edit);
        }),
        OutcomeKind.Absent => Pass(
            outcome.Result.Status == ServiceResult.NoReplica ? edit => SkippedValues.NoteNoReplica(edit, outcome.Result) : null,
            UnappliedState.Skipped,
            outcome.Result),
        OutcomeKind.InDoubt => Pass(null, UnappliedState.InDoubt, outcome.Result),
        _ => Pass(null, UnappliedState.Failed, outcome.Result),
    };

    private IEnumerable<Ruling> Rulings(MergeRecord record) =>
        record.Remarks.OfType<Ruling>().Where(ruling => ruling.At == _parts.Site && ruling.Change == Change.Dot);
}

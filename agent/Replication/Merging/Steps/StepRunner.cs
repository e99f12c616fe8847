using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>
/// Takes the steps of each replicant that has any, one after the other. A worker holds the replica's turn only while it talks to the
/// service, so a change that waits never holds up this site's own users.
/// </summary>
internal sealed class StepRunner(StepParts parts, LocalChanges local, RemoteChanges remote, ReplicaUpkeep upkeep)
{
    private readonly RecordStore _store = parts.Store;
    private readonly Prerequisites _prerequisites = new(parts);
    private List<RecordSlot> _woken = [];

    // What a worker remembers between the attempts of one step.
    private sealed class Work(RecordSlot slot)
    {
        public RecordSlot Slot => slot;

        public NextStep? Step { get; set; }

        public RetryState Retry { get; set; } = new(0, false);

        /// <summary>Completes when the prerequisite of the step has changed; null when it has none.</summary>
        public Task? Prerequisite { get; set; }
    }

    /// <summary>Starts a slot's worker if it has a step to take. The caller holds the group's lock.</summary>
    public void Wake(RecordSlot slot)
    {
        _prerequisites.Track(slot);
        if (slot.IsWorking || !HasWork(slot)) return;

        slot.IsWorking = true;
        _prerequisites.Add(slot);
        _woken.Add(slot);
        if (_woken.Count == 1) _ = StartWokenAsync();
    }

    /// <summary>Lets a client's deletion wait for the changes that have arrived. The other sites will carry those out before it.</summary>
    /// <returns>The client's refusal; null when the deletion may be made.</returns>
    public async Task<ExecutionOutcome?> PassDeletionAsync(DecodedOperation deletion, CancellationToken cancellation)
    {
        var arrived = await _store.ReadWholeAsync(() => _store.Seen);
        using var patience = parts.Context.DeadlineIn(Timeouts.MergeDeletionMs, cancellation);
        while (true)
        {
            Task changed;
            lock (_store.Gate)
            {
                if (_prerequisites.AcrossDeletion(deletion.Replicant, deletion, arrived.Covers, arrived.Highest) is not var (slot, earlier))
                    return null;
                if (patience.Token.IsCancellationRequested) return DeletionOrder.Refusal(earlier, parts.Site);
                changed = slot.Changed;
            }

            await changed.OrCancelled(patience.Token).IgnoringErrors();
        }
    }

    /// <inheritdoc cref="Prerequisites.Left"/>
    public IEnumerable<LeftChange> Left(string service) => _prerequisites.Left(service);

    // An intent is its client's own work as long as anybody has the turn.
    private bool HasWork(RecordSlot slot) => (slot.Intent is not null && !_store.Turns.IsTaken(slot.Key)) || NextOf(slot) is not null;

    private NextStep? NextOf(RecordSlot slot) => slot.Begun is { } begun && slot.Record.Find(begun.Dot) is null
        ? new(StepKind.CarryOut, begun)
        : NextStep.Of(slot.Record, parts.Site, _store.Remaining, _store.HasHeardAll, slot.LacksReader || _store.HasHeardNone);

    // A service takes the steps of a backlog in the order in which they begin. In the order of their changes, few must wait for another.
    private async Task StartWokenAsync()
    {
        await Scheduling.Yield();
        foreach (var slot in await _store.ReadWholeAsync(TakeWoken)) _ = RunAsync(new(slot));

        List<RecordSlot> TakeWoken()
        {
            (var woken, _woken) = (_woken, []);
            return [.. woken.OrderBy(_prerequisites.RankOf)];
        }
    }

    private async Task RunAsync(Work work)
    {
        var (slot, context, limiter) = (work.Slot, parts.Context, parts.Instance.Limiters.Of(work.Slot.Key.Service));
        try
        {
            while (!TryEnd(slot))
            {
                if (await TryStepAsync(work, limiter)) continue;

                await (work.Prerequisite?.OrCancelled(context.Closing) ?? PauseAsync(work, limiter));
            }
        }
        catch (OperationCanceledException) when (context.Closing.IsCancellationRequested)
        {
            // The next start finds the step in the record.
        }
    }

    // A person's decision, or a change that makes the step void, ends the pause.
    private async Task PauseAsync(Work work, ServiceLimiter limiter)
    {
        var pause = limiter.BackOffAsync(work.Retry.NextPauseMs());
        var remarks = _store.Read(() => work.Slot.Record.Remarks.Count);
        while (!pause.IsCompleted && _store.Read(() => IsAsBefore() ? work.Slot.Changed : null) is { } changed)
            await Task.WhenAny(pause, changed.OrCancelled(parts.Context.Closing));
        parts.Context.Closing.ThrowIfCancellationRequested();

        bool IsAsBefore() => !parts.Context.Closing.IsCancellationRequested
            && (work.Slot.Intent is not null || (NextOf(work.Slot) == work.Step && work.Slot.Record.Remarks.Count == remarks));
    }

    private bool TryEnd(RecordSlot slot)
    {
        lock (_store.Gate)
        {
            if (HasWork(slot) && !parts.Context.Closing.IsCancellationRequested) return false;

            (slot.IsWorking, slot.IsStalled, slot.Waiting) = (false, false, null);
            _prerequisites.Remove(slot);
            slot.Wake();
            _store.DropIfUnused(slot);
            return true;
        }
    }

    private async Task<bool> TryStepAsync(Work work, ServiceLimiter limiter)
    {
        var slot = work.Slot;
        work.Prerequisite = null;
        using var permit = await limiter.AcquireFollowingAsync();
        using var turn = await _store.TakeTurnAsync(slot.Key, parts.Context.Closing);
        using var documents = parts.Context.Documents.Open();
        try
        {
            if (slot.Intent is not null) await local.SettleAsync(slot);

            var isOver = await StepAsync(work);
            slot.Waiting = isOver ? null : slot.Waiting ?? "the service has not finished the change";
            slot.IsStalled = !isOver && work.Prerequisite is null;
            if (isOver) (work.Step, slot.Sent) = (null, work.Step?.Change is { } over ? slot.Sent.Remove(over.Dot) : slot.Sent);
            return isOver;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            (slot.Waiting, slot.IsStalled) = (Quotes.MessageOf(e), true);
            parts.Context.NoteInterrupted(slot.Key, slot.Intent?.Request.Id ?? work.Step?.Change?.Id ?? default, e);
            if (!work.Retry.ShouldReport()) return false;

            var reason = e is IOException ? e.Message : Quotes.TraceOf(e);
            parts.Context.Events.Publish(
                work.Step?.Change is { } change
                    ? new OperationWaiting(_store.ViewOf(slot, change), reason)
                    : new MergeWaiting(slot.Key, reason));
            return false;
        }
        finally
        {
            if (work.Step?.Change is { } open && (work.Retry.MayBeExecuted || work.Retry.Accepted is not null))
                slot.Sent = slot.Sent.Add(open.Dot);
        }
    }

    private async Task<bool> StepAsync(Work work)
    {
        var slot = work.Slot;
        ChangeAttempt? attempt = null;
        var isTakenOut = false;
        lock (_store.Gate)
        {
            // What a step needs first may be among the records that are still to be merged.
            if ((work.Prerequisite = _store.LongTransaction) is not null)
            {
                slot.Waiting = "the records of another site are being merged";
                return false;
            }

            Choose(work);
            switch (work.Step)
            {
                // That one may be held up for good while the others go on.
                case { Kind: StepKind.CarryOut, Change: { } change } when _prerequisites.FarAhead(slot, change) is { } other:
                    return Await(work, other, OrMaxPauseAsync(other.Changed));
                case { Kind: StepKind.CarryOut, Change: { } change } when _prerequisites.Before(slot, change) is { } other:
                    return Await(work, other, WaitAsync(other.Changed, change));
                case { Kind: StepKind.CarryOut, Change: { } change }:
                    (attempt, isTakenOut) = (new(parts, _prerequisites, slot, change, work.Retry), slot.Record.Find(change.Dot) is null);
                    break;
                case { Kind: StepKind.Obey } step:
                    remote.Obey(slot, step.Ruling!, step.Change);
                    break;
                case { Kind: StepKind.GiveUp } step:
                    _store.Edit(slot.Key, edit => edit.Pass(step.Change!));
                    break;
                case { Kind: StepKind.Agree }:
                    _store.Edit(slot.Key, static edit => edit.Unmark(Deviation.Reordered | Deviation.Yields));
                    break;
                case { Kind: StepKind.Reassert }:
                    upkeep.Reassert(slot);
                    break;
                case { Kind: StepKind.Forget }:
                    upkeep.Forget(slot.Key);
                    break;
            }
        }

        if (attempt is not null)
        {
            if (work.Retry.MayBeExecuted) await parts.Instance.Client.InFlight.EarlierRunOverAsync();
            using var traced = attempt.Change.Request is { } request ? parts.Instance.Client.Spans?.Begin(request, decides: false) : null;
            var isOver = await (isTakenOut ? remote.FindBegunAsync(attempt) : remote.CarryOutAsync(attempt));
            if (attempt.Outcome is { } outcome) traced?.Conclude(outcome, isError: outcome is "failed" or "in-doubt");
            return isOver;
        }

        await (work.Step?.Kind switch
        {
            StepKind.Verify => upkeep.VerifyAsync(slot, work.Step.Change),
            StepKind.Rebase => upkeep.RebaseAsync(slot),
            StepKind.Observe => upkeep.ObserveAsync(slot),
            _ => Task.CompletedTask,
        });
        return true;
    }

    private static bool Await(Work work, RecordSlot other, Task changed)
    {
        (work.Slot.Waiting, work.Prerequisite, work.Step) = ($"an earlier change of {other.Key.DisplayPath()} comes first", changed, null);
        return false;
    }

    private async Task OrMaxPauseAsync(Task changed) =>
        await changed.OrCancelled(TimeSpan.FromMilliseconds(Bounds.FollowPauseMaxMs), parts.Context.Time, parts.Context.Closing)
            .IgnoringErrors();

    // Very many deletions may wait for very many changes, and must not look again after each.
    private async Task WaitAsync(Task changed, Change waiting)
    {
        if (waiting.Kind == ChangeKind.Deletion)
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), parts.Context.Time, parts.Context.Closing);
        await changed;
    }

    private void Choose(Work work)
    {
        var (last, next) = (work.Step, NextOf(work.Slot));
        work.Step = next;
        if (last is not null && last.Kind == next?.Kind && last.Change?.Dot == next.Change?.Dot) return;

        var mayBeExecuted = next?.Change is { } change && (work.Slot.Sent.Contains(change.Dot) || (change.Kind <= ChangeKind.Copy
            ? work.Slot.Begun?.Dot == change.Dot || _store.MayBeForgotten(change)
            : _store.SeenAtStart.Covers(change.Dot) || _store.MayBeForgotten(change)));
        work.Retry = new RetryState(parts.Context.Time.GetTimestamp(), mayBeExecuted);
    }
}

using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>What the sweep adds to an observation that it asks for.</summary>
internal sealed record SweepTurn
{
    /// <summary>That of an observation out of turn.</summary>
    public static SweepTurn None { get; } = new();

    /// <summary>Whether a replicant with an agent of 0.2.0, which has no baselines, is compared.</summary>
    public bool IsSample { get; init; }

    /// <summary>Whether routine comparisons may use metered links.</summary>
    public bool IsHourly { get; init; }

    public bool IsFast { get; init; }

    /// <summary>The sites that were removed from a group, and are up. They have no sweep of their own for its replicants.</summary>
    public string[] Returned { get; init; } = [];
}

/// <summary>
/// Takes a replicant from a trigger to its repair: it observes this site's replica, has the sites compared, and runs the steps that
/// findings and refused operations call for. <see cref="ReconcileRules"/> decides, and one <see cref="ReconcileQueue"/> has all that waits.
/// </summary>
internal sealed class Reconciler
{
    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private readonly LocalObserver _observer;
    private readonly ReplicaJudge _judge;
    private readonly IEditionComparer _editions;
    private readonly IStandingStep[] _standing;
    private readonly ReconcileQueue _queue;

    public Reconciler(CheckingParts parts, IStandingStep[] standing)
    {
        _context = parts.Context;
        _groups = parts.Groups;
        _index = parts.Index;
        _observer = parts.Observer;
        _judge = parts.Judge;
        _editions = parts.Editions;
        _standing = standing;
        _queue = new(_context.Time);

        _context.Events.Subscribe<ReplicaSuspected>(Compare);
        _context.Events.Subscribe<OperationFailed>(failed => Compare(failed.Operation.Key));
        _context.Events.Subscribe<OperationRefused>(refused =>
        {
            Compare(refused.Operation.Key);
            Hasten(ReconcileStep.AwaitDependencies, refused.Operation.Key);
        });
        _context.Events.Subscribe<ReplicaChangeSeen>(seen => Observe(seen.Key));
        _context.Events.Subscribe<RequestOverdue>(overdue =>
        {
            if (parts.DriftOf(overdue.Key.Service) != DriftMode.Off) Observe(overdue.Key);
        });
    }

    /// <summary>Has a replica observed as soon as the pace allows.</summary>
    public void Observe(ReplicantKey key)
    {
        _queue.Add(ReconcileStep.Observe, key, pauseMs: 0);
        BeginDue();
    }

    /// <summary>Has a replicant's sites compared after a pause. A comparison that waits already keeps its own.</summary>
    public void Compare(ReplicantKey key, int pauseMs = ReconcileRules.SuspicionMs, int putsOffForMs = 0)
    {
        if (key.MetaId.Length > 0) _queue.Add(ReconcileStep.Compare, key, pauseMs, putsOffForMs);
    }

    /// <inheritdoc cref="ReconcileQueue.Hasten"/>
    public void Hasten(ReconcileStep step, ReplicantKey key) => _queue.Hasten(step, key);

    public void Tick()
    {
        foreach (var standing in _standing) _queue.Sync(standing.Step, [.. standing.Wanted(_queue.KeysOf(standing.Step))]);
        _queue.BeginTick();
        BeginDue();
    }

    /// <summary>Observes a replica now, and queues what that calls for.</summary>
    /// <returns>
    /// <see cref="WorkResult.Poll"/> when an operation is under way, which checks the replica too. <see cref="WorkResult.Retry"/> when the
    /// service does not respond, so that the replica counts neither as checked nor as unchecked.
    /// </returns>
    public async Task<WorkResult> ObserveAsync(ReplicantKey key, SweepTurn turn)
    {
        if (_index.Find(key) is { Operator: Operation.OfFleet } ofFleet)
        {
            _editions.Notice(ofFleet, await _observer.IsSuspectInFleetAsync(ofFleet));
            return WorkResult.Done;
        }

        if (await _observer.ObserveAsync(key, isForVerdict: false) is not { } observed) return WorkResult.Done;
        if (observed.State == ObservedState.Busy) return WorkResult.Poll;
        if (observed.State == ObservedState.Unknown) return observed.Note.Has(NoteMarks.Unchecked) ? WorkResult.Done : WorkResult.Retry;

        if (observed.Note.Finding is not null) _index.Notes.Recall(observed.Record);
        if (ReconcileRules.PauseBeforeComparison(FactsOf(observed, turn)) is { } pauseMs) Compare(key, pauseMs);

        // Another site may show that the 404 hides nothing. That is asked once, since the answer may be no.
        if (turn.IsFast && observed is { State: ObservedState.Unreadable, IsAnonymous: true, Note.HasBaseline: false }) Compare(key);
        return WorkResult.Done;
    }

    // The verdict that may end a finding need not wait. Changes that follow each other must not keep a replicant from being compared.
    private void Compare(ReplicaSuspected suspected)
    {
        if (_index.Notes.Tally.HasExample(suspected.Key)) Compare(suspected.Key, pauseMs: 0, putsOffForMs: int.MaxValue);
        else Compare(suspected.Key, putsOffForMs: suspected.MayBeUnfinished ? int.MaxValue : ReconcileRules.PutOffMaxMs);
    }

    private ObservedFacts FactsOf(Observation observed, SweepTurn turn)
    {
        var sites = _groups.SitesOf(observed.Record.Group);
        var lacksBaseline = observed.State == ObservedState.Present && (!observed.Note.HasBaseline || _observer.IsOutdated(observed));
        return new()
        {
            IsSuspect = observed.IsSuspect,
            IsUnsure = observed.Note.Has(NoteMarks.Unsure),
            HasFinding = observed.Note.Finding is not null,
            IsNamed = observed.Note.Finding?.Sites.Contains(_context.Site) == true,
            NeedsComparison = sites.Intersect(turn.Returned).Any() || (_context.AreAllChecking(sites) ? lacksBaseline : turn.IsSample),
            SavesTraffic = !turn.IsHourly && _context.Mesh.Sites.Any(site => site.IsMetered && sites.Contains(site.Name)),
        };
    }

    private void BeginDue()
    {
        if (_context.Closing.IsCancellationRequested) return;
        foreach (var due in _queue.TakeDue()) _ = RunAsync(due);
    }

    private async Task RunAsync(QueuedStep due)
    {
        await Scheduling.Yield();
        var standing = Array.Find(_standing, one => one.Step == due.Step);
        var result = WorkResult.Retry;
        try
        {
            result = await (standing?.RunAsync(due.Key) ?? CheckAsync(due));
        }
#pragma warning disable CA1031 // Nobody awaits a step, and its replicant would never get another.
        catch (Exception e)
#pragma warning restore CA1031
        {
            if (e is not (IOException or TimeoutException or OperationCanceledException or ObjectDisposedException))
                _context.Events.Publish(new HousekeepingFailed(Quotes.TraceOf(e)));
        }

        // The sweep takes over from a check that has waited as long as the sweep's own pause.
        _queue.End(due, result, givesUp: standing is null);
        BeginDue();
    }

    private async Task<WorkResult> CheckAsync(QueuedStep due)
    {
        if (due.Step == ReconcileStep.Observe)
            return await ObserveAsync(due.Key, SweepTurn.None) == WorkResult.Done ? WorkResult.Done : WorkResult.Retry;
        return await _judge.JudgeBetweenChangesAsync(due.Key) is { IsPostponed: true } or { MayEndSoon: true }
            ? WorkResult.Retry
            : WorkResult.Done;
    }
}

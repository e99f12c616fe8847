using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>Brings this site's service to the edition that it may have. An author follows its own draft.</summary>
internal sealed class Follower
{
    /// <summary>How long the run of a hook waits for the resources before it to roll out. They may need it, as a migration.</summary>
    private const int SettleWaitMs = 120_000;

    private const string FileName = "progress";

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private readonly FollowSteps _steps;
    private long? _settlingSince;
    private WritePlace? _followed;
    private bool _isNewEdition;
    private volatile bool _isRepairing;

    public Follower(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files, _steps) = (parts, fleet, files, new(parts, fleet));
        (Progress, Drift) = (FollowProgress.Read(files.Read(FileName)), new(parts, fleet));
        _isNewEdition = Progress.State == FollowState.Working;
        Chore = new(parts, $"following the fleet {fleet.Name}", RunAsync);
    }

    public FollowProgress Progress { get; private set; }

    public DriftWatch Drift { get; }

    public Chore Chore { get; }

    // The resources become the site's own, so that a person can delete them.
    private bool IsAbandoned => _fleet.IsStolen && (_fleet.IsTakeOverdue || Progress.State == FollowState.NotHeard);

    /// <summary>Gives the index the paths that it may have lost in a crash.</summary>
    public void Start()
    {
        if (_fleet.HoldsPaths) Claim(areStale: false);
        Drift.Start();

        // A holding is marked as stale before its change is sent. Only the progress tells of a deletion.
        foreach (var held in _fleet.Holdings.All.Where(one => one.Exists && (one.IsStale || Progress.State == FollowState.Working)))
            _parts.Resources.NoteInterrupted(held);
    }

    /// <summary>A person's repair: it writes every resource, takes over those in its way, and deletes what the edition lacks.</summary>
    public async Task RepairAsync()
    {
        using (await _fleet.TakeTurnAsync())
        {
            _isRepairing = true;
            MarkAllStale();
        }

        await Chore.RunNowAsync();
    }

    /// <summary>Has the next pass write every resource. The caller has the fleet's turn.</summary>
    public void MarkAllStale()
    {
        foreach (var held in _steps.Settled.Where(static one => !one.IsStale)) _fleet.Holdings.Put(held with { IsStale = true });
    }

    /// <summary>Notes an edition that this site has as its author. The caller has the fleet's turn.</summary>
    public void NoteAuthored(EditionName edition)
    {
        if (Progress.State == FollowState.NotHeard) Claim(areStale: true);
        var state = Progress.State == FollowState.NotHeard ? FollowState.Working : Progress.State;
        Set(Progress with { Edition = Progress.Edition.IsAfter(edition) ? Progress.Edition : edition, State = state });
    }

    private async Task<WorkResult> RunAsync()
    {
        using var turn = await _fleet.TakeTurnAsync();
        var (head, author) = (_fleet.Head, _fleet.Author);

        // An author that has ended before its first edition has nothing to be ready for.
        if (author is null && (!_fleet.IsFollowedHere || Target().IsNone || IsAbandoned))
        {
            foreach (var held in Progress.State == FollowState.NotHeard ? [] : _fleet.Holdings.All.Where(static one => one.Exists))
                _parts.Resources.Release(head, held);
            Set(Progress with { State = FollowState.NotHeard, Detail = "" });
            return WorkResult.Done;
        }

        if ((author is null ? Begin() : author.Snapshot()) is not { } edition) return WorkResult.Done;
        var result = author is { IsUnsettled: true }
            ? new(StepState.Waiting, "the result of a write is not known yet")
            : await PassAsync(edition);
        if (result.State != StepState.Waiting) _isRepairing = false;
        Set(Progress with { State = StateOf(result), Detail = Report.Shorten(result.Detail) });
        return result.State switch
        {
            StepState.Waiting => WorkResult.Poll,
            StepState.Failed => WorkResult.Retry,
            _ => WorkResult.Done,
        };
    }

    // A site that has failed stays so while it only tries again. Else each retry would end the halt.
    private FollowState StateOf(StepResult result) => result.State switch
    {
        StepState.Done => result.Detail.Length > 0 ? FollowState.Differs : FollowState.Ready,
        StepState.Waiting when Progress.State != FollowState.Failed => FollowState.Working,
        _ => FollowState.Failed,
    };

    // The edition to follow; null until it is here as a whole.
    private Edition? Begin()
    {
        var target = Target();
        if (target.IsNone || _fleet.Editions.Find(target.Root) is not { } edition) return null;
        if (Progress.State == FollowState.NotHeard) Claim(areStale: true);
        if (Progress.State == FollowState.NotHeard || target != Progress.Edition)
        {
            if (Progress.State is FollowState.Ready or FollowState.Differs)
                _followed = _fleet.Editions.Outline(Progress.Edition.Root)?.Ancestry.LastOrDefault();
            (_settlingSince, _isNewEdition) = (null, true);
            Set(new(target, FollowState.Working, ""));
        }

        return edition;
    }

    private EditionName Target()
    {
        var allowed = _fleet.Head.EditionFor(Head.WaveOf(_parts.Labels.Of(_parts.Site)));
        return allowed.IsNone || _fleet.IsStolen || Progress.Edition.IsAfter(allowed) || _fleet.Editions.Find(allowed.Root) is null
            ? Progress.Edition
            : allowed;
    }

    // Another fleet, or the site, may have taken a path over meanwhile.
    private void Claim(bool areStale)
    {
        foreach (var held in _fleet.Holdings.All.Where(one => one.Exists && !_parts.Resources.Claim(_fleet.Head, one)))
            _fleet.Holdings.Forget(held);
        if (areStale) MarkAllStale();
    }

    // The detail of a pass that is done says how the site differs.
    private async Task<StepResult> PassAsync(Edition edition)
    {
        _steps.Overwrites = _isRepairing;
        if (await _steps.SettleBegunAsync(edition) is { State: not StepState.Done } unsettled) return unsettled;
        if (_isRepairing && await RunAllAsync(EndsOfFailedRuns(), null) is { State: not StepState.Done } left) return left;
        await Drift.LookAsync(edition, _isNewEdition && _fleet.Author is null);
        _isNewEdition = false;

        var plan = new FollowPlan(edition, _steps.Settled, isAuthor: _fleet.Author is not null, _followed);
        if (_isRepairing) plan.Steps.AddRange(plan.Beyond.Select(FollowPlan.EndOf));
        if (await RunAllAsync(plan.Steps, plan) is { State: not StepState.Done } stopped) return stopped;
        if (_fleet.Author is null && await ObserveAsync(edition, EntryMarks.RollsOut | EntryMarks.Run) is { State: not StepState.Done } lag)
            return lag;

        var beyond = _isRepairing ? [] : await Drift.ReleaseMissingAsync(plan.Beyond);
        List<string> findings = [.. Drift.Findings, .. beyond.Select(static held => $"{held.Entry.Address} is no longer in the fleet")];
        return findings is [var first, ..]
            ? new(StepState.Done, $"{first}{(findings.Count > 1 ? $" (and {Plural.Of(findings.Count - 1, "more resource")})" : "")}")
            : StepResult.Done;
    }

    private List<FollowStep> EndsOfFailedRuns() =>
        [.. _fleet.Holdings.All.Where(static held => held is { State: HoldingState.Failed, IsStale: true }).Select(FollowPlan.EndOf)];

    private async Task<StepResult> RunAllAsync(List<FollowStep> steps, FollowPlan? plan)
    {
        var (head, begun) = (_fleet.Head, Progress.Edition);
        foreach (var step in steps)
        {
            _parts.Closing.ThrowIfCancellationRequested();
            if (_fleet.Author is null && (!_fleet.IsFollowedHere || (head != _fleet.Head && Target() != begun)))
                return new(StepState.Waiting, "a newer edition has arrived");

            var startsRun = step.Kind == FollowStepKind.Write && step.Entry.Is(EntryMarks.Run)
                && _fleet.Holdings.Find(step.Entry.Id) is null;
            if (startsRun && _fleet.Author is null && await WhyNotStartedAsync(step.Entry) is { } why) return new(StepState.Waiting, why);
            if (await _steps.RunAsync(step) is { State: not StepState.Done } stopped)
                return stopped.MayClash && plan is not null ? await MakeWayAsync(step, stopped, plan) : stopped;
        }

        return StepResult.Done;
    }

    // An edition has no earlier states, so a later deletion or change may be what has freed a name at the author.
    private async Task<StepResult> MakeWayAsync(FollowStep refused, StepResult refusal, FollowPlan plan)
    {
        var (collection, hasMoved, advice) = (refused.Entry.Collection, false, "");
        foreach (var step in plan.Steps.SkipWhile(one => one != refused).Skip(1))
        {
            var isSibling = step.Entry.Collection == collection;
            if (step.Kind == FollowStepKind.Delete)
            {
                hasMoved |= await WriteEarlierAsync(step.Entry, refused, plan);
                if (WhyNotDeletedEarly(step.Entry, plan) is { } reason)
                {
                    if (isSibling) advice = $". {reason}. Use another name until this site is ready";
                    continue;
                }

                // No profile need name every reference that the service follows.
                Drift.SuspectAll();
            }
            else if (!isSibling || step.Kind != FollowStepKind.Write || _fleet.Holdings.Find(step.Entry.Id) is not { Exists: true })
            {
                continue;
            }

            hasMoved |= (await _steps.RunAsync(step)).State != StepState.Failed;
        }

        return hasMoved ? refusal with { State = StepState.Waiting } : refusal with { Detail = refusal.Detail + advice };
    }

    // No write passes a run that it waits for, or goes before a resource that it refers to.
    private async Task<bool> WriteEarlierAsync(Entry deleted, FollowStep refused, FollowPlan plan)
    {
        var earlier = plan.OvertakenBy(deleted, _fleet.Holdings.All).Select(static entry => entry.Id).ToHashSet();
        var writes = plan.Steps.SkipWhile(one => one != refused).Skip(1).TakeWhile(static one => one.Kind != FollowStepKind.AwaitRun)
            .Where(static one => one.Kind == FollowStepKind.Write);
        var (lacking, hasMoved) = (new HashSet<long>(), false);
        foreach (var write in writes.Prepend(refused))
        {
            if (_fleet.Holdings.Find(write.Entry.Id) is null) lacking.Add(Entry.NameOf(write.Entry.Address));
            else if (write != refused && earlier.Contains(write.Entry.Id) && !write.Entry.Needs.Any(lacking.Contains))
                hasMoved |= (await _steps.RunAsync(write)).State != StepState.Failed;
        }

        return hasMoved;
    }

    private string? WhyNotDeletedEarly(Entry deleted, FollowPlan plan) =>
        plan.EndangeredBy(deleted, _fleet.Holdings.All) is { } dependent ? $"{dependent.Address} still depends on a deleted resource"
        : plan.OvertakenBy(deleted, _fleet.Holdings.All).FirstOrDefault() is { } changed
            ? $"{changed.Address} may lack a change that preceded the deletion of {deleted.Address}"
        : null;

    private async Task<string?> WhyNotStartedAsync(Entry run)
    {
        var head = _fleet.Head;
        var isSuperseded = Progress.Edition != head.Stable && head.Newest.IsAfter(Progress.Edition);
        if (isSuperseded && _fleet.Editions.Find(head.Newest.Root)?.Deletions.Any(one => one.Id == run.Id) != false)
            return $"{run.Address} is not started, since edition {head.Newest.Number} supersedes it";

        if (!run.Is(EntryMarks.Hook)) return null;
        var before = await ObserveAsync(_fleet.Editions.Find(Progress.Edition.Root) ?? Edition.Empty, EntryMarks.RollsOut, run.Created);
        if (before.State == StepState.Waiting && !_parts.HasPassed(_settlingSince ??= _parts.Time.GetTimestamp(), SettleWaitMs))
            return before.Detail;
        return null;
    }

    // The first failure, else the first wait.
    private async Task<StepResult> ObserveAsync(Edition edition, EntryMarks marks, long before = long.MaxValue)
    {
        var worst = StepResult.Done;
        foreach (var entry in edition.Entries.Where(one => one.Is(marks) && one.Created < before))
        {
            if (_fleet.Holdings.Find(entry.Id) is not { } held || held.Entry.Content != entry.Content) continue;
            var result = await _steps.ObserveAsync(held);
            if (result.State == StepState.Failed) return result;
            if (worst.State == StepState.Done) worst = result;
        }

        return worst;
    }

    private void Set(FollowProgress progress)
    {
        var isNews = (progress.Edition, progress.State) != (Progress.Edition, Progress.State);
        if (isNews) _files.Write(FileName, progress.Write().Span);
        Progress = progress;
        if (!isNews || progress.State is FollowState.NotHeard or FollowState.Working) return;

        var edition = $"edition {progress.Edition.Number} of the fleet {_fleet.Name}";
        var verb = progress.State == FollowState.Failed ? "has failed to apply" : "differs from";
        var advice = Quotes.AreIn(progress.Detail) ? $". 'cheops fleets {_fleet.Name} --site {_parts.Site}' shows the text" : "";
        if (progress.State != FollowState.Ready) _parts.Warn($"this site {verb} {edition}: {progress.Detail}{advice}");
        else if (!progress.Edition.IsNone) _parts.Tell($"this site has {edition}");
    }
}

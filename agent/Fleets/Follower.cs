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
    private bool _hasStartedBroken;
    private bool _wasInWindow = true;
    private volatile bool _isRepairing;

    public Follower(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files, _steps) = (parts, fleet, files, new(parts, fleet));
        (Progress, Drift) = (FollowProgress.Read(files.Read(FileName)), new(parts, fleet));
        Workloads = new(parts, fleet);
        (_isNewEdition, _hasStartedBroken) = (Progress.State == FollowState.Working, Progress.IsBroken);
        Chore = new(parts, $"following the fleet {fleet.Name}", RunAsync);
    }

    public FollowProgress Progress { get; private set; }

    public DriftWatch Drift { get; }

    public WorkloadWatch Workloads { get; }

    public Chore Chore { get; }

    /// <summary>Whether the site may begin an edition now. A new box does not stay empty until its window opens.</summary>
    public bool IsInWindow => Progress.Edition.IsNone || _fleet.Head.Settings.Window?.IsOpen(_parts.LocalNow) != false;

    // The resources become the site's own, so that a person can delete them.
    private bool IsAbandoned => _fleet.IsStolen && (_fleet.IsTakeOverdue || Progress.State == FollowState.NotHeard);

    /// <summary>Gives the index the paths that it may have lost in a crash.</summary>
    public void Start()
    {
        if (_fleet.HoldsPaths) Claim(areStale: false);
        Drift.Start();
        Progress = Progress with { OwnFields = Drift.OwnFields };

        // A holding is marked as stale before its change is sent. Only the progress tells of a deletion.
        foreach (var held in _fleet.Holdings.All.Where(one => one.Exists && (one.IsStale || Progress.State == FollowState.Working)))
            _parts.Resources.NoteInterrupted(held);
    }

    public void Tick()
    {
        if (IsInWindow != _wasInWindow && (_wasInWindow = !_wasInWindow)) Chore.Request();
        Chore.Tick();
    }

    /// <summary>A person's repair: it writes every resource, takes over those in its way, and deletes what the edition lacks.</summary>
    public async Task RepairAsync()
    {
        using (await _fleet.TakeTurnAsync())
        {
            _isRepairing = true;
            _steps.ForgetRefusals();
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
        if (_fleet.Ending.IsDue) return await EndAsync(head);
        if (head.IsDeleted) return WorkResult.Done;

        // An author that has ended before its first edition has nothing to be ready for.
        if (author is null && (!_fleet.IsFollowedHere || Target().IsNone || IsAbandoned))
        {
            foreach (var held in Progress.State == FollowState.NotHeard ? [] : _fleet.Holdings.All.Where(static one => one.Exists))
                _parts.Resources.Release(head, held);
            Set(Progress with { State = FollowState.NotHeard, Detail = "", IsBroken = false });
            Workloads.Review();
            return WorkResult.Done;
        }

        if ((author is null ? Begin() : author.Snapshot()) is not { } edition) return WorkResult.Done;
        var result = author is { IsUnsettled: true }
            ? new(StepState.Waiting, "the result of a write is not known yet")
            : await PassAsync(edition);
        var (troubles, ownFields) = (await FindBrokenAsync(result.State == StepState.Waiting ? edition : null), Progress.OwnFields);
        var told = troubles.Count > 0 && result.State != StepState.Failed ? new(StepState.Failed, FirstOf(troubles)) : result;
        Set(Progress with
        {
            State = StateOf(told),
            Detail = Report.Shorten(told.Detail),
            IsBroken = troubles.Count > 0,
            OwnFields = Drift.OwnFields,
        });
        if (Progress.OwnFields != ownFields) _fleet.Reporter.Tick();
        return Conclude(result);
    }

    private WorkResult Conclude(StepResult result)
    {
        if (result.IsPending) return WorkResult.Poll;
        _isRepairing = false;
        _steps.ForgetRefusals();
        return result.State == StepState.Failed ? WorkResult.Retry : WorkResult.Done;
    }

    // An edition that is under way is not judged by the workloads that it has yet to change. It may be their rollback.
    private async Task<List<string>> FindBrokenAsync(Edition? underWay)
    {
        Workloads.Review();

        // A site that had failed must not be ready after a start only because it has not looked yet.
        foreach (var held in _hasStartedBroken ? Workloads.Watched : []) await Workloads.LookAsync(held, wasBroken: true);
        _hasStartedBroken = false;
        return Workloads.TroublesOf(held => underWay?.Entries.Any(entry => entry.Id == held.Id && held.IsAt(entry)) != false);
    }

    // Deletes or releases what the site has of a deleted fleet. Neither a window nor a wave holds that back.
    private async Task<WorkResult> EndAsync(Head head)
    {
        _fleet.SiteEdition.Forget();
        Workloads.Review();
        var (result, hasFollowed) = (await _steps.SettleBegunAsync(Edition.Empty), Progress.State != FollowState.NotHeard);
        if (result.State == StepState.Done)
            result = await new FollowPass(_parts, _fleet, _steps, static _ => Task.FromResult<string?>(null))
                .RunAsync(_fleet.Ending.Steps(head), null);
        if (result.State == StepState.Done)
        {
            Set(FollowProgress.None);
            (_followed, _isNewEdition) = (null, false);
            _fleet.Ending.Complete(head, hasFollowed);
            if (hasFollowed) _parts.Tell($"the fleet {head.Name} is deleted, and has ended at this site");
        }
        else
        {
            var state = result.State == StepState.Failed ? FollowState.Failed : FollowState.Working;
            Set(Progress with { State = state, Detail = Report.Shorten(result.Detail), IsBroken = state == FollowState.Failed });
        }

        return Conclude(result);
    }

    private static string FirstOf(List<string> findings) =>
        $"{findings[0]}{(findings.Count > 1 ? $" (and {Plural.Of(findings.Count - 1, "more resource")})" : "")}";

    // A site that has failed stays so while it only tries again. Else each retry would end the halt.
    private FollowState StateOf(StepResult result) => result.State switch
    {
        StepState.Done => result.Detail.Length > 0 ? FollowState.Differs : FollowState.Ready,
        StepState.Waiting when Progress is not { State: FollowState.Failed, IsBroken: false } => FollowState.Working,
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
            _steps.ForgetRefusals();
            Set(Progress with { Edition = target, State = FollowState.Working, Detail = "", IsBroken = false });
        }

        return edition;
    }

    private EditionName Target()
    {
        var allowed = _fleet.Head.EditionFor(_parts.Site, _parts.Labels.Of(_parts.Site));
        var waits = !IsInWindow && _fleet.Editions.Find(Progress.Edition.Root) is not null;
        return allowed.IsNone || _fleet.IsStolen || waits || Progress.Edition.IsAfter(allowed) || _fleet.Editions.Find(allowed.Root) is null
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
    private async Task<StepResult> PassAsync(Edition common)
    {
        _steps.Overwrites = _isRepairing;
        if (_isRepairing && await RunAllAsync(EndsOfFailedRuns(), null, common) is { State: not StepState.Done } left) return left;
        if (_fleet.SiteEdition.Of(common) is not { } edition) return new(StepState.Waiting, "a content is being fetched");
        if (await _steps.SettleBegunAsync(edition) is { State: not StepState.Done } unsettled) return unsettled;
        await Drift.LookAsync(edition, _isNewEdition && _fleet.Author is null);
        _isNewEdition = false;

        var plan = new FollowPlan(
            edition, _steps.Settled, isAuthor: _fleet.Author is not null, _followed, _fleet.Author is null ? Precedes : null);
        if (_isRepairing) plan.Steps.AddRange(plan.Beyond.Select(FollowPlan.EndOf));
        if (await RunAllAsync(plan.Steps, plan, edition) is { State: not StepState.Done } stopped) return stopped;
        if (_fleet.Author is null && await ObserveAsync(edition, EntryMarks.RollsOut | EntryMarks.Run) is { State: not StepState.Done } lag)
            return lag;

        var beyond = _isRepairing ? [] : await Drift.ReleaseMissingAsync(plan.Beyond);
        List<string> findings =
        [
            .. Drift.Findings, .. _fleet.SiteEdition.Findings,
            .. beyond.Select(static held => $"{held.Entry.Address} is no longer in the fleet"),
        ];
        return findings.Count > 0 ? new(StepState.Done, FirstOf(findings)) : StepResult.Done;
    }

    private bool Precedes(Entry hook, Entry changed) => EditionReview.FactsOf(_parts, _fleet, hook)?.RunsFirst == true
        && EditionReview.FactsOf(_parts, _fleet, changed) is { IsWorkload: true } facts
        && facts.Release == (hook.IsSyncHook ? "" : hook.Release);

    private List<FollowStep> EndsOfFailedRuns() =>
        [.. _fleet.Holdings.All.Where(static held => held is { State: HoldingState.Failed, IsStale: true }).Select(FollowPlan.EndOf)];

    private Task<StepResult> RunAllAsync(List<FollowStep> steps, FollowPlan? plan, Edition edition)
    {
        var (head, begun) = (_fleet.Head, Progress.Edition);
        return new FollowPass(_parts, _fleet, _steps, WhyWaitingAsync).RunAsync(steps, plan);

        async Task<string?> WhyWaitingAsync(FollowStep step) =>
            _fleet.Head.Generation != head.Generation ? "the fleet is deleted"
            : _fleet.Author is not null ? null
            : !_fleet.IsFollowedHere || (head != _fleet.Head && Target() != begun) ? "a newer edition has arrived"
            : step.Kind == FollowStepKind.Write && step.Entry.Is(EntryMarks.Run) && _fleet.Holdings.Find(step.Entry.Id) is null
                ? await WhyNotStartedAsync(step.Entry, edition)
            : null;
    }

    private async Task<string?> WhyNotStartedAsync(Entry run, Edition edition)
    {
        var head = _fleet.Head;
        var isSuperseded = Progress.Edition != head.Stable && head.Newest.IsAfter(Progress.Edition);
        if (isSuperseded && _fleet.Editions.Find(head.Newest.Root)?.Deletions.Any(one => one.Id == run.Id) != false)
            return $"{run.Address} is not started, since edition {head.Newest.Number} supersedes it";

        if (!run.Is(EntryMarks.Hook)) return null;
        var before = await ObserveAsync(edition, EntryMarks.RollsOut, run.Created);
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
        var isNews = (progress.Edition, progress.State, progress.IsBroken) != (Progress.Edition, Progress.State, Progress.IsBroken);
        if (isNews) _files.Write(FileName, progress.Write().Span);
        Progress = progress;
        if (!isNews || progress.State is FollowState.NotHeard or FollowState.Working) return;

        var edition = $"edition {progress.Edition.Number} of the fleet {_fleet.Name}";
        var verb = progress.State != FollowState.Failed ? "differs from"
            : _fleet.Ending.IsDue ? "has failed to remove"
            : progress.IsBroken ? "is no longer ready with"
            : "has failed to apply";
        var advice = Quotes.AreIn(progress.Detail) ? $". 'cheops fleets {_fleet.Name} --site {_parts.Site}' shows the text" : "";
        if (progress.State != FollowState.Ready) _parts.Warn($"this site {verb} {edition}: {progress.Detail}{advice}");
        else if (!progress.Edition.IsNone) _parts.Tell($"this site has {edition}");
    }
}

using System.Collections.Concurrent;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

/// <summary>
/// Carries out at this site what a group has agreed on: 1. an operation that is this site's to do is begun, each replicant's in
/// order, different replicants in parallel; 2. it has a turn at its service, and is tried until there is a verdict; 3. what came of
/// it is proposed to the group, again until it is recorded; 4. the replicant's next one is begun.
/// </summary>
/// <param name="founding">The group.</param>
/// <param name="parts">What groups share.</param>
/// <param name="group">The group's state; its lock guards this too.</param>
/// <param name="member">Records what came of operations.</param>
/// <param name="kept">What operations carry.</param>
/// <param name="replicas">What operations are about.</param>
internal sealed class OperationCarrier(GroupFounding founding, GroupRunnerParts parts, GuardedState group, GroupMember member, KeptOperations kept, GroupReplicas replicas)
{
    private readonly HashSet<OperationId> _running = [];
    private readonly HashSet<OperationId> _begun = [];
    private readonly Dictionary<OperationId, long> _retried = [];
    private readonly ConcurrentDictionary<OperationId, KeptAnswer?> _awaited = new();
    private readonly ConcurrentDictionary<OperationId, Verdict> _verdicts = new();
    private readonly ConcurrentDictionary<OperationId, string> _waits = new();
    private readonly ConcurrentDictionary<OperationId, string> _problems = new();
    private readonly HashSet<OperationId> _bySite = [];
    private readonly EarlierOperations _earlier = new(parts, group, kept);
    private readonly AppliedReports _reports = new(
        parts.Site, entry => member.RecordAsync(entry, () => !entry.Applied.Any(one => group.Now.TryFind(one.Id, out var found) && found.StepAt(parts.Site) == SiteStep.Pending)), parts.Time);

    private bool _isReplayed;
    private long _seenUntil;
    private long _forgottenUntil;

    /// <summary>Why operations are tried again that should not have to be, for a person; empty when there is none.</summary>
    public string Problem => _problems.Values.FirstOrDefault("");

    /// <summary>Why an operation was not done at the last try; null when there is nothing to say.</summary>
    public string? WhyWaiting(OperationId id) => _waits.GetValueOrDefault(id);

    /// <summary>Whether an operation is under way here. Under the group's lock.</summary>
    public bool IsRunning(OperationId id) => _running.Contains(id);

    /// <summary>Whether this site has executed an open operation, and does not only read in the log that it once did.</summary>
    public bool HasExecuted(OperationId id) => _verdicts.ContainsKey(id) || parts.Journal.Find(id) is not null;

    /// <summary>Whether what a delete has deleted here is not gone yet; null when that is not remembered.</summary>
    public bool? IsEnding(OperationId id) => _verdicts.TryGetValue(id, out var verdict) ? verdict.IsEnding : null;

    /// <summary>What tells the replica that a create has made: where an old member does not read it, the log does not tell, and this site keeps its own.</summary>
    public string SamenessOf(OperationId create, string site, string told) =>
        told.Length == 0 && site == parts.Site && _verdicts.TryGetValue(create, out var verdict) ? verdict.Result.Sameness : told;

    // ---- clients that wait here -------------------------------------------------------------------------------------------

    /// <summary>A client waits here for what the service answers to an operation.</summary>
    public void Await(OperationId id) => _awaited[id] = null;

    /// <summary>Whether a client waits here for an operation.</summary>
    public bool IsAwaited(OperationId id) => _awaited.ContainsKey(id);

    /// <summary>What the service here has answered; null when it has not, or nobody waited.</summary>
    public KeptAnswer? AnswerTo(OperationId id) => _awaited.GetValueOrDefault(id);

    /// <summary>The client does not wait any more.</summary>
    public void AwaitNoMore(OperationId id) => _awaited.TryRemove(id, out _);

    // ---- what entries tell; under the group's lock ------------------------------------------------------------------------

    /// <summary>All is applied that was known as committed at the start: from now on operations are begun.</summary>
    /// <param name="seenUntil">Up to this index the log may hold what was begun before the start.</param>
    public void Replayed(long seenUntil) => (_isReplayed, _seenUntil) = (true, Math.Max(seenUntil, _seenUntil));

    /// <summary>A snapshot has replaced the state: what came before it may have been begun before too.</summary>
    public void Restored(long index) => _seenUntil = Math.Max(_seenUntil, index);

    /// <summary>This site has lost what it had noted up to an index.</summary>
    public void Forgot(long until) => _forgottenUntil = Math.Max(until, _forgottenUntil);

    /// <summary>A person has an operation tried again here.</summary>
    /// <remarks>Once: what was tried again before a crash may have been executed since, and its note stands.</remarks>
    public void Retry(OperationId id, long index)
    {
        // What only waits goes on waiting; but where its user's credential is not taken, the site may carry it out itself from now on.
        if (group.Now.TryFind(id, out var waiting) && waiting.StepAt(parts.Site) == SiteStep.Pending)
        {
            _bySite.Add(id);
            return;
        }

        _retried[id] = index;
        if (!_isReplayed || index <= _seenUntil) return;

        // Whoever has it tried again takes it on themselves that it was not executed.
        _begun.Remove(id);
        _verdicts.TryRemove(id, out _);
        parts.Journal.Forget(id);
    }

    /// <summary>An operation is over everywhere.</summary>
    public void Forget(OperationId id)
    {
        _problems.TryRemove(id, out _);
        _verdicts.TryRemove(id, out _);
        _begun.Remove(id);
        _retried.Remove(id);
        _bySite.Remove(id);
    }

    // ---- 1: beginning -----------------------------------------------------------------------------------------------------

    /// <summary>Begins everything that is this site's to do now.</summary>
    public void BeginAll()
    {
        if (!_isReplayed) return;
        foreach (var next in group.Now.AllHere().ToArray()) Begin(next);
    }

    /// <summary>Begins an operation, unless it is under way.</summary>
    /// <remarks>
    /// What was in the log when the agent started, or was begun since, may have been executed by now: how far the group was
    /// committed is not known after a crash, so that the end of the log is applied as if it were new.
    /// </remarks>
    public void Begin(CarryOut next)
    {
        var id = next.Operation.Id;
        if (!_isReplayed || parts.Closing.IsCancellationRequested || member.WasRemoved || !_running.Add(id)) return;
        var mayBeExecuted = !_begun.Add(id) || next.Operation.Index <= Math.Max(_seenUntil, _forgottenUntil);
        _ = RunAsync(next, mayBeExecuted);
    }

    private async Task RunAsync(CarryOut next, bool mayBeExecuted)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var state = next.Operation;
        try
        {
            if (mayBeExecuted)
            {
                await member.CaughtUpAsync();
                await parts.EarlierRunOver;
            }

            // The table tells what it is about: a replica that it could not take in yet would be taken for missing.
            await group.TableCaughtUpAsync(parts.Closing);

            // What this site may have recorded in an earlier life must not count once it has looked anew.
            if (next.Decides && mayBeExecuted) await ClaimAsync(state);
            var claim = group.Look(_ => state.Claim);
            if (IsToDo(next))
            {
                if (state.IsRefused) await TellAsync(next, mayBeExecuted);
                else await RecordAsync(state, next.Decides, await CarryOutAsync(next, mayBeExecuted), claim);
            }
        }
        catch (Exception) when (parts.Closing.IsCancellationRequested)
        {
            return;
        }
        catch (OperationCanceledException)
        {
            // It was recorded meanwhile, and is not this site's to do any more.
        }
#pragma warning disable CA1031 // Whatever happened, the operation is this site's to carry out: it is tried again.
        catch (Exception e)
#pragma warning restore CA1031
        {
            // What is not the disk's, the group's or the service's is a mistake of ours: it stays in sight until it is gone.
            _problems[state.Id] = $"operation {state.Id}: {e.Message}";
            _waits[state.Id] = e.Message;
            parts.Warn($"operation {state.Id} on {state.Key}: {(e is IOException ? e.Message : e.ToString())}; it is tried again");
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMaxMs), parts.Time, CancellationToken.None);
        }

        Next(state);
    }

    private bool IsToDo(CarryOut what) => group.Look(state => !member.WasRemoved && state.NextHere(what.Operation) is { } next && next.Operation.Id == what.Operation.Id && next.Decides == what.Decides);

    // The deciding site may have been replaced meanwhile: then this site follows, and remembers what it did. A snapshot may
    // have replaced the state.
    private void Next(OperationState before)
    {
        lock (group.Gate)
        {
            _running.Remove(before.Id);
            _waits.TryRemove(before.Id, out _);
            var state = group.Now.TryFind(before.Id, out var now) ? now : before;
            if (_isReplayed && group.Now.NextHere(state) is { } next) Begin(next);
        }
    }

    // ---- 2: carrying out --------------------------------------------------------------------------------------------------

    private async Task<Verdict> CarryOutAsync(CarryOut next, bool mayBeExecuted)
    {
        var state = next.Operation;
        if (_verdicts.TryGetValue(state.Id, out var before) && before.Kind == VerdictKind.Done) return before;
        var verdict = await TryAsync(next, mayBeExecuted);
        if (verdict.Answer is not null && _awaited.ContainsKey(state.Id)) _awaited[state.Id] = verdict.Answer;
        _waits.TryRemove(state.Id, out _);

        // The answer is its client's: what is kept until all sites are done is only what came of it.
        return _verdicts[state.Id] = verdict with { Answer = null };
    }

    // Each try has a turn at the service, and what the operation carries is in memory for as long; nothing is held while it waits.
    private async Task<Verdict> TryAsync(CarryOut next, bool mayBeExecuted)
    {
        var state = next.Operation;
        var line = parts.Lines.Of(state.Key.Service);
        var course = new Course(parts.Time.GetTimestamp(), mayBeExecuted);
        while (true)
        {
            // Nobody waits here for what is decided in the place of another site.
            var isAwaited = next.Decides && !state.IsTakenOver;
            Tried tried;
            using (var turn = isAwaited ? await line.DecideAsync() : await line.FollowAsync())
            {
                if (!IsToDo(next)) return course.Accepted ?? throw new OperationCanceledException();
                if (turn is null && course.MayBeExecuted) continue;
                tried = turn is null ? new Tried(Execution.NoTurn(state)) : await parts.Execution.TryAsync(await TaskOfAsync(next, mayBeExecuted, course), course, parts.Closing);
            }

            if ((tried.Verdict ?? WhenDeleted(next, course)) is { } verdict) return verdict;

            // Whoever decides does not wait for what turned out to wait for a service that is not reached.
            lock (group.Gate) _earlier.LetGoOn();
            if (tried.AfterEarlier) await _earlier.WaitAsync(course.Behind, next.Decides);
            else if (isAwaited || line.WhyNotReached is null) await line.PauseAsync(course.NextPause());
        }
    }

    // What is deleted everywhere leaves nothing open: what could not be done here for a while, for its user or its service, need not be
    // done any more.
    private Verdict? WhenDeleted(CarryOut next, Course course)
    {
        var isLong = parts.Time.GetElapsedTime(course.Started) > TimeSpan.FromMilliseconds(Bounds.FollowRefusedMs);
        if (next.Decides || !isLong || !group.Look(state => state.IsDeletedLater(next.Operation))) return null;
        if (next.Operation.Kind != OperationKind.Create) return Execution.LeftOut(0, course.MayBeExecuted);
        return course.MayBeExecuted ? null : Execution.LeftOut(ServiceResult.NoReplica);
    }

    // Another site, which decided in the place of this one, had it refused: what was carried out here is for a person to take back.
    private async Task TellAsync(CarryOut next, bool mayBeExecuted)
    {
        var (id, site) = (next.Operation.Id, parts.Site);
        ServiceResult? done = null;
        if (mayBeExecuted)
        {
            using (await parts.Lines.Of(next.Operation.Key.Service).FollowAsync())
                done = await parts.Execution.FindExecutedAsync(await TaskOfAsync(next, mayBeExecuted, new Course(parts.Time.GetTimestamp(), mayBeExecuted)), _verdicts.GetValueOrDefault(id), parts.Closing);
        }

        if (done is not null) parts.Warn($"operation {id} on {next.Operation.Key} is in doubt at {site}: {done.Excerpt}; 'cheops operations' shows it");
        var told = done is null ? new AppliedEntry(id, site, SiteResult.Skipped, new ServiceResult(0, "", "")) : new AppliedEntry(id, site, SiteResult.InDoubt, done);
        await member.RecordAsync(told, () => next.Operation.StepAt(site) != SiteStep.Pending);
    }

    private async Task<ExecutionTask> TaskOfAsync(CarryOut next, bool mayBeExecuted, Course course)
    {
        var (state, decides) = next;
        var replicant = replicas.Of(state);
        var operation = parts.Execution.AtSite(await kept.ReadAsync(state), replicant, isDecided: !decides);
        if (replicant is not null && parts.Execution.MayResetShare(operation)) parts.ShareMayChange(replicant);
        var doneBefore = _earlier.DoneHere;
        return new ExecutionTask(
            founding.Id, operation, state, replicant, decides, mayBeExecuted, () => _earlier.AreDone(state.Index, decides), () => IsToDo(next), reason => _waits[state.Id] = reason)
        {
            MayComeOfEarlierAsync = async refusal =>
            {
                if (await _earlier.FindCauseAsync(operation, state, refusal, decides, doneBefore) is not { } cause) return false;
                course.Behind = cause;
                return true;
            },
            StandIn = new StandIn(group.Look(_ => _bySite.Contains(state.Id)), () => LaterAsync(state)),
            IsConfirmed = group.Look(_ => _retried.ContainsKey(state.Id)),
            Know = sameness => replicas.Know(replicant, sameness),
            Holders = group.Look(now => state.Sites.Where(site => !now.Removed.ContainsKey(site)).ToArray()),
            IsGivenUp = () => group.Look(now => now.QueueOf(state.Key).Any(one => one.Index > state.Index && one is { Kind: OperationKind.Delete, Decision: Decision.Accepted })),

            // Since a person had it tried again, what is noted here tells.
            IsForgotten = mayBeExecuted && group.Look(_ => state.Index <= _forgottenUntil && _retried.GetValueOrDefault(state.Id) <= _forgottenUntil),
        };
    }

    // What the same user may have asked for since, the newest first.
    private async Task<IReadOnlyList<Operation>> LaterAsync(OperationState state)
    {
        var later = group.Look(now => now.QueueOf(state.Key).Where(one => one.Index > state.Index && one.Decision == Decision.Accepted).TakeLast(Bounds.LaterCredentialsMax).Reverse().ToArray());
        var operations = new List<Operation>();
        foreach (var one in later) operations.Add(await kept.ReadAsync(one));
        return operations;
    }

    /// <summary>Lets go on what waited for earlier operations that are done now. Under the group's lock.</summary>
    public void LetCaughtUpGoOn() => _earlier.LetGoOn();

    // ---- 3: recording ---------------------------------------------------------------------------------------------------

    private Task ClaimAsync(OperationState state)
    {
        var before = group.Look(_ => state.Claim);
        return member.RecordAsync(new DeciderEntry(state.Id, parts.Site, parts.Site), () => state.Claim != before || state.Decision is not null || state.Decider != parts.Site);
    }

    private Task RecordAsync(OperationState state, bool decides, Verdict verdict, long claim)
    {
        if (!decides && verdict is { Kind: VerdictKind.Done, Result.Excerpt: "" } && group.Look(now => now.QueueOf(state.Key).Count <= 1))
            return _reports.AddAsync(state.Id, verdict.Result);
        GroupEntry entry = decides && verdict.Decision is { } decision
            ? new OutcomeEntry(state.Id, parts.Site, decision, verdict.MetaId, verdict.Result, claim)
            : new AppliedEntry(state.Id, parts.Site, verdict.SiteResult, verdict.Result);
        return member.RecordAsync(entry, () => decides ? state.Decision is not null || state.Decider != parts.Site : state.StepAt(parts.Site) != SiteStep.Pending);
    }
}

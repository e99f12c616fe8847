using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Outcomes;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Executes an operation against this site's service, attempt after attempt, until there is an outcome. It knows nothing of how
/// operations are ordered: a protocol calls it with an <see cref="IExecutionContext"/>, and records what it returns.
/// </summary>
internal sealed class OperationExecutor
{
    private readonly ReplicationContext _context;
    private readonly ServiceLimiters _limiters;
    private readonly IReplicaVariant _variants;
    private readonly OperationOrigins _origins;
    private readonly OutcomeResolver _resolver;
    private readonly LocalInstance _instance;
    private readonly CreatedIdentity _created;
    private readonly MissedReplica _missed;
    private readonly ResponseComparison _responses;
    private readonly Journal _journal;

    public OperationExecutor(
        ReplicationContext context,
        LocalInstance instance,
        RequestBuilder requests,
        Journal journal,
        IReplicaVariant variants,
        Func<DecodedOperation, ReplicantRecord, Task<bool>>? isNoStranger = null,
        UnconfirmedContainer? containers = null,
        IEffectCheck? effects = null,
        OtherReplicants? others = null)
    {
        (_context, _limiters, _variants, _origins) = (context, instance.Limiters, variants, instance.Origins);
        (_instance, _journal, Effects, Others) = (instance, journal, effects, others);
        var replicas = new JobReader(context, instance);
        var outcomes = new OutcomeBuilder(context, instance.Ids, replicas, journal);
        var creates = new CreateLookup(context, instance, requests, replicas, variants, journal);
        var puts = new PutEvidence(context, instance.Ids, requests, replicas, effects);
        _resolver = new OutcomeResolver(context, instance.Ids, requests, replicas, creates, puts, outcomes, journal);
        _created = new CreatedIdentity(context, instance.Tenants, replicas);
        _missed = new MissedReplica(context.Site, instance.Tenants);
        _responses = new ResponseComparison(context);
        var held = new HeldNames(context, instance, requests, replicas, creates);
        var sender = new OperationSender(instance, requests, replicas, journal);
        Attempts = new AttemptRunner(
            context,
            instance.Client,
            requests,
            sender,
            journal,
            _resolver,
            creates,
            outcomes,
            new ReplicaIdentityCheck(
                context, requests, replicas, creates, journal, instance.Tenants, instance.FreeNames, held, others, isNoStranger),
            new NameConflictResolver(context, sender, requests, replicas, outcomes, instance.ChangeRight),
            new ReadinessWait(context, replicas, instance.Ids, journal),
            new ReplicaRepairer(context, instance, requests, variants),
            new VerbatimRunner(context, instance.Reader, sender, puts),
            replicas,
            variants,
            instance.References,
            instance.Variables,
            containers);
    }

    /// <summary>Makes the single attempts.</summary>
    public AttemptRunner Attempts { get; }

    /// <summary>Null where no baselines are kept.</summary>
    public IEffectCheck? Effects { get; }

    /// <summary>Null where a site has only one group.</summary>
    public OtherReplicants? Others { get; }

    /// <summary>Journals an unsent create with a natural key, if it has waited for this site or will wait for its service.</summary>
    /// <remarks>The site's users may make a resource with that key meanwhile, which a restart must not take for the create's.</remarks>
    public Task NoteIfWaitingAsync(GroupId group, OperationView unsent) => unsent is { Kind: OperationKind.Create, Method: "POST" }
        && (_context.IsOfBacklog(unsent) || _limiters.Of(unsent.Key.Service).WhyUnreachable is not null)
        && _context.ResourceOf(unsent.Key, unsent.Resource) is { IdChosenBy: IdChooser.Service, SharesNames: false, NaturalKey: [_, ..] }
        && _journal.Find(unsent.Id) is null
            ? _journal.NoteUnprocessedAsync(group, unsent.Position, unsent.Id)
            : Task.CompletedTask;

    /// <summary>Runs an operation to its outcome.</summary>
    /// <exception cref="IOException">The body or the service cannot be had now. The protocol calls again later.</exception>
    /// <exception cref="OperationCanceledException">The operation is not due any more, or the agent shuts down.</exception>
    public Task<ExecutionOutcome> RunAsync(IExecutionContext execution) =>
        RunAsync(execution, new RetryState(_context.Time.GetTimestamp(), execution.MayBeExecuted));

    /// <summary>Runs an operation for a protocol that reads in <paramref name="retry"/> what a cancelled run may have executed.</summary>
    /// <inheritdoc cref="RunAsync(IExecutionContext)" path="/exception"/>
    public async Task<ExecutionOutcome> RunAsync(IExecutionContext execution, RetryState retry)
    {
        var limiter = _limiters.Of(execution.Operation.Key.Service);
        while (true)
        {
            // No client waits here for an operation that this site decides in the place of another.
            var isAwaited = execution.Decides && !execution.Operation.IsTakenOver;
            AttemptResult result;

            // A permit is held only while a request is under way, never during a pause.
            using (var permit = isAwaited ? await limiter.AcquireDecidingAsync() : await limiter.AcquireFollowingAsync())
            {
                if (!execution.IsDue) return retry.Accepted ?? throw new OperationCanceledException();
                if (permit is null && retry.MayBeExecuted) continue;
                result = permit is null
                    ? new AttemptResult(NoPermit(execution.Operation))
                    : await RunOnceAsync(execution, retry);
            }

            if ((result.Outcome ?? SkipIfDeleted(execution, retry)) is { } outcome) return outcome;
            execution.OnRetry();

            // While the service is unreachable, the limiter paces the operations that follow.
            if (result.AfterPredecessor) await execution.WaitForPredecessorAsync();
            else if (isAwaited || limiter.WhyUnreachable is null) await limiter.BackOffAsync(retry.NextPauseMs());
        }
    }

    /// <summary>Finds out whether this site has executed an operation that another site has refused in its place.</summary>
    /// <param name="execution">The operation.</param>
    /// <param name="known">The outcome of this site's own run; null when it is not known.</param>
    /// <returns>What may have been executed; null when nothing was.</returns>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<ServiceResult?> FindExecutedAsync(IExecutionContext execution, ExecutionOutcome? known)
    {
        using var permit = await _limiters.Of(execution.Operation.Key.Service).AcquireFollowingAsync();
        return await FindExecutedAsync(await NextJobAsync(execution), known);
    }

    /// <summary>Makes one attempt, for a protocol that holds the permit and makes the pauses itself.</summary>
    /// <returns>Null when the operation is to be retried.</returns>
    /// <exception cref="IOException">The body or the service cannot be had now.</exception>
    public async Task<ExecutionOutcome?> AttemptAsync(IExecutionContext execution, RetryState retry) =>
        (await RunOnceAsync(execution, retry)).Outcome ?? SkipIfDeleted(execution, retry);

    /// <summary>Finds out what has become of an operation that may have been sent, and sends nothing.</summary>
    /// <returns>Null when it was not executed.</returns>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<ExecutionOutcome?> FindOutcomeAsync(IExecutionContext execution)
    {
        var job = await NextJobAsync(execution);
        return await _created.CompleteAsync(job, await _resolver.FindAsync(job, _context.Closing));
    }

    /// <inheritdoc cref="FindExecutedAsync(IExecutionContext, ExecutionOutcome?)"/>
    internal async Task<ServiceResult?> FindExecutedAsync(ExecutionJob job, ExecutionOutcome? known)
    {
        if (known is null or { Kind: OutcomeKind.InDoubt }) known = await _resolver.ResolveRefusedAsync(job, _context.Closing);
        if (known is not { Kind: OutcomeKind.Done or OutcomeKind.InDoubt }) return null;
        var reason = $"the operation may have been executed at {_context.Site} before {job.View.Decider} "
            + (job.View.IsGivenUp ? "took over" : "took over and refused it");
        return known.Result with { Excerpt = Excerpts.Of(reason) };
    }

    private async Task<AttemptResult> RunOnceAsync(IExecutionContext execution, RetryState retry)
    {
        using var documents = _context.Documents.OpenUnlessWithin();
        var job = await NextJobAsync(execution);
        await DocumentShare.CoverAsync(job.Operation.Body);
        using var traced = _instance.Client.Spans?.Begin(job.Operation, job.Decides);
        var attempt = new Attempt(job, execution, retry, _context.Closing);
        var result = TransientRefusals.Upheld(_context.Site, _journal, attempt, await RunOrDeclineAsync(attempt));
        result = result with { Outcome = _responses.Judge(job, result.Outcome) };
        if (result.Outcome is { Kind: var kind }) traced?.Conclude(WordFor(kind), kind is not (OutcomeKind.Done or OutcomeKind.Absent));
        var operation = job.Operation;

        // A person resolves a doubt by a look at the service, which proves nothing while the request is in flight.
        if (result.Outcome is { Kind: OutcomeKind.InDoubt }) await _instance.Client.InFlight.OverAsync(operation, _context.Closing);
        if (result.Outcome is not { Kind: OutcomeKind.Done } done || operation.Kind == OperationKind.Delete || operation.IsRepair())
            return result;

        var key = done.MetaId.Length > 0 ? job.View.Key with { MetaId = done.MetaId } : job.View.Key;
        if (operation.Kind == OperationKind.Create) _instance.Workflows?.NoteCreated(operation, done.Result.LocalId);

        // References are found in JSON alone.
        var shown = done.Response;
        if (operation.BinaryFormat is not null && _instance.Reliances?.MayRely(key, operation.Resource) == true
            && shown?.Body.Span.StartsWith("{"u8) != true)
        {
            shown = (await _instance.Reader.GetAsync(operation, key.ItemPath(), ReadOptions.ForAgent, CancellationToken.None)).Response;
        }

        _instance.Reliances?.Note(operation, key, shown);
        return result;
    }

    // A site that decides in the origin's place cannot even read what was done, if its stand-in only repeats. It would wait for ever.
    private Task<AttemptResult> RunOrDeclineAsync(Attempt attempt)
    {
        if (!attempt.Job.Decides || attempt.Job.MayUseSiteCredential
            || _instance.StandIns.For(attempt.Operation)?.Withheld is not { } reason)
            return Effects?.RunAsync(attempt, IdentifyAsync) ?? IdentifyAsync(attempt);
        return Task.FromResult(new AttemptResult(attempt.Retry.MayBeExecuted && !attempt.Job.View.IsTakenOver
            ? ExecutionOutcome.InDoubt($"the operation may have been executed, so it is not retried: {reason}")
            : ExecutionOutcome.Without(OutcomeKind.NotExecuted, 403, reason)));
    }

    private async Task<AttemptResult> IdentifyAsync(Attempt attempt)
    {
        var result = await Attempts.RunAsync(attempt);
        return result with { Outcome = await _created.CompleteAsync(attempt.Job, await _missed.JudgeAsync(attempt.Job, result.Outcome)) };
    }

    // Where another site has decided, the origin's service judges the request as a following site. It may hide a resource by a 404.
    private static ExecutionJob WithVerdictOfOrigin(ExecutionJob job)
    {
        var (view, origin) = (job.View, job.Operation.Origin);
        var isAccepted = !job.Decides && view.Decision == Decision.Accepted && job.Operation.IsNamed()
            && (view.Decider == origin || (view.StepAt(origin) == SiteStep.Applied && view.ResultAt(origin) is null or { Status: < 400 }));
        return isAccepted ? job with { Operation = job.Operation with { IsAcceptedAtOrigin = true } } : job;
    }

    private async Task<ExecutionJob> NextJobAsync(IExecutionContext execution)
    {
        var job = WithVerdictOfOrigin(await execution.NextAttemptAsync());
        var here = _variants.ForThisSite(_origins.Admit(job.Operation), job.Replicant, isDecided: !job.Decides);
        if (!ReferenceEquals(here, job.Operation)) job = job with { Operation = here };
        if (job.Replicant is { } replicant) _context.Events.Publish(new AttemptStarted(job.Operation, replicant));
        return job;
    }

    private static string WordFor(OutcomeKind kind) => kind switch
    {
        OutcomeKind.Done => "applied",
        OutcomeKind.Absent or OutcomeKind.GivenUp => "skipped",
        OutcomeKind.InDoubt => "in-doubt",
        _ => "failed",
    };

    private static ExecutionOutcome NoPermit(OperationView operation) => ExecutionOutcome.Without(
        OutcomeKind.NotExecuted,
        503,
        $"{operation.Key.Service} at {operation.Decider} has {Bounds.OperationsInFlightMax} operations under way, "
        + $"and none has finished within {Bounds.PermitWaitMaxMs / 1000} s");

    // A deleted replicant must leave nothing open, so an operation that has been stuck for a while gives way to the deletion.
    // A create that may have been executed does not: the deletion needs its id.
    private ExecutionOutcome? SkipIfDeleted(IExecutionContext execution, RetryState retry)
    {
        var isStuck = _context.Time.GetElapsedTime(retry.StartedAt) > TimeSpan.FromMilliseconds(Bounds.FollowRefusedMs);
        if (execution.Decides || !isStuck || !execution.IsSupersededByDeletion) return null;
        var isCreate = execution.Operation.Kind == OperationKind.Create;
        if (isCreate && retry.MayBeExecuted) return null;
        var reason = retry.MayBeExecuted
            ? "the operation may have been executed, but the resource was deleted before the agent could check"
            : "the resource was deleted before the operation was executed";
        return ExecutionOutcome.Without(OutcomeKind.Absent, isCreate ? ServiceResult.NoReplica : 0, reason);
    }
}

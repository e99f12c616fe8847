using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Outcomes;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Makes one attempt: resolves what may have been executed, checks the replica's identity, sends the request, and judges the response.
/// A deciding site accepts the first refusal. A following site retries until the operation is done, refused for good, or in doubt.
/// </summary>
/// <remarks>
/// The two sets of rules look alike and differ where it matters. They stand in one file because the meaning of a response depends on
/// everything that was sent before it: the rules by which no request is executed twice must be read together. A request that may have
/// been executed is sent again only if it is idempotent, or if a read or the journal has shown that it was not executed. A PUT is
/// not sent again if a read shows all that it wrote.
/// </remarks>
internal sealed class AttemptRunner(
    ReplicationContext context,
    InstanceClient client,
    RequestBuilder requests,
    OperationSender sender,
    Journal journal,
    OutcomeResolver resolver,
    CreateLookup creates,
    OutcomeBuilder outcomes,
    ReplicaIdentityCheck identity,
    NameConflictResolver conflicts,
    ReadinessWait readiness,
    ReplicaRepairer repairer,
    VerbatimRunner verbatim,
    JobReader replicas,
    IReplicaVariant variants,
    NumberedReferences references,
    LookedUpVariables variables,
    UnconfirmedContainer? containers)
{
    private const string Hidden = "the service hides the replica from this user";
    private const string GoneOrHidden =
        "the service responded with 404: the replica was already deleted, or still exists but is hidden from this user";

    private readonly TransientRefusals _refusals = new(context, client, replicas);

    /// <exception cref="IOException">The service cannot be asked what is in doubt, or the body cannot be had now.</exception>
    /// <exception cref="OperationCanceledException">The operation is not due any more.</exception>
    public async Task<AttemptResult> RunAsync(Attempt attempt)
    {
        if (attempt.Context.IsBehindNestedOperation()) return AttemptResult.RetryAfterPredecessor;
        var job = attempt.Job with { Namesakes = attempt.Retry.Namesakes, DropsPreferences = attempt.Retry.DropsPreferences };
        var isProvisional = job.Replicant?.IsProvisionalAt(context.Site) == true && job.Operation.Kind != OperationKind.Create;
        if (isProvisional && !job.Operation.TiesAt(context.Site) && !job.Operation.IsDoneAt(context.Site))
            return new(ExecutionOutcome.NoReplica($"the equal resource at {context.Site} was not adopted, so it stays that site's own"));
        if (containers?.Handles(job) == true) return await containers.RunAsync(attempt with { Job = job }, RunAsync);
        attempt = attempt with
        {
            Job = job = job with
            {
                Replicant = (isProvisional ? job.Replicant!.TiedAt(context.Site) : job.Replicant)?.WithoutAdoptionAt(context.Site),
                Operation = job.Operation.WithFallback(new(job.MayUseSiteCredential, attempt.Context.ReadSuccessorsAsync)),
                IsTagDemanded = attempt.Retry.IsTagDemanded,
                Unchanged = attempt.Retry.Unchanged,
            },
        };
        try
        {
            if (job.Operation.IsRepair()) return await variants.RunAsync(attempt, repairer.RunAsync);
            if (job.Decides && (WhyUnexpected(job) ?? WhyOnlyOriginDecides(job)) is { } unexpected) return new(unexpected);
            var result = job.Operation.IsDoneAt(context.Site) ? new(await DoneBeforeAsync(attempt))
                : VerbatimRunner.Handles(job.Operation) ? await verbatim.RunAsync(attempt)
                : await variants.RunAsync(attempt, job.Decides ? DecideAsync : one => readiness.FollowUntilReadyAsync(one, FollowAsync));
            if (attempt.Retry.HasFoundOwn && result.Outcome is { Kind: OutcomeKind.Done } over) result = new(conflicts.Adopted(job, over));
            if (IsLikelyRefused(job) && !attempt.Retry.HasSucceeded && result.Outcome is { Kind: OutcomeKind.Done } inferred)
                result = new(inferred with { Response = null });

            // The replica's id in the result tells all sites that the tie holds.
            return (isProvisional || job.Operation.TiesAt(context.Site))
                && job.Replicant?.LocalIds.GetValueOrDefault(context.Site) is { } id
                && result.Outcome is { Kind: OutcomeKind.Done, Result.LocalId: "" } done
                ? new(done with { Result = done.Result with { LocalId = id } })
                : result;
        }
        catch (BlobLostException e)
        {
            // Without its body the request was never sent, unless this site has lost its data since.
            context.Events.Publish(new BodyLost(job.View, e.Message));
            return new(ExecutionOutcome.Without(job.IsForgotten ? OutcomeKind.InDoubt : OutcomeKind.NotExecuted, 0, e.Message));
        }
    }

    // ---- the deciding site ----

    // All earlier operations are decided by now and no later one is, so every attempt at every site finds the same record.
    private ExecutionOutcome? WhyUnexpected(ExecutionJob job)
    {
        var (operation, record) = (job.Operation, job.Replicant);
        var isStrong = operation.Operator == Operation.Strong;
        if ((!isStrong && record?.Operator != Operation.Strong) || operation.IsDoneAt(context.Site)) return null;
        var expected = ExpectedVersion.Of(operation);
        if (expected is { Version.Length: > 0 } && (record is null || ExpectedVersion.VersionOf(record) != expected.Version))
            return NotExecuted(ExpectedVersion.Outdated, "the resource was changed since the version that the request names");
        if (expected is { NeedsOrigin: true } && operation.Origin != context.Site)
            return NotExecuted(503, $"only {operation.Origin} can evaluate the request's condition");

        return record is not null && record.Operator != operation.Operator
            && operation is not { Kind: OperationKind.Create, Method: "POST" }
            ? NotExecuted(503, "the replicant's operator has just changed. Retry the request")
            : null;

        static ExecutionOutcome NotExecuted(int status, string reason) => ExecutionOutcome.Without(OutcomeKind.NotExecuted, status, reason);
    }

    // This service's verdict on the origin's revision would be chance. Under '&&' the expected version has settled that.
    private ExecutionOutcome? WhyOnlyOriginDecides(ExecutionJob job) =>
        job is { MayGiveUp: true, View.IsTakenOver: true, Operation: { Operator: not Operation.Strong } operation }
        && context.HasSiteCondition(operation)
            ? ExecutionOutcome.Without(
                job.MayBeExecuted ? OutcomeKind.InDoubt : OutcomeKind.GivenUp, 503, $"only {operation.Origin} can evaluate its condition")
            : null;

    // The effect of such a request was there before it. So after a lost response no read shows that its client, and no other, has won.
    private bool IsLikelyRefused(ExecutionJob job) => job is { Decides: true, Operation: { Operator: Operation.Strong } operation }
        && !operation.IsDoneAt(context.Site) && !VerbatimRunner.Handles(operation)
        && (job.Replicant is null
            ? operation.Kind == OperationKind.Delete
            : operation is { Kind: OperationKind.Create, Method: "POST" } || operation.Header("If-None-Match") == "*");

    private async Task<AttemptResult> DecideAsync(Attempt attempt)
    {
        var (job, execution, retry, cancellation) = attempt;
        if (retry.MayBeExecuted && await resolver.ResolveAsync(job, cancellation) is { } resolved) return new(resolved);
        if (await CompareReferencesAsync(attempt) is { } mismatch) return mismatch;
        var isRepetition = retry.MayBeExecuted && job.Operation.RetrySafety == RetrySafety.Idempotent;
        var arePredecessorsDone = execution.ArePredecessorsDone;
        var check = await identity.CheckAsync(attempt);
        if (await WhyNotSentAsync(attempt, check) is { } unsent) return new(unsent);

        (job, var reply) = await SendAsync(attempt, check);

        // A person who retries a deletion in doubt cannot take back its first request.
        var isDone = reply.Response is { } response && IsSuccess(response, job, isRepetition: retry.MayBeExecuted || job.IsConfirmed)
            && await IsUndeletedAsync(job, reply, cancellation) == false;
        var isBlocked = !arePredecessorsDone && !isDone && reply.Response is { Status: >= 400 and < 500 } refusal
            && await execution.IsBlockedByPredecessorAsync(job.Operation, refusal);
        switch (reply.Kind)
        {
            case ReplyKind.Unreachable when job.View.IsTakenOver:
                return AttemptResult.RetryLater;
            case ReplyKind.Unreachable when !isRepetition:
                return new(ExecutionOutcome.Without(OutcomeKind.NotExecuted, 503, reply.Detail));
            case ReplyKind.Responded when isDone:
                retry.HasSucceeded = reply.Response!.Status < 400;
                return new(await DoneAsync(attempt with { Job = job }, reply.Response!));
            case ReplyKind.Responded when isBlocked:
                retry.MayBeExecuted = isRepetition;
                return AttemptResult.RetryAfterPredecessor;
            case ReplyKind.Responded when reply.Response!.Status < 500 && !isRepetition:
                return new(await identity.ExplainRefusalAsync(job, reply.Response, isFinal: true, cancellation)
                    ?? ExplainByGivenUpDeletion(job, reply.Response)
                    ?? await resolver.ResolveConflictAsync(job, reply.Response, job.MayBeExecuted, cancellation)
                    ?? ExecutionOutcome.Refused(reply.Response));
        }

        var outcome = await resolver.ResolveReplyAsync(job, reply, isRepetition, cancellation);
        if (outcome.Kind == OutcomeKind.Refused
            && await identity.ExplainRefusalAsync(job, reply.Response!, isFinal: true, cancellation) is { } gone)
        {
            return new(gone);
        }

        return DecideOrRetry(attempt with { Job = job }, reply, outcome);
    }

    // The service's 404 would tell a client that repeats its deletion that the resource is gone, while the other sites keep it.
    private ExecutionOutcome? ExplainByGivenUpDeletion(ExecutionJob job, BufferedResponse refusal) => refusal.Status is 404 or 410
        && job.GivenUp.FirstOrDefault(one => one.Kind == OperationKind.Delete && one.IsUnverifiedAt(context.Site)) is { } deletion
            ? ExecutionOutcome.Without(
                OutcomeKind.NotExecuted,
                409,
                $"the given-up operation {deletion.Id} may have deleted the replica at {context.Site} alone. Retry at another site")
            : null;

    private AttemptResult DecideOrRetry(Attempt attempt, ServiceReply reply, ExecutionOutcome outcome)
    {
        var (job, execution, retry, _) = attempt;
        if (!ShouldDecideAgain(job, retry, reply, outcome.Kind)) return new(outcome);
        if (job.MayGiveUp && retry.IsSecondTry)
        {
            // A service that has had the request twice will not do better. One that is restarting may.
            var isTurnedAway = reply.Kind == ReplyKind.Unreachable || ServiceStatus.IsUnprocessed(reply.Response?.Status ?? 0);
            if (!isTurnedAway && !job.View.IsTakenOver) return new(outcome);

            // The replaced site may have executed what a read rules out here.
            if (!isTurnedAway && job.Operation.Kind != OperationKind.Create && execution.HoldsUpLater)
                return new(outcome with { Kind = OutcomeKind.InDoubt });
            execution.ReportWaiting(reply.Describe());
            if (isTurnedAway) execution.ReleaseClient();
        }

        (retry.MayBeExecuted, retry.IsSecondTry) = (true, true);
        retry.Unchanged ??= job.Before?.Reply.Response;
        return AttemptResult.RetryLater;
    }

    private bool ShouldDecideAgain(ExecutionJob job, RetryState retry, ServiceReply reply, OutcomeKind observed)
    {
        if (observed == OutcomeKind.Done) return false;
        var isIdempotent = job.Operation.RetrySafety == RetrySafety.Idempotent;

        // The site that this one replaces may have executed the operation. So this site goes on until it is done or refused for good.
        var isSafeToRepeat = isIdempotent || observed != OutcomeKind.InDoubt;
        if (job.View.IsTakenOver && reply.Response is not { Status: < 500 } && isSafeToRepeat) return true;

        // A refusal may pass while the first request is under way, and that is long over when a person retries.
        if (job.IsConfirmed && reply.Response is { } refusal && ServiceStatus.IsRefusal(refusal.Status)) return false;

        // An idempotent request is retried until the client's deadline. A read that does not show the change proves nothing, because the
        // service may have normalized the body. A server error that comes a second time goes to the client.
        var isFirstServerError = reply.Response is { Status: >= 500 } && !retry.MayBeExecuted;
        return isIdempotent && context.Time.GetElapsedTime(retry.StartedAt) < TimeSpan.FromMilliseconds(Bounds.OperationWaitMaxMs)
            && (observed == OutcomeKind.InDoubt || reply.Response is null || isFirstServerError);
    }

    // ---- a following site ----

    private async Task<AttemptResult> FollowAsync(Attempt attempt)
    {
        var (job, execution, retry, cancellation) = attempt;
        if (retry.MayBeExecuted && await resolver.ResolveAsync(job, cancellation) is { } resolved) return new(resolved);
        if (execution.IsDeletedUnfinished)
            return new(ExecutionOutcome.NoReplica("the resource was deleted before it finished, so this site does not start it"));
        if ((CheckPrerequisites(attempt) ?? await CompareReferencesAsync(attempt)) is { } unmet) return unmet;

        // A 404 from an API version that is not served here would pass for a completed deletion.
        if (RequestBuilder.ByRecordedPath(job) is { } byRecordedPath && !await replicas.IsTargetServedAsync(job.Operation, cancellation))
            attempt = attempt with { Job = job = byRecordedPath };

        var arePredecessorsDone = execution.ArePredecessorsDone;
        var check = await identity.CheckAsync(attempt);
        if (check.Presence == ReplicaPresence.NameInUse && await conflicts.ResolveAsync(job, cancellation) is { } adopted)
            return new(adopted);
        if (await WhyNotSentAsync(attempt, check) is { } unsent) return new(unsent);

        (job, var reply) = await SendAsync(attempt, check);
        if (await IsUndeletedAsync(job, reply, cancellation) is not { } isUndeleted) return AttemptResult.RetryLater;
        if (isUndeleted) return new(Fail(job, ExecutionOutcome.Refused(reply.Response!), reply.Response!));

        // A service may refuse a user with a 404, which a deletion would take for its success.
        var isHidden = reply.Response is { Status: 404 } && !retry.MayBeExecuted ? await replicas.IsHiddenAsync(job, cancellation) : false;
        if (isHidden == true) return new(FailAsHidden(job, reply.Response!));
        if (reply.Response is { } response && IsSuccess(response, job, isRepetition: true))
        {
            var done = await DoneAsync(attempt with { Job = job }, response);
            return new(isHidden is null ? done with { Result = done.Result with { Status = 404, Excerpt = GoneOrHidden } } : done);
        }

        // Later operations must not reach a resource that this user had no right to tie.
        if (reply.Response is { Status: 401 or 403 } && job.Operation.TiesAt(context.Site)) return new(StaysOwn(reply.Response));

        // A 401 is no refusal here: the site goes on trying, with the credentials that the operation may fall back to.
        var isRefused = reply.Response is { } refusal && ServiceStatus.IsRefusal(refusal.Status);
        var isBlocked = isRefused && !arePredecessorsDone && await execution.IsBlockedByPredecessorAsync(job.Operation, reply.Response!);
        if (isRefused && !isBlocked && TryDropPreferences(job, retry, reply.Response!)) return AttemptResult.RetryLater;
        if (isRefused && !isBlocked && TryOwnTag(job, retry, reply.Response!)) return AttemptResult.RetryLater;
        if (isRefused && !isBlocked && await JudgeRefusalAsync(attempt with { Job = job }, reply) is { } outcome) return new(outcome);

        // Some services fail on every repetition of a change that they have made.
        var isServerError = reply.Response is { } error && ServiceStatus.IsServerError(error.Status);
        if (retry.MayBeExecuted && job.Operation.RetrySafety == RetrySafety.Idempotent && isServerError
            && await resolver.ObserveAsync(job, reply, cancellation) is { Executed: true } evidence)
        {
            return new(await outcomes.DoneAsync(job, evidence));
        }

        execution.ReportWaiting(reply.Describe());
        if (isBlocked) return AttemptResult.RetryAfterPredecessor;
        if (!isRefused) retry.ResetRefusals();
        if (retry.ShouldReport()) context.Events.Publish(new OperationWaiting(job.View, reply.Describe()));
        if (reply.Kind == ReplyKind.Lost || isServerError) retry.MayBeExecuted = true;
        return AttemptResult.RetryLater;
    }

    // Null when the request can be built.
    private AttemptResult? CheckPrerequisites(Attempt attempt)
    {
        // What has the parent's name here may be a resource of this site's own, which would take the create.
        if (attempt.Job.LackingParent is { } parent)
        {
            if (!attempt.Job.IsParentAwaited)
                return new(ExecutionOutcome.NoReplica($"{context.Site} has no replica of the parent {parent.DisplayPath()}"));
            attempt.Context.ReportWaiting($"the parent {parent.DisplayPath()} is not created here yet");
            return AttemptResult.RetryLater;
        }

        // A resource whose owner does not exist would be garbage-collected at once.
        if (requests.WhyOwnerIsAwaited(attempt.Operation) is { } awaited)
        {
            attempt.Context.ReportWaiting(awaited);
            return AttemptResult.RetryLater;
        }

        if (requests.WhyNotReproducible(attempt.Job) is not { } reason) return null;
        context.Events.Publish(new OperationFailed(attempt.Job.View, reason));
        return new(ExecutionOutcome.Without(OutcomeKind.Refused, 409, reason));
    }

    // A preferred address that is in use here, or outside this site's range, is no reason to go without a replica.
    private bool TryDropPreferences(ExecutionJob job, RetryState retry, BufferedResponse refusal)
    {
        if (refusal.Status != 422 || retry.DropsPreferences || !requests.HasPreferences(job.Operation)) return false;
        retry.DropsPreferences = true;
        context.Events.Publish(new PreferenceDropped(job.View));
        return true;
    }

    // Most services do without the client's conditions, and a tag may depend on how a resource is read. So it is sent only on demand.
    private static bool TryOwnTag(ExecutionJob job, RetryState retry, BufferedResponse refusal) =>
        !retry.IsTagDemanded && (retry.IsTagDemanded = job.Operation.MayDemandTag(refusal.Status));

    private ExecutionOutcome StaysOwn(BufferedResponse refusal) =>
        ExecutionOutcome.NoReplica($"{context.Site} has refused the change ({refusal.Status}), {ServiceResult.NotAdopted}");

    private ExecutionOutcome FailAsHidden(ExecutionJob job, BufferedResponse refusal)
    {
        if (job.Operation.TiesAt(context.Site)) return StaysOwn(refusal);
        context.Events.Publish(new OperationFailed(job.View, Hidden));
        return ExecutionOutcome.Without(OutcomeKind.Refused, refusal.Status, Hidden);
    }

    private ExecutionOutcome Fail(ExecutionJob job, ExecutionOutcome outcome, BufferedResponse refusal)
    {
        if (outcome.Kind == OutcomeKind.Refused && job.Operation.TiesAt(context.Site)) return StaysOwn(refusal);
        context.Events.Publish(new OperationRefused(job.View, refusal.Status, outcome.Kind == OutcomeKind.InDoubt));
        return outcome.Kind == OutcomeKind.Refused && job.Operation.ExplainByRevision(refusal) is { } reason
            ? outcome with { Result = outcome.Result with { Excerpt = Excerpts.Of(reason) } }
            : outcome;
    }

    // Null while the refusal may pass. The refusal of a repetition does not prove that the operation was refused: the first request may
    // have been executed or may still be under way, and services accept some requests only once.
    private async Task<ExecutionOutcome?> JudgeRefusalAsync(Attempt attempt, ServiceReply reply)
    {
        var (job, _, retry, cancellation) = attempt;
        var refusal = reply.Response!;
        var isRepetition = retry.MayBeExecuted && job.Operation.RetrySafety == RetrySafety.Idempotent;
        var isLasting = TransientRefusals.IsLasting(retry, context.Time);
        var mayPass = !isLasting && await _refusals.MayPassAsync(attempt, refusal);
        if (await identity.ExplainRefusalAsync(job, refusal, isFinal: !mayPass, cancellation) is { } absent) return absent;
        await TransientRefusals.NoteAsync(journal, job, refusal);
        if (mayPass && !isRepetition) return null;
        if (refusal.Status == 409 && await identity.IsPredecessorTerminatingAsync(job, cancellation)) return null;
        if (refusal.Status is 400 or 409 && (await readiness.IsBusyAsync(job, cancellation) ?? !isLasting)) return null;
        if (refusal.Status == 409 && await conflicts.ResolveAsync(job, cancellation) is { } adopted) return adopted;

        // A conflict of revisions is no sign that the service has had the request before.
        var outcome = isRepetition
            ? await resolver.ResolveReplyAsync(job, reply, !(mayPass && TransientRefusals.IsConflict(refusal)), cancellation)
            : await resolver.ResolveConflictAsync(job, refusal, retry.MayBeExecuted, cancellation) ?? ExecutionOutcome.Refused(refusal);
        if (outcome.Kind == OutcomeKind.Done) return outcome;
        if (mayPass || (outcome.Kind == OutcomeKind.InDoubt && !isLasting)) return null;
        return Fail(job, outcome, refusal);
    }

    // ---- both ----

    // Null when the request is to be sent. A store of versions would keep a repeated PUT as a further one.
    private async ValueTask<ExecutionOutcome?> WhyNotSentAsync(Attempt attempt, IdentityCheckResult check) =>
        check.Presence == ReplicaPresence.Here && attempt.Retry.MayBeExecuted
            ? await resolver.FindWrittenAsync(attempt with { Job = attempt.Job with { Precondition = check.Precondition } })
            : identity.OutcomeOf(attempt.Job, check);

    // Null when nothing speaks against the request. An earlier operation may be the one that makes what is missing.
    private async Task<AttemptResult?> CompareReferencesAsync(Attempt attempt)
    {
        var (job, execution, retry, cancellation) = attempt;
        var arePredecessorsDone = execution.ArePredecessorsDone;
        ReferenceMismatch? mismatch;
        try
        {
            mismatch = await references.CompareAsync(job.Operation, isQuiet: false, ReadOptions.WithFallback, cancellation)
                ?? await variables.CompareAsync(job.Operation, ReadOptions.WithFallback, cancellation);
        }
        catch (IOException e)
        {
            execution.ReportWaiting(e.Message);
            return AttemptResult.RetryLater;
        }

        if (mismatch is null || (mismatch.IsMissing && !arePredecessorsDone)) return null;
        context.Events.Publish(new OperationFailed(job.View, mismatch.Reason));

        // A deciding site's refusal says that it has not executed the operation.
        var isInDoubt = job.Decides && retry.MayBeExecuted && job.Operation.RetrySafety == RetrySafety.Idempotent;
        return new(ExecutionOutcome.Without(isInDoubt ? OutcomeKind.InDoubt : OutcomeKind.Refused, mismatch.Status, mismatch.Reason));
    }

    private async Task<(ExecutionJob Job, ServiceReply Reply)> SendAsync(Attempt attempt, IdentityCheckResult check)
    {
        var (job, execution, retry, cancellation) = attempt;

        // Listed once, before the first request: a resource that existed then cannot be what the create has made.
        if (retry.Namesakes is null && !retry.MayBeExecuted) retry.Namesakes = await creates.ListNamesakesAsync(job, cancellation);
        job = job with { Precondition = check.Precondition, Namesakes = retry.Namesakes };
        if (check.Presence == ReplicaPresence.Unknown) return (job, new ServiceReply(ReplyKind.Unreachable, null, check.Reason));
        if (await outcomes.ListBeforeAsync(job, cancellation) is { } collection) job = job with { Collection = collection };
        return (job, await (job.Decides && ExpectedVersion.Of(job.Operation) is { Version.Length: > 0 } expected
            ? SendExpectedAsync(attempt with { Job = job }, expected)
            : sender.SendAsync(job, execution, cancellation)));
    }

    // The version has settled the client's conditions. So another site than the origin sends the request as a following site does.
    private async Task<ServiceReply> SendExpectedAsync(Attempt attempt, ExpectedVersion expected)
    {
        var job = attempt.Job with { Decides = attempt.Operation.Origin == context.Site };
        var reply = await sender.SendAsync(job, attempt.Context, attempt.Cancellation);
        return expected.ReplacesTag && reply.Response is { Status: 400 or 409 or 412 or 428 }
            ? await sender.SendAsync(job with { IsTagDemanded = true }, attempt.Context, attempt.Cancellation)
            : reply;
    }

    // A 404 to a deletion with a query may be about a revision in that query, and not about the resource. Null when no read shows it.
    private async Task<bool?> IsUndeletedAsync(ExecutionJob job, ServiceReply reply, CancellationToken cancellation)
    {
        if (job is not { Operation.Kind: OperationKind.Delete, Precondition: "" } || reply.Response?.Status is not (404 or 410))
            return false;
        if (!job.Operation.Target.Contains('?', StringComparison.Ordinal)) return false;
        var item = (await replicas.ReadItemAsync(job, cancellation)).Response;
        if (item is null || ServiceStatus.IsBusy(item.Status)) return null;
        return item.Status == 200 && !context.IsTerminating(job.Operation, item);
    }

    // A terminating resource may vanish with the very change that is repeated, such as the removal of its last finalizer.
    private static bool IsSuccess(BufferedResponse response, ExecutionJob job, bool isRepetition) =>
        ServiceStatus.IsSuccess(response.Status)
        || (isRepetition && response.Status is 404 or 410
            && job is { Operation.Kind: OperationKind.Delete } or { Operation.Kind: OperationKind.Update, Replicant.IsTerminating: true });

    private ValueTask<ExecutionOutcome> DoneBeforeAsync(Attempt attempt) => attempt.Operation.Options.EarlierResponse is { } response
        ? DoneAsync(attempt, response)
        : outcomes.DoneAsync(attempt.Job, response: null);

    private async ValueTask<ExecutionOutcome> DoneAsync(Attempt attempt, BufferedResponse response)
    {
        await identity.RenewAsync(attempt);
        var said = response.Status < 400 ? response : null;
        return conflicts.SpareIfHeld(attempt, await outcomes.DoneAsync(attempt.Job, said) with { Said = said });
    }
}

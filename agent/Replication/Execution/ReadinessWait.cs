using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Handles services that accept a request (202) and finish it later. At a following site such an operation is done only when the
/// resource is ready, since the service would refuse or lose the next operation before that.
/// </summary>
internal sealed class ReadinessWait(ReplicationContext context, JobReader replicas, ReplicaIds ids, Journal journal)
{
    /// <summary>How long a service may take to finish an operation that it accepted, before later operations go on.</summary>
    private const int ReadinessMaxMs = 3_600_000;

    /// <summary>Makes a following site's attempt, or goes on waiting for a request that an earlier attempt has sent.</summary>
    public async Task<AttemptResult> FollowUntilReadyAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> follow)
    {
        if (attempt.Retry.Accepted is { } accepted) return await CheckAsync(attempt, accepted) ?? new(accepted);
        if (CreatedBefore(attempt.Job) is { } created && await CheckAsync(attempt, created) is { } mended) return mended;
        var result = await follow(attempt);
        return result.Outcome is { Kind: OutcomeKind.Done } done ? await CheckAsync(attempt, done) ?? result : result;
    }

    /// <summary>Whether the service is still working on the resource, so that its refusal will pass. Null if the read fails.</summary>
    public async Task<bool?> IsBusyAsync(ExecutionJob job, CancellationToken cancellation)
    {
        if (job.Operation is not { Kind: not OperationKind.Create, ResourceProfile.Rest: { } rules }) return false;
        var item = (await replicas.ReadItemAsync(job, cancellation)).Response;
        return item is null || ServiceStatus.IsTransient(item.Status)
            ? null
            : item.Status == 200 && ResourceReadiness.Of(rules, item.Body).Kind == ReadinessKind.Busy;
    }

    // A person retries a create whose resource was made here and then failed. The resource may have been mended since.
    private ExecutionOutcome? CreatedBefore(ExecutionJob job) =>
        job.Operation.Kind == OperationKind.Create && job.Operation.ResourceProfile?.Rest is not null
        && job.Replicant is { } known && known.CreatedBy == job.View.Makes && known.LocalIds.TryGetValue(context.Site, out var localId)
            ? new(OutcomeKind.Done, new ServiceResult(202, localId, "") { Identity = known.Identities.GetValueOrDefault(context.Site, "") })
            : null;

    // Null when the resource does not exist.
    private async Task<AttemptResult?> CheckAsync(Attempt attempt, ExecutionOutcome done)
    {
        var (job, execution, retry, cancellation) = attempt;

        // An outcome that was found by a read does not say whether the response was a 202.
        var mayBeUnfinished = done.Result.Status == 202 || job.MayBeExecuted || retry.MayBeExecuted;
        if (!mayBeUnfinished || job.Operation.Kind == OperationKind.Delete || job.Operation.ResourceProfile?.Rest is not { } rules)
            return new(done);

        // A deletion need not wait for the resource to become ready.
        if (execution.IsDeletionQueued || context.Time.GetElapsedTime(retry.StartedAt) > TimeSpan.FromMilliseconds(ReadinessMaxMs))
            return new(done);

        var path = done.Result.LocalId.Length > 0 ? job.View.Key.ItemPath(done.Result.LocalId) : job.ItemPathAt(context.Site);
        var reply = await replicas.ReadAsync(job.Operation, path, cancellation);
        if (reply.Response is { Status: 404 or 410 }) return null;

        // A user who may not read the resource cannot wait for it.
        if (reply.Response is { Status: not 200 } unreadable && !ServiceStatus.IsBusy(unreadable.Status)) return new(done);

        var isAcceptedChange = done.Result.Status == 202 && job.Operation.Kind != OperationKind.Create;
        var readiness = reply.Response is { Status: 200 } item
            ? ResourceReadiness.Of(rules, item.Body, isAcceptedChange)
                .After(rules, job.Operation.Body.Span, rules.Shows.IsEmpty ? default : ids.ToMeta(job.View.Key, path, item.Body).Span)
            : new ResourceReadiness(ReadinessKind.Busy, reply.Describe());
        switch (readiness.Kind)
        {
            case ReadinessKind.Ready:
                return new(done);
            case ReadinessKind.Failed:
                context.Events.Publish(new OperationFailed(job.View, "the service accepted the request, but then failed to complete it"));
                return new(new ExecutionOutcome(OutcomeKind.Refused, done.Result with { Excerpt = Excerpts.Of(readiness.Said) }));
        }

        if (retry.Accepted is null)
            await journal.NoteAcceptedAsync(job.Group, job.View.Position, job.Operation.Id, done.Result.Status, done.Result.LocalId);
        (retry.Accepted, retry.MayBeExecuted) = (done, true);
        execution.ReportWaiting($"the service has accepted the request, but not finished it: {readiness.Said}");
        return AttemptResult.RetryLater;
    }
}

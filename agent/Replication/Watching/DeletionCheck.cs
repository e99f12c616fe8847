using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Looks whether a deletion has had its effect, and deletes a copy that has come out in another form than it was sent.</summary>
internal sealed class DeletionCheck(ReplicationContext context, LocalInstance instance, ReplicaViewer viewer)
{
    /// <summary>How long a following site's service may go on showing what is gone at the deciding site.</summary>
    private const int LingerMaxMs = 5_000;

    private static readonly byte[] AcceptJson = "Accept: application/json\r\n"u8.ToArray();

    /// <summary>
    /// Takes the effect of an accepted deletion, or compares it. Where the resource alone stays, the deletion has failed.
    /// </summary>
    public async Task<AttemptResult> CheckAsync(Attempt attempt, ReplicantRecord record, ExecutionOutcome done)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        var effect = job.Decides ? null : OperationEffect.Decode(job.Effect);

        // These services say themselves that they are not done, and the index follows such a replica until it is gone.
        if (done.Result.Status is 202 or >= 400 || (!job.Decides && effect is null) || operation.SparesResourceAt(context.Site)
            || operation.ResourceProfile is { Traits.EchoesWrites: true } or { EndsLater: true } or { Rest: not null }
                or { IsVerbatim: true })
        {
            return new(done);
        }

        var state = (await viewer.ReadAsync(record, operation, isBulky: false, context.Closing)).State;
        if (state is not (ObservedState.Gone or ObservedState.Present)) return new(done);
        var isGone = state == ObservedState.Gone;
        if (effect is null)
            return new(done with { Result = done.Result with { Effect = new OperationEffect([]) { IsGone = isGone }.Encode() } });
        if (effect.IsGone == isGone) return new(done);
        if (isGone)
            return new(done with { Result = done.Result with { Excerpt = EffectRemarks.Differs("its existence", job.View.Decider) } });

        var reason = $"the service responded with {done.Result.Status}, but still has the resource";
        if (operation.RetrySafety == RetrySafety.Idempotent
            && context.Time.GetElapsedTime(attempt.Retry.StartedAt).TotalMilliseconds < LingerMaxMs)
        {
            attempt.Context.ReportWaiting(reason);
            return AttemptResult.RetryLater;
        }

        return new(Fail(job, reason));
    }

    /// <summary>Deletes a new copy whose fields have come back at other paths: it has a content that nobody wrote.</summary>
    public async Task<ExecutionOutcome> TakeBackAsync(ExecutionJob copy, ReplicantRecord record)
    {
        var operation = ReplicaContents.AsCopy(copy.Operation);
        var target = instance.Reader.WithLocalParents(record.Key, record.Key.ItemPath(record.LocalIds[context.Site]));
        var reply = await instance.Client.SendAsync(
            operation,
            mayFallBack: true,
            caller => Task.FromResult((InstanceRequest.For(operation, caller, "DELETE", target, AcceptJson), (IAsyncDisposable?)null)),
            context.Closing);
        var end = reply.Response is { Status: < 300 or 404 or 410 } ? "was deleted again" : $"is wrong. Delete {target} at {context.Site}";
        return Fail(copy, $"{ReplicationProblems.OtherForm}, so the copy {end}");
    }

    private ExecutionOutcome Fail(ExecutionJob job, string reason)
    {
        context.Events.Publish(new OperationFailed(job.View, reason));
        return ExecutionOutcome.Without(OutcomeKind.Refused, 409, reason);
    }
}

using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Judges, for every protocol, whether a following site's refusal may pass by itself. Retries have a price: the replicant's later
/// operations wait, and the client is not told of the refusal.
/// </summary>
internal sealed class TransientRefusals(ReplicationContext context, InstanceClient client, JobReader replicas)
{
    /// <summary>Notes a refusal. True when the service has been refusing for so long that nothing passes by itself any more.</summary>
    public static bool IsLasting(RetryState retry, TimeProvider time) =>
        time.GetElapsedTime(retry.NoteRefusal(time.GetTimestamp())) > TimeSpan.FromMilliseconds(Bounds.FollowRefusedMs);

    /// <summary>Whether a refusal may come from a service that has just started, and does not know its users and kinds yet.</summary>
    public static bool MayBeOfStartup(BufferedResponse refusal) => refusal.Status is 403 or 404;

    public static bool IsConflict(BufferedResponse refusal) => refusal.Status is 409 or 412;

    /// <summary>Notes a 403 for <see cref="Upheld"/>. Only a group lets the journal forget it, and a fleet has notes of its own.</summary>
    public static Task NoteAsync(Journal journal, ExecutionJob job, BufferedResponse refusal) =>
        refusal.Status == 403 && job is { Operation.Kind: OperationKind.Update, Replicant.Operator: not Operation.OfFleet }
        && job.Group != default
            ? journal.NoteForbiddenAsync(job.Group, job.View.Position, job.Operation.Id)
            : Task.CompletedTask;

    /// <summary>An attempt's result, unless the replica has gone after a 403. A repair would then bring what was refused.</summary>
    public static AttemptResult Upheld(string site, Journal journal, Attempt attempt, AttemptResult result) =>
        result.Outcome is { Kind: OutcomeKind.Absent, Result: { Status: ServiceResult.NoReplica, Excerpt: var why } }
        && attempt is { Job.Decides: false, Operation.Kind: OperationKind.Update } && journal.WasForbidden(attempt.Operation.Id)
        && !attempt.Operation.TiesAt(site)
            ? new(ExecutionOutcome.Without(OutcomeKind.Refused, 403, $"the service responded with 403, and since then {why}"))
            : result;

    /// <summary>Whether the refusal of a request that was sent as it came may pass, unless it <see cref="IsLasting"/>.</summary>
    public async Task<bool> MayPassAsync(Attempt attempt, BufferedResponse refusal)
    {
        var operation = attempt.Operation;
        if (operation.Profile.Trial?.MayPass(refusal.Body.Span) == true) return true;

        // It has failed before, and the agents come back to it with backoff. Waiting here too would keep it pending most of the time.
        if (refusal.Status == 404 && attempt.Job.IsConfirmed && operation.Kind == OperationKind.Create) return false;
        if (MayBeOfStartup(refusal))
            return refusal.Status != 403 || (client.WhyNotAllowed(operation) is null && !await IsDeniedAsync(attempt, refusal));

        // A replica that the body was fitted to may have changed since it was read.
        return refusal.Status is 409 or 412 && (RequestBuilder.NeedsReplica(operation) || operation.NamedRevision() is not null)
            && operation.LackedRevision().Length == 0;
    }

    // A denial counts when the service was ready before the request. A site that catches up may still get the user's role from another
    // group's log, so old operations are retried. So are all but the changes to which the agents come back by themselves.
    private async Task<bool> IsDeniedAsync(Attempt attempt, BufferedResponse refusal)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        var isOld = !job.IsConfirmed && context.IsOfBacklog(job.View);
        if (isOld || operation is not { Kind: OperationKind.Update, RetrySafety: RetrySafety.Idempotent, User.Length: > 0 }) return false;
        var rules = operation.Rules.Writes;
        if (rules.RolesProbe is not { } probe || !rules.LacksRole(Encoding.UTF8.GetString(refusal.Body.Span))) return false;
        if (attempt.Retry.KnowsRoles) return true;
        attempt.Retry.KnowsRoles = (await replicas.ReadAsync(operation, probe, attempt.Cancellation)).Response is { Status: 200 };
        return false;
    }
}

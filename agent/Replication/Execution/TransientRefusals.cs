using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Judges whether a following site's refusal may pass by itself. Retries have a price: the replicant's later operations wait, and the
/// client is not told of the refusal.
/// </summary>
internal sealed class TransientRefusals(ReplicationContext context, InstanceClient client, RequestBuilder requests, JobReader replicas)
{
    /// <summary>
    /// A service that has just started may not know its users and kinds yet. A replica that the body was fitted to may have changed
    /// since it was read.
    /// </summary>
    public async Task<bool> MayPassAsync(Attempt attempt, BufferedResponse refusal)
    {
        var operation = attempt.Operation;
        return operation.Profile.Trial?.MayPass(refusal.Body.Span) == true || refusal.Status switch
        {
            403 => client.WhyNotAllowed(operation) is null && !await IsDeniedAsync(attempt, refusal),
            404 => true,
            409 or 412 => (requests.NeedsReplica(operation) || operation.NamedRevision() is not null)
                && operation.LackedRevision().Length == 0,
            _ => false,
        };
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

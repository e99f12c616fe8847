using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Runs a repair for the resource of a write, on behalf of the write's client.</summary>
internal sealed class ScopedRepair(RepairExecutor repairs, SealedCredentials credentials)
{
    /// <inheritdoc cref="RepairExecutor.RepairAsync"/>
    public Task<RepairResult> RunAsync(WriteContext write, ISiteGroup group, IClientVerdict? verdict = null, ServiceReply? equal = null)
    {
        var operation = write.Operation;
        var request = new RepairRequest(RepairTrigger.ScopedWrite, group, operation.Replicant, operation.Resource)
        {
            User = Principal.ClientOf(write.Request, group.Sites, credentials),
            Verdict = verdict,
            FoundEqual = equal,
            IsForwarded = write.Request.Exchange.Origin.Link is not null,
            Operator = operation.Operator,
        };
        return repairs.RepairAsync(request, write.Cancellation);
    }
}

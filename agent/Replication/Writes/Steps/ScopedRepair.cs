using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>Runs the reconciler for the resource of a write, on behalf of the write's client.</summary>
internal sealed class ScopedRepair(Reconciler reconciler, SealedCredentials credentials)
{
    /// <inheritdoc cref="Reconciler.ReconcileAsync"/>
    public Task<RepairResult> RunAsync(WriteContext write, ISiteGroup group)
    {
        var operation = write.Operation;
        var address = HeaderLines.Pick(operation.Headers, OperationHeaders.Address);
        var request = new RepairRequest(RepairTrigger.ScopedWrite, group, operation.Replicant, operation.Resource)
        {
            Client = new Principal(operation.User, operation.UserGroups, address, id => credentials.For(write.Request, group.Sites, id)),
            Operator = operation.Operator,
        };
        return reconciler.ReconcileAsync(request, write.Cancellation);
    }
}

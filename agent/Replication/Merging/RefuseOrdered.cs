using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>
/// Refuses a create in a collection whose order matters. Sites that create while they are apart would end in different orders.
/// </summary>
internal sealed class RefuseOrdered : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Operation is { Kind: OperationKind.Create, ResourceProfile.KeepsOrder: true };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(ReplicationProblems.NotReplicable(
        $"the order of {write.Operation.Resource} matters, and '&~' has no common order: create them with '&' or '&&'"));
}

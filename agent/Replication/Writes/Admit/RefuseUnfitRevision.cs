using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Refuses a replicant's change whose revision the other sites could not replace by their own.</summary>
internal sealed class RefuseUnfitRevision : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Replicant is not null;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        new(write.Operation.WhyRevisionDoesNotFit() is { } reason ? ReplicationProblems.NotReplicable(reason) : null);
}

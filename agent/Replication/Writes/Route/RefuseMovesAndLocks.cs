using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>Refuses the <see cref="MovesAndLocks"/> after which replicas would differ.</summary>
internal sealed class RefuseMovesAndLocks(MovesAndLocks moves) : IWriteStep
{
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(moves.WhyNotReplicated(write.Request, write.Replicant));
}

using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Refuses a write that names a resource by a number under which another site has another one.</summary>
internal sealed class PreflightReferences(Preflight preflight) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => !write.IsDeletion && write.Group.Sites.Length > 1 && !write.Operation.IsOptimistic();

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        await preflight.AskOfReferencesAsync(write.Operation, write.Group.Sites) is { } refusal
            ? ReplicationProblems.OtherReferent(refusal)
            : null;
}

using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Sites;

/// <summary>Refuses a new replicant with more sites than a group can have.</summary>
internal sealed class RefuseTooManySites : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Replicant is null;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        new(GroupSize.WhyTooLarge(write.Sites.Length) is { } reason ? ReplicationProblems.NotReplicable(reason) : null);
}

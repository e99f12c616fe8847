using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>
/// Looks at the replicas whose ids are in the path of a deletion that names no replicant. Only this site has executed it, and it may
/// have reached a replica by a second path.
/// </summary>
internal sealed class LookBesideDeletion(IPassingRequests passing) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write is { IsPlanned: true, IsDeletion: true, Replicant: null, IsAccepted: true } && passing.MayTouch(write.Request);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        await passing.Examine(write.Request).Look();
        return null;
    }
}

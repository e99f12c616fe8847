using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>
/// Looks at the replicas whose ids are in a write that names no replicant and makes none. Only this site has executed it, and it may
/// have reached a replica by a second path, as a batch does.
/// </summary>
internal sealed class LookBesideWrite : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write is { Examined: not null, Replicant: null, Operation.Kind: not OperationKind.Create, IsAccepted: true };

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        await write.Examined!.Value.Look(write.Response?.Status ?? 200);
        return null;
    }
}

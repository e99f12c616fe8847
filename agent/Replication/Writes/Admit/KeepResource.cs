using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Lets a write's own resource stay at its sites, in case it was brought there as another request's need.</summary>
internal sealed class KeepResource(NeedCarrier carrier) : IWriteStep
{
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        carrier.Keep(write.Operation.Replicant);
        return default;
    }
}

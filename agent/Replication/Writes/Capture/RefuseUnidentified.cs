using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Refuses a write without a plan whose user or default scope could not be determined.</summary>
internal sealed class RefuseUnidentified : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Unplanned is not null;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(write.Unplanned!.Refusal);
}

using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Does what is left of the adoption of a write's resource, now that the write has its place in the order.</summary>
internal sealed class FinishAdoption : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Adoption?.CatchUp is not null && write.IsAccepted;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if (await write.Adoption!.CatchUp!() is { Length: > 0 } warning) write.Warn(warning);
        return null;
    }
}

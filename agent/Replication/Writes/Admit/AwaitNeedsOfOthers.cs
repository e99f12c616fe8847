using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Refuses any other write for an unmet need. Its look-ups have run beside the preflight, and cost no round trip.</summary>
internal sealed class AwaitNeedsOfOthers : IWriteStep
{
    public bool AppliesTo(WriteContext write) => !write.NamesItem;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write) => await write.Needs.FindUnmetAsync();
}

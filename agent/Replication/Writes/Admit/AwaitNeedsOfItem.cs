using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Refuses the write of an item for an unmet need, before an adoption or a repair changes anything.</summary>
internal sealed class AwaitNeedsOfItem : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.NamesItem;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write) => await write.Needs.FindUnmetAsync();
}

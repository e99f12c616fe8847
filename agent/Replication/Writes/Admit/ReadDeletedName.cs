using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Place;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Reads the name under which a deletion is remembered, while the resource still exists.</summary>
internal sealed class ReadDeletedName(RecentDeletions deletions) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsPlanned && write.IsDeletion;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.NameAddress = await deletions.ReadNameAddressAsync(write);
        return null;
    }
}

using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Commit;

/// <summary>Ends the attempt of a write to which a site has objected. The pipeline runs the write again, so nothing is reported.</summary>
internal sealed class StopIfObjected : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsObjected;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(write.Result);
}

using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Commit;

/// <summary>Hands the operation to the group, and waits for the decision. The protocol has the deciding site execute it.</summary>
internal sealed class Submit(OperationCapture capture) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Operation with { Options = new() { Spools = write.Spools, EarlierResponse = write.EarlyResponse } };
        write.NoteDecided(await write.Group.SubmitAsync(operation, sites => capture.ReissueAsync(write, sites), write.Cancellation));
        return null;
    }
}

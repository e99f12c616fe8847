using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Content;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Commit;

/// <summary>Hands the operation to the group, and waits for the decision. The protocol has the deciding site execute it.</summary>
internal sealed class Submit(OperationCapture capture, RefuseOverload overload) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Operation with { Options = new() { Spools = write.Spools, EarlierResponse = write.EarlyResponse } };
        var load = overload.LoadOf(write);
        load.Begin();
        try
        {
            write.NoteDecided(await write.Group.SubmitAsync(operation, sites => capture.ReissueAsync(write, sites), write.Cancellation));
            return null;
        }
        finally
        {
            load.End();
        }
    }
}

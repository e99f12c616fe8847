using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Commit;

/// <summary>Hands the operation to the group, and waits for the decision. The protocol has the deciding site execute it.</summary>
internal sealed class Submit(ReplicationContext context, OperationCapture capture) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Operation with { Options = new() { Spools = write.Spools, EarlierResponse = write.EarlyResponse } };
        var cancellation = write.Cancellation;

        // A wait for the log's disk is not cancelled with the client's.
        write.NoteDecided(await write.Group.SubmitAsync(operation, ReissueAsync, cancellation).WaitAsync(context.Disk.Stalled));
        return null;

        // The client's connection may have gone on to another request.
        Task<DecodedOperation> ReissueAsync(ImmutableArray<string> sites)
        {
            cancellation.ThrowIfCancellationRequested();
            return capture.ReissueAsync(write, sites);
        }
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Commit;

/// <summary>Hands the operation to the group, and waits for the decision. The protocol has the deciding site execute it.</summary>
internal sealed class Submit(OperationCapture capture, InstanceClient client) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        try
        {
            AwaitResponse();
            var submission = await write.Group.SubmitAsync(write.Operation, ReissueAsync, write.Cancellation);
            (write.Group, write.Result) = (submission.Group, new WriteOutcome.Decided(submission, write.Policy));
            return null;
        }
        finally
        {
            client.ClearClient(write.Operation.Id);
        }

        void AwaitResponse() => client.SetClient(write.Operation.Id, write.Spools, write.EarlyResponse);

        async Task<Operation> ReissueAsync(ImmutableArray<string> sites)
        {
            client.ClearClient(write.Operation.Id);
            var operation = await capture.ReissueAsync(write, sites);
            AwaitResponse();
            return operation;
        }
    }
}

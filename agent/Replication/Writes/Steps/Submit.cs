using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>Hands the operation to the group, and waits for the decision. The protocol has the deciding site execute it.</summary>
internal sealed class Submit(OperationCapture capture) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var submission = await write.Group.SubmitAsync(write.Operation, sites => capture.ReissueAsync(write, sites), write.Cancellation);
        (write.Group, write.Result) = (submission.Group, new WriteOutcome.Decided(submission, write.Policy));
        return null;
    }
}

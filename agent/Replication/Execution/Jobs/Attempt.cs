using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>One attempt to execute an operation: its data, its protocol, and what earlier attempts have learnt.</summary>
internal sealed record Attempt(ExecutionJob Job, IExecutionContext Context, RetryState Retry, CancellationToken Cancellation)
{
    public DecodedOperation Operation => Job.Operation;
}

/// <summary>How an attempt ended.</summary>
/// <param name="Outcome">What is to be recorded; null when the operation is retried.</param>
/// <param name="AfterPredecessor">Whether the retry waits for a predecessor. Otherwise it comes after a pause.</param>
internal readonly record struct AttemptResult(ExecutionOutcome? Outcome, bool AfterPredecessor = false)
{
    public static readonly AttemptResult RetryLater = new(null);

    public static readonly AttemptResult RetryAfterPredecessor = new(null, AfterPredecessor: true);
}

using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Runs;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>Where a following site of any protocol asks <see cref="RunWaits"/>, before it executes an operation.</summary>
/// <param name="waits">Null where nothing runs to an end.</param>
internal sealed class RunGate(RunWaits? waits, TimeProvider time)
{
    /// <summary>Whether an operation must pass the gate: it names runs, or it may delete one that others would wait for.</summary>
    /// <param name="after">The runs that it names (<see cref="OperationView.After"/>).</param>
    public static bool Concerns(OperationKind kind, string after) => after.Length > 0 || kind == OperationKind.Delete;

    /// <summary>Why an accepted operation is not to be executed yet; null when it is. A wait is no failed attempt.</summary>
    /// <param name="retry">Gives the pause before the protocol asks again.</param>
    public async Task<string?> WhyWaitingAsync(GroupId group, OperationView operation, RetryState retry)
    {
        if (waits is null || await waits.WhyWaitingAsync(group, operation) is not { } reason) return null;

        retry.NoteAwaitedRun(time.GetTimestamp());
        return reason;
    }
}

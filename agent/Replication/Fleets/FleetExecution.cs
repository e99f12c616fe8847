using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>
/// What the executor sees of one request of a fleet. Its caller holds the fleet's turn, so nothing else is before or behind it.
/// </summary>
internal sealed class FleetExecution(ExecutionJob job) : IExecutionContext
{
    /// <summary>Why the last attempt has had no outcome; null where it has not said.</summary>
    public string? Waiting { get; private set; }

    public OperationView Operation => job.View;

    public bool Decides => job.Decides;

    public bool MayBeExecuted => job.MayBeExecuted;

    public bool IsDue => true;

    public bool ArePredecessorsDone => true;

    public bool IsDeletionQueued => false;

    public bool IsSupersededByDeletion => false;

    /// <summary>A client's write at the author.</summary>
    public static FleetExecution Deciding(
        string site, GroupId group, DecodedOperation write, ReplicantRecord? record, bool mayBeExecuted = false) =>
        new(new(group, write, new(write, 0, site, [site]), record, Decides: true, mayBeExecuted)
        {
            IsVerifiedByRead = write.Kind != OperationKind.Create,
        });

    /// <summary>A follower's copy, repair or deletion.</summary>
    public static FleetExecution Following(
        string site, GroupId group, DecodedOperation request, ReplicantRecord? record, bool mayBeExecuted)
    {
        var view = new OperationView(request, 0, request.Origin, [site]) { Decision = Decision.Accepted };
        if (request.Kind == OperationKind.Create) view = view with { Makes = new(request.Id.Value + 1) };
        return new(new(group, request, view, record, Decides: false, mayBeExecuted) { BegunAtUnixMs = request.AtUnixMs });
    }

    public Task<ExecutionJob> NextAttemptAsync() => Task.FromResult(job);

    public Task<bool> IsBlockedByPredecessorAsync(DecodedOperation operation, BufferedResponse refusal) => Task.FromResult(false);

    public bool IsBehindNestedOperation() => false;

    public Task WaitForPredecessorAsync() => Task.CompletedTask;

    public Task<IReadOnlyList<Operation>> ReadSuccessorsAsync() => Task.FromResult<IReadOnlyList<Operation>>([]);

    public void OnRetry()
    {
    }

    public void ReportWaiting(string reason) => Waiting = reason;

    public void RememberIdentity(ReplicantRecord replicant, string identity)
    {
    }
}

using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Keeps a deciding site from executing an optimistic operation to which a site objects.</summary>
/// <remarks>The origin asks beside its proposal. A site that decides after a crash, or in the origin's place, asks again.</remarks>
internal sealed class Objections(GroupRunnerParts parts)
{
    /// <summary>Sends the questions of an operation that is about to be proposed; null when it has none.</summary>
    public Task<string?>? Ask(Operation operation, GroupFounding founding) =>
        operation.IsOptimistic() ? parts.Shared.FindObjection(operation, founding.Sites) : null;

    /// <param name="asked">What <see cref="Ask"/> has returned at this site; null where the sites must be asked again.</param>
    /// <returns>The outcome of an operation that must not be executed; null for any other.</returns>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<ExecutionOutcome?> FindAsync(
        IExecutionContext run, Operation operation, ReplicantRecord? replicant, Task<string?>? asked)
    {
        // A site that was replaced may have executed the operation, and would object to its own work.
        var view = run.Operation;
        var reason = operation.Kind == OperationKind.Create && replicant is { LocalIds.IsEmpty: false } && replicant.CreatedBy != view.Id
            ? "a replicant of that name was created a moment before"
            : await (asked
                ?? parts.Shared.FindObjection(operation, view.Sites.RemoveAll(site => view.StepAt(site) != SiteStep.Pending)));
        return reason is null || (run.MayBeExecuted && await parts.Shared.Executor.FindExecutedAsync(run, null) is not null)
            ? null
            : ExecutionOutcome.Without(OutcomeKind.NotExecuted, OperationHeaders.Objected, reason);
    }
}

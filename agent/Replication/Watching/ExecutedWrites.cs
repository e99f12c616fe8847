using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>
/// Holds operations to <see cref="BroadWrites"/>. An action with a scope is executed at that scope's sites, and may change replicants
/// that have others. An automatic repair may come long after it was asked for.
/// </summary>
internal sealed class ExecutedWrites(string site, BroadWrites writes, WriteReach reach)
{
    public async Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        if (operation.IsRepair() && operation.IsAutomatic() && !job.Decides && operation.RepairsAt(site))
        {
            using var repair = writes.BeginRepair(job.View.Key);
            return repair.Cause.Length == 0 ? await run(attempt) : new(ExecutionOutcome.Without(OutcomeKind.Refused, 409, repair.Refusal));
        }

        if (NameIfBroad(job) is not { } name) return await run(attempt);
        using var write = await writes.BeginAsync(operation.Replicant.Service, name);
        var result = await run(attempt);
        write.End = result.Outcome switch
        {
            null => attempt.Retry is { MayBeExecuted: false, Accepted: null } ? WriteEnd.Harmless : WriteEnd.Unfinished,
            { Kind: OutcomeKind.Done } done when IsCreate(job, done) => WriteEnd.Harmless,
            { Kind: OutcomeKind.Done, Result.Status: not 202 } => WriteEnd.Executed,
            { Kind: OutcomeKind.Done or OutcomeKind.InDoubt } => WriteEnd.Unfinished,
            { Kind: OutcomeKind.Refused, Result.Status: >= 500 } => WriteEnd.Unfinished,
            _ => WriteEnd.Harmless,
        };
        return result;
    }

    private static bool IsDescribed(DecodedOperation operation) => operation.ResourceProfile is { Collection.IsConvention: false };

    // The convention says no more of a path than no match does, so its path is not matched.
    private static PathMatch MatchOf(DecodedOperation operation) => IsDescribed(operation) ? operation.Match : default;

    private string? NameIfBroad(ExecutionJob job)
    {
        var (operation, view) = (job.Operation, job.View);
        var isPlaced = operation.Kind == OperationKind.Create
            ? view.Makes != view.Id || (operation.Method == "POST" && !job.Decides && !view.MayBeAction)
                || (IsDescribed(operation) && !operation.Target.Contains('?'))
            : operation.IsRepair() || (job.Replicant is not null && IsDescribed(operation));
        if (isPlaced) return null;
        var (method, path) = (Encoding.ASCII.GetBytes(operation.Method), Encoding.UTF8.GetBytes(operation.Path));
        return reach.MayBeBroad(operation.Replicant.Service, MatchOf(operation), method, path, operation.Query.Length > 0)
            && !reach.IsActionIn(job.Group, operation.Replicant.Service, path)
            ? WriteReach.NameOf(operation.Profile, method, path)
            : null;
    }

    // Any PUT with a scope is recorded as a create, so only a read shows that its path is a document's.
    private bool IsCreate(ExecutionJob job, ExecutionOutcome done)
    {
        var operation = job.Operation;
        if (operation.Kind != OperationKind.Create) return false;
        var view = done.MetaId.Length > 0 ? job.View with { Key = job.View.Key with { MetaId = done.MetaId } } : job.View;
        var isMade = done.Result.LocalId.Length > 0 && !view.MayBeAction
            && (operation.Method == "POST" || done.Observed?.After.Read?.Content is not null);
        return reach.IsCreate(
            operation.Replicant.Service, MatchOf(operation), Encoding.ASCII.GetBytes(operation.Method),
            Encoding.UTF8.GetBytes(operation.Path), isMade ? 201 : done.Result.Status, isLocated: isMade);
    }
}

using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// Gives a replica the original's record of who has written each field, so that later changes mean the same at both: after a copy, and
/// after a patch that sets that record.
/// </summary>
/// <remarks>
/// A Kubernetes create gives all fields to its sender. So a copy's body carries the <c>managedFields</c> of the original's people, which
/// are patched in after the create. What the agent writes itself, such as a share or a repair, has the manager <c>unknown</c>: an apply
/// that conflicts with that manager alone is repeated with <c>force=true</c>.
/// </remarks>
internal sealed class CopiedWriters(DifferenceParts parts) : IReplicaVariant
{
    /// <summary>Most attempts to give a copy its original's field managers, while controllers change it.</summary>
    private const int WritersTriesMax = 8;

    /// <inheritdoc/>
    public Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        var operation = attempt.Operation;
        if (parts.Context.ResourceOf(operation) is not { Traits.RecordsWriters: true } kind) return run(attempt);
        if (operation.Kind == OperationKind.Create && operation.IsCopy()) return CopyAsync(attempt, null, run);
        return !attempt.Job.Decides && operation.IsJsonPatch() && kind.Rules.Resources.WritersSetBy(operation.Body) is { } original
            ? CopyAsync(attempt, original, run)
            : run(attempt);
    }

    // The operation is done, so nothing here may fail it.
    private async Task<AttemptResult> CopyAsync(Attempt attempt, JsonNode? original, Func<Attempt, Task<AttemptResult>> run)
    {
        var (result, copy) = (await run(attempt), attempt.Operation);
        if (result.Outcome is not { Kind: OutcomeKind.Done } done || (original is null && done.Result.Status != 201)) return result;
        try
        {
            var (path, rules) = (copy.Replicant.ItemPath(), parts.Context.RulesOf(copy).Resources);
            original ??= (await parts.Documents.FormOfAsync(copy, [.. attempt.Job.BodyHolders])).Body;
            var status = 409;

            // The site's controllers write to a new resource at once.
            for (var tries = 0; status == 409 && tries < WritersTriesMax; tries++)
            {
                var read = (await parts.Instance.Reader.GetAsync(copy, path, ReadOptions.None, attempt.Cancellation)).Response;
                if (read is not { Status: 200 } || rules.PatchOfWriters(original, read.Body) is not { } patch) return result;
                status = (await parts.Sender.PatchAsync(copy, path, patch, attempt.Cancellation)).Response?.Status ?? 0;
            }

            if (status == 200) return result;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The log says so below.
        }

        parts.Context.Events.Publish(new ReplicaRemark(
            copy.Replicant, "the replica lacks the original's field managers, so an apply may leave fields that a manifest drops"));
        return result;
    }
}

using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Gives a copy the original's record of who has written each field, so that later changes mean the same at both.</summary>
internal sealed class CopiedWriters(DifferenceParts parts) : IReplicaVariant
{
    /// <summary>Most attempts to give a copy its original's field managers, while controllers change it.</summary>
    private const int WritersTriesMax = 8;

    /// <inheritdoc/>
    public Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run) =>
        attempt.Operation.Kind == OperationKind.Create && attempt.Operation.IsCopy()
        && parts.Context.ResourceOf(attempt.Operation) is { Traits.RecordsWriters: true }
            ? CopyAsync(attempt, run)
            : run(attempt);

    // The replica is there, so nothing here may fail its create.
    private async Task<AttemptResult> CopyAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        var (result, copy) = (await run(attempt), attempt.Operation);
        if (result.Outcome is not { Kind: OutcomeKind.Done, Result.Status: 201 }) return result;
        try
        {
            var (path, rules) = (copy.Replicant.ItemPath(), parts.Context.RulesOf(copy).Resources);
            var (form, status) = (await parts.Documents.FormOfAsync(copy, [.. attempt.Job.BodyHolders]), 409);

            // The site's controllers write to a new resource at once.
            for (var tries = 0; status == 409 && tries < WritersTriesMax; tries++)
            {
                var read = (await parts.Instance.Reader.GetAsync(copy, path, ReadOptions.None, attempt.Cancellation)).Response;
                if (read is not { Status: 200 } || rules.PatchOfWriters(form.Body, read.Body) is not { } patch) return result;
                status = (await parts.Sender.PatchAsync(copy, path, patch, attempt.Cancellation)).Response?.Status ?? 0;
            }

            if (status == 200) return result;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The log says so below.
        }

        parts.Context.Events.Publish(new ReplicaRemark(
            copy.Replicant, "the copy has not got the original's field managers, so an apply may leave fields that a manifest drops"));
        return result;
    }
}

using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// Gives a following site's service a JSON Patch with that replica's positions (<see cref="FittedPatch"/>). The deciding site's service
/// gets it as it came, once a read has shown that its positions still mean what was recorded.
/// </summary>
/// <remarks>If they no longer do, the deciding site objects, and the pipeline runs the write again.</remarks>
internal sealed class PatchFitter(DifferenceParts parts) : IReplicaVariant
{
    // A step that every service refuses. So the usual rules say whether an earlier attempt has executed the patch.
    private static readonly byte[] Unmeetable = """[{"op":"test","path":"/cheops:missing","value":true}]"""u8.ToArray();

    /// <inheritdoc/>
    public Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run)
    {
        if (attempt.Job is not { Operation.Kind: OperationKind.Update, Replicant: { } record } job) return run(attempt);
        if (!record.LocalIds.ContainsKey(parts.Context.Site)) return run(attempt);
        if (job.Operation.Origin != parts.Context.Site && job.Operation.EditedElements() is [_, ..] elements)
            return RequireAsync(attempt, record, elements, run);
        if (job.Operation.PatchPositions() is not { Length: > 0 } positions) return run(attempt);
        if (!job.Decides) return FollowAsync(attempt, record, positions, run);
        return FittedPatch.HasMarks(positions) && !attempt.Retry.MayBeExecuted
            ? DecideAsync(attempt, record, positions, run)
            : run(attempt);
    }

    /// <summary>Why a replica cannot take a patch that has only a part of some elements; null when it has them all.</summary>
    public static string? WhyUnfit(Document replica, List<string> elements) =>
        elements.Find(path => DocumentEditor.At(replica.Json, path) is null) is { } lacking
            ? $"the replica lacks {FieldPointer.Display(lacking)}, which this patch edits"
            : null;

    // A patch that merges elements by their keys makes those that a replica lacks.
    private async Task<AttemptResult> RequireAsync(
        Attempt attempt, ReplicantRecord record, List<string> elements, Func<Attempt, Task<AttemptResult>> run)
    {
        var job = attempt.Job;
        var read = parts.Documents.Reuse(record, job.Before, job.Operation) ?? await parts.Documents.ReadAsync(record, job.Operation);
        if (MustWait(attempt, read)) return AttemptResult.RetryLater;
        if (read.Document is not { } replica) return await run(attempt);
        return WhyUnfit(replica, elements) is { } reason
            ? await RefuseAsync(attempt, reason, run)
            : await run(attempt with { Job = job with { Before = read.Source } });
    }

    private async Task<AttemptResult> DecideAsync(
        Attempt attempt, ReplicantRecord record, string positions, Func<Attempt, Task<AttemptResult>> run)
    {
        var job = attempt.Job;
        var read = parts.Documents.Reuse(record, job.Before, job.Operation) ?? await parts.Documents.ReadAsync(record, job.Operation);
        var form = await parts.Documents.FormOfAsync(job.Operation, [.. job.BodyHolders]);
        if (form.Body is not JsonArray steps || read.Document is not { } replica
            || FittedPatch.AtOrigin(form.Shape.Kind, parts.CommonOf(record, replica), steps).Positions == positions)
        {
            return await run(attempt with { Job = job with { Before = read.Source } });
        }

        // The origin's pipeline runs the write once more.
        const string Reason = "a list has changed since the positions in this patch were looked up. Retry the request";
        return new(ExecutionOutcome.Without(OutcomeKind.NotExecuted, OperationHeaders.Objected, Reason));
    }

    private async Task<AttemptResult> FollowAsync(
        Attempt attempt, ReplicantRecord record, string positions, Func<Attempt, Task<AttemptResult>> run)
    {
        var job = attempt.Job;
        var read = await parts.Documents.ReadAsync(record, job.Operation);

        if (MustWait(attempt, read)) return AttemptResult.RetryLater;
        if (read.IsGoneOrUnauthorized) return await run(attempt);

        var form = await parts.Documents.FormOfAsync(job.Operation, [.. job.BodyHolders]);
        if (form.Body is not JsonArray steps) return await run(attempt);
        if (read.Document is not { } replica)
        {
            return await (FittedPatch.HasMarks(positions)
                ? RefuseAsync(
                    attempt, $"the patch has positions, and the replica cannot be read to find them: {read.Reply.Describe()}", run)
                : run(attempt));
        }

        var fitted = FittedPatch.Elsewhere(form.Shape.Kind, parts.CommonOf(record, replica), steps, positions);
        if (fitted.Unfit is { } path)
            return await RefuseAsync(attempt, $"the replica lacks the element that {path} means at {job.Operation.Origin}", run);
        job = job with { Operation = job.Operation.WithBody(JsonTree.BytesOf(fitted.Steps)), Before = read.Source };
        return await run(attempt with { Job = job });
    }

    private static bool MustWait(Attempt attempt, ReplicaRead read)
    {
        if (read.IsGoneOrUnauthorized || !read.IsTransient) return false;
        attempt.Context.ReportWaiting(read.Reply.Describe());
        return true;
    }

    private static async Task<AttemptResult> RefuseAsync(Attempt attempt, string reason, Func<Attempt, Task<AttemptResult>> run)
    {
        var result = await run(attempt with { Job = attempt.Job with { Operation = attempt.Operation.WithBody(Unmeetable) } });
        return result.Outcome is { Kind: OutcomeKind.Refused, Result.Status: not 403 } refused
            ? new(refused with { Result = refused.Result with { Excerpt = Excerpts.Of(reason) } })
            : result;
    }
}

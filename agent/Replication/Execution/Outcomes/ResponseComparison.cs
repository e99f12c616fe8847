using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>
/// Compares the sites' responses to an operation whose result no read shows. The deciding site's shape travels in the place of an
/// effect, and each following site compares its own with that.
/// </summary>
/// <remarks>
/// Where the replica can be read, an action may still change what no read shows. Its response may be the resource, whose members differ
/// between sites for good reasons, so only failures are compared. A profile that says what a failure is ends all guessing.
/// </remarks>
internal sealed class ResponseComparison(ReplicationContext context)
{
    /// <summary>A deciding site's outcome with its shape; a following site's as a failure, if its response says something else.</summary>
    public ExecutionOutcome? Judge(ExecutionJob job, ExecutionOutcome? outcome)
    {
        if (outcome is not { Kind: OutcomeKind.Done, Said: { } said } || !IsCompared(job) || EffectRemarks.IsDifference(outcome.Result))
            return outcome;
        var isUnread = IsUnread(job, outcome);
        if (!isUnread && !IsAction(job)) return outcome;

        var shape = ShapeReader.Of(said.Body.Span);
        if (said.IsOutline) shape = shape with { IsPartial = true };
        if (!isUnread && shape.ReportsFailure && ReplicaShowsFailure(outcome)) return outcome;
        if (job.Decides) return outcome with { Result = Recorded(outcome.Result, shape, isUnread) };
        if (FindDifference(job, said, shape, isUnread) is not { } remark) return WithOtherResults(job, outcome, shape);

        // Earlier agents retry any other failure of a create by themselves. What was made all the same must get later changes.
        context.Events.Publish(new OperationFailed(job.View, remark));
        var result = job.Operation.Kind == OperationKind.Create ? outcome.Result with { Status = 409 } : outcome.Result;
        return new(OutcomeKind.Refused, result with { Excerpt = Excerpts.Of(remark), LocalId = isUnread ? "" : result.LocalId });
    }

    // A path without items may take queries beside changes, and only the deciding site's response reaches the client.
    private static ExecutionOutcome WithOtherResults(ExecutionJob job, ExecutionOutcome done, ResponseShape shape) =>
        job.Operation.ResourceProfile!.HasNoItems && done.Result.Excerpt.Length == 0 && !shape.ReportsFailure
        && ResponseShape.Decode(job.Effect)?.HasOtherLengthsThan(shape) == true
            ? done with { Result = done.Result with { Excerpt = ResponseRemarks.OtherResults } }
            : done;

    private static bool IsCompared(ExecutionJob job) => job.View.Sites.Length > 1 && job.View.Makes == job.View.Id
        && job.Operation is { Operator: not Operation.OfFleet, ResourceProfile: { RefusedIf.IsEmpty: true, Task: null } kind } operation
        && kind is { Traits.EchoesWrites: false, IsVerbatim: false, Upload: null } && !operation.IsRepair()
        && (!operation.Profile.HasAbout || operation.Match.Resource?.About?.Failure is null or "");

    // After a 202, and while a service is busy, a later read shows the result.
    private static bool IsUnread(ExecutionJob job, ExecutionOutcome done) => job.Operation.ResourceProfile!.HasNoItems
        || (job.Operation.Kind == OperationKind.Create && !HasId(job, done.Result))
        || (done.Result.Status is not (201 or 202) && done.Observed?.After is { State: not ObservedState.Present } after
            && after.Reply.Response?.Status is 403 or 404 or 405 or 501);

    // A following site whose response has no id records the meta-id, which is the operation's own for a POST that has shown none.
    private static bool HasId(ExecutionJob create, ServiceResult result) =>
        ReplicaAddress.Parse(result.LocalId).Id is { Length: > 0 } id && id != create.View.Id.ToString();

    private static bool IsAction(ExecutionJob job) => job.Operation.Kind == OperationKind.Update
        && (!job.View.IsOfItem || job.Operation.Method == "POST" || job.Operation.Instruction is not null);

    // Such a member is then a field of the resource.
    private static bool ReplicaShowsFailure(ExecutionOutcome done) =>
        done.Observed?.After.Reply.Response is { Status: 200 } read && ShapeReader.Of(read.Body.Span).ReportsFailure;

    private static ServiceResult Recorded(ServiceResult result, ResponseShape shape, bool isUnread)
    {
        if (isUnread && result.Effect is null) result = result with { Effect = shape.Encode() };
        return shape.ReportsFailure ? ResponseRemarks.WithOwnFailure(result) : result;
    }

    // Null when the responses say the same. No shape comes from an earlier agent, through a snapshot, or after a lost response.
    private static string? FindDifference(ExecutionJob job, BufferedResponse said, ResponseShape shape, bool isUnread)
    {
        var (operation, decider) = (job.Operation, job.View.Decider);
        var decided = ResponseShape.Decode(job.Effect) ?? ResponseShape.Decode(operation.RecordedEffect());
        var hasFailedThere = decided?.ReportsFailure
            ?? (operation.HasFailedAtOrigin() || ResponseRemarks.HasOwnFailure(job.View.ResultAt(decider)));
        if (hasFailedThere && !shape.ReportsFailure) return ResponseRemarks.FailsAtDecider(decider);

        // The response may only repeat what the client has written.
        if (!hasFailedThere && shape.ReportsFailure && (decided is not null || !ShapeReader.Of(operation.Body.Span).ReportsFailure))
            return ResponseRemarks.FailsHere(said.Status, decider, Quotes.Of(Excerpts.Of(said).Trim()));
        return decided is not null && (hasFailedThere ? shape.FailsOtherwiseThan(decided) : isUnread && shape.HasOtherMembersThan(decided))
            ? ResponseRemarks.HasOtherShape(said.Status, decider, Quotes.Of(Excerpts.Of(said).Trim()))
            : null;
    }
}

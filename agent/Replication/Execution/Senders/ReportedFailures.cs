using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Senders;

/// <summary>
/// Judges responses that report failures with a successful status (<see cref="AboutProfile.Failure"/>). The deciding site's response
/// goes to the client, who reads it. A following site has applied the operation only if it reports as many failures.
/// </summary>
internal static class ReportedFailures
{
    /// <summary>What an operation's result records of a successful response; empty for no failure.</summary>
    public static string In(DecodedOperation operation, BufferedResponse? response)
    {
        if (response is null || !operation.Profile.HasAbout) return "";
        var about = operation.Match.Resource?.About;
        return about?.FailuresIn(response.Body.Span) is > 0 and var count ? $"{count} of its parts failed ('{about.Failure}')" : "";
    }

    /// <summary>The reply, as a refusal if this site's service reports other failures than the deciding site's did.</summary>
    public static ServiceReply Judge(ExecutionJob job, ServiceReply reply)
    {
        if (job.Decides || job.Operation.Kind != OperationKind.Update || reply.Response is not { Status: < 300 } response) return reply;
        if (!job.Operation.Profile.HasAbout || ResponseRemarks.HasOwnFailure(job.View.ResultAt(job.View.Decider))) return reply;
        var (here, decided) = (In(job.Operation, response), job.View.ResultAt(job.View.Decider)?.Excerpt ?? "");
        if (here == decided) return reply;
        var reason = $"{(here.Length > 0 ? here : "no part failed")}, unlike at {job.View.Decider}";
        return reply with { Response = new BufferedResponse(422, default, Encoding.UTF8.GetBytes(reason)) };
    }
}

using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>How a write ends.</summary>
internal abstract record WriteOutcome
{
    private WriteOutcome()
    {
    }

    /// <summary>The client's own request goes to a site, which may be this one. Its body must not have been read.</summary>
    public sealed record Forward(string Site) : WriteOutcome
    {
        /// <summary>Runs when the client has its response.</summary>
        public Action? Then { get; init; }
    }

    /// <summary>The request was captured, and turned out to concern this site alone.</summary>
    /// <param name="Replicant">The replicant that its path names; null for none.</param>
    public sealed record RunLocally(ReplicantRecord? Replicant = null) : WriteOutcome;

    /// <summary>The client gets an error of the agent's.</summary>
    public sealed record Reject(Problem Problem) : WriteOutcome;

    /// <summary>The client gets a response of this site's service, and no operation was proposed.</summary>
    public sealed record Relay(BufferedResponse Response) : WriteOutcome;

    /// <summary>The write changes nothing at any site, and this site's service has responded to it.</summary>
    /// <param name="Pending">The earlier, equal operation that some sites have left; null when none has.</param>
    public sealed record Unchanged(BufferedResponse Response, OperationView? Pending) : WriteOutcome;

    /// <summary>The write was proposed, and the client gets the decision.</summary>
    public sealed record Decided(Submission Submission, OperatorPolicy Policy) : WriteOutcome
    {
        /// <summary>The copy by which a site gets its lost replica back. The client sees its progress in place of the write's.</summary>
        public OperationView? Copy { get; init; }

        /// <summary>Why a lost replica does not come back now; null for nothing.</summary>
        public string? RepairWarning { get; init; }
    }

    /// <summary>Whether the write is refused, and would be again. Any other failure may pass, or may hide that it was executed.</summary>
    public bool IsRefusal => this switch
    {
        Reject rejected => rejected.Problem.Status,
        Relay relayed => relayed.Response.Status,
        Decided { Submission.Operation: { IsRefused: true, IsGivenUp: false } operation } => operation.ResultAt(operation.Decider)?.Status,
        _ => null,
    } is >= 400 and < 500 and not (408 or 429);

    /// <summary>The outcome of a request that this site's service has got outside any group.</summary>
    public static WriteOutcome Of(ServiceReply reply, string site, string service) => reply.Response is { } response
        ? new Relay(response)
        : new Reject(reply.Kind == ReplyKind.Lost
            ? CallProblems.Lost() with { Detail = $"{service} at {site} may have executed the request: {reply.Detail}" }
            : CallProblems.NotConnected(site, service, new IOException(reply.Detail)));

    public static implicit operator WriteOutcome?(Problem? problem) => problem is null ? null : new Reject(problem);
}

using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>The kinds of <see cref="ExecutionOutcome"/>.</summary>
internal enum OutcomeKind
{
    /// <summary>The application has executed the operation.</summary>
    Done,

    /// <summary>The application has refused it.</summary>
    Refused,

    /// <summary>It certainly was not executed.</summary>
    NotExecuted,

    /// <summary>It may have been executed, and no read can show that.</summary>
    InDoubt,

    /// <summary>This site has no replica, or the replicant was deleted since. The operation is left out.</summary>
    Absent,

    /// <summary>This site has not executed it, and cannot tell whether the site that it replaces would have.</summary>
    GivenUp,
}

/// <summary>The result of executing an operation at this site.</summary>
/// <param name="Kind">The kind of result.</param>
/// <param name="Result">What the group records of the response.</param>
/// <param name="MetaId">The meta-id of a new replicant whose operation had none; else empty.</param>
/// <param name="Response">The response, for a client that waits; null when there was none.</param>
internal sealed record ExecutionOutcome(OutcomeKind Kind, ServiceResult Result, string MetaId = "", BufferedResponse? Response = null)
{
    /// <summary>For a deletion: whether the resource still exists while the service finishes with it.</summary>
    public bool IsTerminating { get; init; }

    /// <summary>For a create: whether the site had the resource before.</summary>
    public bool IsAdopted { get; init; }

    /// <summary>What a create or a change has done to the replica; null when that was not observed.</summary>
    public ObservedWrite? Observed { get; init; }

    /// <summary>The service's own successful response; null where a read or the journal has stood in for it.</summary>
    public BufferedResponse? Said { get; init; }

    /// <summary>The outcome as a deciding site's decision; null when it is in doubt.</summary>
    public Decision? Decision => Kind switch
    {
        OutcomeKind.Done => Proto.Operations.Decision.Accepted,
        OutcomeKind.Refused => Proto.Operations.Decision.Refused,
        OutcomeKind.NotExecuted or OutcomeKind.Absent => Proto.Operations.Decision.NotExecuted,
        OutcomeKind.GivenUp => Proto.Operations.Decision.GivenUp,
        _ => null,
    };

    /// <summary>The outcome as a following site's result.</summary>
    public SiteResult SiteResult => Kind switch
    {
        OutcomeKind.Done => SiteResult.Applied,
        OutcomeKind.InDoubt => SiteResult.InDoubt,
        OutcomeKind.Absent => SiteResult.Skipped,
        _ => SiteResult.Failed,
    };

    public static ExecutionOutcome Refused(BufferedResponse response) =>
        new(OutcomeKind.Refused, new ServiceResult(response.Status, "", Excerpts.Of(response)), "", response);

    /// <summary>An outcome that the agent has concluded itself, with its reason for a person.</summary>
    public static ExecutionOutcome Without(OutcomeKind kind, int status, string reason) =>
        new(kind, new ServiceResult(status, "", Excerpts.Of(reason)));

    public static ExecutionOutcome InDoubt(string reason) => Without(OutcomeKind.InDoubt, 0, reason);

    /// <summary>This site has no replica. The recorded status says so, and the first release rightly reads the step as left out.</summary>
    public static ExecutionOutcome NoReplica(string reason) => Without(OutcomeKind.Absent, ServiceResult.NoReplica, reason);
}

using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Model;

/// <summary>The errors of replicated requests. The code that responds with one adds the site and the service.</summary>
internal static class ReplicationProblems
{
    /// <summary>Why no copy or repair is made of a resource whose service wraps what users write.</summary>
    public const string OtherForm = "the service returns the resource in a form that it does not accept";

    public static Problem NotReplicable(string detail) => new()
    {
        Kind = "not-replicable",
        Title = "The request cannot be replicated",
        Status = 422,
        Detail = detail,
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem NotReplicated(GroupException error, OperationId operation) =>
        error.Error == GroupError.TooOld ? UpgradeFirst(error.Message)
        : error.Error == GroupError.NotAllowed ? CallProblems.NotAllowed(error.Message)
        : NotAgreed(error, operation);

    private static Problem NotAgreed(GroupException error, OperationId operation) => new()
    {
        Kind = !error.SurelyNotCommitted ? "operation-unknown" : error.Error switch
        {
            GroupError.Full => "disk-full",
            GroupError.Busy => "too-many-operations",
            _ => "group-unavailable",
        },
        Title = !error.SurelyNotCommitted ? "The outcome of the operation is not known yet" : error.Error switch
        {
            GroupError.Full => "The disk is full",
            GroupError.Busy => "Too many operations are waiting",
            _ => "The resource's sites cannot agree on a change now",
        },
        Status = error.SurelyNotCommitted ? (error.Error == GroupError.TooLarge ? 413 : error.Error == GroupError.Full ? 507 : 503) : 504,
        Detail = error.Message,
        Stage = Stage.Replicate,
        RetrySafe = error.SurelyNotCommitted,
        Members = [("operation", operation.ToString()), ("reason", error.Error.ToString())],
    };

    /// <summary>The service has responded, and its response is too large to be passed on.</summary>
    public static Problem ResponseNotKept(string site, string service, int status) => new()
    {
        Kind = "response-not-kept",
        Title = "The service's response cannot be passed on",
        Status = 502,
        Detail =
            $"{service} at {site} has {(status < 400 ? "executed" : "refused")} the request ({status}), but its response of more than "
            + $"{Bounds.OperationResponseSizeMax >> 20} MiB could not be stored. Check the free disk space, and read the resource instead",
        Stage = Stage.Apply,
        RetrySafe = false,
    };

    /// <summary>Says why a site that a scope or a command names gets nothing.</summary>
    public static string StaysRemoved(string site, IEnumerable<string> sites, string reason) =>
        $"{site} was removed from the group of {string.Join(" & ", sites)}, and cannot rejoin now: {reason}";

    public static Problem Undecided(OperationId operation, string detail, int status) => new()
    {
        Kind = "operation-undecided",
        Title = "The operation is not decided yet",
        Status = status,
        Detail = $"{detail}. To see the outcome, GET /_cheops/v1/operations/{operation} from the API of any of the resource's sites",
        Stage = Stage.Apply,
        RetrySafe = false,
        Members = [("operation", operation.ToString())],
    };

    public static Problem RefusedInPreflight(PreflightRefusal refusal) => refusal.Status == 401
        ? UserProblems.NotTaken($"{refusal.Message}. Nothing was created") with { Members = [("refusedAt", refusal.Site)] }
        : RefusedByService(refusal);

    private static Problem RefusedByService(PreflightRefusal refusal) => new()
    {
        Kind = "refused-at-a-site",
        Title = "A site would refuse the change, so no site executed it",
        Status = refusal.Status,
        Detail = $"{refusal.Site} responds {refusal.Status}: {Quotes.Of(refusal.Message)}",
        AlreadyExists = refusal.AlreadyExists,
        Stage = Stage.Apply,
        RetrySafe = true,
        Members = [("refusedAt", refusal.Site)],
    };

    public static Problem OtherReferent(PreflightRefusal refusal) => new()
    {
        Kind = "reference-differs",
        Title = "A number in the request does not name the same resource at all sites",
        Status = refusal.Status,
        Detail = refusal.Message,
        Stage = Stage.Replicate,
        RetrySafe = true,
        Members = [("refusedAt", refusal.Site)],
    };

    public static Problem NotAdopted(string detail, int status = 409) => new()
    {
        Kind = "not-taken-in",
        Title = "The existing resource cannot be adopted",
        Status = status,
        Detail = detail,
        Stage = Stage.Replicate,
        RetrySafe = true,
    };

    public static Problem NameConflict(ReplicantKey key, ReplicaObservation other, string advice, string where) => new()
    {
        Kind = "other-thing-there",
        Title = "Another site has a different resource of that name",
        Status = 409,
        Detail = $"{other.Site} has a different {key.MetaId} of its own ({other.Detail}). To adopt it, run {advice} {where}",
        AlreadyExists = true,
        Stage = Stage.Replicate,
        RetrySafe = false,
        Members = [("refusedAt", other.Site)],
    };

    public static Problem NotExecuted(OperationId operation, ServiceResult result) => new()
    {
        Kind = "not-executed",
        Title = "No site executed the operation",
        Status = 503,
        Detail = result.Excerpt,
        Stage = Stage.Apply,

        // A result without a status is a person's word, who may have skipped a request that is still in flight.
        RetrySafe = result.Status != 0,
        Members = [("operation", operation.ToString())],
    };

    public static Problem OnlyAtSender(string task, string sender, string other) => new()
    {
        Kind = "not-executed",
        Title = "No site executed the operation",
        Status = 503,
        Detail = $"only {sender} can {task}, and it cannot execute this change now. "
            + $"Read and write at {other}, or run 'cheops status' at {sender}",
        Stage = Stage.Replicate,
        RetrySafe = true,
    };

    public static Problem NoReplicaHere(string detail) => new()
    {
        Kind = "no-replica-here",
        Title = "This site has no replica of that name",
        Status = 409,
        Detail = detail,
        Stage = Stage.Replicate,
        RetrySafe = false,
    };

    public static Problem Overloaded(string site, string service, int waiting) => new()
    {
        Kind = "too-many-operations",
        Title = "Too many operations are waiting",
        Status = 503,
        Detail =
            $"{site} is overloaded: {waiting} replicated changes of {service} are waiting already. This change was not executed. "
            + "Retry later, or send fewer at a time",
        Stage = Stage.Replicate,
        RetrySafe = true,
        RetryAfter = 1,
    };

    public static Problem ReplicaLost(string detail) => new()
    {
        Kind = "replica-lost",
        Title = "This site has lost its replica",
        Status = 503,
        Detail = detail,
        Stage = Stage.Replicate,
        RetrySafe = true,
        RetryAfter = 1,
    };

    public static Problem NotCurrent(string reason) => new()
    {
        Kind = "not-current",
        Title = "No replica is known to be current",
        Status = 503,
        Detail = $"{reason}. With '&&', a request needs a quorum and a current replica. Use the scope 'here' to read this site's replica",
        Stage = Stage.Replicate,
        RetrySafe = true,
    };

    /// <summary>A request's tag (412) or revision (409) is not the replicant's.</summary>
    public static Problem Outdated(int status) => new()
    {
        Kind = Problem.OutdatedKind,
        Title = "The resource was changed meanwhile",
        Status = status,
        Detail = "the resource has changed since the version that the request names. Nothing was done. Read the resource again, then retry",
        Stage = Stage.Replicate,
        RetrySafe = true,
    };

    /// <summary>Says why some sites get no replica under an operator.</summary>
    public static string LacksOperator(IEnumerable<string> sites, ReplicationOperator replication) =>
        $"'{ScopePrinter.PrintOperator(replication)}' cannot be used at {string.Join(" and ", sites)}, whose agent is too old or has never "
        + $"had a link to this site. Upgrade {string.Join(" and ", sites)}, or check the link with 'cheops sites'";

    public static Problem UpgradeFirst(string detail) => new()
    {
        Kind = "upgrade-first",
        Title = "Another site's agent is too old for this change",
        Status = 503,
        Detail = detail,
        Stage = Stage.Replicate,
        RetrySafe = false,
    };

    public static Problem Unconfirmed(OperationId operation, ServiceResult result) => new()
    {
        Kind = "unconfirmed-replica",
        Title = "The resource at this site may not be the replica",
        Status = 409,
        Detail = Excerpts.Quoted(result),
        Stage = Stage.Apply,
        RetrySafe = false,
        Members = [("operation", operation.ToString())],
    };

    public static Problem DecidedElsewhere(OperationId operation, Decision decision, string decider, int status, bool isNowhere) => new()
    {
        Kind = decision == Decision.Accepted ? "decided-elsewhere" : "refused-elsewhere",
        Title = decision == Decision.Accepted
            ? "Another site has executed the operation"
            : "Another site's service has refused the operation",

        // A client takes a 4xx for a request that has changed nothing.
        Status = isNowhere && status is >= 400 and < 500 ? StatusForClient(status) : 502,
        Detail =
            $"the service at {decider} has responded to the change with {status}, "
            + "but that response is not available here. Read the resource to see its state",
        Stage = Stage.Apply,
        RetrySafe = isNowhere,
        Members = [("operation", operation.ToString())],
    };

    /// <summary>The other sites have removed the site that was executing the operation, and have then refused the operation.</summary>
    public static Problem RefusedWithoutOrigin(OperationId operation, string origin) =>
        DecidedElsewhere(operation, Decision.Refused, origin, 0, isNowhere: false) with
        {
            Title = "The other sites have refused the operation",
            Detail = $"the other sites have removed {origin} from the resource's group, and have refused the change. {origin} may have "
                + $"executed it alone. Read the resource with the scope '{origin}' before you retry",
        };

    // After a 401 a client would fetch a new token and retry, and the other site would refuse that token too.
    private static int StatusForClient(int status) => status == 401 ? 403 : status;

    public static Problem ReferencesNotRead() => NotReplicable(
        $"the body has more than {Bounds.VerbatimSizeMax} bytes, too many to read its references");

    /// <summary>The disk here hangs, and nothing of the write was recorded or sent.</summary>
    public static Problem DiskStalled(string site) => new()
    {
        Kind = "disk-stalled",
        Title = "The agent's disk is stalled",
        Status = 503,
        Detail = $"the disk of {site} completes no write, so the change was not made. Send it to another site, or retry later",
        Stage = Stage.Replicate,
        RetrySafe = true,
    };

    /// <summary>The disk here began to hang while a write was under way.</summary>
    public static Problem StalledDuring(string site, OperationId operation) => DiskStalled(site) with
    {
        Detail = $"the disk of {site} completes no write. The change may have been made, or be made once that disk works again. "
            + "Read the resource before you retry",
        RetrySafe = false,
        Members = [("operation", operation.ToString())],
    };

    public static Problem BodyNotStored(ContentException error) => new()
    {
        Kind = "body-not-kept",
        Title = "The request's body could not be stored",
        Status = error.Error == ContentError.TooLarge ? 413 : 507,
        Detail = error.Message,
        Stage = Stage.Replicate,
        RetrySafe = true,
    };

    public static Problem BadBody(HttpRefusalException error) => new()
    {
        Kind = "bad-request",
        Title = "The request's body is not valid HTTP",
        Status = 400,
        Detail = error.Message,
        Stage = Stage.Parse,
        RetrySafe = true,
    };

    public static Problem NoContent(string site, string hash) => new()
    {
        Kind = "no-content",
        Title = "This site does not have the body",
        Status = 404,
        Detail = $"the body {hash} is not stored at {site}",
        Stage = Stage.Apply,
        RetrySafe = true,
    };
}

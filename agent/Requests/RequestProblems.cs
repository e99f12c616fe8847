using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Requests;

/// <summary>What a request can fail in before it is sent anywhere. Whoever answers it adds site and service.</summary>
internal static class RequestProblems
{
    public static Problem InvalidPrefix() =>
        InvalidScope($"the path begins with '/@', but no scope of 1 to {Bounds.ScopeLengthMax} correctly percent-encoded ASCII characters follows");

    public static Problem InvalidScope(ScopeError error) =>
        InvalidScope(error.Message) with { Members = [("column", error.ColumnFromOne), ("found", error.Found), ("expected", error.Expected)] };

    public static Problem TwoScopes() => InvalidScope("the request has more than one Scope field; say all of it in one, such as '{glance: Site2, nova: Site1}'");

    private static Problem InvalidScope(string detail) => new()
    {
        Kind = "invalid-scope",
        Title = "The scope is not valid",
        Status = 400,
        Detail = detail,
        Stage = Stage.Scope,
        RetrySafe = true,
    };

    public static Problem Ambiguous(string detail) => new()
    {
        Kind = "ambiguous-workflow",
        Title = "The request's workflow cannot be told",
        Status = 409,
        Detail = detail,
        Stage = Stage.Scope,
        RetrySafe = true,
    };

    /// <summary>What a scope is answered with that cannot be carried out.</summary>
    /// <param name="refusal">Why.</param>
    /// <param name="sites">The sites that are known.</param>
    /// <param name="serving">Those of them where the service may be asked for; null where it is of no use to the client.</param>
    public static Problem Refused(PlanRefusal refusal, IEnumerable<string> sites, IEnumerable<string>? serving = null) => new()
    {
        Kind = "scope-not-possible",
        Title = "The scope cannot be carried out",
        Status = refusal.Status,
        Detail = refusal.Detail,
        Stage = Stage.Plan,
        RetrySafe = true,
        Members = serving is null
            ? [("reason", refusal.Kind.ToString()), ("sites", sites)]
            : [("reason", refusal.Kind.ToString()), ("sites", sites), ("serving", serving)],
    };

    public static Problem Signed(string consequence, string scopes) => new()
    {
        Kind = "signed-request",
        Title = "The scope cannot be carried out for a signed request",
        Status = 422,
        Detail = $"its signature is good only for the request as it was sent, so {consequence}. Nothing was executed, "
            + $"and no profile changes that: send it with the scope {scopes}",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem NotBuilt(Plan plan, string operators) => new()
    {
        Kind = "not-implemented",
        Title = "The scope's operator is not built yet",
        Status = 501,
        Detail = $"'{operators}' is understood and planned ({plan}), but this version of Cheops does not carry it out",
        Stage = Stage.Plan,
        RetrySafe = true,
        Members = [("operator", operators), ("plan", plan.ToString())],
    };

    public static Problem NoFleets() => new()
    {
        Kind = "fleet-refused",
        Title = "The request does not fit the fleet",
        Status = 422,
        Detail = "a fleet needs sites that have joined by invitation, and this site has no other: see 'cheops invite' and 'cheops join'",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem ItemNotFoundInBody() => new()
    {
        Kind = "body-too-large",
        Title = "The body is too large",
        Status = 413,
        Detail = $"the body says whether this request changes a resource, and its first {Bounds.BodyMemorySizeMax / 1024} KiB name none",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem NotKnownYet(string detail) => new()
    {
        Kind = "just-started",
        Title = "The agent does not know yet whether this is a replicant",
        Status = 503,
        Detail = detail,
        Stage = Stage.Plan,
        RetrySafe = true,
        RetryAfter = 1,
    };

    public static Problem GroupUnreadable(string detail) => new()
    {
        Kind = "group-unreadable",
        Title = "The site cannot read its data of this replicant's group",
        Status = 503,
        Detail = detail,
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem NoReplicant(string site) => new()
    {
        Kind = "no-replicant",
        Title = "The path names no replicant of the site",
        Status = 404,
        Detail = $"{site} has no replicant of that name; nothing was executed",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem Loop(string service) => new()
    {
        Kind = "loop",
        Title = "The request came back to the agent",
        Status = 508,
        Detail = $"the request has passed this agent before, for {service} too: is the address of its instance one of the agent's own listeners, or does it ask itself?",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem UserNotTaken(string site, bool isAsserted) => UserProblems.NotTaken(
        $"the service at {site} answers 401, though the user is known here: does it " + (isAsserted
            ? "trust the certificate by which its agent says who asks?"
            : $"share users and token keys with this site, or has {StandIn.Variable} there a valid credential for the user?"));

    public static Problem IdentityUnknown(string detail) => new()
    {
        Kind = "identity-unknown",
        Title = "The user could not be established",
        Status = 401,
        Detail = detail,
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    /// <summary>A refusal of the listener's scope, which the client has never seen.</summary>
    public static Problem OfListener(Problem problem, ExchangeOrigin origin) => problem with
    {
        Detail = $"{problem.Detail}. The request has no scope of its own; '{origin.Scope}' is that of this listener "
            + $"({ScopedListener.VariableOf(origin.Service)})",
    };
}

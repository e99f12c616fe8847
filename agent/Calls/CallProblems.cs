using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport.Http2;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Store;

namespace Cheops.Agent.Calls;

/// <summary>What a call can fail in. Whoever answers the request adds site and service.</summary>
internal static class CallProblems
{
    /// <summary>The kind of error for what another site's agent would not understand.</summary>
    public const string TooOld = "upgrade-first";

    public const string NotAllowedKind = "not-allowed";

    public static Problem UnknownService(string site, string service) => new()
    {
        Kind = "service-not-offered",
        Title = "The service is not offered here",
        Status = 503,
        Detail = $"{site} has no instance of {service}",
        Stage = Stage.Plan,
        RetrySafe = true,
    };

    public static Problem NotConnected(string site, string service, IOException error) => Unreachable(
        $"{service} at {site}" is var place && error.Message.StartsWith(place, StringComparison.Ordinal)
            ? error.Message
            : $"{place}: {error.Message}");

    public static Problem Unreachable(string detail) => new()
    {
        Kind = "service-unreachable",
        Title = "The service does not respond",
        Status = 503,
        Detail = detail,
        Stage = Stage.Connect,
        RetrySafe = true,
    };

    /// <summary>A site's operator does not allow it. The reason names the site and the setting.</summary>
    public static Problem NotAllowed(string reason) => new()
    {
        Kind = NotAllowedKind,
        Title = "One site does not allow this request from another",
        Status = 403,
        Detail = reason,
        Stage = Stage.Forward,
        RetrySafe = true,
    };

    public static Problem TrialNotRead(string service, string option) => new()
    {
        Kind = "trial-not-read",
        Title = "The dry run would really delete",
        Status = 422,
        Detail = $"{service} ignores the query of a DELETE that has a body. Put '{option}' into a JSON body, or send no body",
        Stage = Stage.Forward,
        RetrySafe = true,
    };

    public static Problem NotForwarded(LinkException error) => new()
    {
        Kind = error.Error switch { LinkError.LinkLost => "link-lost", LinkError.TooOld => TooOld, _ => "site-unreachable" },
        Title = error.Error == LinkError.TooOld ? "Another site's agent is too old for this request"
            : error.NothingExecuted ? "The request could not be forwarded" : "The link to the site was lost",
        Status = error.NothingExecuted ? 503 : 502,
        Detail = error.Message,
        Stage = Stage.Forward,
        RetrySafe = error.NothingExecuted,
        Members = [("target", error.Site)],
    };

    public static Problem Lost() => Begun(
        "answer-lost", "The response was lost", 502, "a site may have executed the request, but its response was lost", Stage.Forward);

    public static Problem Late(string detail) => Begun("answer-late", "The service did not respond in time", 504, detail, Stage.Respond);

    /// <summary>How an exchange failed that was begun.</summary>
    public static Problem? Of(CallFailure failure, string service, UpstreamConnection connection, HttpRefusal bodyRefusal) => failure switch
    {
        CallFailure.None or CallFailure.ClientGone => null,
        CallFailure.AnswerLate when connection.IsGrpc =>
            Late($"{service} did not respond before the deadline ({Bounds.TunnelIdleTimeMaxMs / 3_600_000} h for a call without one)"),
        _ when connection.Error is LinkException link => NotForwarded(link),
        _ when connection.Error is StreamRefusedException refusal => Unreachable($"{service} did not take the call: {refusal.Message}"),
        _ when connection.Error is { } error && DiskErrors.IsOfDisk(error) => Problems.OfDisk(error),
        CallFailure.BodyRefused => BodyRefused(bodyRefusal),
        CallFailure.AnswerLate => Late($"{service} did not respond within {Bounds.ResponseTimeMaxMs / 1000} s"),
        CallFailure.AnswerInvalid => Begun(
            "answer-invalid", "The service's response is not valid HTTP", 502, $"{service}: {connection.Detail}", Stage.Respond),
        _ => Begun("answer-lost", "The service's response was lost", 502, $"{service}: {connection.Detail}", Stage.Respond),
    };

    private static Problem BodyRefused(HttpRefusal refusal)
    {
        var begun = Begun("bad-request", "The request's body is not valid HTTP", refusal.Status(), refusal.Describe(), Stage.Parse);
        return begun with { Members = [("refusal", refusal.ToString())] };
    }

    private static Problem Begun(string kind, string title, int status, string detail, Stage stage) => new()
    {
        Kind = kind,
        Title = title,
        Status = status,
        Detail = detail,
        Stage = stage,
        RetrySafe = false,
    };
}

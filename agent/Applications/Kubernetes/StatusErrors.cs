using Cheops.Agent.Calls.Headers;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Errors as a <c>Status</c>, which kubectl and other clients built on client-go print.</summary>
internal sealed class StatusErrors : IErrorFormat
{
    /// <summary>The reason by which clients recognize that an object exists already.</summary>
    public const string AlreadyExists = "AlreadyExists";

    /// <inheritdoc/>
    public string MediaType => "application/json";

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> Write(Problem problem) => ProblemDocument.Write(json =>
    {
        json.WriteString("kind", "Status");
        json.WriteString("apiVersion", "v1");
        json.WriteStartObject("metadata");
        json.WriteEndObject();
        json.WriteString("status", "Failure");
        json.WriteString("message", ProblemDocument.MessageOf(problem));
        json.WriteString("reason", problem.AlreadyExists ? AlreadyExists : ReasonOf(problem));
        json.WriteNumber("code", problem.Status);

        // Readers of a Status ignore other members, and programs that know problems find them. A Status has its own status and reason.
        var members = problem.Members.Select(member => member.Name == "reason" ? member with { Name = "cause" } : member);
        ProblemDocument.WriteMembers(json, problem with { Members = [.. members] }, withStatus: false);
    });

    /// <inheritdoc/>
    public string? WarningFor(RequestHead request, Problem problem) => IsReadRaw(TargetParts.PathOf(request.Target))
        ? WarningHeader.Of(problem.Site.Length > 0 ? problem.Site : "-", ProblemDocument.MessageOf(problem))
        : null;

    // client-go decodes no Status in response to these, with which most commands begin, and prints "unknown". It does print warnings.
    private static bool IsReadRaw(ReadOnlySpan<byte> path)
    {
        if (path.StartsWith("/@"u8) || path.StartsWith("/%40"u8)) path = path[(path[1..].IndexOf((byte)'/') + 1)..];
        return path.SequenceEqual("/api"u8) || path.SequenceEqual("/apis"u8) || path.SequenceEqual("/version"u8)
            || path.StartsWith("/openapi/"u8);
    }

    // client-go retries a conflict for minutes, and takes a 409 with an unknown reason for one. A retry never cures Cheops' other 409s,
    // so they get the reason BadRequest.
    private static string ReasonOf(Problem problem) => problem.Status switch
    {
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "NotFound",
        405 => "MethodNotAllowed",
        408 or 504 => "Timeout",
        409 when problem.Kind == Problem.OutdatedKind => "Conflict",
        410 => "Expired",
        413 => "RequestEntityTooLarge",
        422 => "Invalid",
        429 => "TooManyRequests",
        503 => "ServiceUnavailable",
        >= 500 => "InternalError",
        _ => "BadRequest",
    };
}

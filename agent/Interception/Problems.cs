using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Store;

namespace Cheops.Agent.Interception;

/// <summary>
/// The failures that interception itself answers, or ends a connection for: one place turns errors into answers. The exchange adds site and
/// service.
/// </summary>
internal static class Problems
{
    public static Problem Refused(HttpRefusal refusal) => new()
    {
        Kind = "bad-request",
        Title = "The request is not valid HTTP",
        Status = refusal.Status(),
        Detail = refusal.Describe(),
        Stage = Stage.Parse,
        RetrySafe = true,
        Members = [("refusal", refusal.ToString())],
    };

    public static Problem HeadTimeout() => new()
    {
        Kind = "request-timeout",
        Title = "The request did not arrive in time",
        Status = 408,
        Detail = $"the headers of a request must arrive within {Bounds.HeadTimeMaxMs / 1000} s of its first byte",
        Stage = Stage.Parse,
        RetrySafe = true,
    };

    public static Problem TooBusy() => new()
    {
        Kind = "too-busy",
        Title = "Too many requests are under way",
        Status = 503,
        Detail = $"{Bounds.ListenerRequestsMax} requests are under way for this service. Retry shortly",
        Stage = Stage.Plan,
        RetrySafe = true,
        RetryAfter = 1,
    };

    public static Problem PlainAtTlsPort() => new()
    {
        Kind = "tls-required",
        Title = "The request came without TLS",
        Status = 400,
        Detail = "this port takes only TLS (CHEOPS_TLS_CERT). Use https://, or turn TLS on in the client",
        Stage = Stage.Connect,
        RetrySafe = true,
    };

    public static Problem DeadlinePassed() => new()
    {
        Kind = "deadline-exceeded",
        Title = "The gRPC call's deadline has passed",
        Status = 504,
        Detail = "the call did not end within the time that its client gave it",
        Stage = Stage.Respond,
        RetrySafe = false,
    };

    public static Problem Unexpected() => new()
    {
        Kind = "internal",
        Title = "The agent failed",
        Status = 500,
        Detail = "the agent had an unexpected error. See its log",
        Stage = Stage.Plan,
        RetrySafe = false,
    };

    public static Problem OfDisk(Exception error) => new()
    {
        Kind = DiskErrors.IsFull(error) ? "disk-full" : "disk-failed",
        Title = DiskErrors.IsFull(error) ? "The agent's disk is full" : "The agent's disk failed",
        Status = DiskErrors.IsFull(error) ? 507 : 500,
        Detail = error.Message,
        Stage = Stage.Replicate,
        RetrySafe = false,
    };

    // ---- what cannot be answered any more: for the log alone ------------------------------------------------------

    public static Problem BodyStalled() => new()
    {
        Kind = "client-stalled",
        Title = "The client was too slow with its request's body",
        Status = 408,
        Detail = $"the body stalled for {Bounds.BodyStallTimeMaxMs / 1000} s, or stayed below {Bounds.BodyRateMin} bytes per second",
        Stage = Stage.Parse,
        RetrySafe = false,
    };

    public static Problem ReaderStalled() => new()
    {
        Kind = "client-stalled",
        Title = "The client stopped reading the response",
        Status = 408,
        Detail = $"the client read nothing for {Bounds.WriteStallTimeMaxMs / 1000} s",
        Stage = Stage.Respond,
        RetrySafe = false,
    };

    public static Problem TunnelIdle() => new()
    {
        Kind = "tunnel-idle",
        Title = "The upgraded connection was idle",
        Status = 408,
        Detail = $"no byte passed either way for {Bounds.TunnelIdleTimeMaxMs / 60_000} min",
        Stage = Stage.Respond,
        RetrySafe = false,
    };

    public static Problem CallIdle() => TunnelIdle() with
    {
        Title = "The gRPC call was idle",
        Detail = $"a call without a deadline waited for its client for {Bounds.TunnelIdleTimeMaxMs / 60_000} min",
    };

    public static Problem Http2Refused(string reason) => new()
    {
        Kind = "bad-request",
        Title = "The request is not valid HTTP",
        Status = 400,
        Detail = $"HTTP/2: {reason}",
        Stage = Stage.Parse,
        RetrySafe = true,
    };

    public static Problem TooManyStreams() => TooBusy() with
    {
        Detail = $"a client has {Proto.Http2.Http2Session.StreamCountMax} streams open on one connection, so its next requests wait. "
            + "Let it use several connections",
    };

    public static Problem Cut(string detail) => new()
    {
        Kind = "answer-cut",
        Title = "The response broke off",
        Status = 502,
        Detail = detail,
        Stage = Stage.Respond,
        RetrySafe = false,
    };

    public static Problem AgentEnds() => new()
    {
        Kind = "agent-ends",
        Title = "The agent stopped before the request finished",
        Status = 503,
        Detail = "the request was still under way when the time to drain ran out",
        Stage = Stage.Respond,
        RetrySafe = false,
    };
}

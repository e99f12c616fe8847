using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Tracing;
using Cheops.Proto.Http;

namespace Cheops.Agent.Interception;

/// <summary>Makes the span of each request that a client or another site sends for a service.</summary>
internal sealed class ServerSpans(Tracer tracer, ProfileSet profiles)
{
    public TraceSpan Begin(RequestHead request) => tracer.BeginServer(
        request.TryGet(KnownField.TraceParent, out var line) ? request.Value(line) : default, request.ListOf(KnownField.TraceState));

    /// <summary>Ends the span of an exchange. Of the target it gets only the path, since queries carry secrets.</summary>
    public void End(Exchange exchange)
    {
        var (span, request, origin) = (exchange.Trace!, exchange.Request, exchange.Origin);
        exchange.Trace = null;
        if (!span.IsSampled) return;

        HttpSpans.SetMethod(span, request.MethodBytes);
        if (profiles.For(origin.Service).Paths.Match(exchange.Path) is { Kind: PathKind.Collection or PathKind.Item } match
            && match.Template is { IsConvention: false, Text: var route })
        {
            span.Set("http.route", route).Name += $" {route}";
        }

        span.Set("url.path", Encoding.ASCII.GetString(exchange.Path))
            .Set("url.scheme", origin.Scheme)
            .Set("network.protocol.version", origin.IsHttp2 ? "2" : request.MinorVersion == 0 ? "1.0" : "1.1")
            .Set("client.address", origin.ClientAddress)
            .Set("user_agent.original", request.TryGet("User-Agent"u8, out var line) ? Encoding.Latin1.GetString(request.Value(line)) : "")
            .Set(HttpSpans.Service, origin.Service)
            .Set(HttpSpans.Scope, origin.Link?.Opening.Workflow?.Scope ?? span.Scope)
            .Set(HttpSpans.Peer, origin.Link?.FromSite ?? "");
        SetOutcome(span, exchange);
        span.Finish();
    }

    // A problem's detail may quote the request or the service, and its title does not.
    private static void SetOutcome(TraceSpan span, Exchange exchange)
    {
        if (exchange.Failure is { } problem && (problem.Status >= 500 || exchange.IsCut)) span.Fail(problem.Kind, problem.Title);
        else if (exchange.Failure is { } refusal) span.Set("cheops.error", refusal.Kind);
        if (exchange.Grpc is { } call)
            HttpSpans.SetCall(span, exchange.Path, call.Code, isServed: exchange is { Failure: null, AnswerStarted: true });
        if (exchange.Grpc?.Code is { } code) span.SetStatus(Grpc.StatusOf(code));
        else if (exchange.AnswerStarted) span.SetStatus(exchange.Status);
        else if (span.Error is null) span.Fail("client-gone");
    }
}

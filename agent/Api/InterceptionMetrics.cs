using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Interception;
using Cheops.Proto.Http;

namespace Cheops.Agent.Api;

/// <summary>What was counted in front of one service, or over links.</summary>
/// <param name="Service">The service; for streams from other sites <see cref="Links"/>.</param>
/// <param name="Counters">The counters.</param>
public sealed record ServedService(string Service, InterceptionCounters Counters)
{
    /// <summary>What stands in place of a service for streams from other sites; no service can be called so.</summary>
    public const string Links = "@links";
}

/// <summary>Metrics of served requests, under OpenTelemetry's names for HTTP servers.</summary>
public static class InterceptionMetrics
{
    /// <summary>Writes them.</summary>
    public static void Write(MetricsWriter metrics, ImmutableArray<ServedService> all)
    {
        metrics.Metric(
            "http_server_request_duration_seconds", MetricKind.Histogram,
            "Time from a request's headers to the end of its response. A request without a response has no status code. "
            + "A gRPC call has its code in rpc_grpc_status_code, and the HTTP status that stands for it.");
        foreach (var (service, counters) in all) Durations(metrics, counters.Durations, Of(service));
        metrics.Metric("http_server_active_requests", MetricKind.Gauge, "Requests in progress.");
        foreach (var (service, counters) in all)
        {
            foreach (var (method, scheme, active) in counters.ActiveByKind())
                metrics.Sample(active, Of(service), Method(method), Scheme(scheme));
        }

        metrics.Metric(
            "cheops_http_responses_total", MetricKind.Counter,
            "Responses by status class, 1xx to 5xx. 'cut' counts responses that broke off, and 'none' requests without a response, "
            + "mostly because the client disconnected. Investigate when 5xx, cut or none grow.");
        foreach (var (service, counters) in all)
        {
            for (var i = 0; i <= 5; i++)
                metrics.Sample(counters.Answered(i), Of(service),
                    new MetricLabel("class", i == 0 ? "none" : i.ToString(CultureInfo.InvariantCulture) + "xx"));
            metrics.Sample(counters.Cut, Of(service), new MetricLabel("class", "cut"));
        }

        metrics.Metric(
            "cheops_http_refusals_total", MetricKind.Counter,
            "Requests refused as malformed HTTP, by reason. A reason is absent until it first occurs.");
        foreach (var (service, counters) in all)
        {
            foreach (var refusal in Enum.GetValues<HttpRefusal>())
            {
                if (counters.Refusals(refusal) is > 0 and var count)
                    metrics.Sample(count, Of(service), new MetricLabel("reason", refusal.ToString()));
            }

            if (counters.Http2Malformed is > 0 and var bad) metrics.Sample(bad, Of(service), new MetricLabel("reason", "MalformedHttp2"));
            if (counters.Http2Floods > 0) metrics.Sample(counters.Http2Floods, Of(service), new MetricLabel("reason", "Http2Flood"));
        }

        Connections(metrics, all);
    }

    /// <summary>Writes a histogram's series with what OpenTelemetry tells requests apart by.</summary>
    /// <param name="metrics">Where; the metric is begun.</param>
    /// <param name="durations">The series.</param>
    /// <param name="labels">Labels of all of them.</param>
    public static void Durations(MetricsWriter metrics, RequestDurations durations, params ReadOnlySpan<MetricLabel> labels)
    {
        var counts = new long[RequestDurations.BucketBounds.Length + 1];
        foreach (var series in durations.All)
        {
            for (var i = 0; i < counts.Length; i++) counts[i] = series.Bucket(i);
            var status = series.Status.ToString(CultureInfo.InvariantCulture);
            MetricLabel[] own = series.Status == 0
                ? [.. labels, Method(series.MethodName), Scheme(series.Scheme)]
                : [.. labels, Method(series.MethodName), Scheme(series.Scheme), new MetricLabel("http_response_status_code", status)];
            if (series.Code is { } code) own = [.. own, new("rpc_grpc_status_code", ((int)code).ToString(CultureInfo.InvariantCulture))];
            metrics.Series(RequestDurations.BucketBounds.AsSpan(), counts, series.Sum, own);
        }
    }

    private static MetricLabel Method(string method) => new("http_request_method", method);

    private static MetricLabel Scheme(string scheme) => new("url_scheme", scheme);

    private static void Connections(MetricsWriter metrics, ImmutableArray<ServedService> all)
    {
        metrics.Metric("cheops_http_connections", MetricKind.Gauge, "Open connections with clients.");
        foreach (var (service, counters) in all) metrics.Sample(counters.Connections, Of(service));
        metrics.Metric("cheops_http_connections_total", MetricKind.Counter, "Connections accepted from clients.");
        foreach (var (service, counters) in all) metrics.Sample(counters.ConnectionsTotal, Of(service));
        metrics.Metric(
            "cheops_http_connections_refused_total", MetricKind.Counter,
            "Connections reset at once because too many were open.");
        foreach (var (service, counters) in all) metrics.Sample(counters.ConnectionsRefused, Of(service));
        metrics.Metric("cheops_tls_handshakes_failed_total", MetricKind.Counter, "Connections whose TLS handshake failed.");
        foreach (var (service, counters) in all) metrics.Sample(counters.HandshakesFailed, Of(service));
        metrics.Metric(
            "cheops_http_heads_late_total", MetricKind.Counter,
            "Connections closed with 408 because a request's headers did not arrive in time.");
        foreach (var (service, counters) in all) metrics.Sample(counters.HeadsLate, Of(service));
        metrics.Metric("cheops_http_stalled_total", MetricKind.Counter, "Connections closed because the client stalled.");
        foreach (var (service, counters) in all) metrics.Sample(counters.Stalled, Of(service));
        metrics.Metric("cheops_http_request_body_bytes_total", MetricKind.Counter, "Bytes of request bodies.");
        foreach (var (service, counters) in all) metrics.Sample(counters.BytesIn, Of(service));
        metrics.Metric("cheops_http_response_body_bytes_total", MetricKind.Counter, "Bytes of response bodies.");
        foreach (var (service, counters) in all) metrics.Sample(counters.BytesOut, Of(service));
    }

    private static MetricLabel Of(string service) => new("cheops_service", service);
}

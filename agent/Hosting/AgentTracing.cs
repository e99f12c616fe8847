using Cheops.Agent.Api;
using Cheops.Agent.Calls;
using Cheops.Agent.Settings;
using Cheops.Agent.Tracing;
using Cheops.Agent.Tracing.Export;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Hosting;

/// <summary>Tracing, composed. An agent whose tracing is off makes none of it.</summary>
internal sealed class AgentTracing : IAsyncDisposable
{
    private readonly SpanQueue _queue;
    private readonly UpstreamPool _pool;
    private readonly SpanExporter _exporter;

    public AgentTracing(AgentContext context, TraceSettings settings, Deadlines deadlines)
    {
        var (time, services, version) = (context.Time, context.Settings.Services, AgentVersion.Text);
        _queue = new SpanQueue(settings.QueueSize);
        Tracer = new Tracer(new Sampler(settings.Ratio, settings.FollowsParent), _queue, time, WorkflowIds.Next)
        {
            InstanceOf = name => services.FirstOrDefault(service => service.Name == name)?.Upstream,
        };

        // Each connection reads the certificates, so a renewed or repaired file needs no reload.
        var collector = new ServiceSettings { Name = "collector", Listen = [], Upstream = settings.Collector, UpstreamTls = settings.Tls };
        _pool = new UpstreamPool(
            (hasCertificate, cancellation) => new ServiceConnector(collector).ConnectAsync(hasCertificate, cancellation), deadlines, time);
        var encoder = new OtlpEncoder(settings, context.Settings.Site, version);
        _exporter = new SpanExporter(
            settings, _queue, new Collector(settings, encoder, _pool, version, time), time, context.Log.CreateLogger("tracing"));
    }

    public Tracer Tracer { get; }

    public void WriteMetrics(MetricsWriter metrics)
    {
        metrics.Metric("cheops_trace_spans_exported_total", MetricKind.Counter, "Spans that the collector has accepted.")
            .Sample(_exporter.Exported);
        metrics.Metric(
            "cheops_trace_spans_dropped_total", MetricKind.Counter,
            "Spans that were lost, by reason: queue_full, export_failed, or rejected by the collector. Growth means that the collector "
            + "does not respond, or is too slow.")
            .Sample(_queue.Dropped, new MetricLabel("reason", "queue_full"))
            .Sample(_exporter.Failed, new MetricLabel("reason", "export_failed"))
            .Sample(_exporter.Rejected, new MetricLabel("reason", "rejected"));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _exporter.DisposeAsync();
        await _pool.DisposeAsync();
    }
}

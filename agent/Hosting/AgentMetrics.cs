using Cheops.Agent.Api;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Workflows;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Hosting;

/// <summary>Metrics of the parts that are the agent's own: pools, streams over links, workflows, kept bodies.</summary>
internal static class AgentMetrics
{
    public static void Write(
        MetricsWriter metrics, IEnumerable<LocalService> services, NatsMesh mesh, WorkflowTable workflows, FileBodyStore bodies)
    {
        LocalService[] all = [.. services.OrderBy(service => service.Name, StringComparer.Ordinal)];
        Of(
            "cheops_upstream_connections_opened_total", MetricKind.Counter,
            "Connections opened to the service.", service => service.Pool.Opened);
        Of(
            "cheops_upstream_connections_reused_total", MetricKind.Counter,
            "Requests to the service that reused an idle connection.", service => service.Pool.Reused);
        Of(
            "cheops_upstream_connections_failed_total", MetricKind.Counter,
            "Failed attempts to connect to the service.", service => service.Pool.Failed);
        Of(
            "cheops_upstream_retries_total", MetricKind.Counter,
            "Requests retried because the service had closed a reused connection.", service => service.Pool.Retried);
        Of("cheops_upstream_connections_idle", MetricKind.Gauge, "Idle connections to the service.", service => service.Pool.Idle);

        metrics.Metric("cheops_link_streams", MetricKind.Gauge, "Streams open on the link.");
        var links = mesh.Node.Traffic.ToArray();
        foreach (var link in links) metrics.Sample(link.Streams, Peer(link.Site));
        metrics.Metric(
            "cheops_link_sent_bytes_total", MetricKind.Counter,
            "Bytes sent on the link, without the overhead of NATS, TLS and TCP. On an idle link, the network carries 4 to 7 times as "
            + "much.");
        foreach (var link in links) metrics.Sample(mesh.Node.CountsOf(link.Site).Sent, Peer(link.Site));
        metrics.Metric(
            "cheops_link_received_bytes_total", MetricKind.Counter,
            "Bytes received on the link, without the overhead of NATS, TLS and TCP.");
        foreach (var link in links) metrics.Sample(mesh.Node.CountsOf(link.Site).Received, Peer(link.Site));
        metrics.Metric(
            "cheops_link_drops_total", MetricKind.Counter,
            "Times that a working link was lost, or the other site's agent restarted. Growth means an unstable link.");
        foreach (var link in links) metrics.Sample(mesh.Node.CountsOf(link.Site).Drops, Peer(link.Site));
        metrics.Metric("cheops_link_bulk_sent_bytes_total", MetricKind.Counter, "Bytes sent on the bulk link.");
        foreach (var link in links) metrics.Sample(link.BulkSent, Peer(link.Site));
        metrics.Metric("cheops_link_bulk_received_bytes_total", MetricKind.Counter, "Bytes received on the bulk link.");
        foreach (var link in links) metrics.Sample(link.BulkReceived, Peer(link.Site));
        metrics.Metric("cheops_link_bulk_window_bytes", MetricKind.Gauge, "Bytes that may be in flight on the bulk link.");
        foreach (var link in links) metrics.Sample(link.BulkWindow, Peer(link.Site));
        metrics.Metric(
            "cheops_relayed_links", MetricKind.Gauge,
            "Links between other sites that this site relays.").Sample(mesh.Node.Relayed.Links);
        metrics.Metric(
            "cheops_relayed_bytes_total", MetricKind.Counter,
            "Bytes that this site has relayed between other sites.").Sample(mesh.Node.Relayed.Bytes);
        metrics.Metric(
            "cheops_nats_server_starts_total", MetricKind.Counter,
            "Starts of the agent's nats-server. Growth means that it keeps restarting.").Sample(mesh.ServerStarts);

        metrics.Metric(
            "cheops_workflows", MetricKind.Gauge,
            "Workflows in memory. A workflow carries a request's scope to the calls that services make for it.").Sample(workflows.Count);
        metrics.Metric(
            "cheops_workflows_begun_total", MetricKind.Counter,
            "Workflows begun or continued at this site.").Sample(workflows.BegunCount);
        metrics.Metric(
            "cheops_workflows_evicted_total", MetricKind.Counter,
            "Workflows dropped early because the table was full.").Sample(workflows.EvictedCount);
        metrics.Metric(
            "cheops_kept_bodies_spilled_bytes", MetricKind.Gauge,
            "Bytes of bodies that are buffered on disk.").Sample(bodies.SpilledBytes);

        void Of(string name, MetricKind kind, string help, Func<LocalService, long> value)
        {
            metrics.Metric(name, kind, help);
            foreach (var service in all) metrics.Sample(value(service), new MetricLabel("cheops_service", service.Name));
        }

        static MetricLabel Peer(string site) => new("cheops_peer", site);
    }
}

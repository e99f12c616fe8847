using System.Collections.Immutable;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Api;

/// <summary>Metrics of the links to other sites, from what the mesh knows of them.</summary>
internal static class SiteMetrics
{
    public static void Write(MetricsWriter metrics, ImmutableArray<SiteStatus> sites, DateTimeOffset now)
    {
        var others = sites.Where(site => site is { IsSelf: false, IsIdle: false }).ToArray();
        metrics.Metric("cheops_link_heard_seconds", MetricKind.Gauge, "Age of the other site's last heartbeat. Absent before the first.");
        foreach (var site in others.Where(site => site.HeardAt is not null))
            metrics.Sample(Math.Max(0, (now - site.HeardAt!.Value).TotalSeconds), new MetricLabel("cheops_peer", site.Name));
        metrics.Metric(
            "cheops_link_round_trip_seconds", MetricKind.Gauge, "Round-trip time of the link: the median of its last heartbeats.");
        foreach (var site in others.Where(site => site.RoundTrip is not null))
            metrics.Sample(site.RoundTrip!.Value.TotalSeconds, new MetricLabel("cheops_peer", site.Name));
    }
}

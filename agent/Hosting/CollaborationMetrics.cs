using Cheops.Agent.Api;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Reads;
using Cheops.Agent.Requests;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Metrics of plans, and of requests sent to instances here and at other sites, under OpenTelemetry's name for HTTP clients.
/// </summary>
internal static class CollaborationMetrics
{
    public static void Write(MetricsWriter metrics, PlanCounters plans, CallCounters calls, LocatorCounters? elsewhere)
    {
        metrics.Metric(
            "cheops_elsewhere_paths_total", MetricKind.Counter,
            "Paths that got 404 from the service at this site, and may name a replicant of other sites. 'asked' is no if the agent did "
            + "not ask those sites because of too many lookups.");
        metrics.Sample(elsewhere?.Asked ?? 0, new MetricLabel("asked", "yes"));
        metrics.Sample(elsewhere?.Shed ?? 0, new MetricLabel("asked", "no"));

        metrics.Metric(
            "cheops_plans_total", MetricKind.Counter,
            "Client requests by their plan: here (this site), there (another site), first (the first site that works), replicated, "
            + "spread, refused (the scope has no plan) or not_built (an unsupported operator).");
        foreach (var fate in Enum.GetValues<PlanFate>()) metrics.Sample(plans.Plans(fate), new MetricLabel("fate", NameOf(fate)));

        var sendings = calls.All.ToArray();
        metrics.Metric(
            "http_client_request_duration_seconds", MetricKind.Histogram,
            "Time until the response's headers arrive from another site, or from the service at this site if cheops_peer is empty.");
        foreach (var (service, peer, sending) in sendings)
            InterceptionMetrics.Durations(
                metrics, sending.Durations, new MetricLabel("cheops_service", service), new MetricLabel("cheops_peer", peer));

        metrics.Metric(
            "cheops_attempts_total", MetricKind.Counter,
            "Requests sent to a service or another site, by outcome: answered, not_reached (certainly not delivered) or lost (perhaps "
            + "executed). Investigate when not_reached or lost grow.");
        foreach (var (service, peer, sending) in sendings)
        {
            foreach (var kind in Enum.GetValues<AttemptKind>())
                metrics.Sample(sending.Outcomes(kind), new MetricLabel("cheops_service", service), new MetricLabel("cheops_peer", peer),
                    new MetricLabel("outcome", NameOf(kind)));
        }
    }

    private static string NameOf(PlanFate fate) => fate switch
    {
        PlanFate.Here => "here",
        PlanFate.There => "there",
        PlanFate.First => "first",
        PlanFate.Replicated => "replicated",
        PlanFate.Spread => "spread",
        PlanFate.Refused => "refused",
        _ => "not_built",
    };

    private static string NameOf(AttemptKind kind) => kind switch
    {
        AttemptKind.Answered => "answered",
        AttemptKind.NotReached => "not_reached",
        _ => "lost",
    };
}

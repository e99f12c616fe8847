using System.Text.Json.Nodes;
using static Cheops.Agent.Applications.Kubernetes.KubernetesStatus;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Says which sites hold a rollout back, and why. While all sites are on their way, none does.</summary>
internal static class KubernetesRollouts
{
    /// <inheritdoc cref="IStatusRules.FindHolding"/>
    public static IEnumerable<(string Site, string Why)> FindHolding(IReadOnlyList<StatusAtSite> sites)
    {
        if (!sites.Any(static one => StatusOf(one.Resource) is not null)) yield break;
        foreach (var one in sites.Where(static one => one.IsPending))
            yield return (one.Site, "it has yet to execute the latest change; see 'cheops operations'");

        var states = sites.Where(static one => !one.IsPending && one.Resource is JsonObject).Select(static one => StateOf(one)).ToList();
        foreach (var (site, lag, fault) in states)
        {
            if (lag is not null && states.Exists(other => other.Lag is null || (fault is not null && other.Fault is null)))
                yield return (site, fault is null || fault == lag ? lag : $"{lag}; {fault}");
        }
    }

    private static (string Site, string? Lag, string? Fault) StateOf(StatusAtSite at)
    {
        var (resource, status) = (at.Resource!, StatusOf(at.Resource) ?? []);
        if (HasNoWork(resource) || status["phase"]?.ToString() == "Succeeded") return (at.Site, null, null);
        if (status.Count == 0 || IsOutdated(resource)) return (at.Site, "its controller has yet to observe the latest change", null);
        var fault = KubernetesConditions.FaultIn(status);
        var lag = LackOfPods(resource, status) ?? (KubernetesConditions.HasFailure(status) ? fault : null)
            ?? KubernetesConditions.UnreadyIn(status) ?? OtherLag(resource, status);
        return (at.Site, lag, fault);
    }

    private static string? LackOfPods(JsonNode resource, JsonObject status)
    {
        if (WantedOf(resource) is not { } wanted) return null;
        if (PodCountsOf(resource, null).FirstOrDefault(count => (Number(status, count) ?? 0) < wanted) is { } lacking)
            return $"it has {lacking} {Number(status, lacking) ?? 0} of {wanted}";

        // During a rolling update, the new pods that do not come up are the surplus.
        return Number(status, "replicas") - wanted is > 0 and var surplus
            ? $"it has {wanted + surplus} pods instead of {wanted}, so new ones are not ready or old ones have not ended"
            : null;
    }

    private static string? OtherLag(JsonNode resource, JsonObject status)
    {
        var spec = SpecOf(resource) ?? [];
        if (status["phase"]?.ToString() is ("Pending" or "Failed") and var phase) return $"its phase is {phase}";
        if (spec["backoffLimit"] is not null && !KubernetesConditions.Holds(status, "Complete")) return "it has not completed";
        return spec["type"]?.ToString() == "LoadBalancer" && status["loadBalancer"] is JsonObject { Count: 0 }
            ? "its load balancer has no address"
            : null;
    }
}

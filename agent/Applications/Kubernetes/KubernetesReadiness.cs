using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;
using static Cheops.Agent.Applications.Kubernetes.KubernetesStatus;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Judges one site's object as <c>helm --wait</c> does.</summary>
internal static class KubernetesReadiness
{
    /// <inheritdoc cref="IStatusRules.LagOf"/>
    public static (string Why, bool HasFailed)? LagOf(JsonObject resource)
    {
        var (kind, status) = (JsonTree.TextOf(resource["kind"]), StatusOf(resource) ?? []);
        var isWorkload = kind is "Deployment" or "StatefulSet" or "DaemonSet" or "ReplicaSet" or "ReplicationController";
        if (IsOutdated(resource) || (isWorkload && status["observedGeneration"] is null))
            return ("its controller has yet to observe the latest change", false);

        var fault = KubernetesConditions.QuotedFaultIn(status);
        var hasFailed = KubernetesConditions.Holds(status, "Stalled") || Text(status, "phase") == "Failed"
            || (kind is "Deployment" or "Job" && KubernetesConditions.HasFailure(status));
        if (hasFailed) return (fault ?? "its controller has given up", true);
        return (isWorkload ? LackOfPods(kind, resource, status) : LagOfOther(kind, status)) is { } lag
            ? (fault is null ? lag : $"{lag}; {fault}", false)
            : null;
    }

    /// <inheritdoc cref="IStatusRules.AvailabilityOf"/>
    /// <remarks>A restart or a drain takes one pod at a time. A Deployment may say that it is available without any pod.</remarks>
    public static (long Instances, string? Shortfall)? AvailabilityOf(JsonObject resource)
    {
        var (kind, status) = (JsonTree.TextOf(resource["kind"]), StatusOf(resource) ?? []);
        if (kind is "Deployment" or "StatefulSet" or "DaemonSet" or "ReplicaSet" or "ReplicationController")
        {
            var (count, wanted) = (CountsOf(kind)[^1], WantedOf(resource) ?? 1);
            var available = Number(status, count) ?? 0;
            var isShort = available < wanted
                && (available == 0 || (kind == "Deployment" ? IsFalse(status, "Available") : available < wanted - 1));
            return (available, isShort ? $"it has {count} {available} of {wanted}" : null);
        }

        // Any other kind is a workload by its pods, or by what its controller says of it.
        var isDown = kind == "Pod" ? LagOfOther(kind, status) is not null : IsFalse(status, "Ready") || IsFalse(status, "Available");
        var isWorkload = isDown || kind == "Pod" || JsonTree.At(resource, ["spec", "template", "spec", "containers"]) is not null
            || KubernetesConditions.Holds(status, "Ready") || KubernetesConditions.Holds(status, "Available");
        return !isWorkload ? null : isDown ? (0, KubernetesConditions.QuotedFaultIn(status) ?? "it is not ready") : (1, null);
    }

    private static bool IsFalse(JsonObject status, string type) =>
        (status["conditions"] as JsonArray ?? []).OfType<JsonObject>()
            .Any(one => Text(one, "type") == type && Text(one, "status") == "False");

    private static string? LackOfPods(string kind, JsonObject resource, JsonObject status)
    {
        var strategy = SpecOf(resource)?["updateStrategy"] as JsonObject;
        if (Text(strategy, "type") == "OnDelete" || SpecOf(resource)?["paused"]?.ToString() == "true") return null;
        var wanted = WantedOf(resource) ?? 0;
        var held = Number(strategy?["rollingUpdate"] as JsonObject, "partition") ?? 0;
        var lacking = CountsOf(kind)
            .FirstOrDefault(count => (Number(status, count) ?? 0) < wanted - (count == "updatedReplicas" ? held : 0));
        return lacking is not null ? $"it has {lacking} {Number(status, lacking) ?? 0} of {wanted}"
            : Number(status, "replicas") > wanted ? "its new pods are not ready, or its old ones have not ended"
            : null;
    }

    // A status omits the numbers that are 0, so only its kind tells which ones count.
    private static string[] CountsOf(string kind) => kind switch
    {
        "Deployment" => ["updatedReplicas", "readyReplicas", "availableReplicas"],
        "StatefulSet" => ["updatedReplicas", "readyReplicas"],
        "DaemonSet" => ["updatedNumberScheduled", "numberReady", "numberAvailable"],
        _ => ["readyReplicas"],
    };

    private static string? LagOfOther(string kind, JsonObject status) => kind switch
    {
        "PersistentVolumeClaim" => Text(status, "phase") == "Bound" ? null : "it is not bound",
        "CustomResourceDefinition" => KubernetesConditions.Holds(status, "Established") ? null : "it is not established",
        "Pod" => KubernetesConditions.Holds(status, "Ready") || Text(status, "phase") == "Succeeded" ? null : "it is not ready",
        _ when KubernetesConditions.Holds(status, "Reconciling") => "it is being reconciled",
        _ => (status["conditions"] as JsonArray ?? []).OfType<JsonObject>()
            .Any(static one => Text(one, "type") == "Ready" && Text(one, "status") != "True")
            ? "it is not ready"
            : null,
    };

    private static string Text(JsonObject? holder, string name) => JsonTree.TextOf(holder?[name]);
}

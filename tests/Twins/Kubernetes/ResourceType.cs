using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>The ways in which kinds differ.</summary>
[Flags]
internal enum Traits
{
    None = 0,
    Namespaced = 1,

    /// <summary>Only the subresource <c>status</c> writes the status.</summary>
    Status = 2,

    /// <summary>It counts the changes of its spec in <c>metadata.generation</c>.</summary>
    Generation = 4,

    /// <summary>It has the subresource <c>scale</c>, and one replica by default.</summary>
    Scale = 8,

    /// <summary>A deletion responds with the object, and not with a <c>Status</c>.</summary>
    ReturnsDeleted = 16,

    /// <summary>A CustomResourceDefinition defines it.</summary>
    Custom = 32,
}

/// <summary>A kind that the server has. Its versions are in the order of preference, and share their objects.</summary>
internal sealed record ResourceType(string Group, string Plural, string Kind, Traits Traits, params string[] Versions)
{
    private const Traits Workload = Traits.Namespaced | Traits.Status | Traits.Generation;

    public static ResourceType Namespaces { get; } = new("", "namespaces", "Namespace", Traits.Status | Traits.ReturnsDeleted, "v1");

    public static ResourceType Pods { get; } = new("", "pods", "Pod", Traits.Namespaced | Traits.Status | Traits.ReturnsDeleted, "v1");

    public static ResourceType ServiceAccounts { get; } =
        new("", "serviceaccounts", "ServiceAccount", Traits.Namespaced | Traits.ReturnsDeleted, "v1");

    public static ResourceType Definitions { get; } = new(
        "apiextensions.k8s.io", "customresourcedefinitions", "CustomResourceDefinition", Traits.Status | Traits.ReturnsDeleted, "v1");

    /// <summary>The built-in kinds that tests use.</summary>
    public static IReadOnlyList<ResourceType> BuiltIn { get; } =
    [
        Namespaces, Pods, ServiceAccounts, Definitions,
        new("", "configmaps", "ConfigMap", Traits.Namespaced, "v1"),
        new("", "secrets", "Secret", Traits.Namespaced, "v1"),
        new("", "services", "Service", Traits.Namespaced | Traits.Status | Traits.ReturnsDeleted, "v1"),
        new("", "persistentvolumeclaims", "PersistentVolumeClaim", Traits.Namespaced | Traits.Status | Traits.ReturnsDeleted, "v1"),
        new("", "nodes", "Node", Traits.Status, "v1"),
        new("apps", "deployments", "Deployment", Workload | Traits.Scale, "v1"),
        new("apps", "statefulsets", "StatefulSet", Workload | Traits.Scale, "v1"),
        new("apps", "daemonsets", "DaemonSet", Workload, "v1"),
        new("batch", "jobs", "Job", Workload, "v1"),
        new("batch", "cronjobs", "CronJob", Workload, "v1"),
        new("autoscaling", "horizontalpodautoscalers", "HorizontalPodAutoscaler", Traits.Namespaced | Traits.Status, "v2", "v1"),
        new("policy", "poddisruptionbudgets", "PodDisruptionBudget", Workload, "v1"),
        new("networking.k8s.io", "ingressclasses", "IngressClass", Traits.Generation, "v1"),
        new("storage.k8s.io", "storageclasses", "StorageClass", Traits.ReturnsDeleted, "v1"),
        new("rbac.authorization.k8s.io", "clusterroles", "ClusterRole", Traits.None, "v1"),
        new("admissionregistration.k8s.io", "mutatingwebhookconfigurations", "MutatingWebhookConfiguration", Traits.Generation, "v1"),
        new("admissionregistration.k8s.io", "validatingwebhookconfigurations", "ValidatingWebhookConfiguration", Traits.Generation, "v1"),
        new("apiregistration.k8s.io", "apiservices", "APIService", Traits.Status, "v1"),
    ];

    /// <summary>The name in messages, and that of its definition: <c>deployments.apps</c>.</summary>
    public string FullName => Group.Length > 0 ? $"{Plural}.{Group}" : Plural;

    /// <summary>The kind of a CustomResourceDefinition; null for one without names.</summary>
    public static ResourceType? DefinedBy(JsonObject definition)
    {
        if (definition["spec"] is not JsonObject spec || spec["names"] is not { } names) return null;
        var served = spec["versions"]!.AsArray().Where(version => (bool)version!["served"]!).ToArray();
        var traits = Traits.Custom | Traits.Generation;
        if ((string?)spec["scope"] == "Namespaced") traits |= Traits.Namespaced;
        if (served.Any(version => version!["subresources"]?["status"] is not null)) traits |= Traits.Status;
        return new($"{spec["group"]}", $"{names["plural"]}", $"{names["kind"]}", traits, [.. served.Select(one => $"{one!["name"]}")]);
    }

    public bool Has(Traits trait) => Traits.HasFlag(trait);

    public string ApiVersion(string version) => Group.Length > 0 ? $"{Group}/{version}" : version;
}

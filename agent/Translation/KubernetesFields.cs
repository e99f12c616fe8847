using System.Collections.Frozen;

namespace Cheops.Agent.Translation;

/// <summary>
/// The fields of a message in Kubernetes' protobuf that profiles name. Protobuf has numbers where profiles have names; those of Kubernetes
/// may never change.
/// </summary>
internal sealed class KubernetesFields(params KubernetesFields.Field[] fields)
{
    private static readonly KubernetesFields Owner = new(new(1, "kind"), new(3, "name"), new(4, "uid"), new(5, "apiVersion"), new(6, "controller", IsFlag: true));

    private static readonly Field Metadata = new(KubernetesObject.ObjectMetadata, "metadata", new KubernetesFields(
        new(2, "generateName"), new(4, "selfLink"), new(5, "uid"), new(6, "resourceVersion"), new(7, "generation"), new(8, "creationTimestamp"),
        new(9, "deletionTimestamp"), new(10, "deletionGracePeriodSeconds"), new(11, "labels", IsMap: true), new(12, "annotations", IsMap: true),
        new(KubernetesOwners.MetaOwners, "ownerReferences", Owner), new(14, "finalizers"), new(17, "managedFields")));

    private static readonly KubernetesFields Container = new(new Field(9, "volumeMounts"));

    private static readonly KubernetesFields Any = new(Metadata);

    private static readonly FrozenDictionary<string, KubernetesFields> Kinds = new Dictionary<string, KubernetesFields>
    {
        ["PersistentVolumeClaim"] = WithSpec(new Field(3, "volumeName")),
        ["Secret"] = new(Metadata, new(3, "type")),
        ["ServiceAccount"] = new(Metadata, new(2, "secrets")),
        ["Pod"] = WithSpec(new(1, "volumes"), new(2, "containers", Container), new(10, "nodeName"), new(15, "imagePullSecrets"), new(20, "initContainers", Container), new(25, "priority")),
        ["Service"] = WithSpec(new(1, "ports", new KubernetesFields(new Field(5, "nodePort"))), new(3, "clusterIP"), new(12, "healthCheckNodePort"), new(18, "clusterIPs")),
        ["Job"] = WithSpec(new(4, "selector", new KubernetesFields(new Field(1, "matchLabels", IsMap: true))), new(6, "template", Any)),
        ["DeleteOptions"] = new(new(2, "preconditions"), new(5, "dryRun")),
    }.ToFrozenDictionary();

    private static KubernetesFields WithSpec(params Field[] spec) => new(Metadata, new Field(2, "spec", new KubernetesFields(spec)));

    /// <summary>Those of an object of some kind.</summary>
    public static KubernetesFields Of(string kind) => Kinds.GetValueOrDefault(kind, Any);

    /// <summary>The field with a number; null when no profile names it.</summary>
    public Field? Find(int number) => Array.Find(fields, field => field.Number == number);

    /// <summary>A field.</summary>
    /// <param name="Number">What it has in protobuf.</param>
    /// <param name="Name">What it has in JSON.</param>
    /// <param name="Inside">The fields in it; null when none of them is named.</param>
    /// <param name="IsMap">Whether each of its messages is a key with a value.</param>
    /// <param name="IsFlag">Whether it is true or false.</param>
    internal sealed record Field(int Number, string Name, KubernetesFields? Inside = null, bool IsMap = false, bool IsFlag = false);
}

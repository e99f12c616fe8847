using System.Collections.Frozen;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Maps the field numbers of a message in Kubernetes' protobuf to the names that profiles use. Kubernetes never changes these numbers.
/// </summary>
internal sealed class ProtobufFields(params ProtobufFields.Field[] fields)
{
    private static readonly ProtobufFields Owner =
        new(new(1, "kind"), new(3, "name"), new(4, "uid"), new(5, "apiVersion"), new(6, "controller", IsFlag: true));

    private static readonly Field Metadata = new(KubernetesObject.ObjectMetadata, "metadata", new ProtobufFields(
        new(2, "generateName"), new(4, "selfLink"), new(5, "uid"), new(6, "resourceVersion"), new(7, "generation"),
        new(8, "creationTimestamp"), new(9, "deletionTimestamp"), new(10, "deletionGracePeriodSeconds"),
        new(11, "labels", IsMap: true), new(12, "annotations", IsMap: true), new(ProtobufOwners.MetaOwners, "ownerReferences", Owner),
        new(14, "finalizers"), new(17, "managedFields")));

    private static readonly ProtobufFields Container = new(new Field(9, "volumeMounts"));

    private static readonly ProtobufFields Any = new(Metadata);

    private static readonly FrozenDictionary<string, ProtobufFields> Kinds = new Dictionary<string, ProtobufFields>
    {
        ["PersistentVolumeClaim"] = WithSpec(new Field(3, "volumeName")),
        ["Secret"] = new(Metadata, new(3, "type")),
        ["ServiceAccount"] = new(Metadata, new(2, "secrets")),
        ["Pod"] = WithSpec(
            new(1, "volumes"), new(2, "containers", Container), new(10, "nodeName"),
            new(15, "imagePullSecrets"), new(20, "initContainers", Container), new(25, "priority")),
        ["Service"] = WithSpec(
            new(1, "ports", new ProtobufFields(new Field(5, "nodePort"))),
            new(3, "clusterIP"), new(12, "healthCheckNodePort"), new(18, "clusterIPs")),
        ["Job"] = WithSpec(
            new(4, "selector", new ProtobufFields(new Field(1, "matchLabels", IsMap: true))), new(6, "template", Any)),
        ["DeleteOptions"] = new(
            new(2, "preconditions"), new(3, "orphanDependents", IsFlag: true), new(4, "propagationPolicy"), new(5, "dryRun")),
    }.ToFrozenDictionary();

    private static ProtobufFields WithSpec(params Field[] spec) => new(Metadata, new Field(2, "spec", new ProtobufFields(spec)));

    /// <summary>The fields of an object of a kind.</summary>
    public static ProtobufFields Of(string kind) => Kinds.GetValueOrDefault(kind, Any);

    /// <summary>The field with a number; null when no profile names it.</summary>
    public Field? Find(int number) => Array.Find(fields, field => field.Number == number);

    /// <summary>One field of a message.</summary>
    /// <param name="Number">Its number in protobuf.</param>
    /// <param name="Name">Its name in JSON.</param>
    /// <param name="Inside">The fields of its own message; null when no profile names one.</param>
    /// <param name="IsMap">Whether each of its messages is a key with a value.</param>
    /// <param name="IsFlag">Whether it is a boolean.</param>
    internal sealed record Field(int Number, string Name, ProtobufFields? Inside = null, bool IsMap = false, bool IsFlag = false);
}

using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>The fields of an object's metadata in JSON.</summary>
internal static class ObjectMeta
{
    public static FieldPath Name { get; } = FieldConventions.Path("metadata.name");

    public static FieldPath GenerateName { get; } = FieldConventions.Path("metadata.generateName");

    public static FieldPath Uid { get; } = FieldConventions.Path("metadata.uid");

    public static FieldPath ResourceVersion { get; } = FieldConventions.Path("metadata.resourceVersion");

    public static FieldPath CreationTimestamp { get; } = FieldConventions.Path("metadata.creationTimestamp");

    public static FieldPath DeletionTimestamp { get; } = FieldConventions.Path("metadata.deletionTimestamp");
}

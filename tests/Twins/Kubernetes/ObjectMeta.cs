using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>Reads the metadata of objects.</summary>
public static class ObjectMeta
{
    /// <summary>A text member of the metadata, such as <c>uid</c>; empty when it is absent.</summary>
    public static string Meta(this JsonNode item, string member) => $"{item["metadata"]?[member]}";

    internal static JsonObject Metadata(this JsonObject item) => (item["metadata"] ??= new JsonObject()).AsObject();

    internal static JsonObject Copy(this JsonObject item) => item.DeepClone().AsObject();

    internal static bool IsDeleting(this JsonObject item) => item.Meta("deletionTimestamp").Length > 0;

    internal static bool HasFinalizers(this JsonObject item) => item["metadata"]!["finalizers"] is JsonArray { Count: > 0 };

    /// <summary>Gives a member the value that it has in another object, or removes it when that has none.</summary>
    internal static void Take(this JsonObject item, string member, JsonObject from)
    {
        if (from[member] is { } value) item[member] = value.DeepClone();
        else item.Remove(member);
    }
}

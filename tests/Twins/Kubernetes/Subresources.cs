using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>What clients see and may write of an object: at its own path, at <c>status</c>, and at <c>scale</c>.</summary>
internal static class Subresources
{
    private static readonly string[] ScaleMetadata = ["name", "namespace", "uid", "resourceVersion", "creationTimestamp"];

    public static bool Exists(ResourceAddress address) => address.Subresource switch
    {
        "" => true,
        "status" => address.Type.Has(Traits.Status),
        "scale" => address.Type.Has(Traits.Scale),
        _ => false,
    };

    public static JsonObject Read(ResourceAddress address, JsonObject stored) =>
        address.Subresource == "scale" ? ScaleOf(stored) : address.Show(stored);

    /// <summary>The stored object with the part of a client's document that this address may write.</summary>
    public static JsonObject Write(ResourceAddress address, JsonObject stored, JsonObject sent)
    {
        var written = (address.Subresource.Length > 0 ? stored : sent).Copy();
        if (address.Subresource == "scale") written["spec"]!["replicas"] = (int?)sent["spec"]?["replicas"] ?? 0;
        else if (address.Subresource == "status") written.Take("status", sent);
        else if (address.Type.Has(Traits.Status)) written.Take("status", stored);
        return written;
    }

    private static JsonObject ScaleOf(JsonObject stored)
    {
        var scale = new JsonObject { ["kind"] = "Scale", ["apiVersion"] = "autoscaling/v1" };
        foreach (var member in ScaleMetadata) scale.Metadata().Take(member, stored.Metadata());

        // The server leaves out a wanted number of zero.
        var wanted = (int)stored["spec"]!["replicas"]!;
        scale["spec"] = wanted == 0 ? [] : new JsonObject { ["replicas"] = wanted };
        scale["status"] = new JsonObject { ["replicas"] = (int?)stored["status"]?["replicas"] ?? 0 };
        return scale;
    }
}

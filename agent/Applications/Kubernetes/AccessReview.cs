using System.Text;
using System.Text.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>The <c>SelfSubjectAccessReview</c> (authorization.k8s.io/v1), by which any authenticated user asks for a right.</summary>
internal static class AccessReview
{
    /// <summary>The collection in which reviews are created.</summary>
    public const string Target = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

    /// <summary>The body that asks for the right to create in a collection; null for a path that is not of Kubernetes' API.</summary>
    public static byte[]? AskToCreate(string collection)
    {
        var segments = Uri.UnescapeDataString(collection).Split('/', StringSplitOptions.RemoveEmptyEntries);
        var root = Array.FindIndex(segments, static segment => segment is "api" or "apis");
        return root < 0 ? null : segments[root..] switch
        {
            ["api", _, var resource] => Ask("", "", resource),
            ["api", _, "namespaces", var space, var resource] => Ask("", space, resource),
            ["apis", var group, _, var resource] => Ask(group, "", resource),
            ["apis", var group, _, "namespaces", var space, var resource] => Ask(group, space, resource),
            _ => Ask("*", "", "*"),
        };
    }

    /// <summary>Whether a response is a review that allows the access.</summary>
    public static bool IsAllowed(ReadOnlyMemory<byte> response)
    {
        try
        {
            using var document = JsonDocument.Parse(response);
            return document.RootElement.GetProperty("status").GetProperty("allowed").GetBoolean();
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            return false;
        }
    }

    private static byte[] Ask(string group, string space, string resource) => Encoding.UTF8.GetBytes($$"""
        {"apiVersion":"authorization.k8s.io/v1","kind":"SelfSubjectAccessReview","spec":{"resourceAttributes":{"verb":"create",
        "group":"{{JsonEncodedText.Encode(group)}}","namespace":"{{JsonEncodedText.Encode(space)}}",
        "resource":"{{JsonEncodedText.Encode(resource)}}"} } }
        """);
}

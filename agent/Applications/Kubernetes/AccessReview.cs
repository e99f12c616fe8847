using System.Text;
using System.Text.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>The <c>SelfSubjectAccessReview</c> (authorization.k8s.io/v1), by which any authenticated user asks for a right.</summary>
internal static class AccessReview
{
    /// <summary>The collection in which reviews are created.</summary>
    public const string Target = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

    /// <summary>The body that asks for the right to create an item; null for a path that is not of Kubernetes' API.</summary>
    public static byte[]? AskToCreate(string item)
    {
        var segments = Uri.UnescapeDataString(item).Split('/', StringSplitOptions.RemoveEmptyEntries);
        var root = Array.FindIndex(segments, static segment => segment is "api" or "apis");
        return root < 0 ? null : segments[root..] switch
        {
            ["api", _, var resource, var name] => Ask("", "", resource, name),
            ["api", _, "namespaces", var space, var resource, var name] => Ask("", space, resource, name),
            ["apis", var group, _, var resource, var name] => Ask(group, "", resource, name),
            ["apis", var group, _, "namespaces", var space, var resource, var name] => Ask(group, space, resource, name),
            _ => Ask("*", "", "*", ""),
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

    private static byte[] Ask(string group, string space, string resource, string name) => Encoding.UTF8.GetBytes($$"""
        {"apiVersion":"authorization.k8s.io/v1","kind":"SelfSubjectAccessReview","spec":{"resourceAttributes":{"verb":"create",
        "group":"{{JsonEncodedText.Encode(group)}}","namespace":"{{JsonEncodedText.Encode(space)}}",
        "resource":"{{JsonEncodedText.Encode(resource)}}","name":"{{JsonEncodedText.Encode(name)}}"} } }
        """);
}

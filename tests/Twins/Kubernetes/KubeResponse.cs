using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>A response of a Kubernetes API server.</summary>
public sealed record KubeResponse(int Status, string Body, string ContentType = KubeRequest.Json)
{
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public JsonNode Json => JsonNode.Parse(Body)!;

    /// <summary>Each document is a line of the body.</summary>
    internal static KubeResponse Of(int status, params IEnumerable<JsonNode> documents) =>
        new(status, string.Concat(documents.Select(document => document.ToJsonString(Unescaped) + "\n")));

    internal static KubeResponse Text(int status, string text) => new(status, text, "text/plain; charset=utf-8");
}

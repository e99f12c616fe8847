using System.Text.Json.Nodes;
using System.Web;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>A request to a Kubernetes API server. A body in protobuf has one character for each byte.</summary>
public sealed record KubeRequest(string Method, string Target, string Body = "")
{
    public const string Json = "application/json";
    public const string MergePatch = "application/merge-patch+json";
    public const string StrategicPatch = "application/strategic-merge-patch+json";
    public const string JsonPatch = "application/json-patch+json";
    public const string ApplyPatch = "application/apply-patch+yaml";
    public const string Protobuf = "application/vnd.kubernetes.protobuf";

    public string ContentType { get; init; } = Method == "PATCH" ? MergePatch : Json;

    public string Accept { get; init; } = Json;

    public string Authorization { get; init; } = "";

    public string Path => Target.Split('?')[0];

    public bool IsRead => Method == "GET";

    public bool IsWatch => IsRead && Query("watch").ToUpperInvariant() is not ("" or "0" or "FALSE");

    /// <summary>Whether the write is only tried. The server ignores the query of a DELETE that has a body.</summary>
    public bool IsDryRun => Method == "DELETE" && Body.Length > 0 ? JsonNode.Parse(Body)!["dryRun"] is not null : Query("dryRun") == "All";

    /// <summary>The first value of a parameter; empty when it is absent.</summary>
    public string Query(string name) => HttpUtility.ParseQueryString(Target[Path.Length..]).GetValues(name)?[0] ?? "";
}

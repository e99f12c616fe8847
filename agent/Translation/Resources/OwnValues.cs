using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// Takes out of a representation what a conventional service adds for its own site: ids, revisions, times of events, counters, and the
/// hosts and ids in links. A name alone is no evidence, so the value must have the shape too.
/// </summary>
/// <remarks>Only the resource's own members count, and those of the resources that it embeds. Any other object is the user's.</remarks>
internal static class OwnValues
{
    private static readonly string[] Ids = ["id", "_id", "uuid"];
    private static readonly string[] Revisions = ["_rev", "_etag", "etag"];
    private static readonly string[] Links = ["url", "uri", "href", "self", "link"];
    private static readonly string[] Events = ["ed", "ed_at", "edAt", "ed_on", "edOn"];

    /// <param name="resource">The resource's members.</param>
    /// <param name="isOfService">Whether the service makes and numbers the resource, rather than storing a client's document.</param>
    public static void Remove(JsonObject resource, bool isOfService)
    {
        var own = new List<string>();
        RemoveRevisions(resource);
        foreach (var (name, value) in resource)
        {
            if (IsEventTime(name, value) || IsLink(name, value) || (isOfService && IsOfService(name, value))) own.Add(name);
            else if (isOfService) RemoveInEmbedded(value);
        }

        foreach (var name in own)
        {
            if (IsLink(name, resource[name])) resource[name] = WithoutSite(JsonTree.TextOf(resource[name]));
            else resource.Remove(name);
        }
    }

    /// <summary>Takes out the revision alone. A service takes it for a precondition, which no new resource meets.</summary>
    public static void RemoveRevisions(JsonObject resource, string but = "")
    {
        foreach (var name in Revisions.Where(name => name != but && resource[name] is JsonValue)) resource.Remove(name);
    }

    private static void RemoveInEmbedded(JsonNode? value)
    {
        if (value is JsonObject embedded && IsId(embedded["id"])) Remove(embedded, isOfService: true);
        foreach (var element in value as JsonArray ?? []) RemoveInEmbedded(element);
    }

    private static bool IsOfService(string name, JsonNode? value) =>
        (Ids.Contains(name) && IsId(value)) || IsCounter(name, value) || (name is "links" or "_links" && value is JsonObject or JsonArray);

    private static bool IsId(JsonNode? value) => value is JsonValue && IsId(JsonTree.TextOf(value));

    private static bool IsId(string text) => text.Length > 0 && IdShape.Of(text) != IdKind.Name;

    // A past participle names what has happened at that site. A time such as 'expires_at' is the user's.
    private static bool IsEventTime(string name, JsonNode? value) =>
        (name.StartsWith("last", StringComparison.Ordinal) || Events.Any(end => name.EndsWith(end, StringComparison.Ordinal)))
        && value is JsonValue && JsonTree.TextOf(value) is [_, _, _, _, '-', _, _, '-', _, _, 'T' or ' ', _, _, ':', ..];

    private static bool IsCounter(string name, JsonNode? value) =>
        value?.GetValueKind() == JsonValueKind.Number
        && (name.EndsWith("_count", StringComparison.Ordinal) || name.EndsWith("_counter", StringComparison.Ordinal)
            || name.EndsWith("Count", StringComparison.Ordinal));

    private static bool IsLink(string name, JsonNode? value) =>
        value?.GetValueKind() == JsonValueKind.String && Links.Any(end => name.EndsWith(end, StringComparison.OrdinalIgnoreCase));

    // The rest of a link still counts, since it may be the user's.
    private static string WithoutSite(string link)
    {
        var start = link.IndexOf("://", StringComparison.Ordinal) is >= 0 and var scheme ? link.IndexOf('/', scheme + 3)
            : link.Contains('@', StringComparison.Ordinal) ? Math.Max(0, link.IndexOf(':', StringComparison.Ordinal))
            : 0;
        return start < 0 ? "/" : string.Join('/', link[start..].Split('/').Select(segment => IsId(segment) ? "*" : segment));
    }
}

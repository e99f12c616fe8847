using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Shows a divided object as finished only when each site's share is.</summary>
/// <remarks>
/// <c>kubectl rollout status</c> compares the requested generation with the observed one, and <c>kubectl wait</c> reads conditions. Without
/// these rules both would describe only the site whose representation the client gets.
/// </remarks>
internal sealed class KubernetesStatus : IStatusRules
{
    // These conditions hold for the whole when they hold at each site. All others, such as failures, hold when they do at one.
    private static readonly ImmutableArray<string> OfAll = ["Available", "Progressing", "Complete", "SuccessCriteriaMet"];

    /// <inheritdoc/>
    public void AddShare(JsonNode whole, JsonNode? share)
    {
        if (StatusOf(whole) is not { } status) return;
        var theirs = StatusOf(share);
        if (GenerationOf(share) > (JsonTree.NumberIn(theirs?["observedGeneration"]) ?? 0)) HoldUnfinished(whole);
        var (own, others) = (status["conditions"] as JsonArray, theirs?["conditions"] as JsonArray);
        foreach (var type in TypesIn(own).Union(TypesIn(others)).ToArray())
        {
            var (here, there) = (Find(own, type), Find(others, type));
            var isOfAll = OfAll.Contains(type);
            var keepsOwn = isOfAll ? here is null || Holds(there) : there is null || Holds(here) || (here is not null && !Holds(there));
            if (keepsOwn) continue;
            if (here is not null) own!.Remove(here);
            if (there is null) continue;
            if (own is null) status["conditions"] = own = new JsonArray();
            own.Add(there.DeepClone());
        }
    }

    /// <summary>Combines the words for a Job's status.</summary>
    public string? CombineCells(JsonNode? own, JsonNode? other) => (own?.ToString(), other?.ToString()) switch
    {
        (not "Failed", ("Failed" or "FailureTarget") and var failed) => failed,
        ("Complete" or "SuccessCriteriaMet", not "Complete" and var word) => word ?? "Running",
        _ => null,
    };

    /// <inheritdoc/>
    public void HoldUnfinished(JsonNode whole)
    {
        if (StatusOf(whole) is { } status && GenerationOf(whole) is { } asked && JsonTree.NumberIn(status["observedGeneration"]) >= asked)
            status["observedGeneration"] = asked - 1;
    }

    /// <summary>The name column gets the id, and every other the word that kubectl users know for an unknown value.</summary>
    public string? PlaceholderCell(JsonElement column, string? id) =>
        column.TryGetProperty("format", out var format) && format.ValueEquals("name"u8) ? id : "<unknown>";

    private static JsonObject? StatusOf(JsonNode? resource) => (resource as JsonObject)?["status"] as JsonObject;

    private static long? GenerationOf(JsonNode? resource) =>
        JsonTree.NumberIn(((resource as JsonObject)?["metadata"] as JsonObject)?["generation"]);

    private static IEnumerable<string> TypesIn(JsonArray? conditions) =>
        conditions?.OfType<JsonObject>().Select(static one => one["type"]?.ToString() ?? "") ?? [];

    private static JsonObject? Find(JsonArray? conditions, string type) =>
        conditions?.OfType<JsonObject>().FirstOrDefault(one => (one["type"]?.ToString() ?? "") == type);

    private static bool Holds(JsonObject? condition) => condition?["status"]?.ToString() == "True";
}

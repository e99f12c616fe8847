using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Translation;

/// <summary>
/// Says of what several sites have shares of that it is done only when it is at each of them: clients such as <c>kubectl rollout status</c> compare the generation that
/// was asked for with the one that is observed, and <c>kubectl wait</c> reads conditions. Both are of the site whose representation it is. In the form of Kubernetes;
/// another one stays as it is.
/// </summary>
public static class Completion
{
    // They hold of the whole when they do at each site; all others, such as failures, when they do at one.
    private static readonly ImmutableArray<string> OfAll = ["Available", "Progressing", "Complete", "SuccessCriteriaMet"];

    /// <summary>Takes into account what another site tells of its share.</summary>
    /// <param name="whole">The representation that people get.</param>
    /// <param name="other">The other site's; null when it tells nothing.</param>
    public static void Add(JsonNode whole, JsonNode? other)
    {
        if (StatusOf(whole) is not { } status) return;
        var theirs = StatusOf(other);
        if (Sums.NumberIn(theirs?["observedGeneration"]) is var observed && GenerationOf(other) > (observed ?? 0)) Hold(whole);
        var (own, others) = (status["conditions"] as JsonArray, theirs?["conditions"] as JsonArray);
        foreach (var type in TypesIn(own).Union(TypesIn(others)).ToArray())
        {
            var (here, there) = (Find(own, type), Find(others, type));
            var isOfAll = OfAll.Contains(type);
            if (isOfAll ? here is null || Holds(there) : there is null || Holds(here) || (here is not null && !Holds(there))) continue;
            if (here is not null) own!.Remove(here);
            if (there is null) continue;
            if (own is null) status["conditions"] = own = new JsonArray();
            own.Add(there.DeepClone());
        }
    }

    /// <summary>What a table says of the whole instead of the word in one site's cell, such as a Job's status; null where that stays.</summary>
    /// <param name="own">The cell that people get.</param>
    /// <param name="other">The other site's; null when it tells nothing.</param>
    public static string? Word(JsonNode? own, JsonNode? other) => (own?.ToString(), other?.ToString()) switch
    {
        (not "Failed", ("Failed" or "FailureTarget") and var failed) => failed,
        ("Complete" or "SuccessCriteriaMet", not "Complete" and var word) => word ?? "Running",
        _ => null,
    };

    /// <summary>A site has still to learn what is asked for.</summary>
    public static void Hold(JsonNode whole)
    {
        if (StatusOf(whole) is { } status && Sums.NumberIn(status["observedGeneration"]) is { } observed && GenerationOf(whole) is { } asked && observed >= asked) status["observedGeneration"] = asked - 1;
    }

    private static JsonObject? StatusOf(JsonNode? resource) => (resource as JsonObject)?["status"] as JsonObject;

    private static long? GenerationOf(JsonNode? resource) => Sums.NumberIn(((resource as JsonObject)?["metadata"] as JsonObject)?["generation"]);

    private static IEnumerable<string> TypesIn(JsonArray? conditions) => conditions?.OfType<JsonObject>().Select(static one => one["type"]?.ToString() ?? "") ?? [];

    private static JsonObject? Find(JsonArray? conditions, string type) => conditions?.OfType<JsonObject>().FirstOrDefault(one => (one["type"]?.ToString() ?? "") == type);

    private static bool Holds(JsonObject? condition) => condition?["status"]?.ToString() == "True";
}

using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Combines the conditions in the status of several sites. One that tells of trouble holds for the whole when it does at one site, and
/// every other when it does at each.
/// </summary>
internal static class KubernetesConditions
{
    /// <summary>The reason by which clients know that a rollout has failed.</summary>
    public const string DeadlineExceeded = "ProgressDeadlineExceeded";

    private const string Observed = "observedGeneration";

    // Parts of the types that tell of trouble, or of work under way.
    private static readonly string[] Troubles =
    [
        "Fail", "Error", "Stalled", "Degraded", "Suspended", "Paused", "Reconciling", "Pending", "Resizing", "Issuing", "Terminating",
        "Remaining", "DisruptionTarget", "Limited", "NonStructural",
    ];

    private static readonly string[] Faults = ["Fail", "Error", "Degraded"];

    /// <summary>Merges another site's conditions into a status. Each generation is that of the site's own object.</summary>
    public static void Add(JsonObject status, long? generation, JsonObject theirs, long? theirGeneration, string site)
    {
        foreach (var type in All(status).Concat(All(theirs)).Select(TypeOf).Distinct().ToArray())
        {
            var (here, there) = (Find(status, type), Find(theirs, type));
            var isOutdated = JsonTree.NumberIn(there?[Observed]) < theirGeneration;
            var keepsOwn = IsTrouble(type) ? IsTrue(here) || !IsTrue(there) || isOutdated
                : IsTrue(here) ? IsTrue(there) && !isOutdated
                : there is null || IsTrue(there) || (here is not null && !IsFailure(there));
            if (keepsOwn) continue;
            Remove(status, type);
            if (there is null || (IsTrue(there) && isOutdated)) continue;
            var copy = there.DeepClone();
            if (copy[Observed] is not null) copy[Observed] = generation;
            if (copy["message"] is { } message) copy["message"] = $"{site}: {message}";
            ListIn(status).Add(copy);
        }
    }

    /// <summary>Makes the good conditions outdated. With <paramref name="keepsGood"/> false it removes them.</summary>
    public static void Hold(JsonObject status, long? generation, bool keepsGood)
    {
        foreach (var condition in All(status).ToArray())
        {
            if (!IsTrue(condition) || IsTrouble(TypeOf(condition))) continue;
            if (!keepsGood) ListIn(status).Remove(condition);
            else if (JsonTree.NumberIn(condition[Observed]) >= generation) condition[Observed] = generation - 1;
        }
    }

    /// <summary>Whether a status has a condition that holds.</summary>
    public static bool Holds(JsonObject status, string type) => IsTrue(Find(status, type));

    /// <summary>Whether a condition says that its controller has given up.</summary>
    public static bool HasFailure(JsonObject status) => All(status).Any(IsFailure);

    /// <summary>The words of the first condition that tells of a fault; null for none.</summary>
    public static string? FaultIn(JsonObject status) => Describe(All(status).FirstOrDefault(IsFault));

    /// <summary>The same for a message of the agent. A reason is a word in CamelCase, and all else may quote a value.</summary>
    public static string? QuotedFaultIn(JsonObject status)
    {
        if (All(status).FirstOrDefault(IsFault) is not { } fault) return null;
        var (reason, message) = ($"{fault["reason"]}", Quotes.Of($"{fault["message"]}"));
        if (!reason.All(char.IsAsciiLetter) || reason is not [>= 'A' and <= 'Z', ..]) reason = Quotes.Of(reason);
        var why = reason.Length > 0 && message.Length > 0 ? $"{reason}: {message}" : reason + message;
        return $"{TypeOf(fault)}={fault["status"]}{(why.Length > 0 ? $" ({why})" : "")}";
    }

    /// <summary>The words of the first condition that says that the object is not ready; null for none.</summary>
    public static string? UnreadyIn(JsonObject status) =>
        Describe(All(status).FirstOrDefault(static one => TypeOf(one) is "Ready" or "Available" or "Established" && !IsTrue(one)));

    /// <summary>Gives a status a condition, in the place of one of that type.</summary>
    public static void Set(JsonObject status, string type, string value, string reason, string message)
    {
        Remove(status, type);
        ListIn(status).Add((JsonNode)new JsonObject { ["type"] = type, ["status"] = value, ["reason"] = reason, ["message"] = message });
    }

    /// <summary>Takes the condition of a type out of a status.</summary>
    public static void Remove(JsonObject status, string type)
    {
        if (Find(status, type) is { } condition) ListIn(status).Remove(condition);
    }

    private static bool IsFault(JsonObject condition) => IsFailure(condition)
        || (IsTrue(condition) && Array.Exists(Faults, part => TypeOf(condition).Contains(part, StringComparison.Ordinal)));

    private static string? Describe(JsonObject? condition) => condition is null ? null
        : $"{TypeOf(condition)}={condition["status"]}{((condition["message"] ?? condition["reason"]) is { } why ? $" ({why})" : "")}";

    private static bool IsFailure(JsonObject condition) =>
        (TypeOf(condition) is "Failed" or "Stalled" && IsTrue(condition)) || condition["reason"]?.ToString() == DeadlineExceeded;

    private static bool IsTrouble(string type) => Array.Exists(Troubles, part => type.Contains(part, StringComparison.Ordinal));

    private static JsonArray ListIn(JsonObject status)
    {
        if (status["conditions"] is not JsonArray list) status["conditions"] = list = [];
        return list;
    }

    private static IEnumerable<JsonObject> All(JsonObject status) => (status["conditions"] as JsonArray)?.OfType<JsonObject>() ?? [];

    private static JsonObject? Find(JsonObject status, string type) => All(status).FirstOrDefault(one => TypeOf(one) == type);

    private static string TypeOf(JsonObject condition) => condition["type"]?.ToString() ?? "";

    private static bool IsTrue(JsonObject? condition) => condition?["status"]?.ToString() == "True";
}

using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Combines the conditions in the status of several sites. Trouble or a failure at one site counts for the whole. Any other condition is
/// true or false only when it is at each, since clients wait for either.
/// </summary>
internal static class KubernetesConditions
{
    /// <summary>The reason by which clients know that a rollout has failed.</summary>
    public const string DeadlineExceeded = "ProgressDeadlineExceeded";

    private const string Observed = "observedGeneration";
    private const string Unknown = "Unknown";

    // Parts of the types that tell of trouble, or of work under way.
    private static readonly string[] Troubles =
    [
        "Fail", "Error", "Stalled", "Degraded", "Suspended", "Paused", "Reconciling", "Pending", "Resizing", "Issuing", "Terminating",
        "Remaining", "DisruptionTarget", "Limited", "NonStructural",
    ];

    private static readonly string[] Faults = ["Fail", "Error", "Degraded"];

    private static readonly string[] FailureEndings = ["Failed", "Failure", "Error"];

    // Which condition the whole has: that so far, the other site's, an unknown one, or none.
    private enum Verdict
    {
        Own,
        Theirs,
        Disputed,
        None,
    }

    /// <summary>Merges another site's conditions into a status. Each generation is that of the site's own object.</summary>
    public static void Add(JsonObject status, long? generation, JsonObject theirs, long? theirGeneration, string site)
    {
        foreach (var type in All(status).Concat(All(theirs)).Select(TypeOf).Distinct().ToArray())
        {
            var (here, there) = (Find(status, type), Find(theirs, type));
            var isOutdated = JsonTree.NumberIn(there?[Observed]) < theirGeneration;
            var verdict = IsTrouble(type) ? OfTrouble(here, there, isOutdated) : OfOther(here, there, isOutdated);
            if (verdict == Verdict.Own) continue;
            Remove(status, type);
            if (verdict == Verdict.None) continue;

            // The words of a false condition say what is lacking.
            var shown = verdict == Verdict.Disputed && IsFalse(here) ? here! : CopyOf(there!, generation, site);
            if (verdict == Verdict.Disputed) Doubt(shown, $"{site} {Says(there, isOutdated)}, and another site {Says(here, false)}");
            ListIn(status).Add((JsonNode)shown);
        }
    }

    /// <summary>
    /// Makes the conditions outdated that tell of no trouble. With <paramref name="keepsGood"/> false it removes the true ones, and makes
    /// the false ones unknown.
    /// </summary>
    public static void Hold(JsonObject status, long? generation, bool keepsGood)
    {
        foreach (var condition in All(status).ToArray())
        {
            if (IsTrue(condition) ? IsTrouble(TypeOf(condition)) : !IsFalse(condition) || HasFailed(condition)) continue;
            if (!keepsGood && IsTrue(condition)) ListIn(status).Remove(condition);
            else if (!keepsGood) Doubt(condition, "not all sites have reported on the latest change");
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

    // A controller may leave out trouble that it does not have.
    private static Verdict OfTrouble(JsonObject? here, JsonObject? there, bool isOutdated) =>
        IsTrue(here) || there is null ? Verdict.Own
        : IsTrue(there) && !isOutdated ? Verdict.Theirs
        : IsFalse(here) && (isOutdated || !IsFalse(there)) ? Verdict.Disputed
        : Verdict.Own;

    private static Verdict OfOther(JsonObject? here, JsonObject? there, bool isOutdated)
    {
        // Clients know a rollout's failure by its reason, so no lesser failure hides it.
        if (there is not null && (IsFailure(there) || (HasFailed(there) && !isOutdated && !HasFailed(here)))) return Verdict.Theirs;
        if (HasFailed(here)) return Verdict.Own;
        if (IsFalse(here)) return IsFalse(there) && !isOutdated ? Verdict.Own : Verdict.Disputed;
        if (here is not null && !IsTrue(here)) return Verdict.Own;
        if (IsFalse(there)) return Verdict.Disputed;
        return there is not null && !IsTrue(there) ? Verdict.Theirs : there is null || isOutdated ? Verdict.None : Verdict.Own;
    }

    private static JsonObject CopyOf(JsonObject condition, long? generation, string site)
    {
        var copy = condition.DeepClone().AsObject();
        if (copy[Observed] is not null) copy[Observed] = generation;
        if (copy["message"] is { } message) copy["message"] = $"{site}: {message}";
        return copy;
    }

    // A client may wait for a reason as it does for a status.
    private static void Doubt(JsonObject condition, string why)
    {
        var words = (condition["message"] ?? condition["reason"]) is { } said ? $" ({said})" : "";
        (condition["status"], condition["reason"], condition["message"]) = (Unknown, "OtherSites", why + words);
    }

    private static string Says(JsonObject? condition, bool isOutdated) =>
        condition is null || isOutdated ? "has yet to report it" : $"reports {condition["status"]}";

    // Whether a condition is false because something has gone wrong, and not because work has ended or is still to be done.
    private static bool HasFailed(JsonObject? condition) => condition is not null && (IsFailure(condition)
        || (IsFalse(condition) && (TypeOf(condition) == "NamesAccepted" || TellsOfFailure($"{condition["reason"]}"))));

    private static bool TellsOfFailure(string reason) => reason is not ['N', 'o', >= 'A' and <= 'Z', ..]
        && (reason == "Unschedulable" || reason.StartsWith("Failed", StringComparison.Ordinal)
            || Array.Exists(FailureEndings, ending => reason.EndsWith(ending, StringComparison.Ordinal)));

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

    private static bool IsFalse(JsonObject? condition) => condition?["status"]?.ToString() == "False";
}

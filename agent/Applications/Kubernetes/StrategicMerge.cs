using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Compares a strategic merge patch, or an applied configuration, with an object. Elements of lists merge by key, and directives remove
/// them.
/// </summary>
internal static class StrategicMerge
{
    private const string DeleteFromList = "$deleteFromPrimitiveList/";

    /// <summary>The members by which Kubernetes identifies the elements of its lists, the most distinctive first.</summary>
    public static ImmutableArray<string> Keys { get; } =
        ["name", "mountPath", "devicePath", "containerPort", "port", "ip", "uid", "topologyKey", "type", "key"];

    /// <summary>Whether the object already has all that the patch sets. A null in the patch also matches an absent member.</summary>
    public static bool Covers(JsonElement whole, JsonElement patch)
    {
        if (whole.ValueKind != patch.ValueKind) return false;
        return patch.ValueKind switch
        {
            JsonValueKind.Object => patch.EnumerateObject().All(member =>
                member.Name.StartsWith('$') ? IsDone(whole, member)
                : whole.TryGetProperty(member.Name, out var value) ? Covers(value, member.Value)
                : member.Value.ValueKind == JsonValueKind.Null),
            JsonValueKind.Array => patch.EnumerateArray().All(element => CoversElement(whole, element)),
            _ => JsonElements.AreSame(whole, patch),
        };
    }

    private static bool CoversElement(JsonElement list, JsonElement element)
    {
        var isRemoved = JsonElements.MemberOf(element, "$patch") is { ValueKind: JsonValueKind.String } directive
            && directive.ValueEquals("delete"u8);
        if (JsonElements.FindByKey(list, element, Keys) is { } counterpart) return !isRemoved && Covers(counterpart, element);
        return isRemoved || list.EnumerateArray().Any(one => Covers(one, element));
    }

    // A directive that orders or replaces leaves no trace to compare. One that removes values from a list does.
    private static bool IsDone(JsonElement whole, JsonProperty directive) =>
        !directive.Name.StartsWith(DeleteFromList, StringComparison.Ordinal)
        || directive.Value.ValueKind != JsonValueKind.Array
        || JsonElements.MemberOf(whole, directive.Name[DeleteFromList.Length..]) is not { ValueKind: JsonValueKind.Array } list
        || !directive.Value.EnumerateArray().Any(gone => list.EnumerateArray().Any(left => JsonElements.AreSame(left, gone)));
}

using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>The values of a document by their fields, as a profile writes those. An array is one value.</summary>
internal static class Leaves
{
    /// <summary>Most values of one document that are looked at.</summary>
    private const int CountMax = 2_000;

    public static List<(ImmutableArray<string> Path, JsonNode? Value)> Of(JsonNode? document) => [.. Below(document, []).Take(CountMax)];

    /// <summary>The fields in which any of the other documents differs from one. An inner object with other members counts whole.</summary>
    public static List<ImmutableArray<string>> Differing(JsonNode? one, IEnumerable<JsonNode?> others) =>
    [
        .. (from other in others
            from leaf in Of(one).Concat(Of(other))
            let values = (Here: JsonTree.At(one, leaf.Path), There: JsonTree.At(other, leaf.Path))
            where !JsonNode.DeepEquals(values.Here, values.There)
            select leaf.Path.Length > 1 && (values.Here is null || values.There is null) ? leaf.Path[..^1] : leaf.Path).DistinctBy(TextOf),
    ];

    public static string TextOf(ImmutableArray<string> path) =>
        string.Concat(
            path.Select(static (name, at) => FieldPath.Parse(name) is { Segments: [_] } ? $"{(at > 0 ? "." : "")}{name}" : $"['{name}']"));

    private static IEnumerable<(ImmutableArray<string>, JsonNode?)> Below(JsonNode? node, ImmutableArray<string> path) =>
        node is JsonObject members ? members.SelectMany(member => Below(member.Value, path.Add(member.Key)))
        : path.IsEmpty ? []
        : [(path, node)];
}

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

    /// <summary>The fields in which any of the other documents differs from one.</summary>
    public static List<ImmutableArray<string>> Differing(JsonNode? one, IEnumerable<JsonNode?> others) =>
    [
        .. others.SelectMany(other => Of(one).Concat(Of(other)).Select(static leaf => leaf.Path)
                .Where(path => !JsonNode.DeepEquals(JsonTree.At(one, path), JsonTree.At(other, path))))
            .DistinctBy(TextOf),
    ];

    public static string TextOf(ImmutableArray<string> path) =>
        string.Concat(path.Select(static (name, at) => FieldPath.Parse(name) is { Segments: [_] } ? $"{(at > 0 ? "." : "")}{name}" : $"['{name}']"));

    private static IEnumerable<(ImmutableArray<string>, JsonNode?)> Below(JsonNode? node, ImmutableArray<string> path) =>
        node is JsonObject members ? members.SelectMany(member => Below(member.Value, path.Add(member.Key)))
        : path.IsEmpty ? []
        : [(path, node)];
}

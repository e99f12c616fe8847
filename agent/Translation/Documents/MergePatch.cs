using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Translation.Documents;

/// <summary>How a patch merges lists element by element. In such a patch, members that begin with <c>$</c> are directives.</summary>
/// <param name="Keys">The members that may identify an element. The first that all elements of the patch have counts.</param>
/// <param name="Removes">Whether an element of the patch removes its counterpart.</param>
internal sealed record ElementMerge(ImmutableArray<string> Keys, Predicate<JsonObject> Removes)
{
    /// <summary>Whether an object or a list of the patch takes the place of its counterpart, and is not merged with it.</summary>
    public Predicate<JsonNode?> Replaces { get; init; } = static _ => false;
}

/// <summary>Makes and applies JSON Merge Patches (RFC 7396).</summary>
internal static class MergePatch
{
    public const string MediaType = "application/merge-patch+json";

    /// <summary>The patch that makes some differences between members.</summary>
    public static JsonObject Of(IEnumerable<Difference> differences)
    {
        var patch = new JsonObject();
        foreach (var difference in differences) DocumentEditor.Put(patch, difference.Path, difference.After?.DeepClone());
        return patch;
    }

    /// <summary>A copy of a document after a patch. Without <paramref name="lists"/>, a list replaces the document's.</summary>
    public static JsonObject Apply(JsonObject document, JsonObject patch, ElementMerge? lists = null) =>
        MergeMembers(document.DeepClone().AsObject(), patch, lists);

    // The result is the old value itself where that could be edited, and else a new one without a parent.
    private static JsonNode Merge(JsonNode? old, JsonNode patch, ElementMerge? lists)
    {
        if (lists?.Replaces(patch) == true) return Replacement(patch, lists);
        if (patch is JsonObject members) return MergeMembers(old as JsonObject ?? [], members, lists);
        return lists is not null && patch is JsonArray elements && old is JsonArray list && KeyOf(elements, lists) is { } key
            ? MergeElements(list, elements, key, lists)
            : patch.DeepClone();
    }

    // In a list, the directive is an element of its own.
    private static JsonNode Replacement(JsonNode patch, ElementMerge lists) => patch is JsonArray elements
        ? new JsonArray([.. elements.Where(element => !lists.Replaces(element)).Select(static element => element?.DeepClone())])
        : MergeMembers([], patch.AsObject(), lists);

    private static JsonObject MergeMembers(JsonObject merged, JsonObject patch, ElementMerge? lists)
    {
        foreach (var (name, value) in patch)
        {
            if (lists is not null && name.StartsWith('$')) continue;
            if (value is null) merged.Remove(name);
            else if (Merge(merged[name], value, lists) is { Parent: null } made) merged[name] = made;
        }

        return merged;
    }

    private static JsonArray MergeElements(JsonArray merged, JsonArray patch, string key, ElementMerge lists)
    {
        foreach (var element in patch.OfType<JsonObject>())
        {
            var found = merged.FirstOrDefault(one => JsonNode.DeepEquals((one as JsonObject)?[key], element[key]));
            if (lists.Removes(element)) merged.Remove(found);
            else if (Merge(found, element, lists) is { Parent: null } made) merged.Add(made);
        }

        return merged;
    }

    private static string? KeyOf(JsonArray elements, ElementMerge lists) =>
        lists.Keys.FirstOrDefault(key => elements.Count > 0 && elements.All(element => (element as JsonObject)?[key] is JsonValue));
}

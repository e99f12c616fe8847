using System.Globalization;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>The two standard patches, without code of the product, whose patches they judge. Each returns a changed copy.</summary>
internal static class Patches
{
    /// <summary>Applies a merge patch (RFC 7386).</summary>
    public static JsonObject Merge(JsonObject document, JsonObject patch)
    {
        var merged = document.Copy();
        foreach (var (name, value) in patch)
        {
            if (value is null) merged.Remove(name);
            else if (value is JsonObject inner) merged[name] = Merge(merged[name] as JsonObject ?? [], inner);
            else merged[name] = value.DeepClone();
        }

        return merged;
    }

    /// <summary>Applies a JSON Patch (RFC 6902).</summary>
    public static JsonObject ApplyJsonPatch(JsonObject document, JsonArray steps)
    {
        var patched = document.Copy();
        foreach (var step in steps) Apply(patched, step!);
        return patched;
    }

    private static void Apply(JsonObject document, JsonNode step)
    {
        var (path, from, value) = ($"{step["path"]}", $"{step["from"]}", step["value"]?.DeepClone());
        switch ($"{step["op"]}")
        {
            case "add":
                Add(document, path, value);
                break;
            case "remove":
                Remove(document, path);
                break;
            case "replace":
                Replace(document, path, value);
                break;
            case "move":
                Add(document, path, Remove(document, from));
                break;
            case "copy":
                Add(document, path, (Find(document, from) ?? throw Rejected()).DeepClone());
                break;
            case "test" when JsonNode.DeepEquals(Find(document, path), value):
                break;
            default:
                throw Rejected();
        }
    }

    private static void Add(JsonObject document, string pointer, JsonNode? value)
    {
        var (parent, name) = Locate(document, pointer);
        if (parent is JsonObject map) map[name] = value;
        else if (parent is JsonArray list && name == "-") list.Add(value);
        else if (parent is JsonArray items && IndexOf(name) <= items.Count) items.Insert(IndexOf(name), value);
        else throw Rejected();
    }

    // Against the RFC, the server also replaces a member that its object lacks.
    private static void Replace(JsonObject document, string pointer, JsonNode? value)
    {
        if (Locate(document, pointer).Parent is JsonArray) Remove(document, pointer);
        Add(document, pointer, value);
    }

    private static JsonNode Remove(JsonObject document, string pointer)
    {
        var old = Find(document, pointer) ?? throw Rejected();
        if (old.Parent is JsonArray list) list.Remove(old);
        else old.Parent!.AsObject().Remove(old.GetPropertyName());
        return old;
    }

    private static JsonNode? Find(JsonObject document, string pointer) => NamesIn(pointer).Aggregate((JsonNode?)document, Child);

    private static (JsonNode? Parent, string Name) Locate(JsonObject document, string pointer) =>
        (Find(document, pointer[..pointer.LastIndexOf('/')]), NamesIn(pointer).Last());

    private static IEnumerable<string> NamesIn(string pointer) => pointer.Split('/').Skip(1)
        .Select(name => name.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal));

    private static JsonNode? Child(JsonNode? parent, string name) =>
        parent is JsonArray list ? list.ElementAtOrDefault(IndexOf(name)) : (parent as JsonObject)?[name];

    private static int IndexOf(string name) =>
        int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : int.MaxValue;

    private static StatusException Rejected() =>
        StatusException.Of(422, "the server rejected our request due to an error in our request");
}

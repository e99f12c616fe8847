using System.Globalization;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>JSON as the <see cref="Stores"/> treat it, without any code of the product.</summary>
internal static class Documents
{
    /// <summary>The fields that users share. An element of the list is <c>env[NAME]</c>.</summary>
    public static Dictionary<string, string> FieldsOf(JsonNode? spec)
    {
        var fields = new Dictionary<string, string>();
        foreach (var (name, value) in spec?.AsObject() ?? [])
        {
            if (value is JsonArray list)
            {
                foreach (var element in list) fields[$"{name}[{element!["name"]}]"] = $"{element["value"]}";
                if (list.Count > 0) fields[MergeHistory.Order] = string.Join(',', list.Select(element => element!["name"]));
            }
            else if (name is not (Stores.Tuned or Stores.Own))
            {
                fields[name] = $"{value}";
            }
        }

        return fields;
    }

    /// <summary>Applies a merge patch (RFC 7386) to a copy.</summary>
    public static JsonNode Merged(JsonNode? document, JsonNode patch)
    {
        if (patch is not JsonObject members) return patch.DeepClone();
        var merged = document?.DeepClone() as JsonObject ?? [];
        foreach (var (name, value) in members)
        {
            if (value is null) merged.Remove(name);
            else merged[name] = Merged(merged[name], value);
        }

        return merged;
    }

    /// <summary>Applies a JSON patch (RFC 6902) to a copy; null if it does not fit.</summary>
    public static JsonNode? Patched(JsonNode document, JsonArray patch)
    {
        var patched = document.DeepClone();
        foreach (var step in patch)
        {
            var (verb, path, value) = ((string)step!["op"]!, ((string)step["path"]!).Split('/')[1..], step["value"]?.DeepClone());
            var parent = path[..^1].Aggregate((JsonNode?)patched, Child);
            var old = Child(parent, path[^1]);
            if (parent is null || (old is null && verb != "add") || (verb == "test" && !JsonNode.DeepEquals(old, value))) return null;
            if (parent is JsonArray list)
            {
                var index = old?.GetElementIndex() ?? list.Count;
                if (verb != "add") list.RemoveAt(index);
                if (verb != "remove") list.Insert(index, value);
            }
            else if (verb == "remove")
            {
                parent.AsObject().Remove(path[^1]);
            }
            else
            {
                parent[path[^1]] = value;
            }
        }

        return patched;
    }

    private static JsonNode? Child(JsonNode? parent, string name) => parent is JsonArray list
        ? int.TryParse(name, CultureInfo.InvariantCulture, out var index) ? list.ElementAtOrDefault(index) : null
        : (parent as JsonObject)?[name];
}

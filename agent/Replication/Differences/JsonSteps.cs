using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Applies and makes JSON Patches (RFC 6902).</summary>
internal static class JsonSteps
{
    /// <summary>A copy of a document after some steps; null when one of them fails.</summary>
    public static JsonObject? Apply(JsonObject document, JsonArray steps)
    {
        var edited = document.DeepClone().AsObject();
        foreach (var node in steps)
        {
            if (node is not JsonObject step) return null;
            var (path, from) = (JsonTree.TextOf(step["path"]), JsonTree.TextOf(step["from"]));
            var (verb, value) = (JsonTree.TextOf(step["op"]), step["value"]);
            if (verb is "move" or "copy") value = At(edited, from);
            var isDone = verb switch
            {
                "test" => JsonNode.DeepEquals(At(edited, path), value),
                "remove" => Remove(edited, path),
                "add" or "copy" => Add(edited, path, value),
                "replace" => Remove(edited, path) && Add(edited, path, value),
                "move" => Remove(edited, from) && Add(edited, path, value),
                _ => false,
            };
            if (!isDone) return null;
        }

        return edited;
    }

    /// <summary>Adds the steps that turn one value into another.</summary>
    public static JsonArray Between(JsonNode? from, JsonNode? to, JsonArray steps, string path = "")
    {
        if (from is JsonObject old && to is JsonObject now)
        {
            foreach (var (name, value) in now)
            {
                if (old.ContainsKey(name)) Between(old[name], value, steps, FieldPointer.Member(path, name));
                else AddStep(steps, "add", FieldPointer.Member(path, name), value);
            }

            foreach (var (name, _) in old)
            {
                if (!now.ContainsKey(name)) AddStep(steps, "remove", FieldPointer.Member(path, name), null);
            }
        }
        else if (!JsonNode.DeepEquals(from, to))
        {
            AddStep(steps, "replace", path, to);
        }

        return steps;
    }

    private static void AddStep(JsonArray steps, string verb, string path, JsonNode? value)
    {
        var step = new JsonObject { ["op"] = verb, ["path"] = path };
        if (verb != "remove") step["value"] = value?.DeepClone();
        steps.Insert(steps.Count, step);
    }

    private static JsonNode? At(JsonNode? node, string path)
    {
        foreach (var segment in FieldPointer.Segments(path))
        {
            node = node is not JsonArray list ? (node as JsonObject)?[FieldPointer.Unescape(segment)]
                : IndexOf(segment) is var at && at < list.Count ? list[at]
                : null;
        }

        return node;
    }

    private static int IndexOf(string segment) =>
        int.TryParse(segment, NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : int.MaxValue;

    private static bool Remove(JsonObject document, string path)
    {
        var (holder, name) = (At(document, FieldPointer.Parent(path)), FieldPointer.LastName(path));
        if (holder is not JsonArray list) return (holder as JsonObject)?.Remove(name) == true;
        if (IndexOf(name) >= list.Count) return false;
        list.RemoveAt(IndexOf(name));
        return true;
    }

    private static bool Add(JsonObject document, string path, JsonNode? value)
    {
        var (holder, name) = (At(document, FieldPointer.Parent(path)), FieldPointer.LastName(path));
        if (holder is JsonObject && path.Length > 0) holder[name] = value?.DeepClone();
        else if (holder is JsonArray list && (name == "-" ? list.Count : IndexOf(name)) is var at && at <= list.Count)
            list.Insert(at, value?.DeepClone());
        else return false;
        return true;
    }
}

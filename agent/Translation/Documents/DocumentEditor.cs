using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>Writes fields into a JSON document.</summary>
internal static class DocumentEditor
{
    /// <summary>A copy of a document with some fields. An element that is written begins anew, with only its key and its id.</summary>
    public static JsonObject With(JsonObject document, IEnumerable<Field> fields)
    {
        var edited = document.DeepClone().AsObject();
        var sorted = fields.Where(static field => !field.IsOpaque).ToList();

        // Removals come first, since they take emptied parents along. An element comes before its members, and before its list's order.
        sorted.Sort(static (one, other) => (one.Content is null) == (other.Content is null)
            ? string.CompareOrdinal(one.Path, other.Path)
            : one.Content is null ? -1 : 1);
        foreach (var field in sorted)
        {
            var segments = FieldPointer.Segments(field.Kind == FieldKind.Empty ? FieldPointer.Parent(field.Path) : field.Path);
            if (field.Content is null) Remove(edited, segments, field);
            else if (field.Kind == FieldKind.Order) Sort(At(edited, FieldPointer.Parent(field.Path)) as JsonArray ?? [], field.Content);
            else Set(edited, segments, field);
        }

        return edited;
    }

    /// <summary>The value at a path; null when it is absent.</summary>
    public static JsonNode? At(JsonNode? node, string path)
    {
        foreach (var segment in FieldPointer.Segments(path)) node = Child(node, segment);
        return node;
    }

    private static JsonNode? Child(JsonNode? node, string segment)
    {
        if (!FieldPointer.IsElement(segment)) return (node as JsonObject)?[FieldPointer.Unescape(segment)];

        var key = FieldPointer.KeyOf(segment);
        var value = Field.Parse(key[1]);
        return (node as JsonArray)?.FirstOrDefault(element => element is JsonObject members && JsonNode.DeepEquals(members[key[0]], value));
    }

    private static void Set(JsonNode holder, ReadOnlySpan<string> segments, Field field)
    {
        var child = Child(holder, segments[0]);
        if (holder is JsonArray list)
        {
            var key = FieldPointer.KeyOf(segments[0]);
            if (child is null) list.Add(child = new JsonObject { [key[0]] = Field.Parse(key[1]) });

            for (var at = segments.Length == 1 ? child.AsObject().Count - 1 : -1; at >= 0; at--)
            {
                if (child.AsObject().GetAt(at).Key is var name and not "id" && name != key[0]) child.AsObject().RemoveAt(at);
            }
        }
        else if (segments.Length == 1)
        {
            if (field.Kind != FieldKind.Empty || child is null or JsonObject { Count: 0 } or JsonArray { Count: 0 })
                holder[FieldPointer.Unescape(segments[0])] = Field.Parse(field.Content!);
        }
        else if (FieldPointer.IsElement(segments[1]) is var isList && (isList ? child is not JsonArray : child is not JsonObject))
        {
            holder[FieldPointer.Unescape(segments[0])] = child = isList ? new JsonArray() : new JsonObject();
        }

        if (segments.Length > 1) Set(child!, segments[1..], field);
    }

    // Returns whether anything was removed.
    private static bool Remove(JsonNode holder, ReadOnlySpan<string> segments, Field field)
    {
        var child = Child(holder, segments[0]);
        if (segments.Length > 1 && (child is null || !Remove(child, segments[1..], field))) return false;
        if ((segments.Length > 1 || field.Kind == FieldKind.Empty) && child is not (JsonObject { Count: 0 } or JsonArray { Count: 0 }))
            return false;

        return holder is JsonArray list
            ? child is not null && list.Remove(child)
            : (holder as JsonObject)?.Remove(FieldPointer.Unescape(segments[0])) == true;
    }

    // Elements that the order does not name stay at the end.
    private static void Sort(JsonArray list, string order)
    {
        var next = 0;
        foreach (var segment in JsonTree.TextOf(Field.Parse(order)).Split('/'))
        {
            if (Child(list, segment) is not { } element || list.IndexOf(element) < next) continue;

            list.Remove(element);
            list.Insert(next++, element);
        }
    }
}

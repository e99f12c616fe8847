using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>Reads and writes the values at the paths (<see cref="FieldPointer"/>) of a JSON document.</summary>
internal static class DocumentEditor
{
    /// <summary>The value at a path; null when it is absent.</summary>
    public static JsonNode? At(JsonNode? node, string path)
    {
        foreach (var segment in FieldPointer.Segments(path)) node = FieldSlot.ByKey(node, segment).Value;
        return node;
    }

    /// <summary>Writes a value, and makes what is missing above it. A new element goes to <paramref name="position"/>, or last.</summary>
    public static void Put(JsonObject document, string path, JsonNode? value, int position = -1) =>
        Reach(document, path).Set(value, position);

    /// <summary>Removes a value, and the objects and lists above it that it leaves empty.</summary>
    public static void Remove(JsonObject document, string path)
    {
        var parent = FieldPointer.Parent(path);
        if (SlotAt(document, path).Remove() && parent.Length > 0 && IsEmpty(At(document, parent))) Remove(document, parent);
    }

    /// <summary>A copy of a document with the later side of some differences between members. An emptied object stays.</summary>
    public static JsonObject With(JsonObject document, IEnumerable<Difference> differences)
    {
        var edited = document.DeepClone().AsObject();
        foreach (var difference in differences)
        {
            if (difference.Kind == DifferenceKind.Removed) SlotAt(edited, difference.Path).Remove();
            else Put(edited, difference.Path, difference.After?.DeepClone());
        }

        return edited;
    }

    /// <summary>A copy of a document with some fields. An element that is written begins anew, with only its key and its id.</summary>
    public static JsonObject With(JsonObject document, IEnumerable<Field> fields)
    {
        var edited = document.DeepClone().AsObject();
        var sorted = fields.Where(static field => !field.IsOpaque).ToList();

        // Removals come first, since they take emptied parents along. An element comes before its members, and before its list's order.
        sorted.Sort(static (one, other) => (one.Content is null) == (other.Content is null)
            ? string.CompareOrdinal(one.Path, other.Path)
            : one.Content is null ? -1 : 1);
        foreach (var field in sorted) Write(edited, field);
        return edited;
    }

    private static void Write(JsonObject document, Field field)
    {
        if (field.Kind == FieldKind.Empty) WriteEmpty(document, FieldPointer.Parent(field.Path), field.Content);
        else if (field.Content is null) Remove(document, field.Path);
        else if (field.Kind == FieldKind.Order) Sort(At(document, FieldPointer.Parent(field.Path)) as JsonArray ?? [], field.Content);
        else if (FieldPointer.IsElement(FieldPointer.LastSegment(field.Path))) ResetElement(document, field.Path);
        else Put(document, field.Path, Field.Parse(field.Content));
    }

    // An empty object or list gives way to anything that another change has put there.
    private static void WriteEmpty(JsonObject document, string path, string? content)
    {
        var present = At(document, path);
        if (present is not null && !IsEmpty(present)) return;
        if (content is not null) Put(document, path, Field.Parse(content));
        else if (present is not null) Remove(document, path);
    }

    private static void ResetElement(JsonObject document, string path)
    {
        var (slot, segment) = (Reach(document, path), FieldPointer.LastSegment(path));
        if (slot.Value is not JsonObject element)
        {
            slot.Set(NewElement(segment));
            return;
        }

        var key = FieldPointer.KeyOf(segment)[0];
        for (var at = element.Count - 1; at >= 0; at--)
        {
            if (element.GetAt(at).Key is var name and not "id" && name != key) element.RemoveAt(at);
        }
    }

    // Elements that the order does not name stay at the end.
    private static void Sort(JsonArray list, string order)
    {
        var next = 0;
        foreach (var segment in JsonTree.TextOf(Field.Parse(order)).Split('/'))
        {
            if (FieldSlot.ByKey(list, segment).Value is not { } element || list.IndexOf(element) < next) continue;

            list.Remove(element);
            list.Insert(next++, element);
        }
    }

    private static FieldSlot SlotAt(JsonObject document, string path) =>
        FieldSlot.ByKey(At(document, FieldPointer.Parent(path)), FieldPointer.LastSegment(path));

    // A value of another type gives way to the object or the list that the path leads through.
    private static FieldSlot Reach(JsonObject document, string path)
    {
        var segments = FieldPointer.Segments(path);
        var slot = FieldSlot.ByKey(document, segments[0]);
        for (var at = 1; at < segments.Length; at++)
        {
            var (holder, isList) = (slot.Value, FieldPointer.IsElement(segments[at]));
            if (isList && holder is not JsonArray) slot.Set(holder = new JsonArray());
            else if (!isList && holder is not JsonObject) slot.Set(holder = NewObject(segments[at - 1]));
            slot = FieldSlot.ByKey(holder, segments[at]);
        }

        return slot;
    }

    private static JsonObject NewObject(string segment) => FieldPointer.IsElement(segment) ? NewElement(segment) : [];

    private static JsonObject NewElement(string segment)
    {
        var key = FieldPointer.KeyOf(segment);
        return new() { [key[0]] = Field.Parse(key[1]) };
    }

    private static bool IsEmpty(JsonNode? node) => node is JsonObject { Count: 0 } or JsonArray { Count: 0 };
}

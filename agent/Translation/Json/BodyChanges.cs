using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Translation.Json;

/// <summary>The changes that a <see cref="BodyEdit"/> makes. Immutable, and reusable for any number of bodies.</summary>
public sealed class BodyChanges
{
    /// <summary>Describes changes to the JSON bodies of one kind of request.</summary>
    /// <param name="remove">Fields to remove. <c>[]</c> inside a path means in each element, and at its end every element.</param>
    /// <param name="set">A field to add or replace, by names alone; missing parents are created. Null for none.</param>
    /// <param name="value">The value to set, as a JSON scalar.</param>
    /// <param name="keep">Values with which a field is not removed.</param>
    /// <exception cref="ArgumentException"><paramref name="set"/> names elements, or <paramref name="value"/> is not a scalar.</exception>
    public BodyChanges(
        ImmutableArray<FieldPath> remove, FieldPath? set = null, ReadOnlyMemory<byte> value = default, params ReadOnlySpan<FieldValue> keep)
    {
        foreach (var field in remove)
        {
            Root.Reach(field.Segments[..^1]).Data.RemovesInside = true;
            Root.Reach(field.Segments).Data.IsRemoved = true;
        }

        foreach (var kept in keep) Root.Reach(kept.Field.Segments).Data.Kept = Encoding.UTF8.GetBytes(kept.Value);
        if (set is null) return;
        if (set.Segments.Contains(FieldPath.Each)) throw new ArgumentException("names elements", nameof(set));
        if (!IsScalar(value.Span)) throw new ArgumentException("is no single value", nameof(value));
        Root.Reach(set.Segments).Data.Value = value;
        for (var i = 0; i < set.Segments.Length; i++) Root.Reach(set.Segments[..i]).Data.Missing = set.Segments[i..];
        Value = value;
    }

    internal FieldNode<FieldEdit> Root { get; } = new();

    internal ReadOnlyMemory<byte> Value { get; }

    /// <summary>A document without the fields that are removed: a copy, or the document itself if it has none of them.</summary>
    /// <exception cref="InvalidOperationException">What is removed has half of a surrogate pair.</exception>
    internal JsonObject Without(JsonObject document)
    {
        if (!Removes(document, Root, isCarriedOut: false)) return document;
        var copy = document.DeepClone().AsObject();
        Removes(copy, Root, isCarriedOut: true);
        return copy;
    }

    // Whether anything within a value is to be removed.
    private static bool Removes(JsonNode? value, FieldNode<FieldEdit> node, bool isCarriedOut)
    {
        var removes = false;
        for (var at = ((value as JsonObject)?.Count ?? (value as JsonArray)?.Count ?? 0) - 1; at >= 0 && (isCarriedOut || !removes); at--)
        {
            var members = value as JsonObject;
            if ((members is null ? node.Each : node.Find(members.GetAt(at).Key)) is not { } below) continue;
            var inner = members is null ? value![at] : members.GetAt(at).Value;
            if (!below.Data.IsRemoved)
            {
                removes |= Removes(inner, below, isCarriedOut);
            }
            else if (members is null || !below.Data.Keeps(inner))
            {
                removes = true;
                if (isCarriedOut) RemoveAt(value!, at, inner);
            }
        }

        return removes;
    }

    private static void RemoveAt(JsonNode holder, int at, JsonNode? removed)
    {
        // Whoever gets the rest may take it that the whole can be written.
        _ = JsonTree.WrittenFormOf(removed);
        if (holder is JsonObject members) members.RemoveAt(at);
        else holder.AsArray().RemoveAt(at);
    }

    private static bool IsScalar(ReadOnlySpan<byte> value)
    {
        var at = 0;
        var kind = new JsonTokenizer().Next([.. value, (byte)' '], ref at).Kind;
        return at == value.Length && kind is JsonTokenKind.String or JsonTokenKind.Number or JsonTokenKind.Literal;
    }
}

/// <summary>The edit of one field.</summary>
internal sealed class FieldEdit
{
    /// <summary>Whether the field is removed.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>The string value with which the field stays after all; null for none.</summary>
    public byte[]? Kept { get; set; }

    /// <summary>Whether a direct member or element of the field is removed.</summary>
    public bool RemovesInside { get; set; }

    /// <summary>The field's new value; null keeps the old one.</summary>
    public ReadOnlyMemory<byte>? Value { get; set; }

    /// <summary>For an object, the nested names that lead to the field to set; empty for none.</summary>
    public ImmutableArray<string> Missing { get; set; } = [];

    /// <summary>Whether a value is the one with which the field stays.</summary>
    public bool Keeps(JsonNode? value) => Kept is not null && value?.GetValueKind() == JsonValueKind.String
        && Encoding.UTF8.GetBytes(value.GetValue<string>()).AsSpan().SequenceEqual(Kept);
}

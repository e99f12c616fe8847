using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>The fields of one document.</summary>
internal sealed class FieldSet
{
    private readonly Dictionary<string, Field> _fields;
    private readonly HashSet<string> _containers = new(StringComparer.Ordinal);
    private readonly ImmutableArray<string> _keys;
    private long _pathsLengthLeft;

    /// <param name="document">The document.</param>
    /// <param name="keys">The members that may identify the elements of a list. The first that is distinct in all of them counts.</param>
    /// <param name="pathsLengthMax">The characters that all paths may have, which can be far more than the text has.</param>
    /// <exception cref="InvalidOperationException">The paths have more.</exception>
    public FieldSet(JsonObject document, ImmutableArray<string> keys, long pathsLengthMax = long.MaxValue)
    {
        (_keys, _pathsLengthLeft, _fields) = (keys, pathsLengthMax, new(document.Count, StringComparer.Ordinal));
        AddMembers("", document, but: null);
    }

    public static FieldSet None { get; } = new([], []);

    public IReadOnlyCollection<Field> All => _fields.Values;

    public Field? this[string path] => _fields.GetValueOrDefault(path);

    /// <summary>Whether the document has anything at or below a path.</summary>
    public bool Has(string path) => _fields.ContainsKey(path) || _containers.Contains(path);

    /// <summary>The content at a path, where an empty list or object counts as one; null for none.</summary>
    public string? ContentAt(string path) => (this[path] ?? this[path + FieldPointer.Empty])?.Content;

    /// <summary>Whether the document is as a field says.</summary>
    public bool Shows(Field field) => field.Kind == FieldKind.Element
        ? Has(field.Path) == field.Content is not null
        : Field.AreAlike(this[field.Path]?.Content, field.Content)
            && (field.Content is null || !Has(field.Path) || ContentAt(field.Path) is not null);

    /// <summary>The fields that turn an earlier document into this one.</summary>
    public List<Field> Since(FieldSet before)
    {
        var changed = new List<Field>();
        foreach (var (_, old, now, _) in DocumentDiff.Pair(before._fields, _fields))
        {
            if (now is not null && !Field.AreSame(old?.Content, now.Content)) changed.Add(now);
            else if (now is null && NeedsRemoval(old!, before)) changed.Add(old! with { Content = null });
        }

        return changed;
    }

    // An order ends with its list, and an emptiness with the first value in its place.
    private bool NeedsRemoval(Field old, FieldSet before)
    {
        var isFilled = old.Kind == FieldKind.Empty && Has(FieldPointer.Parent(old.Path));
        return old.Kind != FieldKind.Order && !isFilled && !IsCutOff(old.Path, before);
    }

    // The field above says it all: an element is gone, or an object has become a scalar.
    private bool IsCutOff(string path, FieldSet before)
    {
        while ((path = FieldPointer.Parent(path)).Length > 0)
        {
            if (this[path] is { } above ? above.Kind == FieldKind.Leaf : before[path]?.Kind == FieldKind.Element) return true;
        }

        return false;
    }

    private void AddMembers(string path, JsonObject members, string? but)
    {
        _containers.Add(path);
        foreach (var (name, value) in members)
        {
            if (name != but) Add(FieldPointer.Member(path, name), value);
        }
    }

    private void Add(string path, JsonNode? node)
    {
        Count(path);
        if (node is JsonObject { Count: 0 } or JsonArray { Count: 0 }) AddEmpty(path, node);
        else if (node is JsonObject members) AddMembers(path, members, but: null);
        else if (node is JsonArray list && KeyOf(list, _keys) is { } key) AddElements(path, list, key);
        else _fields[path] = new(path, JsonTree.WrittenFormOf(node));
    }

    // It has a path of its own, so that it never takes the place of a value that hides others.
    private void AddEmpty(string path, JsonNode node)
    {
        _containers.Add(path);
        _fields[path + FieldPointer.Empty] = new(path + FieldPointer.Empty, node.ToJsonString(), FieldKind.Empty);
    }

    private void AddElements(string path, JsonArray list, string key)
    {
        var order = new List<string>();
        foreach (var element in list)
        {
            order.Add(FieldPointer.ElementSegment(key, element![key]!));
            var inner = $"{path}/{order[^1]}";
            Count(inner);
            _fields[inner] = new(inner, "{}", FieldKind.Element);
            AddMembers(inner, element.AsObject(), but: key);
        }

        _containers.Add(path);
        _fields[path + FieldPointer.Order] = new(path + FieldPointer.Order, Field.Quote(string.Join('/', order)), FieldKind.Order);
    }

    private void Count(string path)
    {
        _pathsLengthLeft -= path.Length;
        if (_pathsLengthLeft < 0) throw new InvalidOperationException("the paths of the document's fields are too long");
    }

    /// <summary>The first of some members that tells all elements of a list apart; null for none.</summary>
    public static string? KeyOf(JsonArray list, ImmutableArray<string> keys)
    {
        foreach (var key in keys)
        {
            var seen = new HashSet<string>(StringComparer.Ordinal);
            if (list.All(element => (element as JsonObject)?[key] is JsonValue value && seen.Add(value.ToJsonString()))) return key;
        }

        return null;
    }
}

using System.Globalization;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Translation.Documents;

/// <summary>The place of one value: a member of an object, or a position in a list. The default value is no place.</summary>
internal readonly struct FieldSlot
{
    private readonly JsonObject? _members;
    private readonly string _name;
    private readonly JsonArray? _list;
    private readonly int _index;

    private FieldSlot(JsonObject? members, string segment) => (_members, _name) = (members, FieldPointer.Unescape(segment));

    private FieldSlot(JsonArray list, int index) => (_list, _index, _name) = (list, index, "");

    /// <summary>Null when the place is empty.</summary>
    public JsonNode? Value => _index < _list?.Count ? _list[_index] : _members?[_name];

    /// <summary>The place that a segment of a <see cref="FieldPointer"/> names. That of an absent element is its list's end.</summary>
    public static FieldSlot ByKey(JsonNode? holder, string segment)
    {
        if (!FieldPointer.IsElement(segment)) return new(holder as JsonObject, segment);
        if (holder is not JsonArray list) return default;

        var key = FieldPointer.KeyOf(segment);
        var value = Field.Parse(key[1]);
        var index = 0;
        while (index < list.Count && !(list[index] is JsonObject members && JsonNode.DeepEquals(members[key[0]], value))) index++;
        return new(list, index);
    }

    /// <summary>The place that a segment in a JSON Patch names. Only there does a number name an element.</summary>
    public static FieldSlot ByIndex(JsonNode? holder, string segment)
    {
        if (holder is not JsonArray list) return new(holder as JsonObject, segment);
        if (segment == "-") return new(list, list.Count);
        return int.TryParse(segment, NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? new(list, index) : default;
    }

    /// <summary>Sets a member, or inserts an element before the one that is here. False when there is no such place.</summary>
    public bool Add(JsonNode? value)
    {
        if (_members is not null) _members[_name] = value;
        else if (_index <= _list?.Count) _list.Insert(_index, value);
        else return false;
        return true;
    }

    /// <summary>Replaces the value. An absent element is inserted at <paramref name="position"/>, or appended for -1.</summary>
    public void Set(JsonNode? value, int position = -1)
    {
        if (_index < _list?.Count) _list[_index] = value;
        else if (position >= 0 && position < _list?.Count) _list.Insert(position, value);
        else Add(value);
    }

    /// <summary>False when the place is empty.</summary>
    public bool Remove()
    {
        if (_list is null || _index >= _list.Count) return _members?.Remove(_name) == true;
        _list.RemoveAt(_index);
        return true;
    }
}

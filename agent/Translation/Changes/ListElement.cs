using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Changes;

/// <summary>What a site-specific value is to the element of a list that has it.</summary>
internal enum ValueRole
{
    /// <summary>A detail of an element that something else identifies, as a port's node port is.</summary>
    Detail,

    /// <summary>Nothing says whether the element has a meaning without it.</summary>
    Doubtful,

    /// <summary>An id of the kind that services generate for an element.</summary>
    Generated,

    /// <summary>It says which element is meant, as a device's id does in a list of devices.</summary>
    Name,
}

/// <summary>A site-specific number or text in an element of a list.</summary>
internal sealed record ElementValue(string Member, string Text, ValueRole Role)
{
    /// <summary>Stands for the value in an operation's header.</summary>
    public string Mark => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Member}={Text}")).AsSpan(0, 6));
}

/// <summary>An element of a list, taken apart into its site-specific values and the rest.</summary>
internal sealed class ListElement
{
    private readonly List<(string Member, string Text)> _found = [];
    private readonly List<string> _rest = [];
    private readonly ImmutableArray<string> _keys;
    private bool _hasContent;

    /// <param name="json">The element.</param>
    /// <param name="node">The site-specific fields of such elements.</param>
    /// <param name="keys">The members that may identify an element.</param>
    public ListElement(JsonElement json, FieldNode<FieldEdit> node, ImmutableArray<string> keys)
    {
        (Json, _keys) = (json, keys);
        Add("", json, node, isInList: false);
        Rest = string.Join('\n', _rest.Order(StringComparer.Ordinal));
        Key = keys.Select(key => _rest.Find(one => one.StartsWith($"/{key}=", StringComparison.Ordinal))).OfType<string>().FirstOrDefault();
        Values = _found.ConvertAll(value => new ElementValue(value.Member, value.Text, RoleOf(value.Member, value.Text)));
    }

    public JsonElement Json { get; }

    /// <summary>Its site-specific values, without those of the lists within it.</summary>
    public List<ElementValue> Values { get; }

    /// <summary>All that is not site-specific, as a text to compare.</summary>
    public string Rest { get; }

    /// <summary>The member that identifies it at every site, with its value; null for none.</summary>
    public string? Key { get; }

    public bool IsNamed => Values.Exists(static value => value.Role == ValueRole.Name);

    /// <summary>The values that say which element it is.</summary>
    public IEnumerable<ElementValue> Ids => Values.Where(static value => value.Role is ValueRole.Name or ValueRole.Generated);

    /// <summary>The elements of a list; none for any other value.</summary>
    public static List<ListElement> In(JsonElement list, FieldNode<FieldEdit> node, ImmutableArray<string> keys) =>
        list.ValueKind == JsonValueKind.Array ? [.. list.EnumerateArray().Select(one => new ListElement(one, node, keys))] : [];

    /// <summary>The text of a value that says something; null for an empty one, a flag or a container.</summary>
    public static string? TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number => value.GetRawText() is not "0" and var number ? number : null,
        JsonValueKind.String => Decoded(value) is { Length: > 0 } text ? text : null,
        _ => null,
    };

    // Half of a surrogate pair cannot be decoded.
    private static string? Decoded(JsonElement text) =>
        text.GetRawText() is var raw && raw.Contains("\\ud", StringComparison.OrdinalIgnoreCase) ? raw : text.GetString();

    private static bool IsOwnId(string member) => member.ToUpperInvariant() is "ID" or "_ID" or "UID" or "UUID";

    private void Add(string path, JsonElement value, FieldNode<FieldEdit>? node, bool isInList)
    {
        if (node is { Data.IsRemoved: true })
        {
            if (!isInList && path.Length > 0 && TextOf(value) is { } text) _found.Add((path[(path.LastIndexOf('/') + 1)..], text));
        }
        else if (value.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in value.EnumerateObject()) Add($"{path}/{member.Name}", member.Value, node?.Find(member.Name), isInList);
        }
        else if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (var element in value.EnumerateArray()) Add(path + FieldPath.Each, element, node?.Each, isInList: true);
        }
        else if (TextOf(value) is { } text)
        {
            _hasContent = true;
            _rest.Add($"{path}={text}");
        }
        else if (value.ValueKind == JsonValueKind.True)
        {
            _rest.Add(path);
        }
    }

    private ValueRole RoleOf(string member, string text)
    {
        if (!_hasContent) return IsId(member) || !_found.Exists(other => IsId(other.Member)) ? ValueRole.Name : ValueRole.Detail;
        if (!IsId(member)) return Key is null ? ValueRole.Doubtful : ValueRole.Detail;

        // At another site, a number that each site counts may name a stranger.
        if (IdShape.IsCounted(text)) return ValueRole.Doubtful;
        return IsOwnId(member) && IdShape.IsUnique(text) ? ValueRole.Generated : ValueRole.Name;
    }

    private bool IsId(string member) => IsOwnId(member) || _keys.Contains(member)
        || member is [.., 'I', 'd' or 'D'] or [.., '_' or '-', 'i', 'd'] || member.EndsWith("uuid", StringComparison.OrdinalIgnoreCase);
}

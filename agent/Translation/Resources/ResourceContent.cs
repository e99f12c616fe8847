using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>All that reads show of one resource: its representation, the elements of its parts, and the hashes of its data.</summary>
/// <remarks>It is encoded as the representation with two more members, so that ids and references are found in it as in any body.</remarks>
internal sealed class ResourceContent
{
    /// <summary>The name under which a representation that is no JSON object has its hash, and differs.</summary>
    public const string Itself = "its content";

    private const string PartsMember = FieldPointer.PartsMember;
    private const string HashesMember = "cheops:hashes";
    private const string FileMember = "cheops:file";

    // It stands among the parts, where an earlier agent looks only for those of its profile.
    private const string OwnPart = "cheops:own";

    private readonly JsonObject _parts;
    private readonly JsonObject _hashes;
    private JsonObject? _actual;

    private ResourceContent(JsonObject item, ResourceContent rest) =>
        (Item, File, _parts, _hashes) = (item, rest.File, rest._parts, rest._hashes);

    private ResourceContent(JsonObject item)
    {
        (_parts, _hashes) = (item[PartsMember] as JsonObject ?? [], item[HashesMember] as JsonObject ?? []);
        item.Remove(PartsMember);
        item.Remove(HashesMember);
        if (!IsJson && item[FileMember] is JsonArray and [var mediaType, var bytes] && Base64.IsValid(JsonTree.TextOf(bytes)))
        {
            File = (JsonTree.TextOf(mediaType), Convert.FromBase64String(JsonTree.TextOf(bytes)));
            item.Remove(FileMember);
        }

        Item = item;
    }

    /// <summary>The representation. Where that is no JSON object, it has only the parameters with which the bytes are written.</summary>
    public JsonObject Item { get; }

    /// <summary>The representation of a file, where <see cref="Encode"/> was given one.</summary>
    public (string MediaType, byte[] Bytes)? File { get; }

    /// <summary>Whether the representation is a JSON object.</summary>
    public bool IsJson => !_hashes.ContainsKey(Itself);

    /// <summary>The query with which a file is written, with its question mark; empty for none.</summary>
    public string FileQuery => IsJson || Item.Count == 0
        ? ""
        : "?" + string.Join(
            '&', Item.Select(static one => $"{Uri.EscapeDataString(one.Key)}={Uri.EscapeDataString(JsonTree.TextOf(one.Value))}"));

    /// <summary>Whether the data below the item were read.</summary>
    public bool HasData => _hashes.Count > (IsJson ? 0 : 1);

    /// <summary>The paths of the fields that are their site's own. <see cref="Item"/> has the common values in their place.</summary>
    public IEnumerable<string> OwnPaths => (_parts[OwnPart] as JsonArray ?? []).Select(JsonTree.TextOf);

    /// <summary>Records <see cref="OwnPaths"/>, while <see cref="Item"/> still has the own values.</summary>
    public void NoteOwn(List<string> paths)
    {
        _actual = Item.DeepClone().AsObject();
        _parts[OwnPart] = new JsonArray([.. paths.ConvertAll(static path => (JsonNode?)path)]);
    }

    /// <summary>Lets the common values stand for themselves, so that a repair writes them at other sites.</summary>
    public void ForgetOwn() => _parts.Remove(OwnPart);

    /// <summary>Adds bytes that are no part of the resource. They stand among the parts, under a name that no profile has.</summary>
    public void Attach(string name, ReadOnlySpan<byte> bytes) => _parts[name] = Convert.ToBase64String(bytes);

    /// <summary>What <see cref="Attach"/> has added; empty for nothing.</summary>
    public byte[] Attachment(string name) =>
        JsonTree.TextOf(_parts[name]) is var text && Base64.IsValid(text) ? Convert.FromBase64String(text) : [];

    /// <summary>The content with its site's own values.</summary>
    public ResourceContent AsItIs() => _actual is null ? this : With(_actual);

    /// <summary>The content with another representation.</summary>
    public ResourceContent With(JsonObject item) => new(item, this);

    /// <summary>The content of a representation, as yet without parts.</summary>
    public static ResourceContent Of(ReadOnlySpan<byte> representation) =>
        JsonTree.TryParse(representation) is JsonObject item ? new(item) : OfBytes(representation);

    /// <summary>The content of a representation that is compared byte for byte, whatever its format.</summary>
    public static ResourceContent OfBytes(ReadOnlySpan<byte> representation)
    {
        var content = new ResourceContent([]);
        content.SetHash(Itself, SHA256.HashData(representation));
        return content;
    }

    /// <summary>Reads what <see cref="Encode"/> has written; null for anything else.</summary>
    public static ResourceContent? Decode(ReadOnlySpan<byte> bytes) => JsonTree.TryParse(bytes) is JsonObject item ? new(item) : null;

    /// <summary>Whether the representation has a value.</summary>
    public bool Has(FieldValue value) => JsonTree.TextOf(JsonTree.At(Item, value.Field.Segments)) == value.Value;

    /// <summary>Adds the elements in a response. A member counts as <c>key</c> and <c>value</c>, and a scalar as <c>value</c>.</summary>
    public void AddElements(PartProfile part, JsonNode? response)
    {
        if (_parts[part.Name] is not JsonArray elements) _parts[part.Name] = elements = [];
        var found = part.Elements is { } field ? JsonTree.At(response, field.Segments) : response;
        foreach (var (key, value) in found as JsonObject ?? [])
            elements.Add((JsonNode)new JsonObject { ["key"] = key, ["value"] = value?.DeepClone() });
        foreach (var element in found as JsonArray ?? [])
        {
            elements.Add(element is JsonObject members
                ? part.Orders?.Common(members) ?? members.DeepClone()
                : new JsonObject { ["value"] = element?.DeepClone() });
        }
    }

    public List<JsonObject> ElementsOf(PartProfile part) => [.. (_parts[part.Name] as JsonArray ?? []).OfType<JsonObject>()];

    /// <summary>The elements of a part that another content lacks. Their order does not count, but their number does.</summary>
    public List<JsonObject> ElementsBeyond(ResourceContent other, PartProfile part)
    {
        var others = other.KeysOf(part);
        return ElementsOf(part).FindAll(element => !others.Remove(KeyOf(part, element)));
    }

    /// <summary>What is compared of each element of a part.</summary>
    public List<string> KeysOf(PartProfile part) => ElementsOf(part).ConvertAll(element => KeyOf(part, element));

    /// <summary>Records the hash of the data at a path below the item; empty for no data.</summary>
    public void SetHash(string path, ReadOnlySpan<byte> hash) => _hashes[path] = Convert.ToHexString(hash);

    /// <summary>The paths whose data differ.</summary>
    public IEnumerable<string> DataDifferingFrom(ResourceContent other)
    {
        foreach (var (path, hash) in _hashes)
        {
            var isComparable = path == Itself || other._hashes.ContainsKey(path);
            if (isComparable && JsonTree.TextOf(hash) != JsonTree.TextOf(other._hashes[path])) yield return path;
        }
    }

    /// <summary>Encodes the content. A repair of a file needs its bytes, and a comparison does not.</summary>
    public byte[] Encode(string? mediaType = null, ReadOnlySpan<byte> file = default)
    {
        var all = Item.DeepClone();
        if (mediaType is not null) all[FileMember] = new JsonArray(mediaType, Convert.ToBase64String(file));
        if (_parts.Count > 0) all[PartsMember] = _parts.DeepClone();
        if (_hashes.Count > 0) all[HashesMember] = _hashes.DeepClone();
        return JsonTree.BytesOf(all);
    }

    /// <summary>Those of some fields that have a value, in their places. Services show an unset number as an empty string.</summary>
    public JsonObject Select(IEnumerable<FieldPath> fields)
    {
        var selected = new JsonObject();
        foreach (var field in fields)
        {
            if (JsonTree.At(Item, field.Segments) is { } value && JsonTree.TextOf(value).Length > 0)
                DocumentEditor.Put(selected, FieldPointer.Of(field), value.DeepClone());
        }

        return selected;
    }

    private static string KeyOf(PartProfile part, JsonObject element) =>
        string.Join('\0', part.Fields.Select(name => JsonTree.TextOf(element[name] ?? JsonTree.At(element, name.Split('.')))));
}

using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Resources;

/// <summary>What a collection holds at one time, as far as it may be the result of one create. Two of them show what was added.</summary>
/// <remarks>
/// Elements are the objects in the lists near the top of a page, or else the members of a map by ids. Only those that match the request
/// are kept.
/// </remarks>
public sealed class CollectionSnapshot
{
    /// <summary>How deep in a page a list may stand, as in <c>_embedded.items</c>.</summary>
    private const int ListDepthMax = 2;

    /// <summary>The most matching elements that are kept. With more, no new one can be told.</summary>
    private const int MatchesMax = 256;

    private readonly ResourceProfile _kind;
    private readonly JsonElement[] _sent;
    private readonly bool _isForm;
    private readonly HashSet<string> _requestedIds;
    private readonly HashSet<string> _listedIds = [];
    private readonly List<(string Key, byte[] Element)> _matches = [];
    private long _count;
    private long _highest = -1;
    private int _matchCount;

    /// <param name="kind">The kind of resource.</param>
    /// <param name="sent">The result of <see cref="RequestOf"/>.</param>
    /// <param name="isForm">Whether that was a form, whose values have no types.</param>
    /// <param name="requestedIds">The values of the request that may be the new resource's id.</param>
    public CollectionSnapshot(ResourceProfile kind, ReadOnlyMemory<byte> sent, bool isForm, IEnumerable<string> requestedIds)
    {
        (_kind, _isForm, _requestedIds) = (kind, isForm, [.. requestedIds]);
        _sent = [JsonElement.Parse(sent.Span), JsonElement.Parse(PathCandidates.Unwrapped(sent).Span)];
    }

    /// <summary>Whether the service has shown a page.</summary>
    public bool IsListed { get; private set; }

    /// <summary>Whether the last page was read, or the service has no such collection yet.</summary>
    public bool IsEnded { get; set; }

    /// <summary>The number of all elements, if the service states it.</summary>
    public long? Total { get; set; }

    /// <summary>Whether every element was seen.</summary>
    public bool IsWhole => IsEnded && !(Total > _count) && _matchCount <= MatchesMax;

    /// <summary>The body of a request as a JSON object; empty if it cannot be one resource.</summary>
    public static ReadOnlyMemory<byte> RequestOf(string mediaType, ReadOnlyMemory<byte> body)
    {
        try
        {
            if (JsonElement.Parse(body.Span) is { ValueKind: JsonValueKind.Object } root)
                return root.GetPropertyCount() > 0 ? body : default;
        }
        catch (JsonException) when (mediaType == Forms.Encoded && body.Span.Contains((byte)'='))
        {
            var members = new JsonObject();
            foreach (var parameter in Encoding.UTF8.GetString(body.Span).Split('&', StringSplitOptions.RemoveEmptyEntries))
                members[Forms.NameOf(parameter)] = Forms.ValueOf(parameter);
            return JsonTree.BytesOf(members);
        }
        catch (JsonException)
        {
            // Nothing can be compared with it.
        }

        return default;
    }

    /// <summary>Whether an element has one of the requested ids.</summary>
    public bool Has(string requestedId) => _listedIds.Contains(requestedId);

    /// <summary>Whether the representation of one resource has some value of the request, and contradicts none.</summary>
    public bool Matches(ReadOnlyMemory<byte> item) => Read(PathCandidates.Unwrapped(item), Matches);

    /// <summary>Takes a page; false if it is no JSON.</summary>
    public bool Add(ReadOnlyMemory<byte> page) => Read(page, root =>
    {
        if (!AddLists(root, depth: 0) && root.ValueKind == JsonValueKind.Object) AddMap(root);
        return IsListed = true;
    });

    /// <summary>The matching elements that have come since an earlier snapshot; empty where the two show none for certain.</summary>
    /// <remarks>A change may make an old element match, and a deletion may move one into the pages that were read.</remarks>
    public List<byte[]> AddedSince(CollectionSnapshot before)
    {
        var hasGrown = IsWhole && before.IsWhole ? _count > before._count : Total > before.Total;
        if (!hasGrown || _matchCount <= before._matchCount || _matchCount > MatchesMax) return [];
        var old = before._matches.ConvertAll(static match => match.Key);
        return [.. _matches.Where(match => !old.Remove(match.Key)).Select(static match => match.Element)];
    }

    /// <summary>Without an earlier snapshot: the only matching element, if its creation time or its number shows that it is new.</summary>
    /// <remarks>A service may give a duplicate another name, so that only the older resource matches.</remarks>
    public List<byte[]> AddedSince(DateTimeOffset time) => IsWhole && _matches is [var (key, element)]
        && (ResourceIdentity.CreatedAt(_kind, element) is { } created ? created >= time : _count == 1 || key == $"{_highest}")
            ? [element]
            : [];

    private static bool Read(ReadOnlyMemory<byte> text, Func<JsonElement, bool> use)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            return use(document.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    private bool AddLists(JsonElement node, int depth)
    {
        var hasList = node.ValueKind == JsonValueKind.Array;
        if (hasList)
        {
            foreach (var element in node.EnumerateArray()) AddElement(element, null);
        }
        else if (node.ValueKind == JsonValueKind.Object && depth < ListDepthMax && !(depth > 0 && Matches(node)))
        {
            foreach (var member in node.EnumerateObject()) hasList |= AddLists(member.Value, depth + 1);
        }

        return hasList;
    }

    private void AddMap(JsonElement map)
    {
        foreach (var member in map.EnumerateObject()) AddElement(member.Value, member.Name);
    }

    private void AddElement(JsonElement element, string? name)
    {
        if (element.ValueKind != JsonValueKind.Object) return;
        _count++;
        if (JsonElements.MemberOf(element, _kind.Id?.Segments[^1] ?? "id") is { ValueKind: JsonValueKind.Number } counted
            && counted.TryGetInt64(out var number))
        {
            _highest = Math.Max(_highest, number);
        }

        _listedIds.UnionWith(element.EnumerateObject()
            .Where(static member => member.Value.ValueKind is JsonValueKind.String or JsonValueKind.Number)
            .Select(static member => member.Value.ToString()).Append(name ?? "").Where(_requestedIds.Contains));
        if (!Matches(element) || ++_matchCount > MatchesMax) return;

        var (text, bytes) = (element.GetRawText(), Encoding.UTF8.GetBytes(element.GetRawText()));
        var id = PathCandidates.IdIn(_kind, bytes);
        if (id is null && name is not null && JsonTree.TryParse(bytes) is JsonObject keyed)
        {
            keyed["id"] = id = name;
            bytes = JsonTree.BytesOf(keyed);
        }

        _matches.Add((id ?? text, bytes));
    }

    private bool Matches(JsonElement element) => element.ValueKind == JsonValueKind.Object && Array.Exists(_sent, sent =>
    {
        var shared = sent.EnumerateObject().Select(member => (Sent: member.Value, Shown: JsonElements.MemberOf(element, member.Name)))
            .Where(static pair => pair.Shown.ValueKind is not (JsonValueKind.Undefined or JsonValueKind.Null)).ToList();
        return shared.Count > 0 && shared.TrueForAll(pair => _isForm
            ? pair.Shown.ToString().Equals(pair.Sent.ToString(), StringComparison.OrdinalIgnoreCase)
            : Representation.Agrees(pair.Shown, pair.Sent, _kind.Rules.Fields.ElementKeys));
    });
}

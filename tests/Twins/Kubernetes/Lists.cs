using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>Lists of a collection: selected, in pages of one revision, and as objects or a table.</summary>
internal static class Lists
{
    public static JsonObject Read(ObjectStore store, ResourceAddress collection, KubeRequest request)
    {
        var (revision, after) = request.Query("continue") is { Length: > 0 } token ? ReadToken(token) : (store.Revision, "");
        if (revision < store.Oldest) throw StatusException.Of(410, "The provided continue parameter is too old");
        var selector = new Selector(request);
        var rest = Select(store, revision, collection, selector).Where(one => string.CompareOrdinal(one.Key.Position, after) > 0).ToArray();
        var limit = int.TryParse(request.Query("limit"), CultureInfo.InvariantCulture, out var asked) && asked > 0 ? asked : rest.Length;
        var metadata = MetadataAt(revision);
        if (rest.Length > limit)
        {
            metadata["continue"] = TokenOf(revision, rest[limit - 1].Key.Position);
            if (selector.IsEmpty) metadata["remainingItemCount"] = rest.Length - limit;
        }

        var page = rest.Take(limit).Select(one => one.Item);
        return request.Accept.Contains("as=Table", StringComparison.Ordinal) ? TableOf(metadata, page) : ListOf(collection, metadata, page);
    }

    public static IEnumerable<(ObjectKey Key, JsonObject Item)> Select(
        ObjectStore store, long revision, ResourceAddress collection, Selector selector) =>
        store.At(revision).Where(one => collection.Contains(one.Key) && selector.Matches(one.Item));

    public static JsonObject MetadataAt(long revision) => new() { ["resourceVersion"] = revision.ToString(CultureInfo.InvariantCulture) };

    /// <summary>
    /// The items of a built-in kind do not say their kind. A list of a custom kind has its members in alphabetical order, and so its
    /// kind and version after the items.
    /// </summary>
    public static JsonObject ListOf(ResourceAddress collection, JsonObject metadata, IEnumerable<JsonObject> items)
    {
        var (kind, apiVersion) = ($"{collection.Type.Kind}List", collection.ApiVersion);
        var isCustom = collection.Type.Has(Traits.Custom);
        var shown = Each(items, isCustom ? collection.Show : ObjectMeta.Copy);
        if (!isCustom) return new() { ["kind"] = kind, ["apiVersion"] = apiVersion, ["metadata"] = metadata, ["items"] = shown };
        metadata["continue"] ??= "";
        return new() { ["apiVersion"] = apiVersion, ["items"] = shown, ["kind"] = kind, ["metadata"] = metadata };
    }

    // All kinds have the two columns that the real server gives a kind without columns of its own.
    private static JsonObject TableOf(JsonObject metadata, IEnumerable<JsonObject> items) => new()
    {
        ["kind"] = "Table",
        ["apiVersion"] = "meta.k8s.io/v1",
        ["metadata"] = metadata,
        ["columnDefinitions"] = JsonNode.Parse(
            """[{"name":"Name","type":"string","format":"name"},{"name":"Created At","type":"date","format":""}]"""),
        ["rows"] = Each(items, RowOf),
    };

    private static JsonObject RowOf(JsonObject item) => new()
    {
        ["cells"] = new JsonArray(item.Meta("name"), item.Meta("creationTimestamp")),
        ["object"] = new JsonObject
        {
            ["kind"] = "PartialObjectMetadata",
            ["apiVersion"] = "meta.k8s.io/v1",
            ["metadata"] = item.Metadata().Copy(),
        },
    };

    private static JsonArray Each(IEnumerable<JsonObject> items, Func<JsonObject, JsonObject> show) => [.. items.Select(show)];

    private static string TokenOf(long revision, string after) =>
        Base64Url.EncodeToString(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{revision} {after}")));

    private static (long Revision, string After) ReadToken(string token)
    {
        var words = Base64Url.IsValid(token) ? Encoding.UTF8.GetString(Base64Url.DecodeFromChars(token)).Split(' ', 2) : [];
        return words is [var first, var after] && long.TryParse(first, CultureInfo.InvariantCulture, out var revision)
            ? (revision, after)
            : throw StatusException.Of(400, "continue key is not valid");
    }
}

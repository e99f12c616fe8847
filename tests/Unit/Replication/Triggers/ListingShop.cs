using System.Globalization;
using System.Text.Json.Nodes;
using System.Web;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Triggers;

/// <summary>Items at <c>/items/NUMBER</c>, which each site numbers in its own way, with a list of any habit.</summary>
internal sealed class ListingShop(int firstId, TimeProvider time)
{
    private readonly Dictionary<string, string> _tenants = [];
    private int _nextId = firstId;

    public OrderedDictionary<string, JsonObject> Items { get; } = [];

    /// <summary>What the list shows of an item; null to leave it out.</summary>
    public Func<JsonObject, JsonNode?> Lists { get; set; } = static item => item.DeepClone();

    /// <summary>How a page announces the next: <c>link</c>, <c>total</c> or <c>offset</c>. With <c>same</c>, all are the first.</summary>
    public string Paging { get; set; } = "";

    public int ListStatus { get; set; } = 200;

    public int ListMs { get; set; }

    public int ListRequests { get; set; }

    public int Reads { get; set; }

    public JsonObject Named(string name) => Items.Values.Single(item => (string?)item["name"] == name);

    public async Task<string?> RespondAsync(Asked asked)
    {
        var words = asked.FirstLine.Split(' ');
        var path = words[1].Split('?')[0];
        var tenant = asked.Field("X-Tenant") ?? "";
        if (words[0] == "POST") return Create(JsonNode.Parse(asked.Content)!.AsObject(), tenant);
        if (path == "/items") return await ListAsync(words[1][path.Length..], tenant);
        var id = path[(path.LastIndexOf('/') + 1)..];
        Reads += words[0] == "GET" ? 1 : 0;
        if (!Items.TryGetValue(id, out var item) || _tenants[id] != tenant) return PairOfSites.Answer(404, "{}");
        if (words[0] == "GET") return PairOfSites.Answer(200, item.ToJsonString());
        foreach (var (member, value) in JsonNode.Parse(asked.Content)!.AsObject()) item[member] = value?.DeepClone();
        item["version"] = (int)item["version"]! + 1;
        return PairOfSites.Answer(200, item.ToJsonString());
    }

    private string Create(JsonObject item, string tenant)
    {
        var id = _nextId.ToString(CultureInfo.InvariantCulture);
        item["id"] = _nextId++;
        item["version"] = 1;
        Items[id] = item;
        _tenants[id] = tenant;
        return SimulatedSites.Answer(201, item.ToJsonString(), $"Content-Type: application/json\r\nLocation: /items/{id}\r\n");
    }

    private async Task<string> ListAsync(string query, string tenant)
    {
        const int PageSize = 25;
        ListRequests++;
        if (ListMs > 0) await Task.Delay(TimeSpan.FromMilliseconds(ListMs), time);
        var all = Items.Where(one => _tenants[one.Key] == tenant).Select(one => Lists(one.Value)).OfType<JsonNode>().ToArray();
        if (Paging.Length == 0) return PairOfSites.Answer(ListStatus, new JsonArray(all).ToJsonString());

        var skipped = Paging switch { "same" => 0, "total" => (Number("page", 1) - 1) * PageSize, _ => Number("offset", 0) };
        var page = new JsonObject { ["items"] = new JsonArray([.. all.Skip(skipped).Take(PageSize)]) };
        if (Paging == "offset") page["offset"] = skipped;
        if (Paging != "link") page["total"] = all.Length;
        else if (skipped + PageSize < all.Length) page["next"] = $"http://shop/items?offset={skipped + PageSize}";
        return PairOfSites.Answer(ListStatus, page.ToJsonString());

        int Number(string name, int usual) =>
            HttpUtility.ParseQueryString(query)[name] is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : usual;
    }
}

using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>Three sites with a store of JSON documents: <c>items</c> without a profile, and <c>shop</c> with one.</summary>
public abstract class MergingSites : CommandedSites
{
    protected const string Item = "/v1/things/a";

    private const string Profile = """
        { "profile": "p", "services": {
          "items": { "resources": { "resources": { "collection": "/{path+}", "item": "/{path+}/{id}" } } },
          "shop": { "resources": { "things": {
            "collection": "/v1/things", "keys": ["sku"], "bookkeeping": ["seenBy"],
            "references": { "needs": { "resource": "things", "dependency": "reliance" } },
            "operations": {
              "start": { "method": "POST", "action": "/start", "sets": "power" },
              "stop": { "method": "POST", "action": "/stop", "sets": "power" } } } } } } }
        """;

    protected MergingSites()
        : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["shop"] = Sites[name].Services["items"] = (Stores[name] = new()).AnswerAsync;
    }

    protected string Service { get; set; } = "items";

    private protected Dictionary<string, DocumentStore> Stores { get; } = [];

    private protected async Task<Asked> SendAsync(int site, string method, string body = "", string path = Item, string fields = "")
    {
        var type = body is "" or ['{', ..] ? Json : "Content-Type: application/x-www-form-urlencoded\r\n";
        var scope = "Scope: Site1 &~ Site2 &~ Site3\r\n";
        var answer = await Sites.WithTimeAsync(
            Sites[$"Site{site}"].AskAsync(Service, method, path, type + scope + fields, body.Replace('\'', '"')));
        Assert.True(answer.FirstLine[9] == '2', $"{answer.FirstLine} {answer.Body}");
        await Sites.PassAsync(5);
        return answer;
    }

    /// <summary>Creates the item at all sites, and then cuts each off.</summary>
    protected async Task CutWithAsync(string document)
    {
        await SendAsync(1, "PUT", document);
        await LinkAsync();
        Cut();
    }

    protected void Cut() => Sites.Hears = static (one, other) => one == other;

    /// <summary>Links the sites, or some of them, until they have nothing more to say.</summary>
    protected async Task LinkAsync(Func<string, string, bool>? hears = null)
    {
        var last = Sites.Time.GetTimestamp();
        Sites.Hears = hears ?? (static (_, _) => true);
        foreach (var name in Names) Sites[name].Opening = (_, _) => last = Sites.Time.GetTimestamp();
        await Sites.UntilAsync("the sites are silent", () => Sites.Time.GetElapsedTime(last).TotalSeconds > 2.1);
    }

    /// <summary>Checks the item at each site, and the conflicts as <c>field=lost value</c>.</summary>
    protected async Task ExpectAsync(string? document, params string[] conflicts)
    {
        await LinkAsync();
        foreach (var name in Names)
        {
            var found = Stores[name].Documents.GetValueOrDefault(Item);
            var told = string.Join('\n', Names.SelectMany(site => Sites[site].Warnings));
            Assert.True(JsonNode.DeepEquals(document is null ? null : Parse(document), found), $"{name}: {found?.ToJsonString()}\n{told}");
            Assert.Equal(
                conflicts.Order(),
                (await ConflictsAsync(name)).Select(one => $"{one!["field"]}={one["lost"]!["value"]}".Replace('"', '\'')).Order());
            Assert.Empty(Sites[name].Replication!.Merging.Groups.SelectMany(group => group.Open(_ => true)).Select(one => one.Describe()));
        }
    }

    protected async Task<JsonArray> ConflictsAsync(string site, bool mayChange = true) =>
        (await ApiAsync(site, HttpMethod.Get, "conflicts", mayChange))["conflicts"]!.AsArray();

    protected async Task<JsonNode> ApiAsync(string site, HttpMethod method, string path, bool mayChange = true)
    {
        var request = new ApiRequest(method, $"/_cheops/v1/{path}", ImmutableDictionary<string, string>.Empty, mayChange);
        return JsonNode.Parse((await Sites.WithTimeAsync(Sites[site].Replication!.Api.AnswerAsync(request).AsTask())).Body.Span)!;
    }
}

/// <summary>Stores documents, hides their passwords, and refuses a <c>min</c> above <c>max</c> and a negative <c>stock</c>.</summary>
/// <remarks>A document needs its <c>owner</c>, and goes with it.</remarks>
internal sealed class DocumentStore
{
    public Dictionary<string, JsonObject> Documents { get; } = [];

    public int CreatedStatus { get; set; } = 201;

    /// <summary>The status with which a request is refused; 0 for none.</summary>
    public Func<Asked, int> Refuses { get; set; } = static _ => 0;

    /// <summary>What it makes of a document after a PATCH, given that body.</summary>
    public Action<JsonObject, JsonObject>? AfterPatch { get; set; }

    public Task<string?> AnswerAsync(Asked asked)
    {
        var (status, document) = Refuses(asked) is > 0 and var refusal ? (refusal, null) : Answer(asked);
        var shown = document?.DeepClone().AsObject() ?? [];
        shown.Remove("password");
        return Task.FromResult<string?>(SimulatedSites.Answer(status, shown.ToJsonString(), "Content-Type: application/json\r\n"));
    }

    private static JsonObject PatchIn(string body) => body.StartsWith('{')
        ? JsonNode.Parse(body)!.AsObject()
        : new(body.Split('&').Select(pair => pair.Split('=')).Select(pair => KeyValuePair.Create(pair[0], (JsonNode?)pair[1])));

    private (int, JsonObject?) Answer(Asked asked)
    {
        var (method, segments) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1].Split('/'));
        var (path, action) = (string.Join('/', segments.Take(4)), string.Join('/', segments.Skip(4)));
        var old = Documents.GetValueOrDefault(path);
        if (old is not null && method == "PUT" && action.Split('/') is ["tags", .. var tag])
        {
            if (tag is []) old["tags"] = JsonNode.Parse(asked.Content)!["tags"]!.DeepClone();
            else old["tags"]!.AsArray().Add(new JsonObject { ["sku"] = tag[0] });
            return (200, old);
        }

        if ((old is null && method != "PUT") || (action != "" && method != "POST")) return (404, null);
        foreach (var owned in Documents.Where(one => method == "DELETE" && one.Value["owner"]?.ToString() == segments[^1]).ToList())
            Documents.Remove(owned.Key);
        if (method == "GET" || (method == "DELETE" && Documents.Remove(path))) return (200, old);

        var now = (method == "PUT" ? JsonNode.Parse(asked.Content)! : old!.DeepClone()).AsObject();
        foreach (var (name, value) in method == "PATCH" ? PatchIn(asked.Content) : [])
        {
            if (name == "add") now["stock"] = (int)now["stock"]! + (int)value!;
            else if (value is null) now.Remove(name);
            else now[name] = value.DeepClone();
        }

        if (method == "PATCH") AfterPatch?.Invoke(now, PatchIn(asked.Content));
        if (now["owner"] is { } owner && !Documents.ContainsKey($"/v1/things/{owner}")) return (400, null);

        if (now["_deleted"] is not null && Documents.Remove(path)) return (200, null);
        if (action == "sell") now["stock"] = (int)now["stock"]! - 1;
        else if (action == "reset") now["labels"] = new JsonObject { ["a"] = 0 };
        else if (action != "") now["power"] = action;
        return (int?)now["min"] > (int?)now["max"] || (int?)now["stock"] < 0
            ? (422, null)
            : (old is null ? CreatedStatus : 200, Documents[path] = now);
    }
}

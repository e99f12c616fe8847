using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Proto.Scopes;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Handovers;

/// <summary>Three shops whose ids differ, and one replicant whose stock counts the sales that each has executed.</summary>
public abstract class StockedSites : CommandedSites
{
    private const string Profile = """
        { "profile": "p", "services": { "shop": { "resources": {
          "items": { "collection": "/items", "id": "id", "actions": { "/sell": "operation" } },
          "others": { "collection": "/{path+}", "item": "/{path+}/{id}" },
          "files": { "collection": "/files", "idChosenBy": "client", "verbatim": "*/*" },
          "kinds": { "collection": "/kinds", "id": "title", "idChosenBy": "client", "actions": { "/sell": "operation" } } } } } }
        """;

    private protected StockedSites() : base(NewSites())
    {
        foreach (var name in Names)
        {
            var shop = Shops[name] = new Tracker { NumberField = "id" };
            for (var own = 0; own < 3 * Shops.Count; own++) shop.Add("/items", $"own{own}");
            Sites[name].Credentials = Own;
            Sites[name].Services["shop"] = asked => Refuses(name, asked.FirstLine.Split(' ')[0])
                ? Task.FromResult<string?>(SimulatedSites.Answer(403, """{"message":"not so"}""", Json))
                : Own.Has("shop") && asked.Field("Authorization") is null ? Task.FromResult<string?>(SimulatedSites.Answer(401, "{}", Json))
                : shop.AnswerAsync(asked);
        }
    }

    private protected Dictionary<string, Tracker> Shops { get; } = [];

    /// <summary>Whether a site's shop refuses a method.</summary>
    protected Func<string, string, bool> Refuses { get; set; } = static (_, _) => false;

    /// <summary>The sites' own credential. Once it is set, the shops refuse requests without one.</summary>
    private protected ReplicatedRequestsTests.OwnCredential Own { get; } = new();

    protected string Tea { get; set; } = "";

    protected async Task<string> CreateAsync(string symbol, int sites = 3, string title = "tea")
    {
        var scope = $"Scope: {string.Join($" {symbol} ", Names[..sites])}\r\n";
        var created = await AskAsync("Site1", "POST", "/items", $"{{'title':'{title}','stock':1000,'price':1}}", 201, scope);
        await Sites.PassAsync(2500);
        var path = $"/items/{JsonNode.Parse(created.Content)!["id"]}";
        return title == "tea" ? Tea = path : path;
    }

    private protected async Task<Asked> AskAsync(string site, string method, string path, string body, int status = 200, string scope = "")
    {
        var answer = await Sites.WithTimeAsync(Sites[site].AskAsync("shop", method, path, Json + scope, body.Replace('\'', '"')));
        Assert.True(answer.FirstLine.Contains($" {status} ", StringComparison.Ordinal), $"{site}: {answer}");
        return answer;
    }

    private protected Task<Asked> SetPriceAsync(string site, int price, int status = 200) =>
        AskAsync(site, "PATCH", Tea, $"{{'price':{price}}}", status);

    protected Task<(int Status, string Told)> ModeAsync(string symbol, string site = "Site1", string more = "") =>
        CommandAsync($"{Uri.EscapeDataString(Tea)}/mode", $"operator={Uri.EscapeDataString(symbol)}{more}", site);

    protected Task<(int Status, string Told)> RemoveAsync(string removed, string replica = "keep", string site = "Site1") =>
        CommandAsync($"{Uri.EscapeDataString(Tea)}/sites", $"remove={removed}&replica={replica}", site);

    /// <summary>A call of the API that lets no time pass.</summary>
    protected async Task<JsonNode> CallAsync(
        string site, string path, HttpMethod method = HttpMethod.Post, string name = "", string value = "")
    {
        var request = new ApiRequest(method, $"/_cheops/v1/{path}", ImmutableDictionary<string, string>.Empty.Add(name, value), true);
        return JsonNode.Parse((await Sites[site].Replication!.Api.AnswerAsync(request)).Body.Span)!;
    }

    protected async Task<JsonArray> ListAsync(string site, string what) => (await CallAsync(site, what, HttpMethod.Get))[what]!.AsArray();

    /// <summary>A field of the replica at each site, such as <c>1 1 -</c>.</summary>
    protected string Values(string field) =>
        string.Join(' ', Names.Select(site => Shops[site].Titles.Contains("tea") ? Shops[site]["tea"][field]!.ToString() : "-"));

    /// <summary>The operators of all records of each site.</summary>
    protected string Operators() => string.Join(' ', Names.Select(site => string.Join(
        ',',
        Sites[site].Replication!.Status.Records("", 9).Items
            .Select(record => ScopePrinter.PrintOperator((ReplicationOperator)record.Operator)).DefaultIfEmpty("-"))));

    protected async Task BecomesAsync(string field, string values)
    {
        for (var waited = 0; waited < 60 && Values(field) != values; waited++) await Sites.PassAsync(500);
        await Sites.PassAsync(2500);
        Assert.Equal(values, Values(field));
    }

    protected void Cut(string site, bool isCut = true)
    {
        Sites.Hears = (one, other) => !isCut || one == other || (one != site && other != site);
        Sites.Groups!.CutOff(site, isCut);
    }

    private static SimulatedSites NewSites()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out var wrong), string.Join("; ", wrong));
        return new SimulatedSites(profile!, new MemoryBodyStore(), Names);
    }
}

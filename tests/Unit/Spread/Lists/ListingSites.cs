using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>Three sites with services that list, for tests of what is joined and what is not.</summary>
public abstract class ListingSites : IAsyncLifetime
{
    private protected const string Json = "Content-Type: application/json\r\n";
    private protected const string Xml = "Content-Type: application/xml\r\n";
    private protected const string Things = PagingService.Path;

    private protected static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private static readonly Profile Profile = ProfileLoader.TryRead(
        """
        { "profile": "p", "services": {
            "names": { "lists": { "elements": "repositories", "limit": "n", "after": "last" } },
            "marked": { "lists": { "next": { "parameter": "marker", "field": "links.next" } } },
            "ranges": { "discovery": { "versions": "versions", "names": "id", "highest": "version", "lowest": "min_version" } },
            "shop": { "lists": { "elements": "orders" },
                      "resources": { "orders": { "collection": "/v1/orders", "naturalKey": "name" },
                                     "searches": { "collection": "/v1/find", "visibility": "none" } } },
            "sorted": { "lists": { "sort": { "both": "ordering" } } },
            "told": { "lists": { "ofOneSite": ["rev", "meta.state"], "offset": "first" }, "ofEverySite": ["/v1/flows"] },
            "editor": { "resources": { "all": { "collection": "/flows", "items": "none", "revision": { "field": "stamp" } },
                                       "notes": { "collection": "/notes" } } },
            "pools": { "resources": { "pools": { "collection": "/pools", "id": "pool.name", "idChosenBy": "client",
                "divisible": "pool.size" } } } } }
        """u8.ToArray(),
        out var profile, out _) ? profile : throw new InvalidOperationException("the profile is wrong");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;

    private protected SimulatedSites Sites { get; } = new(Profile, new MemoryBodyStore(), Names);

    private protected Dictionary<string, PagingService> Services { get; } = Names.ToDictionary(name => name, _ => new PagingService());

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names) Sites[name].Services["items"] = Services[name].AnswerAsync;
        return Sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(Sites[name].Errors);
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private protected static int Status(Asked answer) => int.Parse(answer.FirstLine.Split(' ')[1], CultureInfo.InvariantCulture);

    private protected static JsonArray ElementsOf(Asked answer)
    {
        Assert.True(Status(answer) == 200, answer.ToString());
        var body = JsonNode.Parse(answer.Content)!;
        return body as JsonArray ?? body.AsObject().Select(member => member.Value).OfType<JsonArray>().Single();
    }

    private protected static string[] NamesIn(Asked answer) =>
        [.. ElementsOf(answer).Select(one => (string)(one is JsonObject ? one["name"] : one)!)];

    private protected static string? NextOf(Asked answer) =>
        ((string?)(JsonNode.Parse(answer.Content) as JsonObject)?["next"] ?? answer.Field("Link")?.Split('<', '>')[1]) is { } url
            ? new Uri(new Uri("http://here"), url).PathAndQuery : null;

    private protected static string WarningsIn(Asked answer)
    {
        Assert.True(Status(answer) == 200, answer.ToString());
        return string.Join('\n', answer.Head.Split("\r\n").Where(line => line.StartsWith("Warning:", StringComparison.Ordinal)))
            .Replace("\\\"", "\"", StringComparison.Ordinal);
    }

    // A response of null is 404.
    private protected void AllAnswer(string service, Func<string, string, string?> bodyOf)
    {
        foreach (var name in Names)
        {
            Sites[name].Services[service] = asked => Task.FromResult<string?>(bodyOf(name, asked.FirstLine.Split(' ')[1]) is { } body
                ? SimulatedSites.Answer(200, body.Replace("SITE", name, StringComparison.Ordinal), Json)
                : SimulatedSites.Answer(404, "{}", Json));
        }
    }

    private protected Task<Asked> GetAsync(
        string target, string service = "items", string at = "Site1", string scope = "everywhere") =>
        Sites.WithTimeAsync(Sites[at].AskAsync(service, "GET", target, $"Scope: {scope}\r\n"));

    private protected void Says(string site, string service, string body, int status = 200, string fields = Json) =>
        Sites[site].Services[service] = _ => Task.FromResult<string?>(SimulatedSites.Answer(status, body, fields));

    private protected void AllSay(string service, string body, string fields = Json)
    {
        foreach (var name in Names)
            Says(name, service, body.Replace("SITE", name, StringComparison.Ordinal), 200,
                fields.Replace("SITE", name, StringComparison.Ordinal));
    }

    private protected string[] Fill(Paging paging, params int[] counts)
    {
        foreach (var (i, name) in Names.Index())
        {
            Services[name].Paging = paging;
            Services[name].Things.Clear();
            for (var n = 0; n < counts[i]; n++) Services[name].Add($"{name}-{n}");
        }

        return [.. Services.Values.SelectMany(service => service.Things).Select(thing => (string)thing["name"]!)
            .Order(StringComparer.Ordinal)];
    }

    private protected async Task ReplicateAsync(string name)
    {
        var made = await Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("items", "POST", Things, "Scope: Site1 & Site2\r\n" + Json, $$"""{"name":"{{name}}"}"""));
        Assert.Equal(201, Status(made));
        await SettleAsync();
    }

    private protected Task SettleAsync() => Sites.UntilAsync(
        "all is done", () => Names.All(site => Sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
}

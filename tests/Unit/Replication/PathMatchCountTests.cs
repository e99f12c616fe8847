using System.Text.Json.Nodes;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Bounds how often three sites together match a path for one write. Each layer that derives a match again shows here.</summary>
public sealed class PathMatchCountTests : CommandedSites
{
    private const string Things = "/v1/things";

    private const string Profile = """
        { "profile": "p", "services": {
          "items": { "resources": { "resources": { "collection": "/{path+}", "item": "/{path+}/{id}" } } },
          "shop": { "resources": { "things": { "collection": "/v1/things", "id": "id" } } } } }
        """;

    private int _made;

    public PathMatchCountTests()
        : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names)
        {
            var stored = new Dictionary<string, JsonObject>();
            Sites[name].Services["shop"] = Sites[name].Services["items"] = asked => Task.FromResult<string?>(Respond(stored, asked));
        }
    }

    [Theory]
    [InlineData("shop", 10)]
    [InlineData("items", 11)]
    public async Task A_create_matches_few_paths(string service, int matchesMax)
    {
        await SendAsync(service, "&", "POST", Things);

        var matches = await CountAsync(service, () => SendAsync(service, "&", "POST", Things));

        Assert.InRange(matches, 1, matchesMax);
    }

    [Theory]
    [InlineData("shop", 12)]
    [InlineData("items", 14)]
    public async Task A_mergeable_update_matches_few_paths(string service, int matchesMax)
    {
        var item = $"{Things}/{(await SendAsync(service, "&~", "POST", Things))["id"]}";
        await SendAsync(service, "&~", "PATCH", item);

        var matches = await CountAsync(service, () => SendAsync(service, "&~", "PATCH", item));

        Assert.InRange(matches, 1, matchesMax);
    }

    private async Task<int> CountAsync(string service, Func<Task> write)
    {
        var paths = Sites.Profile.Services[service].Paths;
        var before = paths.MatchCount;
        await write();
        return paths.MatchCount - before;
    }

    private async Task<JsonNode> SendAsync(string service, string by, string method, string path)
    {
        var (scope, count) = ($"Scope: Site1 {by} Site2 {by} Site3\r\n", ++_made);
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(service, method, path, Json + scope, $$"""{"count":{{count}}}"""));
        await Sites.PassAsync(200);
        Assert.All(Names, name => Assert.Contains(Sites[name].Log, one => one.Asked.Content == $$"""{"count":{{count}}}"""));
        return JsonNode.Parse(response.Body)!;
    }

    // Each site's service chooses another id, so each site translates.
    private string Respond(Dictionary<string, JsonObject> stored, Asked asked)
    {
        var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1]);
        if (method == "POST")
        {
            var id = new Guid(++_made, 1, 0x4000, 0x80, 2, 3, 4, 5, 6, 7, 8).ToString();
            stored[path = $"{Things}/{id}"] = new() { ["id"] = id };
        }

        if (!stored.TryGetValue(path, out var thing)) return SimulatedSites.Answer(404, "{}", Json);
        if (method != "GET") thing["count"] = JsonNode.Parse(asked.Content)!["count"]!.DeepClone();
        return SimulatedSites.Answer(method == "POST" ? 201 : 200, thing.ToJsonString(), Json);
    }
}

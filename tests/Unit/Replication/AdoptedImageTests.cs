using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Two sites have the same image, each under an id of its own: it is made one, and not copied.</summary>
[InSimulatedTime]
public sealed class AdoptedImageTests : IAsyncLifetime
{
    private const string First = "11111111-1111-4111-8111-111111111111", Second = "22222222-2222-4222-8222-222222222222", Third =
        "33333333-3333-4333-8333-333333333333";
    private const string Profile = """
        { "profile": "p", "services": { "shop": { "resources": {
            "images": { "collection": "/v2/images", "id": "id", "idChosenBy": "client", "idShape": "uuid", "naturalKey": "name",
              "siteSpecific": "hash", "equalBy": ["hash", "name"] } } } } }
        """;

    private readonly SimulatedSites _sites;
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, Dictionary<string, JsonObject>> _images = new() { ["Site1"] = [], ["Site2"] = [] };
    private CredentialSeal _seal = null!;

    public AdoptedImageTests()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Profile), out var profile, out _));
        _sites = new SimulatedSites(profile!, new MemoryBodyStore(), "Site1", "Site2");
    }

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var (site, images) in _images) _sites[site].Services["shop"] = asked => Task.FromResult<string?>(Answer(images, asked));
        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in _images.Keys) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private static string Answer(Dictionary<string, JsonObject> images, Asked asked)
    {
        var words = asked.FirstLine.Split(' ');
        var id = words[1][(words[1].LastIndexOf('/') + 1)..];
        lock (images)
        {
            if (id.StartsWith("images", StringComparison.Ordinal) && words[0] == "GET")
                return Said(200, new JsonObject { ["images"] = new JsonArray([.. images.Values.Select(one => one.DeepClone())]) });
            if (words[0] == "POST")
                images[(id = JsonNode.Parse(asked.Content)!["id"]!.ToString())] = JsonNode.Parse(asked.Content)!.AsObject();
            if (!images.TryGetValue(id, out var known)) return Said(404, []);
            if (words[0] == "DELETE") images.Remove(id);
            return Said(words[0] == "POST" ? 201 : 200, known);
        }
    }

    private static string Said(int status, JsonObject body) =>
        SimulatedSites.Answer(status, body.ToJsonString(), "Content-Type: application/json\r\n");

    private void Put(string site, string id, string hash) =>
        _images[site][id] = new JsonObject { ["id"] = id, ["name"] = "debian", ["hash"] = hash };

    [Theory]
    [InlineData("h1", false, new[] { Second })]
    [InlineData("h2", false, new[] { First, Second })]
    [InlineData("h1", true, new[] { First, Second, Third })]
    public async Task What_is_the_same_and_the_only_one_of_its_name_is_not_copied(string hash, bool hasAnother, string[] after)
    {
        Put("Site1", First, "h1");
        Put("Site2", Second, hash);
        if (hasAnother) Put("Site2", Third, "h1");
        var api = _sites["Site1"].Replication!.Api;
        var path = $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString($"/v2/images/{First}")}/sites";
        var answer = await _sites.WithTimeAsync(api.AnswerAsync(new ApiRequest(
            HttpMethod.Post, path, ImmutableDictionary<string, string>.Empty.Add("add", "Site2"), MayChange: true)).AsTask());
        Assert.True(answer.Status == 200, Encoding.UTF8.GetString(answer.Body.Span));
        await QuietAsync();
        Assert.Equal(after, _images["Site2"].Keys.Order(StringComparer.Ordinal));

        // Either id names it at Site2, and what is not it stays.
        Assert.Contains(" 200 ", (await _sites.WithTimeAsync(_sites["Site1"].AskAsync("shop", "DELETE", $"/v2/images/{First}"))).FirstLine,
            StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal(after.Length == 1 ? [] : after[1..], _images["Site2"].Keys.Order(StringComparer.Ordinal));
    }

    private Task QuietAsync() => _sites.UntilAsync("nothing is open", () =>
        _images.Keys.All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
}

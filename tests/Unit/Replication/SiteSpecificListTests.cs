using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A file synchronizer adds its own device, named as its site, to each folder's list of devices.</summary>
[InSimulatedTime]
public sealed class SiteSpecificListTests
{
    private const string Folders = "/v1/folders", Prices = $"{Folders}/prices";

    private readonly Dictionary<string, Shelf> _shelves = [];
    private string _member = "deviceID";

    public static TheoryData<string, string, string> Ways { get; } = new()
    {
        { "&", "PUT", "deviceID" }, { "&", "PATCH", "id" }, { "&&", "PUT", "id" }, { "&&", "PATCH", "deviceID" },
        { "&~", "PUT", "deviceID" }, { "&~", "PATCH", "id" },
    };

    [Theory]
    [MemberData(nameof(Ways))]
    public async Task Each_site_has_the_users_devices_and_its_own(string replication, string method, string member)
    {
        _member = member;
        await using var pair = await SharedAsync(replication);
        Assert.Equal("OFFICE Site2", DevicesAt("Site2"));
        foreach (var devices in (string[])["NEW OFFICE Site1", "HOME OFFICE Site1", "NEW OFFICE Site1", "Site1"])
        {
            Assert.Null((await pair.AskAsync(method, Prices, PairOfSites.Json, Folder(devices))).Field("Warning"));
            await pair.Sites.PassAsync(2_000);
            Assert.Equal((devices, devices.Replace("Site1", "Site2", StringComparison.Ordinal)), (DevicesAt("Site1"), DevicesAt("Site2")));
        }

        await pair.Sites.PassAsync(60_000);
        Assert.Equal(("Site1", "Site2"), (DevicesAt("Site1"), DevicesAt("Site2")));
        Assert.Empty(pair.Sites["Site1"].Incidents.All.Concat(pair.Sites["Site2"].Incidents.All));
    }

    [Theory]
    [InlineData("id")]
    [InlineData("deviceID")]
    public async Task A_merge_brings_the_device(string member)
    {
        _member = member;
        await using var pair = await SharedAsync("&~");
        pair.Sites.Hears = static (one, other) => one == other;
        await pair.AskAsync("PATCH", Prices, PairOfSites.Json, Folder("NEW OFFICE Site1"));
        await pair.Sites.WithTimeAsync(pair.Sites["Site2"].AskAsync("app", "PATCH", Prices, PairOfSites.Json, """{"label":"x"}"""));
        pair.Sites.Hears = static (_, _) => true;
        await pair.Sites.PassAsync(60_000);
        Assert.Equal(("NEW OFFICE Site1", "x"), (DevicesAt("Site1"), _shelves["Site1"][Prices, "label"]));
        Assert.StartsWith("NEW OFFICE ", DevicesAt("Site2"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_copy_or_a_repair_brings_the_device(bool isGone)
    {
        await using var pair = await SharedAsync("&");
        if (isGone) _shelves["Site2"].Things.Clear();
        else _shelves["Site2"].Things[Prices]["devices"]!.AsArray().RemoveAt(0);
        var repair = new ApiRequest(
            HttpMethod.Post,
            $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString(Prices)}/repair",
            ImmutableDictionary<string, string>.Empty,
            MayChange: true);
        await pair.Sites.WithTimeAsync(pair.Sites["Site1"].Replication!.Api.AnswerAsync(repair).AsTask());
        await pair.Sites.PassAsync(5_000);
        Assert.StartsWith("OFFICE ", DevicesAt("Site2"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_large_create_brings_the_device()
    {
        await using var pair = await StartAsync();
        var body = Folder("OFFICE")[..^1] + $$""","notes":"{{new string('x', 400_000)}}"}""";
        await pair.AskAsync("POST", Folders, PairOfSites.Both + PairOfSites.Json, body);
        await pair.Sites.UntilAsync("Site2 shares the folder", () => DevicesAt("Site2") == "OFFICE Site2");
    }

    [Theory]
    [InlineData("application/json", """{"lines":[{"sku":"tea","shelf":"B"}]}""", "lines[].shelf")]
    [InlineData("application/json", """{"lines":[{"sku":"mate","shelf":"A"}]}""", null)]
    [InlineData("application/json", """{"lines":[{"name":"tea","shelf":"B"}]}""", null)]
    [InlineData("application/json-patch+json", """[{"op":"replace","path":"/devices/0/deviceID","value":"B"}]""", "devices[].deviceID")]
    public async Task A_value_that_stays_here_and_may_be_needed_is_named(string type, string body, string? field)
    {
        await using var pair = await SharedAsync("&");
        foreach (var shelf in _shelves.Values) shelf.Things[Prices]["lines"] = JsonNode.Parse("""[{"sku":"tea","shelf":"A"}]""");
        var head = (await pair.AskAsync("PATCH", Prices, $"Content-Type: {type}\r\n", body)).Head;
        Assert.Equal(field is not null, head.Contains($"may not get the request's {field}", StringComparison.Ordinal));
        Assert.Equal(field is not null, head.Contains("choosable", StringComparison.Ordinal));
    }

    private string Folder(string devices) =>
        $$"""{"name":"prices","devices":[{{string.Join(',', devices.Split(' ').Select(one => $$"""{"{{_member}}":"{{one}}"}"""))}}]}""";

    private string DevicesAt(string site) => string.Join(
        ' ', (_shelves[site].Things.GetValueOrDefault(Prices)?["devices"]?.AsArray() ?? []).Select(one => $"{one![_member]}").Order());

    private Task<PairOfSites> StartAsync() => PairOfSites.StartAsync(
        $$"""
        "folders": {
          "collection": "/v1/folders", "id": "name", "idChosenBy": "client", "siteSpecific": ["devices[].{{_member}}", "lines[].shelf"] }
        """,
        Service("Site1"),
        Service("Site2"));

    private async Task<PairOfSites> SharedAsync(string replication)
    {
        var pair = await StartAsync();
        var made = await pair.AskAsync("POST", Folders, $"Scope: Site1 {replication} Site2\r\n{PairOfSites.Json}", Folder("OFFICE"));
        Assert.Null(made.Field("Warning"));
        await pair.Sites.PassAsync(2_000);
        return pair;
    }

    private Func<Asked, string?> Service(string site)
    {
        var shelf = _shelves[site] = new(TimeProvider.System, 0) { HasTimes = false };
        return asked =>
        {
            var (words, body) = (asked.FirstLine.Split(' '), asked.Content.Length > 0 ? JsonNode.Parse(asked.Content) : null);
            if (body is JsonArray) return PairOfSites.Answer(200, shelf.Things[Prices].ToJsonString());
            if (body?["devices"] is JsonArray devices && !devices.Any(one => $"{one![_member]}" == site))
                devices.Add((JsonNode)new JsonObject { [_member] = site });
            var (status, answer) = shelf.AnswerAsync(words[0], words[1], null, body?.ToJsonString() ?? "").GetAwaiter().GetResult();
            return PairOfSites.Answer(status, answer);
        };
    }
}

using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Upgrades;

/// <summary>Today's agents on the data directories that the releases have left behind (tests/Releases/README.md).</summary>
[Trait("Tier", "first")]
public sealed class ReleasedDataTests : IAsyncLifetime
{
    private const string Credential = "Bearer throwaway";

    // What a report says of the moment, and not of the data.
    private static readonly string[] Passing = ["leader", "awake", "lagEntries", "oldestSeconds"];

    private readonly List<Site> _sites = [];
    private readonly List<RecordedService> _services = [];
    private TcpListener? _turn;

    public static TheoryData<string> All => [.. Releases.All];

    public static TheoryData<string> Later => [.. Releases.All.Where(release => release != Releases.First)];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var site in _sites) await site.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
        _turn?.Dispose();
    }

    [Theory]
    [MemberData(nameof(All))]
    public async Task Each_site_finds_all_that_it_had_and_what_was_open_is_finished(string release)
    {
        var (reports, resources) = (Releases.Json(release, "reports.json"), Releases.Json(release, "services.json.gz"));
        string[] names = ["Site1", "Site2", "Site3"];
        foreach (var name in names)
        {
            var site = Restore(release, name, Places.NewAddress(), resources[name]!);

            // Nobody dials, so that no site gets from another what it has failed to read.
            site.Settings["CHEOPS_PEERS"] = string.Join(',', names.Where(other => other != name));
        }

        await Task.WhenAll(_sites.Select(site => site.StartAsync()));
        foreach (var site in _sites)
        {
            var reported = reports[site.Name]!;
            foreach (var what in new[] { "groups", "replicants", "operations" }) await ReportsAsync(site, what, reported[what]!);
            Assert.Equal((string?)reported["incarnation"], File.ReadAllText(Path.Combine(site.Directory, "data", "incarnation")).Trim());
        }

        string[] changed = Releases.HasAllOperators(release) ? ["kept", "strong", "mergeable"] : ["kept"];
        string[] missed = ["DELETE", "POST", .. changed.Select(_ => "PUT")];
        Assert.Equal(missed.Length, reports["Site1"]!["operations"]!.AsArray().Count);
        foreach (var site in _sites) await site.KillAsync();
        Mesh.Link(_sites);
        await Task.WhenAll(_sites.Select(site => site.StartAsync()));
        await QuietAsync();

        // Site3 has caught up: with the large body, the sealed credential, and its own id in the reference. Nothing was done twice.
        var (away, kept) = (_services[2], _services[2].Find("kept")!);
        Assert.Equal(missed, away.Changes.Select(change => change.Method).Order());
        Assert.All(away.Changes, change => Assert.Equal(Credential, change.Credential));
        Assert.All(changed, key => Assert.Equal((string?)_services[0].Find(key)!["value"], (string?)away.Find(key)!["value"]));
        Assert.Equal((int)kept["id"]!, (int)away.Find("late")!["thing"]!);
        Assert.Null(away.Find("note"));
        Assert.Empty(_services[0].Changes.Concat(_services[1].Changes));

        // Each replicant is changed by its meta-id, and the change comes to each of its replicas.
        foreach (var replicant in reports["Site2"]!["replicants"]!.AsArray())
        {
            var path = (string)replicant!["path"]!;
            var body = JsonNode.Parse((await Client.GetAsync(_sites[1].Of("shop"), path)).Body)!;
            Assert.Equal((string?)replicant["metaId"], $"{body["id"]}");
            body["value"] = "upgraded";
            var answer = await Client.SendAsync(HttpMethod.Put, _sites[1].Of("shop"), path, null, body.ToJsonString());
            Assert.True(answer.Status == 200, $"{path}: {answer.Status} {answer.Body}\n{Logs()}");
            var replicas = replicant["replicas"]!.AsObject().Select(replica => _services[Array.IndexOf(names, replica.Key)]);
            await Wait.UntilAsync(
                $"all replicas of {path} are changed",
                () => replicas.All(service => (string?)service.Find((string)body["key"]!)?["value"] == "upgraded"),
                more: Logs);
        }

        await QuietAsync();
        if (!Releases.HasAllOperators(release)) return;

        // Site2's own field was in its change, and has stayed its own.
        Assert.Equal(["white", "red", "white"], _services.Select(service => (string?)service.Find("differs")!["colour"]));
    }

    [Theory]
    [MemberData(nameof(Later))]
    public async Task Invited_sites_know_each_other_and_their_fleet(string release)
    {
        // Their data have the addresses at which they were recorded, so runs on one machine take turns.
        await Wait.UntilAsync("no other run has the recorded addresses", () =>
        {
            _turn = new TcpListener(IPAddress.Parse("127.77.0.1"), 7070);
            _turn.Start();
            return true;
        });

        // Whether they link is not asked: their certificates expire.
        var reported = Releases.Json(release, "members.json")["sites"]!;
        var fleet = Releases.HasFleets(release) ? Releases.Json(release, "fleet.json") : null;
        foreach (var (name, address) in new[] { ("Member1", "127.77.4.1"), ("Member2", "127.77.5.1") })
        {
            var resources = fleet?[name]!["resources"] ?? JsonNode.Parse("""{ "/v1/things/1": { "id": 1 } }""")!;
            var site = Restore(release, name, address, resources);
            if (fleet is not null) site.Settings["CHEOPS_ADMINS"] = "Member1";
        }

        await Task.WhenAll(_sites.Select(site => site.StartAsync()));
        foreach (var site in _sites)
        {
            var known = reported[site.Name]!.AsArray().Select(one => new JsonObject(one!.AsObject()
                .Where(member => member.Key is "name" or "self" or "proven" or "invitedBy")
                .Select(member => KeyValuePair.Create(member.Key, member.Value?.DeepClone()))));
            await ReportsAsync(site, "sites", new JsonArray([.. known]));
        }

        if (fleet is not null) await FleetGoesOnAsync(fleet);
    }

    // Each site has its edition without writing anything again, and the author publishes the next.
    private async Task FleetGoesOnAsync(JsonNode reported)
    {
        foreach (var site in _sites)
        {
            var fleet = reported[site.Name]!["fleets"]![0]!.DeepClone().AsObject();
            fleet.Remove("waves");
            fleet.Remove("sites");
            await ReportsAsync(site, "fleets", new JsonArray(fleet));
        }

        Assert.Empty(_services.SelectMany(service => service.Changes));
        var path = $"/v1/things/{_services[0].Find("price")!["id"]}";
        var answer = await Client.SendAsync(HttpMethod.Put, _sites[0].Of("shop"), path, "fleet(till)", """{"key":"price","value":"3"}""");
        Assert.True(answer.Status == 200, $"{answer.Status} {answer.Body}\n{Logs()}");
        await ReportsAsync(_sites[0], "fleets", JsonNode.Parse("""[{ "name": "till", "edition": 3 }]""")!);
    }

    /// <summary>Whether today's report says all that the release's said. It may say more.</summary>
    private static bool Covers(JsonNode? today, JsonNode? released, string name = "") => (today, released) switch
    {
        (JsonValue, JsonValue) when name is "role" && (string?)released == "leader" => true,

        // A site that ends in order hands its lead over after it has reported.
        (JsonValue, JsonValue) when name is "term" or "lastIndex" or "commitIndex" or "appliedIndex" => (long)today >= (long)released,
        (JsonObject now, JsonObject then) => (name is not ("replicas" or "sites") || now.Count == then.Count)
            && then.Where(member => !Passing.Contains(member.Key))
                .All(member => now.ContainsKey(member.Key) && Covers(now[member.Key], member.Value, member.Key)),
        (JsonArray now, JsonArray then) => now.Count == then.Count && then.All(one => now.Any(other => Covers(other, one))),
        _ => JsonNode.DeepEquals(today, released),
    };

    private static async Task<JsonNode?> ReportOf(Site site, string what) =>
        JsonNode.Parse(await site.Api.GetStringAsync($"{site.ApiUrl}/_cheops/v1/{what}"))![what];

    private static async Task ReportsAsync(Site site, string what, JsonNode released)
    {
        JsonNode? today = null;
        await Wait.UntilAsync(
            $"{site.Name} reports the {what} that the release did",
            async () => Covers(today = await ReportOf(site, what), released),
            more: () => $"the release: {released.ToJsonString()}\ntoday: {today?.ToJsonString()}\n{site.Log}");
    }

    private Site Restore(string release, string name, string address, JsonNode resources)
    {
        var site = new Site(name, address);
        _sites.Add(site);
        _services.Add(new RecordedService(address, resources));
        Releases.Unpack(release, name, Path.Combine(site.Directory, "data"));

        // By this file the agent would find that the data are a copy. They are the latest state, as in an upgrade.
        File.Delete(Path.Combine(site.Directory, "data", "origin"));
        site.Services.AddRange(new FrontedService("shop", _services[^1].Url, 18000), new FrontedService("stock", _services[^1].Url, 18001));
        site.Settings["CHEOPS_PROFILES"] = Path.Combine(Releases.Folder, "profile.json");
        site.Settings["CHEOPS_MESH_LISTEN"] = site.MeshAddress;
        return site;
    }

    private async Task QuietAsync()
    {
        foreach (var site in _sites)
        {
            JsonNode? open = null;
            await Wait.UntilAsync(
                $"no operation is open at {site.Name}",
                async () => (open = await ReportOf(site, "operations")) is JsonArray { Count: 0 },
                more: () => $"{open?.ToJsonString()}\n{Logs()}");
        }
    }

    private string Logs() => string.Join('\n', _sites.Select(site => $"==== {site.Name}\n{site.Log}"));
}

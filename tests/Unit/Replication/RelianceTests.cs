using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Proto.Scopes;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Health;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Orders that a shop makes only with an item, which it asks another service for, and that rely on a coupon.</summary>
[InSimulatedTime]
public sealed class RelianceTests : IAsyncLifetime
{
    private const string Shops = """
        { "profile": "shops", "defaults": { "correlate": { "send": { "x-id": "<hex>" } } }, "services": {
          "shop": { "resources": {
            "coupons": { "collection": "/coupons", "id": "id", "idChosenBy": "client" },
            "orders": { "collection": "/orders", "id": "id", "idChosenBy": "client", "references": {
              "item": { "resource": "items/items", "dependency": "requirement", "required": true },
              "coupon": { "resource": "coupons", "dependency": "reliance" } } } } },
          "items": { "resources": { "items": { "collection": "/items", "id": "id", "idChosenBy": "client" } } } } }
        """;

    private const string Both = "Site1 & Site2";
    private const string Borrowing = $"{{shop: {Both}, items: Site1}}";
    private const string Order = """{"id":"first","item":"pen"}""";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-reliance-");
    private readonly Dictionary<string, string> _stored = new() { ["Site1/items/pen"] = """{"id":"pen"}""" };
    private SimulatedSites _sites = null!;
    private CredentialSeal _seal = null!;
    private bool _hasLocations;

    public async Task InitializeAsync()
    {
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(Shops), out var profile, out var mistakes), string.Join('\n', mistakes));
        _sites = new(profile, new MemoryBodyStore(), Names);
        foreach (var name in Names) _sites[name].Services["shop"] = _sites[name].Services["items"] = asked => ServeAsync(name, asked);
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await _sites.ReplicateAsync(28, _seal);
    }

    public async Task DisposeAsync()
    {
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Theory]
    [InlineData("Site1", "&")]
    [InlineData("Site2", "&")]
    [InlineData("Site3", "&")]
    [InlineData("Site2", "&&")]
    [InlineData("Site1", "&~")]
    public async Task Each_replica_is_made_with_the_item_of_one_site_and_finds_it_again(string entry, string by)
    {
        var made = await AskAsync(entry, "POST", "/orders", $"{{shop: Site1 {by} Site2, items: Site1}}", Order);
        Assert.Contains(" 201 ", made.FirstLine, StringComparison.Ordinal);
        await _sites.UntilAsync("both have it", () => Has("Site1") && Has("Site2"));

        await AskAsync("Site1", "PUT", "/orders/first", null, """{"id":"first","item":"pen","count":2}""");
        await _sites.UntilAsync("Site2 has the change", () => _stored["Site2/orders/first"].Contains("count", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_the_binding_the_order_is_made_nowhere()
    {
        var refused = await AskAsync("Site1", "POST", "/orders", Both, Order);
        Assert.Contains("items/pen, which Site2 lacks", refused.Body, StringComparison.Ordinal);
        Assert.False(Has("Site1") || Has("Site2"));
    }

    [Fact]
    public async Task A_site_that_executes_later_keeps_the_scope()
    {
        await AskAsync("Site1", "POST", "/coupons", Both, """{"id":"founds"}""");
        var shop = _sites["Site2"].Services["shop"];
        _sites["Site2"].Services["shop"] = static _ => Task.FromResult<string?>(Answer(503, ""));
        await AskAsync("Site1", "POST", "/orders", Borrowing, Order);
        await _sites.PassAsync(120_000);
        Assert.False(Has("Site2"));
        _sites["Site2"].Services["shop"] = shop;
        await _sites.UntilAsync("Site2 has it", () => Has("Site2"));
    }

    [Theory]
    [InlineData(Borrowing, "Site1")]
    [InlineData("{shop: Site2, items: Site1}", "Site2")]
    public async Task An_added_site_borrows_too(string scope, string at)
    {
        _hasLocations = scope != Borrowing;
        await AskAsync("Site1", "POST", "/orders", scope, Order);
        var added = await ApiAsync(at, HttpMethod.Post, "/%2Forders%2Ffirst/sites", ("add", "Site3"), ("service", "shop"));
        await _sites.PassAsync(5_000);
        Assert.True(Has("Site3"), added.ToJsonString());
    }

    [Fact]
    public async Task A_repair_borrows_too()
    {
        await AskAsync("Site1", "POST", "/orders", Borrowing, Order);
        _stored.Remove("Site2/orders/first");
        var repaired = await ApiAsync("Site1", HttpMethod.Post, "/first/repair");
        Assert.True(Has("Site2"), repaired.ToJsonString());
    }

    [Fact]
    public async Task An_earlier_agent_is_warned_of()
    {
        _sites.EntryVersion = 7;
        var made = await AskAsync("Site1", "POST", "/orders", Borrowing, Order);
        Wording.AssertNames(made.Warnings, "scope", "Upgrade Site2");
    }

    [Theory]
    [InlineData(Borrowing)]
    [InlineData("{shop: Site2, items: Site1}")]
    public async Task The_deletion_of_a_lent_item_names_its_borrower_to_who_can_read_it(string scope)
    {
        _hasLocations = scope != Borrowing;
        await AskAsync("Site1", "POST", "/orders", scope, Order);
        await _sites.PassAsync(3_000);
        Assert.Contains("orders/first at Site2 depends on items/pen", await DeletePenAsync(), StringComparison.Ordinal);

        var ofStranger = await DeletePenAsync("Authorization: stranger\r\n");
        Assert.Matches("at Site2 .*your credentials.* items/pen", ofStranger);
        Assert.DoesNotContain("first", ofStranger, StringComparison.Ordinal);
        Assert.DoesNotContain("Warning", await DeletePenAsync("Authorization: nobody\r\n"), StringComparison.Ordinal);

        _sites.Down.Add("Site2");
        Assert.Contains("a resource at Site2", await DeletePenAsync(), StringComparison.Ordinal);
        _sites.Down.Clear();

        await AskAsync("Site2", "DELETE", "/orders/first");
        await _sites.PassAsync(3_000);
        Assert.DoesNotContain("Warning", await DeletePenAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_site_that_may_only_read_gets_no_credential_by_a_deletion()
    {
        _hasLocations = true;
        await AskAsync("Site2", "POST", "/orders", "{items: Site1}", Order);
        await _sites.PassAsync(3_000);
        _sites["Site1"].Policy = new SitePolicy { Rules = ImmutableDictionary<string, string>.Empty.Add("Site2", "read") };
        Assert.Contains("a resource at Site2", await DeletePenAsync("Authorization: secret\r\n"), StringComparison.Ordinal);
        Assert.DoesNotContain(_sites["Site2"].Log, one => one.Asked.Field("Authorization") == "secret");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task The_deletion_of_a_coupon_warns_while_a_replica_elsewhere_relies_on_it(string by)
    {
        var scope = $"Site1 {by} Site2";
        await AskAsync("Site1", "POST", "/orders", scope, """{"id":"first","coupon":"may"}""");
        await _sites.PassAsync(3_000);
        Assert.Contains("orders/first at Site1 and Site2 depends on coupons/may", await DeleteAsync("may", Both), StringComparison.Ordinal);
        Assert.Contains("orders/first at Site2 depends on coupons/may", await DeleteAsync("may", "Site2"), StringComparison.Ordinal);
        Assert.DoesNotContain("depends on", await DeleteAsync("may", "Site1"), StringComparison.Ordinal);

        await AskAsync("Site2", "PUT", "/orders/first", null, """{"id":"first","coupon":"june"}""");
        await _sites.PassAsync(3_000);
        Assert.DoesNotContain("depends on", await DeleteAsync("may", Both), StringComparison.Ordinal);
        Assert.Contains("depends on coupons/june", await DeleteAsync("june", Both), StringComparison.Ordinal);

        await AskAsync("Site1", "DELETE", "/orders/first");
        await _sites.PassAsync(3_000);
        Assert.DoesNotContain("depends on", await DeleteAsync("june", Both), StringComparison.Ordinal);
        Assert.False(_sites["Site1"].Replication!.Index.Store.Reliances.MayBeReliedOn("shop", "/coupons/june"u8));

        async Task<string> DeleteAsync(string coupon, string at)
        {
            await AskAsync("Site1", "POST", "/coupons", at, $$"""{"id":"{{coupon}}"}""");
            var deleted = await AskAsync("Site1", "DELETE", $"/coupons/{coupon}", at);
            Assert.Contains(" 200 ", deleted.FirstLine, StringComparison.Ordinal);
            return deleted.Head;
        }
    }

    [Fact]
    public async Task A_borrower_is_at_risk_while_its_lender_is_away_and_the_item_has_no_replica_here()
    {
        await AskAsync("Site1", "POST", "/orders", Borrowing, Order);
        Assert.Equal("[]", await AtRiskAsync());
        _sites.Down.Add("Site1");
        Assert.Equal(
            """[{"service":"shop","path":"/orders/first","reliesOn":[{"service":"items","path":"/items/pen","site":"Site1"}]}]""",
            await AtRiskAsync());
        Assert.Equal(1, _sites["Site2"].Replication!.AtRisk.Count);

        _sites.Down.Clear();
        await ApiAsync("Site1", HttpMethod.Post, "/%2Fitems%2Fpen/sites", ("add", "Site2"), ("service", "items"));
        await _sites.PassAsync(3_000);
        _sites.Down.Add("Site1");
        Assert.Equal("[]", await AtRiskAsync());
        Assert.Equal(0, _sites["Site2"].Replication!.AtRisk.Count);

        async Task<string> AtRiskAsync()
        {
            await _sites.PassAsync(2_000);
            return (await ApiAsync("Site2", HttpMethod.Get, "/at-risk"))["resources"]!.ToJsonString();
        }
    }

    [Fact]
    public async Task The_alert_of_a_borrower_at_risk_leads_to_its_lender_and_ends_when_that_is_up()
    {
        var terminals = new Terminals(_sites);
        await AskAsync("Site1", "POST", "/orders", Borrowing, Order);
        await terminals.PassAsync(2);
        _sites.Down.Add("Site1");
        Assert.Matches("/orders/first .*/items/pen.*Site1", await terminals.FollowAdviceAsync("CheopsResourcesAtRisk", "Site2"));

        _sites.Down.Clear();
        await terminals.PassAsync(2);
        Assert.Empty((await terminals.StatusAsync("Site2")).Alerts);
    }

    [Theory]
    [InlineData("nova: Site1 & Site2, glance: Site1", "nova: Site2, neutron: Site2, placement: Site2, glance: Site1")]
    [InlineData("nova: Site1 & Site2, *: Site1", "nova: Site2, neutron: Site2, placement: Site2, *: Site1")]
    [InlineData("nova: Site1 & Site2, glance: Site1 & Site3", "nova: Site2, neutron: Site2, placement: Site2, glance: Site1 & Site3")]
    [InlineData("nova: Site1 & Site2, cinder: Site1 & Site2", null)]
    [InlineData("nova: Site1 & Site2, neutron: Site1", null)]
    [InlineData("nova: Site1 & Site2, glance: Site2", null)]
    [InlineData("*: Site1 & Site2", null)]
    public void A_replica_has_its_own_of_what_is_replicated_too_or_belongs_to_it(string text, string? atSite2)
    {
        Assert.True(ScopeParser.TryParse(text, out var scope, out _));
        var servers = BuiltInProfiles.Find("openstack")!.Services["nova"].Resources["servers"];
        Assert.Equal(atSite2, OtherBindings.At(scope, "nova", servers, "Site2")?.ToString());
    }

    [Fact]
    public async Task One_replicant_is_described_with_its_needs_and_without_a_request()
    {
        await AskAsync("Site1", "POST", "/coupons", Both, """{"id":"half"}""");
        await AskAsync("Site1", "POST", "/orders", Borrowing, """{"id":"first","item":"pen","coupon":"half"}""");
        await _sites.PassAsync(5_000);
        var requests = 0;
        foreach (var name in Names)
        {
            _sites[name].Services["shop"] = _sites[name].Services["items"] = asked =>
            {
                requests++;
                return ServeAsync(name, asked);
            };
        }

        const string Coupon = """{"service":"shop","path":"/coupons/half","away":false}""";
        const string Pen = """{"service":"items","path":"/items/pen","site":"Site1","away":false}""";
        var order = await ApiAsync("Site2", HttpMethod.Get, "/%2Forders%2Ffirst", ("look", "0"));
        Assert.Equal($"[{Pen},{Coupon}]", order["needs"]!.ToJsonString());
        Assert.Equal(("Site2", "[]"), ((string?)order["site"], order["operations"]!.ToJsonString()));
        Assert.Equal(["Site1", "Site2"], order["replicas"]!.AsObject().Select(replica => replica.Key));
        var coupon = await ApiAsync("Site2", HttpMethod.Get, "/half", ("look", "0"));
        Assert.Equal("""[{"service":"shop","path":"/orders/first","away":false}]""", coupon["neededBy"]!.ToJsonString());
        var found = await ApiAsync("Site2", HttpMethod.Get, "", ("look", "0"), ("search", "HAL"));
        Assert.Equal("/coupons/half", (string?)Assert.Single(found["replicants"]!.AsArray())!["path"]);
        Assert.True((bool)(await ApiAsync("Site2", HttpMethod.Get, "", ("look", "0"), ("search", "shop"), ("limit", "1")))["more"]!);
        Assert.Equal(0, requests);

        // Site1 has its own item, which only the replica's content names.
        Assert.Equal($"[{Coupon}]", (await ApiAsync("Site1", HttpMethod.Get, "/first", ("look", "0")))["needs"]!.ToJsonString());
        Assert.Equal("/items/pen", (string?)(await ApiAsync("Site1", HttpMethod.Get, "/first"))["needs"]![0]!["path"]);
        var stranger = new ApiRequest(HttpMethod.Get, ReplicationPaths.Replicants + "/first", [], MayChange: false);
        var shown = await _sites.WithTimeAsync(_sites["Site1"].Replication!.Api.AnswerAsync(stranger).AsTask());
        Assert.Equal(Confidential.Hidden, (string?)JsonNode.Parse(shown.Body.Span)!["needs"]![0]!["path"]);

        _sites.Down.Add("Site1");
        Assert.True((bool)(await ApiAsync("Site2", HttpMethod.Get, "/first", ("look", "0")))["needs"]![0]!["away"]!);
        Assert.Contains("knows no replicant second", (string?)await ApiAsync("Site2", HttpMethod.Get, "/second"), StringComparison.Ordinal);
    }

    private bool Has(string site) => _stored.ContainsKey($"{site}/orders/first");

    private Task<Asked> AskAsync(string site, string method, string path, string? scope = null, string body = "") => _sites.WithTimeAsync(
        _sites[site].AskAsync(
            "shop", method, path, $"Content-Type: application/json\r\n{(scope is null ? "" : $"Scope: {scope}\r\n")}", body));

    private async Task<string> DeletePenAsync(string fields = "")
    {
        _stored["Site1/items/pen"] = """{"id":"pen"}""";
        return (await _sites.WithTimeAsync(_sites["Site1"].AskAsync("items", "DELETE", "/items/pen", fields))).Head;
    }

    private async Task<JsonNode> ApiAsync(string site, HttpMethod method, string path, params (string Name, string Value)[] query)
    {
        var values = query.ToImmutableDictionary(one => one.Name, one => one.Value);
        var request = new ApiRequest(method, ReplicationPaths.Replicants + path, values, MayChange: true);
        var answer = await _sites.WithTimeAsync(_sites[site].Replication!.Api.AnswerAsync(request).AsTask());
        return answer.Problem is { } problem ? JsonValue.Create(problem.Detail) : JsonNode.Parse(answer.Body.Span)!;
    }

    private async Task<string?> ServeAsync(string site, Asked asked)
    {
        const string Json = "Content-Type: application/json\r\n";
        var (method, path, user) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1], asked.Field("Authorization"));
        if (user == "nobody" || (user == "stranger" && path.StartsWith("/orders", StringComparison.Ordinal))) return Answer(403, "");
        var body = asked.Content.Length > 0 ? JsonNode.Parse(asked.Content) : null;
        var key = method == "POST" ? $"{site}{path}/{body!["id"]}" : site + path;
        if (method == "POST" ? _stored.ContainsKey(key) : !_stored.ContainsKey(key)) return Answer(method == "POST" ? 409 : 404, "");
        if (method == "PATCH") return Answer(405, "");
        if (method == "GET") return Answer(200, _stored[key], Json);
        if (method == "DELETE") return Answer(_stored.Remove(key) ? 200 : 404, "");
        if (body!["item"] is { } item)
        {
            var found = await _sites[site].AskAsync("items", "GET", $"/items/{item}", $"x-id: {asked.Field("x-id") ?? "own"}\r\n");
            if (!found.FirstLine.Contains(" 200 ", StringComparison.Ordinal)) return Answer(400, "no such item");
        }

        // A replica's loans are noted without a Location too.
        var location = _hasLocations && method == "POST" ? $"Location: {key[site.Length..]}\r\n" : "";
        return Answer(method == "POST" ? 201 : 200, _stored[key] = asked.Content, Json + location);
    }
}

using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A request means what it means at its place in the order, in services that create by PUT and cascade.</summary>
public sealed class PlaceInOrderTests : CommandedSites
{
    private const string Tea = "/v1/products/tea";
    private const string Old = "/v1/shelves/old";
    private const string New = "/v1/shelves/new";

    private const string Kinds = """
        "defaults": { "id": "id", "idChosenBy": "client", "operations": {
          "put": { "method": "PUT", "creates": true, "idempotent": true }, "patch": { "method": "PATCH" },
          "move": { "method": "POST", "action": "/move" } } },
        "resources": {
          "shelves": { "collection": "/v1/shelves" },
          "notes": { "collection": "/v1/notes" },
          "products": { "collection": "/v1/products", "divisible": "count",
            "references": { "shelf": { "resource": "shelves", "dependency": "reliance" } } } }
        """;

    private readonly Dictionary<string, CascadingShop> _shops = [];
    private string _service = "shop";
    private string _scope = "Site1 & Site2";

    public PlaceInOrderTests() : base(new SimulatedSites(ReadProfile(), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["shop"] = Sites[name].Services["items"] = (_shops[name] = new()).AnswerAsync;
    }

    private CascadingShop First => _shops["Site1"];

    private CascadingShop Second => _shops["Site2"];

    private static Profile ReadProfile()
    {
        var text = $$"""{ "profile": "p", "services": { "shop": { {{Kinds}} }, "items": { "cascades": "references", {{Kinds}} } } }""";
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out var profile, out var mistakes), string.Join('\n', mistakes));
        return profile!;
    }

    private Task<Asked> BeginAsync(string site, string method, string path, string body = "", bool isScoped = false) =>
        Sites[site].AskAsync(_service, method, path, Json + (isScoped ? $"Scope: {_scope}\r\n" : ""), body.Replace('\'', '"'));

    private async Task<Asked> AskAsync(int status, string method, string path, string body = "", string site = "Site1")
    {
        var response = await Sites.WithTimeAsync(BeginAsync(site, method, path, body, isScoped: method is "PUT" or "POST"));
        Assert.True(PairOfSites.StatusOf(response) == status, $"{method} {path}: {response}");
        return response;
    }

    private async Task StockAsync(string symbol, string service = "shop")
    {
        (_service, _scope) = (service, $"Site1 {(symbol == "%" ? "&" : symbol)} Site2");
        await AskAsync(201, "PUT", Old, "{'height':1}");
        await AskAsync(201, "PUT", New, "{'height':2}");
        _scope = $"Site1 {symbol} Site2";
        await AskAsync(201, "POST", "/v1/products", "{'id':'tea','shelf':'old','count':4}");
        await Sites.PassAsync(2000);
        Assert.Equal("old, old", Seen(Tea, "shelf"));
    }

    private string Seen(string path, string field) => $"{First[path]?[field] ?? "none"}, {Second[path]?[field] ?? "none"}";

    // The second site cannot execute the move for now.
    private async Task<string> MoveAsync()
    {
        Second.Instead = (method, path) => path == Tea && method != "GET" ? 503 : null;
        var moved = await AskAsync(200, "PATCH", Tea, "{'shelf':'new'}");
        await Sites.PassAsync(1000);
        return moved.Field("Cheops-Operation")!;
    }

    private Task RecoverAsync()
    {
        Second.Instead = null;
        return Sites.PassAsync(35_000);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("%")]
    public async Task A_put_that_is_queued_behind_a_deletion_is_refused_and_a_later_one_creates(string symbol)
    {
        Assert.Contains("just been deleted", (await PutBehindDeletionAsync(symbol, "Site2")).Content, StringComparison.Ordinal);
        Assert.Equal("none, none", Seen(Tea, "shelf"));

        await AskAsync(201, "PUT", Tea, "{'shelf':'new','count':4}", "Site2");
        await Sites.PassAsync(2000);
        Assert.Equal("new, new", Seen(Tea, "shelf"));
    }

    [Fact]
    public async Task A_mergeable_put_that_is_queued_behind_a_deletion_creates_at_all_sites()
    {
        Assert.Equal(201, PairOfSites.StatusOf(await PutBehindDeletionAsync("&~", "Site1")));
        Assert.Equal("new, new", Seen(Tea, "shelf"));
    }

    private async Task<Asked> PutBehindDeletionAsync(string symbol, string site)
    {
        await StockAsync(symbol);
        First.Pause = new();
        var deletion = BeginAsync("Site1", "DELETE", Tea);
        await Sites.UntilAsync("the service is deleting", () => First.IsPaused);
        var put = BeginAsync(site, "PUT", Tea, "{'shelf':'new','count':4}");
        await Sites.PassAsync(300);
        First.Pause.SetResult();
        Assert.Equal(204, PairOfSites.StatusOf(await Sites.WithTimeAsync(deletion)));
        await Sites.PassAsync(2000);
        return await Sites.WithTimeAsync(put);
    }

    [Theory]
    [InlineData("&", false)]
    [InlineData("&", true)]
    [InlineData("&&", false)]
    [InlineData("&~", false)]
    public async Task A_create_by_put_waits_until_another_sites_dying_resource_is_gone(string symbol, bool lags)
    {
        await StockAsync(symbol);
        Second.Lingers = true;
        if (lags) Second.Instead = (_, _) => 503;
        await AskAsync(204, "DELETE", Tea);
        await Sites.PassAsync(1000);
        await AskAsync(201, "PUT", Tea, "{'shelf':'new'}");
        await RecoverAsync();
        Assert.Equal("new, old", Seen(Tea, "shelf"));

        Second.Remove(Tea);
        await RecoverAsync();
        Assert.Equal("new, new", Seen(Tea, "shelf"));
        await AskAsync(200, "PATCH", Tea, "{'shelf':'old'}", "Site2");
        await Sites.PassAsync(2000);
        Assert.Equal("old, old", Seen(Tea, "shelf"));
        if (lags) return;

        var records = ((string[])["Site1", "Site2"])
            .Select(site => Sites[site].Replication!.Index.Find("shop", System.Text.Encoding.ASCII.GetBytes(Tea))!.Record!);
        Assert.False(Assert.Single(records.Select(record => (record.CreatedBy, record.IsTerminating)).Distinct()).IsTerminating);
    }

    [Fact]
    public async Task A_change_of_a_dying_resource_does_not_revive_it_where_it_has_just_gone()
    {
        await StockAsync("&");
        First.Lingers = Second.Lingers = true;
        await AskAsync(202, "DELETE", Tea);
        await Sites.PassAsync(20_000);
        Second.Remove(Tea);
        await AskAsync(200, "PUT", Tea, "{'shelf':'new'}");
        await Sites.PassAsync(1000);
        Assert.Null(Second[Tea]);
    }

    [Theory]
    [InlineData("&", "shop")]
    [InlineData("&&", "shop")]
    [InlineData("&~", "shop")]
    [InlineData("%", "shop")]
    [InlineData("&", "items")]
    [InlineData("&~", "items")]
    public async Task A_deletion_waits_for_an_earlier_change_and_names_it(string symbol, string service)
    {
        await StockAsync(symbol, service);
        var move = await MoveAsync();
        var deleted = await AskAsync(204, "DELETE", Old);
        Wording.AssertNames(deleted.Warnings, "waits", $"products/tea (operation {move})");
        await Sites.PassAsync(40_000);
        Assert.Equal("none, 1", Seen(Old, "height"));

        await RecoverAsync();
        Assert.Equal(("new, new", "none, none"), (Seen(Tea, "shelf"), Seen(Old, "height")));
    }

    [Fact]
    public async Task The_warning_does_not_name_what_the_user_may_not_read()
    {
        await StockAsync("&");
        var move = await MoveAsync();
        First.Instead = (_, path) => path == Tea ? 403 : null;
        Assert.Contains($"earlier changes: operation {move}.", (await AskAsync(204, "DELETE", Old)).Head, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("&", "shop", "2")]
    [InlineData("&~", "shop", "2")]
    [InlineData("&", "items", "none")]
    [InlineData("&~", "items", "none")]
    public async Task An_unrelated_change_holds_a_deletion_only_where_the_service_may_cascade_anywhere(
        string symbol, string service, string left)
    {
        await StockAsync(symbol, service);
        Second.Instead = (_, path) => path == "/v1/notes/one" ? 503 : null;
        await AskAsync(201, "PUT", "/v1/notes/one", "{'text':'a'}");
        await AskAsync(204, "DELETE", New);
        await Sites.PassAsync(5000);
        Assert.Equal($"none, {left}", Seen(New, "height"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_site_that_lags_refuses_its_own_clients_deletion_until_it_has_caught_up(string symbol)
    {
        await StockAsync(symbol);
        var move = await MoveAsync();
        var refusal = JsonNode.Parse((await AskAsync(503, "DELETE", Old, site: "Site2")).Content)!;
        Assert.Contains(move, refusal["detail"]!.ToString(), StringComparison.Ordinal);
        Assert.True((bool)refusal["retrySafe"]!);

        await RecoverAsync();
        Assert.Equal("1, 1", Seen(Old, "height"));
        await AskAsync(204, "DELETE", Old, site: "Site2");
        Assert.Equal("new, new", Seen(Tea, "shelf"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_site_that_lags_refuses_the_deletion_of_a_collection_until_it_has_caught_up(string symbol)
    {
        await StockAsync(symbol);
        var move = await MoveAsync();
        Assert.Contains(move, (await AskAsync(503, "DELETE", "/v1/shelves", site: "Site2")).Content, StringComparison.Ordinal);
        Assert.Equal(("new, old", "1, 1"), (Seen(Tea, "shelf"), Seen(Old, "height")));
    }

    [Theory]
    [InlineData(false, "is not decided yet")]
    [InlineData(true, "create is in doubt")]
    public async Task An_undecided_create_holds_changes_without_a_scope_but_not_those_for_here(bool isRead, string reason)
    {
        First.LosesNextResponse = true;
        First.Instead = (method, _) => method == "GET" && First[Tea] is not null && !isRead ? 503 : null;
        var create = BeginAsync("Site1", "POST", "/v1/products", "{'id':'tea','shelf':'old'}", isScoped: true);
        await Sites.UntilAsync("it exists", () => First[Tea] is not null);
        First[Tea]!["shelf"] = "normalized";
        await Sites.WithTimeAsync(create);
        Assert.Contains(reason, (await AskAsync(503, "PATCH", Tea, "{'shelf':'new'}")).Content, StringComparison.Ordinal);

        await Sites.WithTimeAsync(Sites["Site1"].AskAsync(_service, "PATCH", Tea, $"{Json}Scope: here\r\n", """{"shelf":"own"}"""));
        Assert.Equal("own, none", Seen(Tea, "shelf"));
    }

    [Fact]
    public async Task A_site_that_lags_behind_a_deletion_and_a_create_by_put_takes_the_new_operator()
    {
        await StockAsync("%");
        Second.Instead = (_, _) => 503;
        await AskAsync(204, "DELETE", Tea);
        _scope = "Site1 & Site2";
        await AskAsync(201, "PUT", Tea, "{'shelf':'new','count':4}");
        await RecoverAsync();

        await Sites.WithTimeAsync(BeginAsync("Site2", "PATCH", Tea, "{'count':6}"));
        await Sites.PassAsync(2000);
        Assert.Equal("6, 6", Seen(Tea, "count"));
    }

    [Fact]
    public async Task A_deletion_waits_for_an_earlier_change_that_another_site_is_still_deciding()
    {
        await StockAsync("&");
        First.Pause = new();
        var move = BeginAsync("Site1", "PATCH", Tea, "{'shelf':'new'}");
        await Sites.UntilAsync("the service is moving it", () => First.IsPaused);
        var deletion = BeginAsync("Site2", "DELETE", Old);
        await Sites.PassAsync(500);
        First.Pause.SetResult();
        Assert.Equal(200, PairOfSites.StatusOf(await Sites.WithTimeAsync(move)));
        Assert.Equal(204, PairOfSites.StatusOf(await Sites.WithTimeAsync(deletion)));
        await QuietAsync();
        Assert.Equal("new, new", Seen(Tea, "shelf"));
    }

    [Fact]
    public async Task A_site_with_a_change_in_doubt_holds_up_no_change_at_another_site()
    {
        await StockAsync("&");
        Second.Instead = (method, _) => method == "POST" ? 500 : null;
        await AskAsync(200, "POST", $"{Tea}/move", "{'shelf':'new'}");
        await Sites.PassAsync(20_000);
        await AskAsync(200, "PATCH", Tea, "{'count':5}", "Site2");
        await AskAsync(200, "PATCH", Tea, "{'count':6}");
        Assert.Equal("6, 4", Seen(Tea, "count"));
    }

    [Fact]
    public async Task A_site_with_a_change_in_doubt_forwards_no_change_to_a_removed_site()
    {
        _scope = "Site1 & Site2 & Site3";
        await AskAsync(201, "POST", "/v1/products", "{'id':'tea','count':4}");
        await Sites.PassAsync(2000);
        Second.Instead = (method, _) => method == "POST" ? 500 : null;
        await AskAsync(201, "PUT", New, "{'height':2}");
        await AskAsync(200, "POST", $"{Tea}/move", "{'shelf':'new'}");
        await Sites.PassAsync(20_000);
        Sites["Site2"].Policy = SitePolicy.ReadRules("*:Site1=read,Site3=write");
        await Sites.WithTimeAsync(Sites["Site2"].Host!.RemoveSiteAsync("Site1").AsTask());
        await Sites.PassAsync(5000);
        await AskAsync(200, "PATCH", Tea, "{'count':5}", "Site2");
        Assert.Equal(("4, 4", "5"), (Seen(Tea, "count"), $"{_shops["Site3"][Tea]?["count"]}"));
    }

    [Theory]
    [InlineData("&", "retry", "new, new")]
    [InlineData("&", "skip", "new, none")]
    [InlineData("&~", "retry", "new, new")]
    public async Task A_deletion_waits_for_a_change_in_doubt_until_a_person_resolves_it(string symbol, string how, string shelves)
    {
        await StockAsync(symbol);
        Second.Instead = (method, _) => method == "POST" ? 500 : null;
        var move = (await AskAsync(200, "POST", $"{Tea}/move", "{'shelf':'new'}")).Field("Cheops-Operation");
        await AskAsync(204, "DELETE", Old);
        await Sites.PassAsync(20_000);
        await RecoverAsync();
        Assert.Equal("none, 1", Seen(Old, "height"));

        var query = ImmutableDictionary<string, string>.Empty.Add("site", "Site2");
        var request = new ApiRequest(HttpMethod.Post, $"{ReplicationPaths.Operations}/{move}/{how}", query, MayChange: true);
        Assert.Equal(200, (await Sites.WithTimeAsync(Sites["Site2"].Replication!.Api.AnswerAsync(request).AsTask())).Status);
        await Sites.PassAsync(5000);
        Assert.Equal((shelves, "none, none"), (Seen(Tea, "shelf"), Seen(Old, "height")));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_change_does_not_overtake_the_deletion_of_what_it_names(string symbol)
    {
        await StockAsync(symbol);
        await MoveAsync();
        await AskAsync(204, "DELETE", Old);
        await AskAsync(201, "PUT", Old, "{'height':3}");
        await AskAsync(201, "PUT", "/v1/notes/one", "{'shelf':'old'}");
        await RecoverAsync();
        Assert.Equal(("old, old", "3, 3"), (Seen("/v1/notes/one", "shelf"), Seen(Old, "height")));
    }

    [Theory]
    [InlineData("&", "up")]
    [InlineData("&", "away")]
    [InlineData("&", "restarted")]
    [InlineData("&~", "up")]
    public async Task A_create_by_put_leaves_another_sites_resource_with_more_fields_alone(string symbol, string second)
    {
        _scope = $"Site1 {symbol} Site2";
        await AskAsync(201, "PUT", Old, "{'height':1}");
        await Sites.WithTimeAsync(BeginAsync("Site2", "PUT", New, "{'height':2,'owner':'Site2'}"));
        if (second != "up") Second.Instead = (_, _) => 503;
        await AskAsync(symbol == "&" && second == "up" ? 409 : 201, "PUT", New, "{'height':2}");
        if (second == "restarted")
        {
            await CrashAsync("Site2");
            await StartAsync("Site2");
        }

        await RecoverAsync();
        Assert.Equal("none, Site2", Seen(New, "owner"));
        Assert.NotEqual(true, Sites["Site2"].Replication!.Index.Find(new("shop", "/v1/shelves", "new"))?.LocalIds.ContainsKey("Site2"));
    }

    [Fact]
    public async Task A_create_by_put_adopts_a_resource_that_has_only_its_id_more()
    {
        await Sites.WithTimeAsync(BeginAsync("Site2", "PUT", New, "{'height':2}"));
        Assert.Equal("Site1=applied; Site2=applied", (await AskAsync(201, "PUT", New, "{'height':2}")).Field("Cheops-Replicas"));
    }

    [Fact]
    public async Task A_create_by_put_whose_response_is_lost_knows_its_resource_despite_the_services_defaults()
    {
        Second.LosesNextResponse = true;
        await AskAsync(201, "PUT", New, "{'height':2}");
        await QuietAsync();
        await AskAsync(200, "PATCH", New, "{'height':3}");
        Assert.Equal("3, 3", Seen(New, "height"));
    }
}

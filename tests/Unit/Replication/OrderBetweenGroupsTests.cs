using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A shelf is deleted after its product has left it. The two have other sites or operators, and Site2 has both.</summary>
public sealed class OrderBetweenGroupsTests : CommandedSites
{
    private const string Tea = "/v1/products/tea";
    private const string Old = "/v1/shelves/old";

    private const string Kinds = """
        "defaults": { "id": "id", "idChosenBy": "client", "operations": {
          "put": { "method": "PUT", "creates": true, "idempotent": true }, "patch": { "method": "PATCH" } } },
        "resources": {
          "shelves": { "collection": "/v1/shelves" },
          "labels": { "collection": "/v1/shelves/{shelf}/labels" },
          "notes": { "collection": "/v1/notes" },
          "products": { "collection": "/v1/products", "divisible": "count",
            "references": { "shelf": { "resource": "shelves", "dependency": "reliance" } } } }
        """;

    private readonly Dictionary<string, CascadingShop> _shops = [];
    private string _service = "shop";

    public OrderBetweenGroupsTests() : base(new SimulatedSites(ReadProfile(), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["shop"] = Sites[name].Services["items"] = (_shops[name] = new()).AnswerAsync;
    }

    /// <summary>The scope of the product, and that of the shelves.</summary>
    public static TheoryData<string, string> Pairings => new()
    {
        { "Site1 & Site2 & Site3", "Site1 & Site2" },
        { "Site1 && Site2 && Site3", "Site1 & Site2" },
        { "Site1 % Site2 % Site3", "Site1 && Site2" },
        { "Site1 &~ Site2", "Site1 & Site2" },
        { "Site1 &~ Site2", "Site1 && Site2" },
        { "Site1 & Site2", "Site1 &~ Site2" },
        { "Site1 &~ Site2 &~ Site3", "Site1 &~ Site2" },
    };

    private CascadingShop Second => _shops["Site2"];

    /// <summary>Site2's product's shelf, and whether it has the old one.</summary>
    private string Seen => $"{Second[Tea]?["shelf"] ?? "none"}, {(Second[Old] is null ? "deleted" : "kept")}";

    private static Profile ReadProfile()
    {
        var text = $$"""{ "profile": "p", "services": { "shop": { {{Kinds}} }, "items": { "cascades": "references", {{Kinds}} } } }""";
        Assert.True(ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out var profile, out var mistakes), string.Join('\n', mistakes));
        return profile!;
    }

    private async Task<Asked> AskAsync(int status, string site, string method, string path, string body = "", string? scope = null)
    {
        var fields = Json + (scope is null ? "" : $"Scope: {scope}\r\n");
        var response = await Sites.WithTimeAsync(Sites[site].AskAsync(_service, method, path, fields, body.Replace('\'', '"')));
        Assert.True(PairOfSites.StatusOf(response) == status, $"{method} {path}: {response}");
        return response;
    }

    private async Task StockAsync(string products, string shelves)
    {
        foreach (var shelf in (string[])[Old, "/v1/shelves/new"])
        {
            await AskAsync(201, "Site1", "PUT", shelf, "{'height':1}", shelves);
            if (!shelves.Contains("Site3", StringComparison.Ordinal)) await AskAsync(201, "Site3", "PUT", shelf, "{'height':1}");
        }

        await Sites.PassAsync(1000);
        await AskAsync(201, "Site2", "POST", "/v1/products", "{'id':'tea','shelf':'old','count':6}", products);
        await Sites.PassAsync(2000);
        Assert.Equal("old, kept", Seen);
    }

    // Site2 cannot execute the move for now.
    private async Task<string> MoveAsync(string site = "Site1")
    {
        Second.Instead = (method, path) => path == Tea && method != "GET" ? 503 : null;
        var moved = await AskAsync(200, site, "PATCH", Tea, "{'shelf':'new'}");
        await Sites.PassAsync(1000);
        return moved.Field("Cheops-Operation")!;
    }

    private async Task<string> DeleteAsync() => (await AskAsync(204, "Site1", "DELETE", Old)).Field("Cheops-Operation")!;

    private Task RecoverAsync()
    {
        Second.Instead = null;
        return Sites.PassAsync(20_000);
    }

    private async Task<string> CallAsync(string site, HttpMethod method, string path)
    {
        var query = ImmutableDictionary<string, string>.Empty.Add("site", "Site2");
        var request = new ApiRequest(method, $"{ReplicationPaths.Operations}{path}", query, MayChange: true);
        var response = await Sites.WithTimeAsync(Sites[site].Replication!.Api.AnswerAsync(request).AsTask());
        Assert.Equal(200, response.Status);
        return JsonNode.Parse(response.Body.Span)!.ToJsonString();
    }

    // Site2 hears nothing of the mergeable groups, and all of the others.
    private void CutMerges(bool isCut)
    {
        foreach (var name in Names) Sites[name].Renames = service => isCut && service == "cheops.merges" ? "cheops.unknown" : service;
    }

    [Theory]
    [MemberData(nameof(Pairings))]
    public async Task A_deletion_waits_for_an_earlier_change_and_shows_it(string products, string shelves)
    {
        await StockAsync(products, shelves);
        var move = await MoveAsync();
        var deleted = await AskAsync(204, "Site1", "DELETE", Old);
        Wording.AssertNames(deleted.Warnings, "waits", $"products/tea (operation {move})");
        await Sites.PassAsync(5000);
        Assert.Equal("old, kept", Seen);
        var shown = await CallAsync("Site2", HttpMethod.Get, "");
        Assert.Contains($"operation {move} (PATCH {Tea}) comes first", shown, StringComparison.Ordinal);

        await RecoverAsync();
        Assert.Equal("new, deleted", Seen);
    }

    [Theory]
    [MemberData(nameof(Pairings))]
    public async Task A_site_that_lags_refuses_its_own_clients_deletion_until_it_has_caught_up(string products, string shelves)
    {
        await StockAsync(products, shelves);
        var move = await MoveAsync();
        Assert.Contains(move, (await AskAsync(503, "Site2", "DELETE", Old)).Content, StringComparison.Ordinal);
        Assert.Contains(move, (await AskAsync(503, "Site2", "DELETE", "/v1/shelves")).Content, StringComparison.Ordinal);

        await RecoverAsync();
        await AskAsync(204, "Site2", "DELETE", Old);
        Assert.Equal("new, deleted", Seen);
    }

    [Theory]
    [InlineData("Site2 & Site3", "Site1 & Site2")]
    [InlineData("Site2 & Site3", "Site1 &~ Site2")]
    [InlineData("Site2 &~ Site3", "Site1 && Site2")]
    public async Task A_deletion_waits_for_a_change_that_its_origin_never_hears_of(string products, string shelves)
    {
        await StockAsync(products, shelves);
        await MoveAsync("Site3");
        await DeleteAsync();
        await Sites.PassAsync(8000);
        Assert.Equal("old, kept", Seen);

        await RecoverAsync();
        Assert.Equal("new, deleted", Seen);
    }

    [Theory]
    [MemberData(nameof(Pairings))]
    public async Task A_site_that_was_off_keeps_the_order(string products, string shelves)
    {
        await StockAsync(products, shelves);
        await CrashAsync("Site2");
        await Sites.PassAsync(10_000);
        await MoveAsync();
        await DeleteAsync();
        await StartAsync("Site2");
        await Sites.PassAsync(15_000);
        Assert.Equal("old, kept", Seen);

        await RecoverAsync();
        Assert.Equal("new, deleted", Seen);
    }

    [Theory]
    [InlineData("Site1 &~ Site2", "Site1", 30_000)]
    [InlineData("Site2 &~ Site3", "Site3", 5000)]
    public async Task A_site_that_hears_of_the_deletion_first_waits_for_the_change(string products, string mover, int lateMs)
    {
        await StockAsync(products, "Site1 & Site2");
        await CrashAsync("Site2");
        await Sites.PassAsync(10_000);
        await AskAsync(200, mover, "PATCH", Tea, "{'shelf':'new'}");
        await Sites.PassAsync(100);
        await DeleteAsync();
        CutMerges(true);
        await StartAsync("Site2");
        await Sites.PassAsync(lateMs);
        Assert.Equal("old, kept", Seen);

        CutMerges(false);
        await RecoverAsync();
        Assert.Equal("new, deleted", Seen);
    }

    [Theory]
    [InlineData("Site1 &~ Site2", "Site1 & Site2", "Site1", true)]
    [InlineData("Site1 & Site2", "Site1 &~ Site2", "Site2", true)]
    [InlineData("Site1 & Site2 & Site3", "Site1 & Site2", "Site2", false)]
    public async Task A_skip_of_either_operation_ends_the_wait(string products, string shelves, string site, bool skipsDeletion)
    {
        await StockAsync(products, shelves);
        var (move, deletion) = (await MoveAsync(), await DeleteAsync());
        await Sites.PassAsync(3000);
        await CallAsync(site, HttpMethod.Post, $"/{(skipsDeletion ? deletion : move)}/skip");
        await Sites.PassAsync(3000);
        Assert.Equal("none, deleted", Seen);
    }

    [Theory]
    [MemberData(nameof(Pairings))]
    public async Task A_later_change_holds_no_deletion(string products, string shelves)
    {
        await StockAsync(products, shelves);
        await AskAsync(200, "Site1", "PATCH", Tea, "{'shelf':'new'}");
        await Sites.PassAsync(2000);
        await CrashAsync("Site2");
        await Sites.PassAsync(10_000);
        await DeleteAsync();
        await Sites.PassAsync(100);
        Second.Instead = (method, path) => path == Tea && method != "GET" ? 503 : null;
        await AskAsync(200, "Site1", "PATCH", Tea, "{'colour':'green'}");
        await StartAsync("Site2");
        await Sites.PassAsync(15_000);
        Assert.Equal("new, deleted", Seen);
    }

    [Theory]
    [InlineData("shop", "kept")]
    [InlineData("items", "deleted")]
    public async Task An_unrelated_change_holds_a_deletion_only_where_the_service_may_cascade_anywhere(string service, string shelf)
    {
        _service = service;
        await StockAsync("Site1 & Site2", "Site1 & Site2");
        await AskAsync(200, "Site1", "PATCH", Tea, "{'shelf':'new'}");
        Second.Instead = (_, path) => path == "/v1/notes/one" ? 503 : null;
        await AskAsync(201, "Site1", "PUT", "/v1/notes/one", "{'text':'a'}", "Site1 &~ Site2");
        await DeleteAsync();
        await Sites.PassAsync(5000);
        Assert.Equal($"new, {shelf}", Seen);
    }

    [Theory]
    [InlineData("shop", "Site1 & Site2", "{'shelf':'new'}", "old, kept")]
    [InlineData("shop", "Site1 && Site2 && Site3", "{'shelf':null}", "old, kept")]
    [InlineData("items", "Site1 &~ Site2", "{'shelf':'new'}", "old, kept")]
    [InlineData("shop", "Site1 & Site2 & Site3", "{'place':'new'}", "old, kept")]
    [InlineData("shop", "Site1 & Site2 & Site3", "{'colour':'green'}", "none, deleted")]
    public async Task A_failed_change_holds_a_deletion_only_if_it_redirects_a_reference(
        string service, string products, string change, string seen)
    {
        _service = service;
        await StockAsync(products, "Site1 & Site2");
        Second.Instead = (method, path) => path == Tea && method != "GET" ? 403 : null;
        var move = (await AskAsync(200, "Site1", "PATCH", Tea, change)).Field("Cheops-Operation");
        await Sites.PassAsync(1000);
        if (seen == "old, kept") await AskAsync(503, "Site2", "DELETE", Old);
        await DeleteAsync();
        await Sites.PassAsync(70_000);
        Assert.Equal(seen, Seen);

        if (seen == "old, kept") await CallAsync("Site2", HttpMethod.Post, $"/{move}/skip");
        await Sites.PassAsync(3000);
        Assert.Equal("none, deleted", Seen);
    }

    [Fact]
    public async Task A_change_that_only_another_site_has_left_holds_nothing_here()
    {
        await StockAsync("Site1 & Site2 & Site3", "Site1 & Site2");
        _shops["Site3"].Instead = (_, _) => 503;
        await AskAsync(200, "Site1", "PATCH", Tea, "{'shelf':'new'}");
        Assert.Equal("Site1=applied; Site2=applied", (await AskAsync(204, "Site1", "DELETE", Old)).Field("Cheops-Replicas"));
    }

    [Fact]
    public async Task A_mergeable_deletion_needs_no_majority_for_a_change_that_its_site_has_executed()
    {
        await StockAsync("Site1 & Site2 & Site3", "Site1 &~ Site2");
        await MoveAsync();
        Sites.Down.UnionWith(["Site1", "Site3"]);
        Sites.Groups!.Crash("Site1");
        Sites.Groups.Crash("Site3");
        await RecoverAsync();
        await AskAsync(204, "Site2", "DELETE", Old);
        Assert.Equal("new, deleted", Seen);
    }

    [Theory]
    [InlineData("Site1 & Site2", "Site1 &~ Site2")]
    [InlineData("Site1 &~ Site2", "Site1 & Site2")]
    public async Task A_later_change_does_not_overtake_the_waiting_deletion_of_what_it_names(string products, string shelves)
    {
        await StockAsync(products, shelves);
        await MoveAsync();
        await DeleteAsync();
        await Sites.PassAsync(1000);
        await AskAsync(201, "Site1", "PUT", Old, "{'height':3}", shelves);
        await AskAsync(201, "Site1", "PUT", "/v1/notes/one", "{'shelf':'old'}", products);
        await Sites.PassAsync(2000);
        await RecoverAsync();
        Assert.Equal(("new, kept", "old"), (Seen, Second["/v1/notes/one"]?["shelf"]?.ToString()));
    }

    [Theory]
    [InlineData("Site1 &~ Site2", "Site1 & Site2")]
    [InlineData("Site1 & Site2", "Site1 & Site2 & Site3")]
    [InlineData("Site1 & Site2", "Site1 &~ Site2")]
    public async Task A_create_below_a_parent_that_was_made_anew_does_not_wait_for_the_new_one(string labels, string shelves)
    {
        await StockAsync("Site1 & Site2", shelves);
        await AskAsync(200, "Site1", "PATCH", Tea, "{'shelf':'new'}");
        Second.Instead = (_, path) => path.EndsWith("/labels/a", StringComparison.Ordinal) ? 503 : null;
        await AskAsync(201, "Site1", "PUT", $"{Old}/labels/a", "{'text':'a'}", labels);
        await DeleteAsync();
        await AskAsync(201, "Site1", "POST", "/v1/shelves", "{'id':'old','height':3}", shelves);
        await Sites.PassAsync(3000);
        await RecoverAsync();
        Assert.Equal("3", Second[Old]?["height"]?.ToString());
    }

    [Theory]
    [InlineData("Site1 & Site2")]
    [InlineData("Site1 && Site2")]
    [InlineData("Site1 &~ Site2")]
    public async Task The_deletion_of_a_collection_reaches_the_replicants_of_collections_below_it(string scope)
    {
        const string Label = "/v1/shelves/own/labels/a";
        _shops["Site1"].DeletesCollections = true;
        await AskAsync(201, "Site1", "PUT", Label, "{'text':'a'}", scope);
        await Sites.PassAsync(2000);
        Assert.NotNull(Second[Label]);

        await AskAsync(204, "Site1", "DELETE", "/v1/shelves");
        await Sites.PassAsync(2000);
        Assert.Null(Second[Label]);
    }

    [Theory]
    [InlineData("Site1", "Site2")]
    [InlineData("Site2", "here")]
    public async Task The_deletion_of_a_collection_at_one_site_warns_of_the_other_replicas(string site, string scope)
    {
        Second.DeletesCollections = true;
        await StockAsync("Site1 & Site2", "Site1 & Site2");
        var deleted = await AskAsync(204, site, "DELETE", "/v1/shelves", scope: scope);
        Assert.Contains("also at Site1, but this request deletes only at Site2", deleted.Head, StringComparison.Ordinal);
    }

    [Fact]
    public void A_wait_by_clocks_gives_way_to_one_by_a_mark()
    {
        var (graph, one, other, third) = (new WaitGraph(), GroupId.Of(["a"]), GroupId.Of(["b"]), GroupId.Of(["c"]));
        graph.Set(other, new("shop", "/a", "1"), new(Position: 5, third, Behind: 9, IsMarked: true));
        graph.Set(third, new("shop", "/a", "2"), new(Position: 8, one, Behind: 4, IsMarked: false));

        Assert.Equal(5, graph.Behind(one, 4, byMarksAlone: false)[other]);
        Assert.False(graph.Behind(one, 5, byMarksAlone: false).ContainsKey(other));
        Assert.False(graph.Behind(one, 4, byMarksAlone: true).ContainsKey(other));
    }
}

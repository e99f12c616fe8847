using Cheops.Agent.Api;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A replica is a tenant, a path and the create that made it.</summary>
public sealed class ReplicaIdentityTests : CommandedSites
{
    private const string Profile = """
        { "profile": "p", "services": {
          "plain": { "resources": { "resources": { "collection": "/{path+}", "item": "/{path+}/{id}" } } },
          "shop": { "resources": {
            "items": { "collection": "/v1/items", "id": "name", "idChosenBy": "client", "divisible": ["stock"] } } } } }
        """;

    private const string Tea = "/v1/items/tea";

    private readonly Dictionary<string, TenantShop> _shops = [];
    private string _service = "shop";
    private int _price;

    public ReplicaIdentityTests()
        : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names)
        {
            Sites[name].Services["shop"] = Sites[name].Services["plain"] = (_shops[name] = new()).AnswerAsync;
            Sites[name].RecoversJournal = true;
        }
    }

    public static TheoryData<string, string> Histories
    {
        get
        {
            string[] histories =
            [
                "off PUT DELETE POST", "off PUT DELETE PUT", "off POST DELETE PUT PATCH", "off PUT PATCH DELETE POST DELETE",
                "PUT off DELETE PUT DELETE POST DELETE PUT", "POST off DELETE POST DELETE PUT DELETE",
            ];

            // With '+' a PUT is sent to the site that has the resource, so only a POST creates while a site is down.
            var data = new TheoryData<string, string> { { "+", "off POST DELETE POST" }, { "+", "POST off DELETE POST DELETE POST" } };
            foreach (var history in histories)
            {
                foreach (var by in (string[])["&", "&&", "&~"]) data.Add(by, history);
            }

            return data;
        }
    }

    private TenantShop Third => _shops["Site3"];

    [Theory]
    [MemberData(nameof(Histories))]
    public async Task A_site_that_was_off_executes_every_create_and_deletion_in_order(string by, string history)
    {
        await PlayAsync(history, by);
        await StartAsync("Site3");
        await AllAgreeAsync();

        // With '&~' a create that was deleted meanwhile is left out.
        if (by != "&~") Assert.Equal(_shops["Site1"].Executed, Third.Executed);
    }

    [Theory]
    [InlineData("PUT off DELETE PUT DELETE PUT", "DELETE")]
    [InlineData("PUT off DELETE PUT DELETE PUT", "PUT")]
    [InlineData("off PUT DELETE POST DELETE PUT", "DELETE")]
    [InlineData("off PUT DELETE POST DELETE PUT", "POST")]
    public async Task A_restart_while_a_site_catches_up_loses_no_deletion(string history, string stuck)
    {
        // An operation that stays open makes each start apply all later entries again.
        Third.Refuses = static method => method == "POST" ? 400 : 0;
        await SendAsync("POST", "/v1/items", All("&"), """{"name":"mate"}""");
        await Sites.PassAsync(1_000);
        Third.Refuses = static _ => 0;
        await PlayAsync(history, "&");
        Third.Refuses = method => method == stuck ? 503 : 0;
        await StartAsync("Site3");
        await Sites.PassAsync(8_000);
        await Sites.WithTimeAsync(CheckpointAsync());
        await CrashAsync("Site3");
        Third.Refuses = static _ => 0;
        await StartAsync("Site3");
        await Sites.PassAsync(20_000);
        Assert.Equal(_shops["Site1"].Executed.Skip(1), Third.Executed);
        Assert.Equal($"default/tea={_price}", Third.State);

        async Task<bool> CheckpointAsync()
        {
            await Sites["Site3"].Replication!.Protocol.CheckpointAsync();
            return true;
        }
    }

    [Theory]
    [InlineData("&", "&~", "PUT off DELETE")]
    [InlineData("&~", "&", "PUT off DELETE")]
    [InlineData("&", "&~", "off PUT DELETE")]
    public async Task A_create_with_another_operator_follows_the_deletion(string first, string second, string history)
    {
        await PlayAsync(history, first);
        await Sites.PassAsync(1_000);
        await PlayAsync("PUT", second);
        Third.Refuses = static method => method == "DELETE" ? 503 : 0;
        await StartAsync("Site3");
        await Sites.PassAsync(12_000);
        Third.Refuses = static _ => 0;
        await AllAgreeAsync();
    }

    [Fact]
    public async Task A_site_that_catches_up_gets_the_change_that_lets_a_deletion_end()
    {
        await SendAsync("PUT", Tea, All("&"), """{"name":"tea","price":0,"held":true}""");
        await PlayAsync("off DELETE", "&");
        await SendAsync("PATCH", Tea, "", """{"held":null}""");
        await Sites.PassAsync(3_000);
        await PlayAsync("PUT", "&");
        await StartAsync("Site3");
        await AllAgreeAsync();
        Assert.Equal(_shops["Site1"].Executed, Third.Executed);
    }

    [Theory]
    [InlineData("PUT")]
    [InlineData("POST")]
    public async Task The_retry_of_a_failed_deletion_deletes_only_what_it_meant(string create)
    {
        await PlayAsync("PUT", "&");
        Third.Refuses = static method => method == "DELETE" ? 400 : 0;
        await PlayAsync($"DELETE {create}", "&");
        await Sites.PassAsync(2_000);
        Third.Refuses = static _ => 0;
        foreach (var failed in FailedAt("Site1").OrderBy(static operation => operation.Position))
        {
            await Sites.SayAsync("Site3", $"{ReplicationPaths.Operations}/{failed.Id}/retry");
            await Sites.PassAsync(2_000);
        }

        await AllAgreeAsync();
    }

    [Theory]
    [InlineData("&~", "shop", "PUT", "/v1/items/tea?namespace=prod", "", "")]
    [InlineData("&~", "plain", "PUT", Tea, "X-Shop-Namespace: prod\r\n", "")]
    [InlineData("&~", "plain", "PUT", Tea, "", ""","namespace":"prod" """)]
    [InlineData("&~", "shop", "POST", "/v1/items", "X-Shop-Namespace: prod\r\n", "")]
    [InlineData("&~", "plain", "POST", "/v1/items?namespace=prod", "", "")]
    [InlineData("&", "shop", "PUT", "/v1/items/tea?namespace=prod", "", "")]
    [InlineData("&&", "shop", "POST", "/v1/items?namespace=prod", "", "")]
    [InlineData("+", "shop", "POST", "/v1/items", "X-Shop-Namespace: prod\r\n", "")]
    public async Task A_create_in_another_tenant_fails_at_a_site_that_has_its_name(
        string by, string service, string method, string target, string header, string field)
    {
        (_service, Third.Upserts, Third.Items["prod/tea"]) = (service, true, Parse("{'name':'tea','price':8,'own':1}"));
        await PlayAsync("off", by);
        await SendAsync(method, target, All(by) + header, $$"""{"name":"tea","price":1,"stock":6{{field}}}""");
        await StartAsync("Site3");
        await Sites.PassAsync(20_000);
        Assert.Equal(("prod/tea=1", "prod/tea=8"), (_shops["Site2"].State, Third.State));
        Wording.AssertNames(FailedAt("Site1").Single().ResultAt("Site3")!.Excerpt, "Site3", "its own", "tenant");

        Third.Items.Clear();
        await Sites.SayAsync("Site3", $"{ReplicationPaths.Operations}/{FailedAt("Site3").Single().Id}/retry");
        await AllAgreeAsync();
    }

    [Theory]
    [InlineData("&~", "shop", false)]
    [InlineData("&~", "plain", false)]
    [InlineData("&", "plain", false)]
    [InlineData("&", "shop", true)]
    [InlineData("&&", "shop", true)]
    [InlineData("+", "shop", true)]
    public async Task A_POST_replaces_no_resource_of_a_site_that_was_not_asked(string by, string service, bool isOff)
    {
        (_service, Third.Upserts, Third.Items["default/tea"]) = (service, true, Parse("{'name':'tea','price':8}"));
        await PlayAsync(isOff ? "off POST" : "POST", by);
        if (isOff) await StartAsync("Site3");
        await Sites.PassAsync(20_000);
        Assert.Equal(("default/tea=1", "default/tea=8"), (_shops["Site2"].State, Third.State));
        Assert.Single(FailedAt("Site1"));
    }

    [Theory]
    [InlineData("&~", "shop", "POST off POST POST")]
    [InlineData("&", "shop", "POST off POST POST")]
    [InlineData("&", "shop", "off POST POST POST")]
    [InlineData("&~", "shop", "off POST POST")]
    [InlineData("&", "plain", "POST off POST POST")]
    [InlineData("&~", "plain", "POST off POST POST")]
    public async Task A_POST_may_replace_a_replica(string by, string service, string history)
    {
        _service = service;
        foreach (var shop in _shops.Values) shop.Upserts = true;
        await PlayAsync(history, by);
        await StartAsync("Site3");
        await AllAgreeAsync();
    }

    [Theory]
    [InlineData("PUT", Tea)]
    [InlineData("POST", "/v1/items")]
    public async Task A_create_overwrites_nothing_in_the_tenant_in_which_its_user_acts(string method, string target)
    {
        (Third.Upserts, Third.Items["prod/tea"]) = (true, Parse("{'name':'tea','price':8}"));
        await SendAsync(method, target, All("&~") + "X-Tenant: prod\r\n", """{"name":"tea","price":1}""");
        await Sites.PassAsync(5_000);
        Assert.Equal(("prod/tea=1", "prod/tea=8"), (_shops["Site2"].State, Third.State));
        Assert.Single(FailedAt("Site1"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_create_in_another_tenant_leaves_the_default_tenants_path_to_each_site(string by)
    {
        await SendAsync("PUT", $"{Tea}?namespace=prod", All(by), """{"name":"tea","price":1}""");
        await AllAgreeAsync();
        Assert.Equal(0, await ReplicantsAtAsync("Site1"));
        Third.Items["default/tea"] = Parse("{'name':'tea','price':8}");
        await SendAsync("PUT", Tea, "", """{"name":"tea","price":2}""");
        await SendAsync("DELETE", Tea, "");
        await Sites.PassAsync(5_000);
        Assert.Equal("default/tea=8 prod/tea=1", Third.State);
    }

    [Theory]
    [InlineData("PUT", Tea)]
    [InlineData("POST", "/v1/items")]
    public async Task A_create_in_another_tenant_may_have_the_name_of_a_sites_own_resource(string method, string path)
    {
        Third.Items["default/tea"] = Parse("{'name':'tea','price':8}");
        await SendAsync(method, $"{path}?namespace=prod", All("&"), """{"name":"tea","price":1}""");
        await Sites.PassAsync(5_000);
        Assert.Equal("default/tea=8 prod/tea=1", Third.State);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_replica_is_checked_and_repaired_in_its_users_tenant_also_after_a_restart(string by)
    {
        Third.Items["default/tea"] = Parse("{'name':'tea','price':8}");
        await SendAsync("PUT", Tea, All(by) + "X-Tenant: prod\r\n", """{"name":"tea","price":1}""");
        await Sites.PassAsync(5_000);
        await CrashAsync("Site3");
        await StartAsync("Site3");
        await Sites.PassAsync(10_000);

        Third.Items["prod/tea"]["price"] = 5;
        await SucceedsAsync(CommandAsync("mend", "site=Site3"));
        await Sites.PassAsync(5_000);
        Assert.Equal("default/tea=8 prod/tea=1", Third.State);
    }

    [Fact]
    public async Task A_create_in_another_tenant_follows_the_deletion_of_its_paths_replicant()
    {
        await SendAsync("PUT", Tea, All("&~") + "X-Tenant: test\r\n", """{"name":"tea","price":1}""");
        await PlayAsync("off", "&");
        await SendAsync("DELETE", Tea, "X-Tenant: test\r\n");
        await Sites.PassAsync(1_000);
        await SendAsync("PUT", Tea, All("&") + "X-Tenant: prod\r\n", """{"name":"tea","price":2}""");
        Third.Refuses = static method => method == "DELETE" ? 503 : 0;
        await StartAsync("Site3");
        await Sites.PassAsync(12_000);
        Assert.Equal("test/tea=1", Third.State);
        Third.Refuses = static _ => 0;
        await AllAgreeAsync();

        await Sites.WithTimeAsync(Sites["Site3"].AskAsync(_service, "PATCH", Tea, Json + "X-Tenant: prod\r\n", """{"price":3}"""));
        await AllAgreeAsync();
        Assert.Equal("prod/tea=3", Third.State);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task An_adopted_resource_stays_in_the_tenant_of_its_adoption(string by)
    {
        _shops["Site1"].Items["prod/tea"] = Parse("{'name':'tea','price':1}");
        (_shops["Site1"].Items["default/tea"], Third.Items["default/tea"]) = (Parse("{'price':7}"), Parse("{'price':8}"));
        await SendAsync("PATCH", Tea, All(by) + "X-Tenant: prod\r\n", """{"price":2}""");
        await SendAsync("PATCH", Tea, "X-Tenant: prod\r\n", """{"price":3}""");
        await SendAsync("DELETE", Tea, "");
        await Sites.PassAsync(5_000);
        Assert.Equal("default/tea=8 prod/tea=3", Third.State);
    }

    [Theory]
    [InlineData("&", "PUT")]
    [InlineData("&&", "PATCH")]
    [InlineData("&~", "PUT")]
    public async Task A_tenant_in_the_body_of_an_update_keeps_it_at_its_site(string by, string method)
    {
        await PlayAsync("PUT", by);
        await Sites.PassAsync(1_000);
        (_shops["Site1"].Items["prod/tea"], Third.Items["prod/tea"]) = (Parse("{'price':7}"), Parse("{'price':8}"));
        var response = await SendAsync(method, Tea, "", """{"namespace":"prod","price":2}""");
        await Sites.PassAsync(5_000);
        Assert.Equal("default/tea=1 prod/tea=8", Third.State);
        Assert.Contains("executed at Site1 alone", response.Head, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_file_may_state_an_old_time_of_creation(string by)
    {
        _service = "plain";
        await SendAsync("PUT", Tea, All(by), """{"price":1,"created_at":"1999-01-01T00:00:00Z"}""");
        await SendAsync("PUT", Tea, "", """{"price":2,"created_at":"1998-01-01T00:00:00Z"}""");
        await SendAsync("PATCH", Tea, "", """{"price":3}""");
        await AllAgreeAsync();
        Assert.Equal("default/tea=3", Third.State);
    }

    [Theory]
    [InlineData("")]
    [InlineData("X-Tenant: prod\r\n")]
    public async Task A_batch_in_another_tenant_is_not_warned_of_the_replica(string tenant)
    {
        _service = "plain";
        await SendAsync("PUT", Tea, All("&") + tenant, """{"name":"tea","price":1}""");
        await Sites.PassAsync(2_000);
        _shops["Site1"].Items["test/tea"] = Parse("{'name':'tea','price':7}");

        var response = await SendAsync("PATCH", "/v1/items", "X-Tenant: test\r\n", """{"name":"tea","price":8}""");
        Assert.DoesNotContain($"the replicant {Tea}", response.Head, StringComparison.Ordinal);
        response = await SendAsync("PATCH", "/v1/items", tenant, """{"name":"tea","price":9}""");
        Assert.Matches($"the replicant {Tea} .*price", response.Warnings);
    }

    [Theory]
    [InlineData("?namespace=default", "")]
    [InlineData("", "X-Tenant: default\r\n")]
    public async Task Another_clients_change_between_two_reads_does_not_pass_for_another_tenant(string query, string header)
    {
        await SendAsync("PUT", Tea, All("&"), """{"name":"tea","price":1}""");
        var (shop, reads, changesAt) = (_shops["Site1"], 0, 0);
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) && ++reads == changesAt)
                shop.Items["default/tea"]["stock"] = reads;
            return shop.AnswerAsync(asked);
        };

        while (++changesAt <= 8)
        {
            reads = 0;
            var response = await SendAsync("PATCH", Tea + query, header, $$"""{"price":{{10 + changesAt}}}""");
            Assert.DoesNotContain("tenant", response.Head, StringComparison.Ordinal);
            await Sites.PassAsync(2_000);
            Assert.Equal($"default/tea={10 + changesAt}", Third.State);
        }
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task One_change_puts_the_tenant_of_an_earlier_releases_replicant_on_record_at_all_sites(string by)
    {
        const string Prod = "X-Tenant: prod\r\n";
        await SendAsync("PUT", Tea, All(by) + Prod, """{"name":"tea","price":1}""");
        await Sites.PassAsync(2_000);
        var key = new ReplicantKey("shop", "/v1/items", "tea");
        var tenants = Names.Select(site => Sites[site].Replication!.Index.Store.Tenants).ToList();
        tenants.ForEach(ofSite => ofSite.Note(key, default, []));

        await SendAsync("PATCH", Tea, Prod, """{"price":2}""");
        await Sites.PassAsync(2_000);
        Assert.All(tenants, ofSite => Assert.Equal("x-tenant: prod\r\n"u8.ToArray(), ofSite.Of(key)));
        Assert.Equal(("", "prod/tea=2"), (await CheckAsync(), Third.State));
    }

    [Fact]
    public async Task The_deletion_of_another_tenants_equal_resource_spares_the_other_sites_own()
    {
        await SendAsync("PUT", Tea, All("&"), """{"name":"tea","price":1}""");
        await Sites.PassAsync(2_000);
        _shops["Site1"].Items["test/tea"] = Parse("{'name':'tea','price':1}");
        Third.Items["test/tea"] = Parse("{'name':'tea','price':5}");

        await SendAsync("DELETE", Tea, "X-Tenant: test\r\n");
        await SendAsync("PATCH", Tea, "", """{"price":2}""");
        await Sites.PassAsync(2_000);
        Assert.Equal(("default/tea=2", "default/tea=2 test/tea=5"), (_shops["Site1"].State, Third.State));
    }

    [Fact]
    public async Task A_write_with_a_tenant_is_warned_if_no_read_shows_what_it_has_changed()
    {
        await SendAsync("PUT", Tea, All("&"), """{"name":"tea","price":1}""");
        await Sites.PassAsync(2_000);
        var shop = _shops["Site1"];
        shop.Refuses = method => method == "GET" && shop.Executed.Contains("PATCH") ? 503 : 0;

        var response = await SendAsync("PATCH", Tea, "X-Tenant: default\r\n", """{"price":2}""");
        await Sites.PassAsync(2_000);
        Assert.Contains("no read shows whether x-tenant", response.Head, StringComparison.Ordinal);
        Assert.Equal("default/tea=2", Third.State);
    }

    private static string All(string by) => $"Scope: {string.Join($" {by} ", Names)}\r\n";

    private List<OperationView> FailedAt(string site) =>
    [
        .. Sites[site].Replication!.Protocol.Groups.SelectMany(static group => group.Diverged()),
        .. Sites[site].Replication!.Merging.Groups.SelectMany(static group => group.Open(static one => one.IsDiverged)),
    ];

    private async Task PlayAsync(string history, string by)
    {
        foreach (var step in history.Split(' '))
        {
            if (step == "off")
            {
                await SendAsync("POST", "/v1/items", All(by), """{"name":"first","stock":3}""");
                await SendAsync("DELETE", "/v1/items/first", "");
                await Sites.PassAsync(2_000);
                await CrashAsync("Site3");
                await Sites.PassAsync(5_000);
                continue;
            }

            var body = step == "DELETE" ? "" : $$"""{"name":"tea","price":{{++_price}},"stock":6}""";
            await SendAsync(step, step == "POST" ? "/v1/items" : Tea, All(by), body);
        }
    }

    private async Task<Asked> SendAsync(string method, string target, string headers, string body = "")
    {
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(_service, method, target, Json + headers, body));
        Assert.True(response.FirstLine[9] == '2', $"{method} {target}: {response.FirstLine} {response.Body}");
        return response;
    }

    private async Task AllAgreeAsync()
    {
        await Sites.PassAsync(20_000);
        Assert.All(Names, site => Assert.Equal(_shops["Site1"].State, _shops[site].State));
        Assert.All(Names, site => Assert.Empty(FailedAt(site).Select(static one => one.ResultAt("Site3")?.Excerpt)));
    }
}

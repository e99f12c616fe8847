namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A shop lacks a resource that has the values of several users. Unless a test says otherwise, the shops refuse dev.</summary>
public sealed class NewReplicaTests : StaffedChain
{
    private const string NotMade = $"failed {Tea}: no replica is made with what dev has written (price): ";

    [Theory]
    [InlineData("{'price':0}", true)]
    [InlineData("{'price':0}", false)]
    [InlineData("{'price':null}", true)]
    public async Task A_new_shop_makes_no_replica_until_it_accepts_each_user(string patch, bool hasStandIn)
    {
        await OpenAsync();
        if (!hasStandIn) KnowAt(OtherShop, Admin);
        await AsAsync(Dev, "PATCH", patch);
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}");
        var reason = hasStandIn ? "the service responded with 403" : "CHEOPS_USERS";
        Assert.StartsWith(NotMade + reason, await OpenOtherAsync(), StringComparison.Ordinal);
        await RepairAsync(OtherShop);
        Assert.Empty(At(OtherShop).Things);

        // The user may patch, and not create.
        Refusal = static write => write is { User: Dev, Method: "POST" } ? 403 : null;
        KnowAt(OtherShop, Admin, Dev);
        await RolledOutAsync();
        Assert.Equal(TeaAt(Office, "price", "shelf"), TeaAt(OtherShop, "price", "shelf"));
    }

    [Fact]
    public async Task A_list_that_loses_its_keys_keeps_the_users_of_its_elements()
    {
        await OpenAsync(item: "{'name':'tea','tags':[{'name':'a'}]}");
        await AsAsync(Dev, "PATCH", "[{'op':'add','path':'/tags/-','value':{'name':'b'}}]", type: Steps);
        await AsAsync(Admin, "PATCH", "[{'op':'add','path':'/tags/-','value':{'name':'a'}}]", type: Steps);
        Assert.Contains("no replica is made with what dev has written (tags)", await OpenOtherAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(404)]
    [InlineData(422)]
    [InlineData(500)]
    public async Task Users_are_tried_also_where_the_service_chooses_ids(int statusOfUnknownId)
    {
        await OpenAsync();
        At(Shop).MissingStatus = statusOfUnknownId;
        var path = $"/v1/orders/{IdIn(await AsAsync(Admin, "POST", "{'price':5,'shelf':'a'}", "/v1/orders"))}";
        await AsAsync(Dev, "PATCH", "{'price':0}", path);
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}", path);
        Assert.Contains("no replica is made with what dev has written (price)", await SettledAsync(), StringComparison.Ordinal);
        Assert.Equal([Tea], At(Shop).Things.Keys);
    }

    [Fact]
    public async Task A_read_that_fails_for_a_moment_lets_no_user_pass_untried()
    {
        await OpenAsync();
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}");

        // The first read looks for a resource to adopt.
        var reads = 0;
        At(OtherShop).BeforeEffect = request =>
        {
            At(OtherShop).MissingStatus = request == $"GET {Tea}" && ++reads == 2 ? 500 : 404;
            return Task.CompletedTask;
        };
        Assert.StartsWith(NotMade + "the service responded with 403", await OpenOtherAsync(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(500, true)]
    [InlineData(500, false)]
    [InlineData(400, false)]
    [InlineData(409, false)]
    [InlineData(422, false)]
    public async Task A_trial_that_fails_once_lets_no_user_pass(int status, bool hasDryRuns)
    {
        await OpenAsync(hasDryRuns);
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await SettledAsync();
        var trials = 0;
        LooksUpFirst = hasDryRuns;
        Refusal = write => write.User != Dev || (int?)write.After["price"] != 0 ? null
            : write.Before is null && trials++ == 0 ? status : 403;
        Assert.StartsWith(NotMade + "the service responded with 403", await OpenOtherAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_last_writer_who_may_not_even_read_is_tried_too()
    {
        await OpenAsync();
        At(Shop).Tokens!.Remove(Dev);
        var path = $"/v1/orders/{IdIn(await AsAsync(Admin, "POST", "{'price':5,'shelf':'a'}", "/v1/orders"))}";
        await AsAsync(Dev, "PATCH", "{'price':0}", path);
        Assert.Contains("no replica is made with what dev has written (price)", await SettledAsync(), StringComparison.Ordinal);
        Assert.Equal([Tea], At(Shop).Things.Keys);
    }

    [Fact]
    public async Task A_value_that_only_another_user_may_set_follows_the_makers_create()
    {
        Refusal = static write => write.User == Dev && write.Changes("price") ? 403 : null;
        await OpenAsync(item: "{'name':'tea','shelf':'a'}", maker: Dev);
        await AsAsync(Admin, "PATCH", "{'price':7}");
        await OpenOtherAsync();
        await UntilFleetAsync(OtherShop, "the shop is ready", static fleet => fleet.Here?.State == "ready");
        Assert.Equal("7 'a'", TeaAt(OtherShop, "price", "shelf"));
        Assert.Contains($"{OtherShop} admin price", Changed);
    }

    [Fact]
    public async Task A_creator_who_has_no_value_left_is_not_asked_for_although_the_service_has_filled_in_a_field()
    {
        await OpenAsync();
        At(Office).DefaultPrice = 3;
        await AsAsync(Dev, "POST", "{'name':'mate','shelf':'a','size':1}", "/v1/items");
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}", "/v1/items/mate");
        Assert.StartsWith("failed /v1/items/mate: as dev", await SettledAsync(), StringComparison.Ordinal);
        await AsAsync(Admin, "PATCH", "{'size':2}", "/v1/items/mate");
        Assert.Equal("ready", await SettledAsync());
        Assert.Equal("3", At(Shop)["/v1/items/mate", "price"]);
    }

    [Theory]
    [InlineData(403, true)]
    [InlineData(422, true)]
    [InlineData(403, false)]
    public async Task Only_a_dry_run_shows_a_rule_on_values_behind_a_404(int status, bool hasDryRuns)
    {
        await OpenAsync(hasDryRuns);
        (LooksUpFirst, Refusal) = (true, write => write.User == Dev && (int?)write.After["price"] == 0 ? status : null);
        await AsAsync(Dev, "PATCH", "{'price':0}");
        Assert.StartsWith(hasDryRuns ? NotMade : "ready", await OpenOtherAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_dry_run_shows_a_rule_on_values_for_a_user_who_may_not_create()
    {
        await OpenAsync(hasDryRuns: true);
        LooksUpFirst = true;
        Refusal = static write => write.User == Dev && (write.Method == "POST" || (int?)write.After["price"] == 0) ? 403 : null;
        await AsAsync(Dev, "PATCH", "{'price':0}");
        Assert.Equal("ready", await OpenOtherAsync());
    }

    [Fact]
    public async Task With_dry_runs_a_user_who_may_only_put_is_accepted()
    {
        await OpenAsync(hasDryRuns: true);
        Refusal = static write => write is { User: Dev, Method: not "PUT" } ? 403 : null;
        await AsAsync(Dev, "PATCH", "{'price':0}");
        Assert.Equal("ready", await OpenOtherAsync());
    }

    [Fact]
    public async Task A_service_without_patches_is_asked_whether_it_knows_the_user()
    {
        await OpenAsync();
        Refusal = static write => write.Method == "PATCH" ? 405 : null;
        At(OtherShop).Tokens!.Remove(Dev);
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}");
        Assert.StartsWith(NotMade + "the service responded with 401", await OpenOtherAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_service_that_rejects_the_method_first_shows_no_refusal()
    {
        await OpenAsync();
        Refusal = static write => write.Method == "PATCH" ? 405 : write.User == Dev ? 403 : null;
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}");
        Assert.Equal("ready", await OpenOtherAsync());
    }

    [Fact]
    public async Task A_lost_replica_is_not_made_with_a_value_that_the_shop_has_refused_until_a_person_asks()
    {
        await OpenAsync();
        (LooksUpFirst, Sites[Shop].Drift) = (true, Agent.Settings.DriftMode.Repair);
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await SettledAsync();
        At(Shop).Things.Clear();
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}");
        Assert.StartsWith(NotMade + "shop-1 has refused that", await SettledAsync(), StringComparison.Ordinal);
        await Sites.PassAsync(60_000);
        Assert.Empty(At(Shop).Things);

        await RepairAsync();
        Assert.Equal("0", TeaAt(Shop, "price"));
    }

    private async Task<string> OpenOtherAsync()
    {
        await SettledAsync();
        MakeShops(Shop, OtherShop);
        return await SettledAsync(OtherShop);
    }
}

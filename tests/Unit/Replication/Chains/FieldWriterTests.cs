using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Fleets;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A shop has the resource, and writes each field as its user. Unless a test says otherwise, the shops refuse dev.</summary>
public sealed class FieldWriterTests : StaffedChain
{
    private const string Form = "application/x-www-form-urlencoded";

    [Theory]
    [InlineData("PATCH", "{'price':77}", "application/json", "price")]
    [InlineData("PATCH", "{'price':null}", "application/json", "price")]
    [InlineData("PATCH", "{'rebate':77}", "application/json", "rebate")]
    [InlineData("PATCH", "{'until':'2031-01-01T00:00:00Z'}", "application/json", "until")]
    [InlineData("PATCH", "[{'op':'replace','path':'/price','value':77}]", Steps, "price")]
    [InlineData("PATCH", "price=77", Form, "price")]
    [InlineData("PUT", "{'name':'tea','price':77,'shelf':'a'}", "application/json", "price")]
    public async Task A_refused_value_stays_away_while_another_users_field_arrives(string method, string body, string type, string field)
    {
        await OpenAsync();
        var before = TeaAt(Shop, field);
        await AsAsync(Dev, method, body, type: type);
        Assert.StartsWith($"failed {Tea}: as dev, the replica differs in {field}", await SettledAsync(), StringComparison.Ordinal);

        await AsAsync(Admin, "PATCH", "{'shelf':'b'}");
        var told = await SettledAsync();
        Assert.StartsWith($"failed {Tea}: as dev, the replica differs in {field}", told, StringComparison.Ordinal);
        Assert.DoesNotMatch("77|2031", told);
        await RepairAsync();
        Assert.Equal($"{before} 'b'", TeaAt(Shop, field, "shelf"));

        Refusal = static _ => null;
        await RolledOutAsync();
        Assert.Equal([$"{Shop} admin shelf", $"{Shop} dev {field}"], Changed);
    }

    [Theory]
    [InlineData("{'price':0}", "PATCH", "{'price':0}", "application/json")]
    [InlineData("{'price':0}", "PATCH", "[{'op':'replace','path':'/price','value':0}]", Steps)]
    [InlineData("{'price':0}", "PATCH", "price=0", Form)]
    [InlineData("{'price':0}", "PUT", "{'name':'tea','price':0,'shelf':'a'}", "application/json")]
    [InlineData("{'price':null}", "PATCH", "{'price':null}", "application/json")]
    [InlineData("{'price':null}", "PUT", "{'name':'tea','shelf':'a'}", "application/json")]
    public async Task A_value_is_the_last_users_who_has_named_it_even_unchanged(string refused, string method, string body, string type)
    {
        await OpenAsync();
        await AsAsync(Dev, "PATCH", refused);
        Assert.StartsWith("failed", await SettledAsync(), StringComparison.Ordinal);
        await AsAsync(Admin, method, body, type: type);
        Assert.Equal("ready", await SettledAsync());
        Assert.Equal([$"{Shop} admin price"], Changed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_value_stays_its_users_when_another_renames_its_element(bool hasDryRuns)
    {
        await OpenAsync(hasDryRuns, "{'name':'tea','sizes':[{'name':'small','price':5}]}");
        await AsAsync(Dev, "PATCH", "[{'op':'replace','path':'/sizes/0/price','value':77}]", type: Steps);
        await AsAsync(Admin, "PATCH", "[{'op':'replace','path':'/sizes/0/name','value':'tiny'}]", type: Steps);
        Assert.StartsWith("failed", await SettledAsync(), StringComparison.Ordinal);
        Assert.DoesNotContain("77", TeaAt(Shop, "sizes"), StringComparison.Ordinal);

        Refusal = static _ => null;
        await RolledOutAsync();
        Assert.Equal("[{'name':'tiny','price':77}]", TeaAt(Shop, "sizes"));
    }

    [Fact]
    public async Task A_client_is_warned_when_its_write_takes_along_what_a_write_by_filter_has_changed()
    {
        await OpenAsync();
        var serve = Sites[Office].Services["shop"];
        Sites[Office].Services["shop"] = asked =>
        {
            if (!asked.FirstLine.Contains("/reprice", StringComparison.Ordinal)) return serve(asked);
            At(Office).Things[Tea]["price"] = 77;
            return Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(200, "{}"));
        };
        await ExpectAsync(200, Office, "POST", "/reprice", null, "{'by':77}");
        Assert.Contains("a change of price as this request's", await AsAsync(Admin, "PATCH", "{'shelf':'b'}"), StringComparison.Ordinal);
        Assert.DoesNotContain("a change of", await AsAsync(Admin, "PATCH", "{'shelf':'c'}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_in_doubt_that_no_read_shows_names_nothing()
    {
        await OpenAsync();
        await AsAsync(Dev, "PATCH", "{'price':0}");
        DropsWrites = true;
        await AsAsync(Admin, "PATCH", "{'price':0}", status: 504);
        Assert.StartsWith("failed", await SettledAsync(), StringComparison.Ordinal);
        await Sites.PassAsync(60_000);
        Assert.Empty(Changed);
    }

    [Fact]
    public async Task A_shop_that_has_missed_editions_and_lacks_a_stand_in_takes_the_other_users_fields()
    {
        await OpenAsync();
        KnowAt(Shop, Admin, "ops");
        CutShop(true);
        foreach (var (user, patch) in new[] { ("ops", "{'size':1}"), (Admin, "{'shelf':null}"), (Dev, "{'price':0}") })
        {
            await AsAsync(user, "PATCH", patch);
            await Sites.PassAsync(3_000);
        }

        CutShop(false);
        Assert.Matches("as dev, the replica differs in price: CHEOPS_USERS at shop-1 has no line", await SettledAsync());
        Assert.Equal([$"{Shop} admin shelf", $"{Shop} ops size"], Changed);
    }

    [Fact]
    public async Task A_user_whom_the_service_does_not_know_keeps_no_other_field_away()
    {
        await OpenAsync();
        Refusal = static _ => null;
        At(Shop).Tokens!.Remove(Dev);
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}");
        await AsAsync(Dev, "PATCH", "{'price':0}");
        Assert.StartsWith($"failed {Tea}: as dev", await SettledAsync(), StringComparison.Ordinal);
        Assert.Equal("5 'b'", TeaAt(Shop, "price", "shelf"));
    }

    [Fact]
    public async Task Drift_is_mended_as_the_user_of_the_field()
    {
        await OpenAsync();
        Refusal = static _ => null;
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await AsAsync("ops", "PATCH", "{'size':1}");
        await SettledAsync();
        Changed.Clear();
        Sites[Shop].Drift = Agent.Settings.DriftMode.Repair;
        (At(Shop).Things[Tea]["price"], At(Shop).Things[Tea]["shelf"]) = (9, "z");
        await Sites.WithTimeAsync(Sites[Shop].Replication!.Fleets.Commands.CheckHereAsync(""));
        await UntilAsync("the drift is mended", () => TeaAt(Shop, "price", "shelf") == "0 'a'");
        Assert.Equal([$"{Shop} admin shelf", $"{Shop} dev price"], Changed);
    }

    [Fact]
    public async Task The_elements_of_a_list_with_keys_have_their_own_users()
    {
        await OpenAsync(item: "{'name':'tea','sizes':[{'name':'s','grams':1}]}");
        await AsAsync(Dev, "PATCH", "[{'op':'add','path':'/sizes/-','value':{'name':'m','grams':2}}]", type: Steps);
        await AsAsync(Admin, "PATCH", "[{'op':'add','path':'/sizes/0','value':{'name':'l','grams':3}}]", type: Steps);
        Assert.StartsWith($"failed {Tea}: as dev", await SettledAsync(), StringComparison.Ordinal);
        Assert.Equal("[{'name':'l','grams':3},{'name':'s','grams':1}]", TeaAt(Shop, "sizes"));

        Refusal = static _ => null;
        await RolledOutAsync();
        Assert.Equal(TeaAt(Office, "sizes"), TeaAt(Shop, "sizes"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_list_that_two_users_have_patched_needs_both(bool hasDryRuns)
    {
        await OpenAsync(hasDryRuns, "{'name':'tea','tags':['a']}");
        await AsAsync(Dev, "PATCH", "[{'op':'add','path':'/tags/-','value':'b'}]", type: Steps);
        await AsAsync("ops", "PATCH", "[{'op':'add','path':'/tags/-','value':'c'}]", type: Steps);
        Assert.StartsWith($"failed {Tea}: as dev, the replica differs in tags", await SettledAsync(), StringComparison.Ordinal);
        Assert.Empty(Changed);

        Refusal = static _ => null;
        await RolledOutAsync();
        Assert.Equal(TeaAt(Office, "tags"), TeaAt(Shop, "tags"));
    }

    [Fact]
    public async Task A_value_that_is_valid_only_after_another_users_is_written_after_it()
    {
        await OpenAsync(item: "{'name':'tea','min':1,'max':2}");
        Refusal = static write => (int?)write.After["min"] > (int?)write.After["max"] ? 422 : null;
        await AsAsync(Dev, "PATCH", "{'max':9}");
        await AsAsync(Admin, "PATCH", "{'min':8}");
        Assert.Equal("ready", await SettledAsync());
        Assert.Equal([$"{Shop} dev max", $"{Shop} admin min"], Changed);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task Values_that_are_valid_only_together_need_a_dry_run_or_a_person_and_both_users(bool hasDryRuns, bool refusesDev)
    {
        await OpenAsync(hasDryRuns, "{'name':'tea','net':1,'gross':1}");
        Refusal = write => refusesDev && write.User == Dev ? 403 : (int?)write.After["net"] != (int?)write.After["gross"] ? 422 : null;
        await AsAsync(Dev, "PATCH", "{'net':2}");
        await AsAsync("ops", "PATCH", "{'gross':2}");
        Assert.Matches(hasDryRuns && !refusesDev ? "^ready" : "^failed.* ops and dev .* only together", await SettledAsync());
        await RepairAsync();
        Assert.Equal(refusesDev ? "1 1" : "2 2", TeaAt(Shop, "net", "gross"));
    }

    [Fact]
    public async Task A_removal_that_is_too_old_to_be_listed_stays_its_users()
    {
        await OpenAsync();
        await AsAsync(Dev, "PATCH", "{'price':null}");
        foreach (var value in new int?[] { 1, null })
        {
            var many = Enumerable.Range(0, Attribution.RemovalsMax).Select(at => KeyValuePair.Create($"f{at}", (JsonNode?)value));
            await AsAsync(Admin, "PATCH", new JsonObject(many).ToJsonString());
        }

        Assert.StartsWith($"failed {Tea}: as dev", await SettledAsync(), StringComparison.Ordinal);
        Assert.Equal("5", TeaAt(Shop, "price"));
    }

    [Fact]
    public async Task A_user_beyond_the_bound_is_refused_until_one_has_written_the_whole_resource()
    {
        await OpenAsync();
        for (var number = 1; number < Writers.UsersMax; number++) await AsAsync($"user{number}", "PATCH", $"{{'f{number}':1}}");
        Assert.Contains("has values of 32 users", await AsAsync("ops", "PATCH", "{'price':0}", status: 422), StringComparison.Ordinal);
        Assert.Equal("5", TeaAt(Office, "price"));

        await AsAsync("user0", "PUT", At(Office).Things[Tea].ToJsonString());
        await AsAsync("ops", "PATCH", "{'price':0}");
        Assert.Equal("ready", await SettledAsync());
    }

    // The other shop is an admin site too, and takes the fleet while its service has a price that the edition has replaced.
    [Fact]
    public async Task After_a_take_a_value_of_an_earlier_edition_keeps_its_user()
    {
        SecondAdmin = OtherShop;
        await OpenAsync();
        MakeShops(Shop, OtherShop);
        var refusesOps = false;
        Refusal = write => (write.User == Dev && write.Before != At(OtherShop).Things.GetValueOrDefault(Tea))
            || (refusesOps && write.User == "ops" && write.Before == At(OtherShop).Things[Tea]) ? 403 : null;
        await SettledAsync(OtherShop);
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await SettledAsync(OtherShop);
        refusesOps = true;
        await AsAsync("ops", "PATCH", "{'price':6}");
        await SettledAsync();
        await SettledAsync(OtherShop);

        await Sites.WithTimeAsync(Sites[OtherShop].Replication!.Fleets.Commands.TakeAsync("till"));
        await AsAsync(Admin, "PATCH", "{'shelf':'b'}", at: OtherShop);
        Assert.StartsWith($"failed {Tea}: as dev", await SettledAsync(author: OtherShop), StringComparison.Ordinal);
        Assert.Equal("6 'b'", TeaAt(Shop, "price", "shelf"));
    }

    [Fact]
    public async Task A_client_is_told_of_shops_that_cannot_keep_the_users_apart()
    {
        await OpenAsync();
        Assert.DoesNotContain("earlier version", await AsAsync("ops", "PATCH", "{'size':1}"), StringComparison.Ordinal);
        Sites.EntryVersion = 11;
        var told = await AsAsync(Dev, "PATCH", "{'price':0}");
        Assert.Contains("With an earlier version of Cheops, shop-1 will write them all as this", told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_impersonated_user_is_another_one_and_a_clients_address_makes_none()
    {
        await OpenAsync();
        var admin = new Actor(Office, Admin, [], "Impersonate-User: dev\r\nForwarded: for=a\r\n"u8.ToArray());
        Assert.False(admin.IsSameAs(admin with { Headers = "Forwarded: for=a\r\n"u8.ToArray() }));
        Assert.True(admin.IsSameAs(admin with { Headers = "Impersonate-User: dev\r\nForwarded: for=b\r\n"u8.ToArray() }));
    }

    [Fact]
    public async Task A_document_cannot_say_who_its_users_are()
    {
        await OpenAsync();
        await AsAsync(Dev, "PATCH", "{'price':0}");
        await SettledAsync();
        var fleet = Sites[Office].Replication!.Fleets.Site.Find("till")!;
        var content = FleetContent.Decode(fleet.Editions.Read(fleet.Author!.Draft.Find(Tea)!.Content))!;
        Assert.Equal([Admin, Dev], Writers.In(content)!.Users.Select(static user => user.Name));

        // So an earlier author passes on a document that has such a member.
        var earlier = content with { Repair = content.Repair with { Headers = default } };
        Assert.Equal([Dev], Writers.In(earlier)!.Users.Select(static user => user.Name));
    }
}

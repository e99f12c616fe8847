using Cheops.Agent.Mesh;
using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Rights;

/// <summary>What a stand-in of <c>CHEOPS_USERS</c> does for its user's replicated changes, and what it does not.</summary>
public sealed class StandInTests : TokenSites
{
    private const string ReadOnly = "Authorization: Bearer Site1.alice.ro\r\n";

    [Theory]
    [InlineData("&", 0)]
    [InlineData("&", 80)]
    [InlineData("&&", 0)]
    [InlineData("&~", 0)]
    public async Task It_repeats_a_create_a_change_and_a_deletion_from_either_site(string replication, int roundTripMs)
    {
        Sites.RoundTrip = TimeSpan.FromMilliseconds(roundTripMs);
        Users("Site1", "Site2:bob");
        Users("Site2", "*:alice");
        Has(await CreateAsync($"Site1 {replication} Site2"), 201);
        await ArrivesAsync("Site2", 1);
        Has(await SendAsync("", $"PATCH {Tea}", "{'price':2}", "Authorization: Bearer Site2.bob\r\n", "Site2"), 200);
        await ArrivesAsync("Site1", 2);
        Has(await SendAsync("", $"GET {Tea}"), 200, "\"price\":2");
        Has(await SendAsync("", $"DELETE {Tea}"), 200);
        await ArrivesAsync("Site2", null);
        Assert.Equal(["Site2.alice", "Site2.bob"], TokensAt("Site2").Where(static token => token != ""));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_token_that_its_own_site_refuses_has_it_send_nothing(string replication)
    {
        Users("Site2", "Site1:alice");
        Has(await CreateAsync($"Site1 {replication} Site2", ReadOnly), 403, "not for you");
        await Sites.PassAsync(3_000);
        Assert.Empty(Got("Site2"));

        Has(await CreateAsync($"Site1 {replication} Site2"), 201);
        await ArrivesAsync("Site2", 1);
        Has(await SendAsync("", $"PATCH {Tea}", "{'price':2}", ReadOnly), 403, "not for you");
        Has(await SendAsync("", $"DELETE {Tea}", "", ReadOnly), 403, "not for you");
        await Sites.PassAsync(3_000);
        Assert.Equal(1, PriceAt("Site2"));
    }

    [Fact]
    public async Task The_operation_has_no_seal_for_the_site_and_one_for_a_site_without_the_setting()
    {
        Users("Site2", "Site1:alice");
        Sites.Down.Add("Site3");
        Has(await CreateAsync("Site1 & Site2 & Site3"), 201);
        var group = Sites["Site1"].Replication!.Protocol.Groups.Single();
        var recorded = await Sites.WithTimeAsync(group.ReadRequestAsync(group.Open(static _ => true).Single().Id));
        Assert.Equal(["Site1", "Site3"], recorded!.Credentials.Select(static one => one.Site));
    }

    [Theory]
    [InlineData("Site1:bob")]
    [InlineData("Site3:alice")]
    [InlineData("Site1:Alice")]
    public async Task A_user_without_a_line_is_refused_a_create(string line)
    {
        Users("Site2", line + " all");
        Has(await CreateAsync(), 403, $"CHEOPS_USERS at Site2 {Wording.NoLineFor} Site1:alice");
        Assert.Null(PriceAt("Site1"));
        Assert.Empty(Got("Site2"));
    }

    [Theory]
    [InlineData("&", "Site1:bob Authorization: Bearer Site2.bob", $"{Wording.NoLineFor} Site1:alice")]
    [InlineData("&", "Site1:alice Authorization: Bearer expired", "credential for Site1:alice in CHEOPS_USERS at Site2 is refused")]
    [InlineData("&~", "Site1:bob Authorization: Bearer Site2.bob", "")]
    public async Task A_change_waits_until_the_file_is_mended(string replication, string file, string warning)
    {
        Users("Site2", "Site1:alice");
        await CreateAsync($"Site1 {replication} Site2");
        await ArrivesAsync("Site2", 1);
        SetFile("Site2", file);
        Has(await SendAsync("", $"PATCH {Tea}", "{'price':2}"), 200, "Site2=pending", warning);
        await Sites.PassAsync(5_000);
        Assert.Equal(1, PriceAt("Site2"));
        Assert.DoesNotContain("Site2.bob", TokensAt("Site2"));

        Users("Site2", "Site1:alice");
        await ArrivesAsync("Site2", 2);
    }

    [Fact]
    public async Task The_name_is_that_of_the_acting_user_and_only_the_tenant_goes_along()
    {
        SetFile("Site2", "Site1:bob Authorization: Bearer Site2.root");
        Has(await CreateAsync(Both, "Authorization: Bearer Site1.root\r\nSudo: bob\r\nX-Tenant: blue\r\n"), 201, "Site2=applied");
        Assert.All(Got("Site2"), static asked => Assert.Equal((null, "blue"), (asked.Field("Sudo"), asked.Field("X-Tenant"))));
        Has(await SendAsync("", $"PATCH {Tea}", "{'price':2}", Alice + "Sudo: bob\r\n"), 403);
        Assert.Equal((1, 1), (PriceAt("Site1"), PriceAt("Site2")));
    }

    [Theory]
    [InlineData("Authorization: Bearer Site1.mallory\r\n")]
    [InlineData("")]
    public async Task A_client_cannot_bring_a_name(string credential)
    {
        Users("Site2", "Site1:alice all");
        var forged = credential + "Cheops-Named: Site1;alice;change;0;\r\ncheops-named: Site1;alice;change;0;Site2\r\n";
        await CreateAsync(Both, forged);
        await CreateAsync("Site1 &~ Site2", forged);
        await SendAsync("Site2", $"GET {Things}", user: forged);
        await Sites.PassAsync(2_000);
        Assert.DoesNotContain("Site2.alice", TokensAt("Site2"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_site_that_was_away_gets_the_change_after_both_have_restarted(string replication)
    {
        Users("Site2", "Site1:alice");
        await CreateAsync($"Site1 {replication} Site2");
        await ArrivesAsync("Site2", 1);
        await Sites.PassAsync(2_000);
        await CrashAsync("Site2");
        Sites.Unheard.Add("Site2");
        await CrashAsync("Site1");
        await StartAsync("Site1");
        await Sites.PassAsync(10_000);
        Has(await SendAsync("", $"PATCH {Tea}", "{'price':2}"), 200);

        Revoked.Add("Site1.alice");
        Sites.Unheard.Clear();
        await StartAsync("Site2");
        await ArrivesAsync("Site2", 2);
        Assert.DoesNotContain("Site1.alice", TokensAt("Site2"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_that_was_never_heard_gets_no_credential_later(bool isSettingKnown)
    {
        Sites.Unheard.Add("Site2");
        Sites.Down.Add("Site2");
        Users("Site2", "Site1:alice");
        if (isSettingKnown) Users("Site1", "Site2:alice");
        Has(await CreateAsync("Site1 &~ Site2"), 201);
        Sites.Unheard.Clear();
        Sites.Down.Clear();
        await Sites.PassAsync(10_000);
        Assert.Equal(isSettingKnown ? 1 : null, PriceAt("Site2"));
        Assert.Equal(isSettingKnown ? ["Site2.alice"] : [], TokensAt("Site2"));
    }

    [Theory]
    [InlineData("&", "", 1)]
    [InlineData("&&", "", 1)]
    [InlineData("&", " all", 2)]
    public async Task It_decides_in_the_place_of_a_silent_site_only_with_all(string replication, string all, int price)
    {
        Users("Site2", "Site1:alice" + all);
        await CreateAsync($"Site1 {replication} Site2");
        await ArrivesAsync("Site2", 1);
        var held = new TaskCompletionSource<string?>();
        Intercept = (site, asked) => site == "Site1" && IsPatch(asked) ? held.Task : null;
        var patch = Begin("", $"PATCH {Tea}", "{'price':2}", ReadOnly);
        await Sites.UntilAsync("Site1's service has it", () => Got("Site1").Any(IsPatch));
        await CrashAsync("Site1");

        var group = Sites["Site2"].Replication!.Protocol.Groups.Single();
        await Sites.UntilAsync(
            "Site2 has decided", () => group.History().Any(static one => one is { Method: "PATCH", Decision: not null }));
        Assert.Equal(price, PriceAt("Site2"));
        held.SetResult(null);
        await StartAsync("Site1");
        await Sites.WithTimeAsync(patch);

        static bool IsPatch(Collaboration.Asked asked) => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_write_that_enters_at_none_of_its_sites_needs_all(string replication)
    {
        var scope = $"Site2 {replication} Site3";
        Users("Site2", "Site1:alice");
        Users("Site3", "Site1:alice all");
        Has(await CreateAsync(scope, ReadOnly), 403, "lacks 'all'");
        Assert.Empty(Got("Site2").Concat(Got("Site3")));

        Users("Site2", "Site1:alice all");
        var response = await CreateAsync(scope);
        Has(response, 201);
        Assert.Null(response.Field("Set-Cookie"));
        await ArrivesAsync("Site3", 1);
        Has(await SendAsync(scope, $"GET {Tea}"), 200, "tea");

        // Site2 has accepted this as the stand-in, which says nothing of the token.
        Users("Site3", "Site1:alice", "Site2:alice all");
        Has(await SendAsync(scope, $"PATCH {Tea}", "{'price':2}", ReadOnly), 200);
        await Sites.PassAsync(5_000);
        Assert.Equal((2, 1), (PriceAt("Site2"), PriceAt("Site3")));
    }

    [Fact]
    public async Task A_named_write_is_not_passed_on_to_a_site_without_the_setting()
    {
        Users("Site2", "Site1:alice all");
        Has(await CreateAsync("Site2 & Site3"), 403, "Site3 has no CHEOPS_USERS");
        Assert.Equal((null, 0), (PriceAt("Site2"), Got("Site3").Length));
    }

    [Theory]
    [InlineData("", 403, null)]
    [InlineData(" all", 200, 2)]
    public async Task A_copy_of_what_exists_needs_all(string all, int status, int? price)
    {
        Users("Site2", "Site1:alice" + all);
        await CreateAsync("");
        Has(await SendAsync(Both, $"PATCH {Tea}", "{'price':2}"), status, price is null ? "lacks 'all'" : "Site1=applied");
        await Sites.PassAsync(2_000);
        Assert.Equal(price, PriceAt("Site2"));
    }

    [Fact]
    public async Task A_failover_says_that_the_service_which_names_the_user_has_failed()
    {
        Users("Site2", "Site1:alice all");
        Users("Site3", "Site1:alice all");
        Intercept = static (site, _) => site == "Site1" ? Task.FromResult<string?>(null) : null;
        Has(await SendAsync("Site2 ; Site3", $"GET {Tea}"), 503, "Site2: shop at Site1 must name the user", "Site3: shop at Site1 must");
    }

    [Fact]
    public async Task A_copy_for_a_site_that_was_away_needs_all_too()
    {
        Users("Site2", "Site1:alice");
        await CreateAsync("");
        Sites.Down.Add("Site2");
        Has(await SendAsync("Site1 &~ Site2", $"PATCH {Tea}", "{'price':2}"), 200);
        Sites.Down.Clear();
        await Sites.PassAsync(10_000);
        Assert.Empty(Got("Site2"));

        Users("Site2", "Site1:alice all");
        await ArrivesAsync("Site2", 2);
    }

    [Fact]
    public async Task Among_the_credentials_it_repeats_only_what_the_profile_describes()
    {
        Users("Site2", "Site1:alice all");
        Has(await SendAsync(Both, "POST /v1/tokens", "{'name':'mine'}"), 403, "never used for credentials");
        Assert.Empty(Shops["Site1"]);
        Has(await SendAsync(Both, "POST /v1/secrets", "{'name':'pin','price':7}"), 201, "Site2=applied");
        Assert.Equal(7, PriceAt("Site2", "/v1/secrets/pin"));
    }

    [Fact]
    public async Task A_create_whose_name_is_in_use_there_fails_there_and_overwrites_nothing()
    {
        Users("Site2", "Site1:alice");
        await SendAsync("", $"POST {Things}", "{'name':'tea','price':9}", "Authorization: Bearer Site2.bob\r\n", "Site2");
        Has(await CreateAsync(), 201, "Site2=failed", "refused there");
        Assert.Equal(9, PriceAt("Site2"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task The_deletion_of_a_container_takes_along_what_the_other_site_has_made_in_it(string replication)
    {
        var (scope, note) = ($"Site1 {replication} Site2", "/v1/boxes/a/slips/one");
        Users("Site1", "Site2:bob");
        Users("Site2", "Site1:alice");
        Has(await SendAsync(scope, "POST /v1/boxes", "{'name':'a','price':1}"), 201);
        await ArrivesAsync("Site2", 1, "/v1/boxes/a");
        if (replication == "&~") Sites.Hears = static (one, other) => one == other;
        const string bob = "Authorization: Bearer Site2.bob\r\n";
        Has(await SendAsync(scope, "POST /v1/boxes/a/slips", "{'name':'one','price':2}", bob, "Site2"), 201);
        Has(await SendAsync("", "DELETE /v1/boxes/a"), 200);
        Sites.Hears = static (_, _) => true;
        await ArrivesAsync("Site2", null, note);
        await Sites.UntilAsync("no site has a replicant or an open change", () => IsEmpty("Site1") && IsEmpty("Site2"));

        bool IsEmpty(string site) => Shops[site].Count == 0 && Sites[site].Replication is { } at && at.Status.Records("", 10).Items.IsEmpty
            && at.Merging.Groups.All(static group => group.OpenCount == 0);
    }

    [Fact]
    public async Task A_site_that_may_only_read_gets_no_change_repeated()
    {
        Users("Site2", "Site1:alice all");
        Sites["Site2"].Policy = Sites["Site2"].Policy with { Rules = Grant.All.Levels.Add("Site1", "read").Add("Site3", "write") };
        Sites.HearsGrants = false;
        Has(await SendAsync("Site2", $"GET {Things}"), 200);
        Has(await SendAsync("Site2", $"POST {Things}", "{'name':'tea'}"), 403, "CHEOPS_ALLOW");
        await CreateAsync();
        await Sites.PassAsync(5_000);
        Assert.Empty(Shops["Site2"]);
    }

    [Fact]
    public async Task Changes_of_a_partition_are_merged_each_as_its_own_user()
    {
        Users("Site1", "Site2:alice");
        Users("Site2", "Site1:alice", "Site1:bob");
        await CreateAsync("Site1 &~ Site2");
        await ArrivesAsync("Site2", 1);
        Sites.Hears = static (one, other) => one == other;
        await SendAsync("", $"PATCH {Tea}", "{'price':2}", "Authorization: Bearer Site1.bob\r\n");
        await SendAsync("", $"PATCH {Tea}", "{'stock':5}", "Authorization: Bearer Site2.alice\r\n", "Site2");
        Sites["Site2"].Log.Clear();
        Sites.Hears = static (_, _) => true;
        await ArrivesAsync("Site2", 2);
        await Sites.UntilAsync("Site1 has the stock", () => Shops["Site1"][Tea].ContainsKey("stock"));
        var writes = Got("Site2").Where(static asked => !asked.FirstLine.StartsWith("GET", StringComparison.Ordinal));
        Assert.Equal(["Bearer Site2.bob"], writes.Select(static asked => asked.Field("Authorization")).Distinct());
        Assert.Equal(200, PairOfSites.StatusOf(await SendAsync("", $"GET {Tea}")));
    }
}

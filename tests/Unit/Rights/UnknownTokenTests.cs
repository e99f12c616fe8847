namespace Cheops.Tests.Unit.Rights;

/// <summary>Without <c>CHEOPS_USERS</c>, a user whose token holds at one site is told so.</summary>
public sealed class UnknownTokenTests : TokenSites
{
    [Theory]
    [InlineData("&", 401, 0)]
    [InlineData("&", 401, 80)]
    [InlineData("&&", 401, 0)]
    [InlineData("&", 403, 0)]
    public async Task A_create_is_refused_with_the_site_and_the_setting(string replication, int unknown, int roundTripMs)
    {
        (Unknown, Sites.RoundTrip) = (unknown, TimeSpan.FromMilliseconds(roundTripMs));
        Has(await CreateAsync($"Site1 {replication} Site2"), 403, "user-not-taken", "Site2", "CHEOPS_USERS");
        Assert.Null(PriceAt("Site1"));
        Assert.DoesNotContain(Got("Site1"), asked => asked.FirstLine.Contains("/v1/me", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(401)]
    [InlineData(403)]
    public async Task A_token_that_no_site_takes_gets_the_services_own_refusal(int unknown)
    {
        Unknown = unknown;
        Has(await CreateAsync(Both, "Authorization: Bearer wrong\r\n"), unknown, "who are you?");
    }

    [Fact]
    public async Task A_credential_that_holds_for_the_write_alone_is_not_refused_for_the_preflights_read()
    {
        Intercept = static (_, asked) => Task.FromResult<string?>(
            Replication.PairOfSites.Answer(asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) ? 401 : 201, """{"name":"tea"}"""));
        Has(await CreateAsync(), 201, "Site2=applied");
    }

    [Theory]
    [InlineData("&", 401)]
    [InlineData("&&", 401)]
    [InlineData("&", 403)]
    public async Task Another_write_is_warned(string replication, int unknown)
    {
        await ShareAsync(replication);
        Unknown = unknown;
        var response = await SendAsync("", $"PATCH {Tea}", "{'price':2}");
        Has(response, 200, "Site2=pending", "at Site2: not applied there: Site2 does not accept", "CHEOPS_USERS");
        Assert.DoesNotContain("in progress", response.Head, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_write_that_waits_for_no_site_hears_of_the_one_before_it()
    {
        await ShareAsync("&~");
        Assert.Null((await SendAsync("", $"PATCH {Tea}", "{'price':2}")).Field("Warning"));
        await Sites.PassAsync(1_000);
        Has(await SendAsync("", $"PATCH {Tea}", "{'price':3}"), 200, "whose user Site2 has not accepted", "CHEOPS_USERS");
    }

    [Fact]
    public async Task A_user_who_only_lacks_a_right_is_not_taken_for_unknown()
    {
        await ShareAsync("&");
        Intercept = static (site, asked) => site != "Site2" ? null
            : Task.FromResult<string?>(
                Replication.PairOfSites.Answer(asked.FirstLine.Contains("/v1/me", StringComparison.Ordinal) ? 200 : 403, "{}"));
        Assert.DoesNotContain("CHEOPS_USERS", (await SendAsync("", $"PATCH {Tea}", "{'price':2}")).Head, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_request_for_another_site_and_a_list_name_the_setting()
    {
        Has(await SendAsync("Site2", $"POST {Things}", "{'name':'tea'}"), 401, "Site2 needs", "CHEOPS_USERS");
        Has(await SendAsync("Site1 + Site2", $"GET {Things}"), 200, "omits Site2", "CHEOPS_USERS");
        Assert.Null((await SendAsync("Site2", $"GET {Things}", user: "")).Field("Warning"));
    }

    // The setting is taken away again, so later writes bring their tokens.
    private async Task ShareAsync(string replication)
    {
        Users("Site2", "Site1:alice");
        Has(await CreateAsync($"Site1 {replication} Site2"), 201);
        await ArrivesAsync("Site2", 1);
        await Sites.PassAsync(1_000);
        Sites["Site2"].Policy = Agent.Mesh.SitePolicy.Open;
    }
}

using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Rights;

/// <summary>Requests for another site, and lists of several, as a stand-in whose line has <c>all</c>.</summary>
public sealed class SharedStandInTests : TokenSites
{
    [Fact]
    public async Task It_serves_sharing_and_lists_and_the_client_gets_no_session()
    {
        Users("Site2", "Site1:alice all");
        Users("Site3", "*:alice all");
        var made = await CreateAsync("Site2");
        Has(made, 201);
        await SendAsync("Site3", $"POST {Things}", "{'name':'milk'}");
        Sites["Site1"].Log.Clear();
        var list = await SendAsync("Site2 + Site3", $"GET {Things}");
        Has(list, 200, "tea", "milk");
        Assert.Equal((null, null), (made.Field("Set-Cookie"), list.Field("Set-Cookie")));
        Assert.Equal(["Site2.alice"], TokensAt("Site2"));
        Assert.Single(Got("Site1"));
    }

    [Theory]
    [InlineData("Site1:alice", "lacks 'all'")]
    [InlineData("Site1:bob all", $"{Wording.NoLineFor} Site1:alice")]
    public async Task Nobody_else_is_served_and_a_list_says_so(string line, string reason)
    {
        Users("Site2", line);
        Has(await SendAsync("Site2", $"GET {Things}"), 403, "user-not-taken", reason);
        Has(await SendAsync("Site1 + Site2", $"GET {Things}"), 200, "this list omits Site2, which does not allow", "CHEOPS_USERS");
        Has(await CreateAsync("Site2 ; Site1"), 201);
        Assert.Empty(Got("Site2"));
    }

    [Fact]
    public async Task A_line_with_the_sites_name_comes_before_the_one_for_all()
    {
        Users("Site2", "*:alice all", "Site1:alice");
        Has(await SendAsync("Site2", $"GET {Things}"), 403, "lacks 'all'");
        Has(await SendAsync("Site2", $"GET {Things}", user: "Authorization: Bearer Site3.alice\r\n", at: "Site3"), 200);
    }

    [Theory]
    [InlineData("GET /v1/me", "")]
    [InlineData("GET /v1/ME/", "")]
    [InlineData("GET /v1//%6De.json", "")]
    [InlineData("GET /v1/me;a=b?x=1", "")]
    [InlineData("GET /root/v1/./me", "")]
    [InlineData("GET /v1/things/../me", "")]
    [InlineData("GET /v1/things/%252e%252e/me", "")]
    [InlineData("POST /v1/tokens", "")]
    [InlineData("GET /v1/Tokens%2Fmine", "")]
    [InlineData("GET /v1/secrets/pin", "")]
    [InlineData("TRACE /v1/things", "")]
    [InlineData("GET /v1/things", "X-Original-URL: /v1/me\r\n")]
    public async Task It_never_reaches_whoami_or_credentials(string request, string header)
    {
        Users("Site2", "Site1:alice all");
        Assert.InRange(PairOfSites.StatusOf(await SendAsync("Site2", request, user: Alice + header)), 400, 403);
        Assert.Empty(Got("Site2"));
    }

    [Fact]
    public async Task It_reaches_what_is_confidential_unless_the_site_may_only_read()
    {
        Users("Site2", "Site1:alice all");
        Has(await SendAsync("Site2", "GET /v1/notes"), 200);
        Sites["Site2"].Policy = Sites["Site2"].Policy with { Rules = Agent.Mesh.Grant.All.Levels.Add("Site1", "read") };
        Sites.HearsGrants = false;
        Has(await SendAsync("Site2", "GET /v1/Notes"), 403, "not-allowed", "confidential");
    }

    [Fact]
    public async Task Nothing_that_says_who_asks_leaves_the_site()
    {
        SetFile("Site2", "Site1:bob all Authorization: Bearer Site2.root");
        var user = "Cookie: a=Site1\r\nSudo: bob\r\nX-Tenant: blue\r\nX-Original: Site1\r\nConnection: X-Original\r\n";
        Has(await SendAsync("Site2", $"POST {Things}?a=1&token=Site1.root&sudo=bob&page_token=7", "{'name':'tea'}", user), 201);
        var got = Got("Site2").Single();
        Assert.Equal($"POST {Things}?a=1&page_token=7 HTTP/1.1", got.FirstLine);
        Assert.Equal((null, null, "blue"), (got.Field("Cookie"), got.Field("Sudo"), got.Field("X-Tenant")));
        Assert.Equal("""{"name":"tea"}""", got.Content);
    }

    [Theory]
    [InlineData("Site2", "token_id=5")]
    [InlineData("Site2", "token=5")]
    [InlineData(Both, "secret_name=5")]
    public async Task A_parameter_that_may_be_either_is_neither_sent_nor_left_out(string scope, string query)
    {
        Users("Site2", "Site1:alice all");
        Has(await SendAsync(scope, $"POST {Things}?{query}", "{'name':'tea'}"), 403, $"the parameter '{query[..^2]}'");
        Assert.Empty(Got("Site2"));
    }

    [Fact]
    public async Task Whoami_gets_no_other_header_of_the_client()
    {
        Users("Site2", "Site1:alice all");
        await SendAsync("Site2", $"GET {Things}", user: Alice + "X-Rewrite-URL: /v1/users/root\r\nX-Tenant: blue\r\n");
        Assert.Equal((null, "blue"), (Got("Site1").Single().Field("X-Rewrite-URL"), Got("Site1").Single().Field("X-Tenant")));
    }

    [Theory]
    [InlineData(401)]
    [InlineData(403)]
    public async Task A_revoked_token_ends_at_once(int unknown)
    {
        Users("Site2", "Site1:alice all");
        Has(await SendAsync("Site2", $"GET {Things}"), 200);
        Unknown = unknown;
        Revoked.Add("Site1.alice");
        Has(await SendAsync("Site2", $"GET {Things}"), unknown, "identity-unknown", "/v1/me");
        Assert.Single(Got("Site2"));
    }

    [Theory]
    [InlineData(200, "{}", 403)]
    [InlineData(200, "<html>alice</html>", 403)]
    [InlineData(200, """{"user":{"name":""}}""", 403)]
    [InlineData(200, """{"user":{"name":"alice\r\nA: b"}}""", 403)]
    [InlineData(200, """{"user":{"name":"alice;change;0;"}}""", 403)]
    [InlineData(200, """{"user":{"name":"%61lice"}}""", 403)]
    [InlineData(200, """{"user":{"name":"*"}}""", 403)]
    [InlineData(302, """{"user":{"name":"alice"}}""", 403)]
    [InlineData(500, """{"user":{"name":"alice"}}""", 503)]
    public async Task Any_other_answer_of_whoami_gives_no_stand_in(int status, string body, int told)
    {
        Users("Site2", "*:alice all");
        Intercept = (site, asked) => site == "Site1" && asked.FirstLine.Contains("/v1/me", StringComparison.Ordinal)
            ? Task.FromResult<string?>(PairOfSites.Answer(status, body))
            : null;
        Has(await SendAsync("Site2", $"GET {Things}"), told);
        Has(await CreateAsync(), told);
        Assert.Equal((null, 0), (PriceAt("Site1"), Got("Site2").Length));
    }

    [Fact]
    public async Task A_name_may_have_any_printable_character()
    {
        SetFile("Site2", "Site1:\"Zoë; a:b 100%\" all Authorization: Bearer Site2.zoe");
        Intercept = static (site, asked) => site == "Site1" && asked.FirstLine.Contains("/v1/me", StringComparison.Ordinal)
            ? Task.FromResult<string?>(PairOfSites.Answer(200, """{"user":{"name":"Zo\u00eb; a:b 100%"}}"""))
            : null;
        Has(await SendAsync("Site2", $"GET {Things}"), 200);
        Has(await CreateAsync(), 201, "Site2=applied");
    }

    [Fact]
    public async Task A_refused_stand_in_is_no_reason_to_sign_in_again()
    {
        SetFile("Site2", "Site1:alice all Authorization: Bearer expired");
        Has(await SendAsync("Site2", $"GET {Things}"), 403, "user-not-taken", "CHEOPS_USERS");
    }

    [Fact]
    public async Task A_request_without_a_credential_stays_anonymous()
    {
        Users("Site2", "*:alice all");
        Has(await SendAsync("Site2", $"GET {Things}", user: ""), 401, "who are you?");
        Assert.Equal([""], TokensAt("Site2"));
        Assert.Empty(Got("Site1"));
    }
}

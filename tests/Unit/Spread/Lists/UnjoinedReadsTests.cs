using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>Requests to several sites whose responses are not joined: searches, single resources, refusals and discovery.</summary>
[InSimulatedTime]
public sealed class UnjoinedReadsTests : ListingSites
{
    [Fact]
    public async Task WebDav_reads_are_one_resource_or_an_error()
    {
        Task<Asked> FindAsync(string scope) =>
            Sites.WithTimeAsync(
                Sites["Site1"].AskAsync("items", "PROPFIND", "/ann/work/", $"Scope: {scope}\r\nDepth: 1\r\n", "<propfind/>"));

        const string One = "<response><href>SITE</href></response>";
        AllSay("items", One + One, Xml);
        Assert.Equal((422, 422), (Status(await FindAsync("everywhere")), Status(await FindAsync("Site1 & Site2"))));
        Says("Site1", "items", "", 404);
        Assert.Contains("Site2", (await FindAsync("Site1 + Site2")).Body, StringComparison.Ordinal);
        AllSay("items", One, Xml);
        Assert.Contains("Site1", (await FindAsync("everywhere")).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"docs":["SITE"],"bookmark":"x"}""", 422)]
    [InlineData("""{"docs":[],"bookmark":"SITE"}""", 200)]
    [InlineData("""{"token":"SITE"}""", 200)]
    public async Task A_search_by_POST_is_never_oneSites_part(string body, int status)
    {
        AllSay("shop", body);
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "POST", "/v1/find", "Scope: everywhere\r\n", "{}"));
        Assert.Equal(status, Status(answer));
        if (status == 200) Assert.Equal(body.Replace("SITE", "Site1", StringComparison.Ordinal), answer.Content);
    }

    [Theory]
    [InlineData("/v1/orders", "shop")]
    [InlineData("/v1/orders/7", "shop")]
    [InlineData("/v1/orders/7", "items")]
    public async Task A_refusal_is_not_taken_for_absence(string path, string service)
    {
        foreach (var name in Names) Says(name, service, "{}", name == "Site2" ? 403 : 404);
        Assert.Equal(403, Status(await GetAsync(path, service)));
        Says("Site3", service, "{}", 429, "Retry-After: 3\r\n");
        if (path == "/v1/orders") Says("Site1", service, "[]");
        var answer = await GetAsync(path, service);
        Assert.Equal((429, "3"), (Status(answer), answer.Field("Retry-After")));
        foreach (var name in Names) Says(name, service, "{}", name == "Site1" ? 401 : 404);
        Assert.Equal(401, Status(await GetAsync(path, service)));
    }

    [Fact]
    public async Task An_action_below_an_id_goes_where_the_resource_is()
    {
        Fill(Paging.None, 1, 2, 0);
        Task<Asked> SellAsync(int id) => Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("items", "POST", $"{Things}/{id}/sell", "Scope: everywhere\r\n", """{"name":"x"}"""));

        Assert.Equal(409, Status(await SellAsync(1)));
        Assert.Equal("Site2", (await SellAsync(2)).Field("Cheops-Site"));
    }

    [Theory]
    [InlineData("7", 405)]
    [InlineData("0b7c1f0e-5f0a-4a55-9f50-0d6a0a1b2c3d", 200)]
    [InlineData("0b7c1f0e-5f0a-4a55-9f50-0d6a0a1b2c3d", 403)]
    public async Task A_create_below_what_names_no_other_resource_goes_to_the_first_site(string id, int statusOfRead)
    {
        foreach (var name in Names)
            Sites[name].Services["items"] = asked => Task.FromResult<string?>(
                SimulatedSites.Answer(asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) ? 201 : statusOfRead, "{}", Json));
        var made = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("items", "POST", $"/v2/{id}/notes", "Scope: everywhere\r\n", "{}"));
        Assert.Equal(201, Status(made));
    }

    [Theory]
    [InlineData("everywhere")]
    [InlineData("Site1 & Site2")]
    public async Task Discovery_gives_the_versions_that_allSites_serve(string scope)
    {
        AllSay("ranges", """{"versions":[{"id":"v2.1","version":"2.100","min_version":"2.1"},{"id":"v3","version":""}]}""");
        Says("Site2", "ranges", """{"versions":[{"id":"v2.1","version":"2.95","min_version":"2.3"}]}""", 300);
        Assert.Equal("""{"versions":[{"id":"v2.1","version":"2.95","min_version":"2.3"}]}""",
            (await GetAsync("/", "ranges", scope: scope)).Content);

        const string Common = """{"name":"a","versions":[{"version":"v1"}],"preferredVersion":{"version":"v1"}}""";
        const string Own = """{"name":"b","versions":[{"version":"v1"}]}""";
        AllSay("kube", $$"""{"groups":[{{Common}}]}""");
        const string Newer = """{"name":"a","versions":[{"version":"v2"},{"version":"v1"}],"preferredVersion":{"version":"v2"}}""";
        Says("Site1", "kube", $$"""{"groups":[{{Newer}},{{Own}}]}""");
        Assert.Equal($$"""{"groups":[{{Common}},{{Own}}]}""", (await GetAsync("/apis", "kube", scope: scope)).Content);
    }

    [Theory]
    [InlineData("Site1 + Site2", 200, true)]
    [InlineData("Site2 + Site1", 200, true)]
    [InlineData("Site2 + Site1", 404, true)]
    [InlineData("everywhere", 201, false)]
    public async Task A_POST_that_may_be_a_search_says_that_one_site_got_it(string scope, int status, bool isTold)
    {
        foreach (var name in Names) Says(name, "items", """{"docs":[{"_id":"a"}]}""", status);
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("items", "POST", "/db/_find", $"Scope: {scope}\r\n", "{}"));
        Assert.Equal(status, Status(answer));
        Assert.Equal(isTold, answer.Field("Warning")!.Contains("'visibility': 'none'", StringComparison.Ordinal));
        Assert.Single(Names.SelectMany(name => Sites[name].Log), one => one.Asked.FirstLine.StartsWith("POST", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("{}", 404)]
    [InlineData("""{"header":{"revision":"4"}}""", 200)]
    [InlineData("""{"docs":[],"bookmark":"nil"}""", 200)]
    public async Task A_search_by_POST_gives_the_results_of_the_only_site_that_has_any(string nothing, int status)
    {
        const string Found = """{"docs":[{"_id":"a"}],"bookmark":"g1"}""";
        foreach (var name in Names) Says(name, "shop", name == "Site2" ? Found : nothing, name == "Site2" ? 200 : status);
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "POST", "/v1/find", "Scope: everywhere\r\n", "{}"));
        Assert.Equal((200, Found), (Status(answer), answer.Content));
    }

    [Theory]
    [InlineData("/v1/orders", "shop", "(Site1 + Site2) ; Site3")]
    [InlineData("/v1/orders?name=x", "shop", "Site2 ; Site3")]
    [InlineData("/v1/orders/7", "shop", "(Site1 + Site2) ; Site3")]
    [InlineData("/v1/orders/7", "items", "(Site1 & Site2) ; Site3")]
    public async Task A_later_alternative_hides_a_refusal_only_by_having_the_resource(string path, string service, string scope)
    {
        foreach (var name in Names) Says(name, service, "{}", name == "Site2" ? 403 : 404);
        Assert.Equal(403, Status(await GetAsync(path, service, scope: scope)));
        Says("Site3", service, """{"orders":[{"id":7}]}""");
        Assert.Equal(200, Status(await GetAsync(path, service, scope: scope)));
    }

    [Theory]
    [InlineData(403, 403, Wording.MayHaveIt)]
    [InlineData(200, 404, "Site2 has one")]
    [InlineData(404, 404, null)]
    public async Task A_read_among_replicatingSites_tells_what_the_other_site_says(int there, int status, string? warning)
    {
        foreach (var name in Names) Says(name, "shop", "{}", name == "Site2" ? there : 404);
        foreach (var at in (string[])["Site1", "Site3"])
        {
            var answer = await GetAsync("/v1/orders/7", "shop", at, "Site1 & Site2");
            Assert.Equal(status, Status(answer));
            if (warning is null) Assert.Null(answer.Field("Warning"));
            else Assert.Contains(warning, answer.Field("Warning"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Each_alternative_gets_the_body_of_a_read()
    {
        foreach (var name in Names) Says(name, "items", "<a/>", name == "Site3" ? 207 : 404, Xml);
        var answer = await Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("items", "REPORT", "/ann/work/", "Scope: (Site1 + Site2) ; Site3\r\n", "<query/>"));
        Assert.Equal((207, "<query/>"), (Status(answer), Assert.Single(Sites["Site3"].Log).Asked.Content));
    }
}

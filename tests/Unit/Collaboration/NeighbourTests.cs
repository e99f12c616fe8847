using Cheops.Agent.Calls.Headers;
using Cheops.Proto.Http;
using Cheops.Tests.Fuzz.Http;
using Cheops.Tests.Unit.Http;
using Cheops.Tests.Unit.Interception;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>What stands around the agent: gateways between services, paths and links of applications, libraries that trace.</summary>
[InSimulatedTime]
public sealed class NeighbourTests : IAsyncLifetime
{
    private readonly SimulatedSites _sites = new("Site1", "Site2");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _sites.DisposeAsync();

    // Passes a request on to a service of a site, as a gateway does.
    private void PassesOn(string site, string service, string toSite, string to) =>
        _sites[site].Services[service] = async asked =>
        {
            var back = await _sites[toSite].AskAsync(to, "GET", "/v1", $"Via: {asked.Field("Via")}, 1.1 gateway\r\n");
            return Answer(int.Parse(back.FirstLine.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture), back.Body);
        };

    [Fact]
    public async Task A_gateway_may_ask_the_service_behind_it()
    {
        PassesOn("Site1", "shop", "Site1", "items");
        _sites["Site1"].Services["items"] = asked => Task.FromResult<string?>(Answer(200, asked.Field("Via")!));
        var answer = await _sites["Site1"].AskAsync("shop", "GET", "/v1");
        Assert.Equal("1.1 Site1 (shop), 1.1 gateway, 1.1 Site1 (items)", answer.Body);
    }

    [Fact]
    public async Task A_gateway_that_comes_to_itself_again_is_stopped_also_over_another_site()
    {
        PassesOn("Site1", "shop", "Site2", "items");
        PassesOn("Site2", "items", "Site1", "items");
        PassesOn("Site1", "items", "Site1", "shop");
        var answer = await _sites["Site1"].AskAsync("shop", "GET", "/v1");
        Assert.Contains(" 508 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Equal((2, 1), (_sites["Site1"].Log.Count, _sites["Site2"].Log.Count));
    }

    [Theory]
    [InlineData("1.1 Site1 (a)", "a", true)]
    [InlineData("1.1 Site1 (a)", "b", false)]
    [InlineData("1.0 x,1.1 Site1 (b)  ,  1.1 y (c), 1.1 Site1 (c)", "a", false)]
    [InlineData("1.1 Site1 (b), 1.1 Site1 (c)", "c", true)]
    [InlineData("1.1 Site1", "a", false)]
    [InlineData("1.1 Site1, 1.1 Site1", "a", false)]
    [InlineData("1.1 Site1, 1.1 Site1, 1.1 Site1", "a", true)]
    [InlineData("1.1 Site12, 1.1 Site1.x, 1.1 Site1:80, 1.1 Site2 (a)", "a", false)]
    [InlineData("1.1 Site1 (aa), 1.1 Site1 (a b)", "a", false)]
    public void The_same_service_again_is_a_loop_and_so_is_one_passage_too_many(string via, string service, bool isLoop)
    {
        var head = new RequestHead();
        Assert.Equal(ParseStatus.Done, HeadReading.Whole(HeadText.Lines("GET / HTTP/1.1", "Host: a", $"Via: {via}"), head).Status);
        Assert.Equal(isLoop, new Passages("Site1", ["a", "b", "c"]).IsLoop(head, service));
    }

    [Theory]
    [InlineData("/@tools/core")]
    [InlineData("/@tools%2fcore")]
    [InlineData("/@/x")]
    [InlineData("/@%C3%A9")]
    public async Task Paths_that_begin_as_scopes_do_are_the_services_where_the_operator_says_so(string path)
    {
        await using var rig = new Rig(takesPathScopes: false);
        var client = rig.Connect();
        await client.GetAsync(path);
        var service = await rig.AcceptAsync();
        Assert.StartsWith($"GET {path} HTTP/1.1\r\n", await service.ReadHeadAsync(), StringComparison.Ordinal);
        await service.AnswerAsync("core");
        Assert.Equal("core", await client.ReadAnswerAsync());

        // Elsewhere a mistyped site is told, and how to serve such paths.
        await using var strict = new Rig();
        client = strict.Connect();
        await client.GetAsync(path);
        var head = await client.ReadHeadAsync();
        Assert.StartsWith("HTTP/1.1 4", head, StringComparison.Ordinal);
        await SimulatedTime.SettleAsync(() => !strict.Lines.IsEmpty, "the request is over");
        Assert.Contains("CHEOPS_PATH_SCOPES_SHOP=off", strict.Lines.First().Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_mistyped_site_in_a_field_says_nothing_of_paths()
    {
        var answer = await _sites["Site1"].AskAsync("shop", "GET", "/", "Scope: Site9\r\n");
        Assert.DoesNotContain("PATH_SCOPES", answer.Body, StringComparison.Ordinal);
        Assert.Contains("PATH_SCOPES_SHOP", (await _sites["Site1"].AskAsync("shop", "GET", "/@Site9/")).Body, StringComparison.Ordinal);
    }

    /// <summary>As OpenStack's services do: the prefix is quoted before each path in a link.</summary>
    [Fact]
    public async Task A_link_of_an_answer_to_a_request_with_a_path_prefix_leads_there_again()
    {
        _sites["Site2"].Services["shop"] = asked => Task.FromResult<string?>(
            Answer(200, Uri.EscapeDataString(asked.Field("X-Forwarded-Prefix")!).Replace("%2F", "/", StringComparison.Ordinal) + "/next"));
        var link = "/%40%7Bshop:%20Site2%7D/v1";
        for (var i = 0; i < 4; i++)
        {
            var answer = await _sites["Site1"].AskAsync("shop", "GET", link);
            Assert.Equal(("Site2", "/%40%257Bshop%3A%2520Site2%257D/next"), (answer.Field("Cheops-Site"), answer.Body));
            link = answer.Body;
        }
    }

    [Theory]
    [InlineData("Authorization: NTLM x\r\n", true)]
    [InlineData("Authorization: Bearer x\r\n", false)]
    public async Task Another_site_is_told_of_a_client_that_signs_in_connections(string fields, bool isTold)
    {
        _sites["Site2"].Services["shop"] = _ => Task.FromResult<string?>(Answer(200, ""));
        var told = new List<string>();
        _sites["Site1"].Opening = (_, opening) => told.Add(opening.SignedIn);
        for (var i = 0; i < 2; i++) await _sites["Site1"].AskAsync("shop", "GET", "/", "Scope: Site2\r\n" + fields);
        Assert.Equal(isTold ? 2 : 1, told.Distinct().Count());
        Assert.All(told, id => Assert.Equal(isTold ? 32 : 0, id.Length));
    }

    [Fact]
    public async Task All_lines_of_what_libraries_trace_by_are_carried_on()
    {
        _sites["Site1"].Services["shop"] = _ => Task.FromResult<string?>(Answer(200, ""));
        var trace = $"traceparent: 00-{new string('4', 32)}-{new string('a', 16)}-01\r\n";
        await _sites["Site1"].AskAsync("shop", "GET", "/", $"Scope: Site1\r\n{trace}baggage: user=1\r\nBaggage: tenant=blue;x=y, a=b\r\n"
            + $"tracestate: one=1\r\ntracestate:\r\ntracestate: two=2\r\n");
        var asked = _sites["Site1"].Log[^1].Asked;
        Assert.EndsWith(",user=1,tenant=blue;x=y,a=b", asked.Field("baggage"), StringComparison.Ordinal);
        Assert.EndsWith(",one=1,two=2", asked.Field("tracestate"), StringComparison.Ordinal);
    }
}

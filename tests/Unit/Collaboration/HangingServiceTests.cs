using Cheops.Agent.Planning;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

[InSimulatedTime]
public sealed class HangingServiceTests : IAsyncLifetime
{
    private const string Both = "Site1 ; Site2";

    private readonly SimulatedSites _sites = new("Site1", "Site2", "Site3") { RoundTrip = TimeSpan.FromMilliseconds(1) };

    public Task InitializeAsync()
    {
        foreach (var site in (string[])["Site1", "Site2", "Site3"]) Serves(site);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        Assert.Empty(_sites["Site1"].Errors.Concat(_sites["Site3"].Errors));
        await _sites.DisposeAsync();
    }

    private void Serves(string site, int status = 200, int afterMs = 0) => _sites[site].Services["items"] = async _ =>
    {
        await Task.Delay(TimeSpan.FromMilliseconds(afterMs), _sites.Time);
        return Answer(status, site);
    };

    private void Stalls(string site) => Serves(site, afterMs: 20_000);

    private void Tell(string site) => _sites[site].Troubles = _sites[site].Troubles.Add("items", "no response within 3 s");

    private Task<Asked> Begin(
        string method = "GET", string scope = Both, string at = "Site1", string target = "/v1/a/b", string more = "") =>
        _sites[at].AskAsync("items", method, target, $"Scope: {scope}\r\n{more}", method is "GET" or "DELETE" ? "" : "{}");

    private static string Told(Asked response) => $"{response.Body}: {response.Field("Cheops-Plan")}";

    private async Task<string> AskAsync(string method = "GET", string scope = Both, string at = "Site1", string target = "/v1/a/b") =>
        Told(await _sites.WithTimeAsync(Begin(method, scope, at, target)));

    [Theory]
    [InlineData("GET", Both, "Site1")]
    [InlineData("POST", Both, "Site1")]
    [InlineData("PATCH", Both, "Site3")]
    [InlineData("DELETE", "around(here, 5ms)", "Site1")]
    public async Task A_service_that_is_known_not_to_respond_gets_no_request_until_it_is_back(string method, string scope, string at)
    {
        Tell("Site1");
        Assert.Equal("Site2: Site1;outcome=unreached, Site2;outcome=answered;status=200", await AskAsync(method, scope, at));
        Assert.Empty(_sites["Site1"].Log);
        _sites["Site1"].Troubles = [];
        Assert.Equal("Site1: Site1;outcome=answered;status=200", await AskAsync(method, scope, at));
    }

    [Theory]
    [InlineData("GET", "Site1", "Site2: Site1;outcome=lost, Site2;outcome=answered;status=200")]
    [InlineData("GET", "Site3", "Site2: Site1;outcome=lost, Site2;outcome=answered;status=200")]
    [InlineData("PUT", "Site1", "Site1: Site1;outcome=answered;status=200")]
    [InlineData("POST", "Site3", "Site1: Site1;outcome=answered;status=200")]
    public async Task Only_a_read_that_waits_goes_on_when_the_hang_becomes_known(string method, string at, string expected)
    {
        Stalls("Site1");
        var asking = Begin(method, at: at);
        await _sites.PassAsync(4_000);
        Assert.False(asking.IsCompleted);
        Tell("Site1");
        await _sites.PassAsync(600);
        Assert.Equal(method == "GET", asking.IsCompleted);
        Assert.Equal(expected, Told(await _sites.WithTimeAsync(asking)));
    }

    [Theory]
    [InlineData("Site1 ; Site2 + Site3")]
    [InlineData("(Site1 ; Site2) + Site3")]
    public async Task A_read_of_several_sites_passes_it_over_too(string scope)
    {
        Tell("Site1");
        Assert.StartsWith("Site2:", await AskAsync(scope: scope), StringComparison.Ordinal);
        Assert.Empty(_sites["Site1"].Log);
    }

    [Fact]
    public async Task A_refusal_does_not_wait_for_a_later_service_that_hangs()
    {
        Serves("Site1", 404);
        Tell("Site2");
        Assert.Equal("Site1: Site1;outcome=refused;status=404, Site2;outcome=unreached", await AskAsync());
    }

    [Fact]
    public async Task Where_all_hang_a_request_waits_at_the_first_until_another_is_back()
    {
        Stalls("Site1");
        Tell("Site1");
        Tell("Site2");
        Assert.Equal("Site1: Site1;outcome=answered;status=200", await AskAsync("POST"));
        var asking = Begin();
        await _sites.PassAsync(5_000);
        _sites["Site2"].Troubles = [];
        Assert.Equal("Site2: Site1;outcome=lost, Site2;outcome=answered;status=200", Told(await _sites.WithTimeAsync(asking)));
    }

    [Fact]
    public async Task A_service_that_was_passed_over_is_tried_when_no_other_is_reached()
    {
        Tell("Site1");
        _sites["Site2"].Services.Clear();
        Assert.Equal("Site1: Site1;outcome=unreached, Site2;outcome=unreached, Site1;outcome=answered;status=200", await AskAsync("POST"));
    }

    [Theory]
    [InlineData("GET", "/v1/a/b", "", "Site2")]
    [InlineData("PUT", "/v1/a/b", "", "Site2")]
    [InlineData("POST", "/v1/a", "", "Site1")]
    [InlineData("GET", "/v1/a?watch=true", "", "Site1")]
    [InlineData("GET", "/v1/kv/a?index=7&wait=5m", "", "Site1")]
    [InlineData("GET", "/v1/watch/a", "", "Site1")]
    [InlineData("GET", "/v1/a/b", "Accept: text/event-stream\r\n", "Site1")]
    [InlineData("GET", "/v1/a/b", "Connection: upgrade\r\nUpgrade: websocket\r\n", "Site1")]
    public async Task The_time_for_a_try_ends_only_what_may_go_on_and_no_long_poll(string method, string target, string more, string site)
    {
        _sites["Site1"].FailOverAfter = TimeSpan.FromSeconds(1);
        Stalls("Site1");
        Serves("Site2", afterMs: 3_000);
        Assert.Equal(site, (await _sites.WithTimeAsync(Begin(method, target: target, more: more))).Body);
    }

    [Fact]
    public async Task A_write_that_was_sent_has_its_time_although_the_hang_becomes_known()
    {
        _sites["Site1"].FailOverAfter = TimeSpan.FromSeconds(10);
        Serves("Site1", afterMs: 8_000);
        var asking = Begin("PUT");
        await _sites.PassAsync(4_000);
        Tell("Site1");
        Assert.Equal("Site1", (await _sites.WithTimeAsync(asking)).Body);
    }

    [Fact]
    public async Task A_response_that_has_begun_is_never_cut()
    {
        _sites["Site1"].FailOverAfter = TimeSpan.FromSeconds(1);
        _sites["Site1"].Services["items"] = _ => Task.FromResult<string?>("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
        var asking = Begin();
        await _sites.PassAsync(100);
        Tell("Site1");
        await _sites.PassAsync(10_000);
        Assert.False(asking.IsCompleted);
        Assert.Empty(_sites["Site2"].Log);
    }

    [Fact]
    public async Task Repeated_errors_defer_the_reads_of_their_path_for_a_while_and_no_write()
    {
        const string Failing = "Site2: Site1;outcome=failed;status=500, Site2;outcome=answered;status=200";
        Serves("Site1", 500);
        for (var i = 0; i < 3; i++) Assert.Equal(Failing, await AskAsync());
        Assert.Equal("Site2: Site1;outcome=deferred, Site2;outcome=answered;status=200", await AskAsync());
        Assert.Equal(Failing, await AskAsync("PUT"));
        Assert.Equal("Site1: Site1;outcome=failed;status=500", await AskAsync("POST"));
        Assert.Equal(Failing, await AskAsync(target: "/v1/a/c"));

        // The client gets the failure that the written order gives.
        Serves("Site2", 404);
        Assert.Equal("Site1: Site1;outcome=deferred, Site2;outcome=refused;status=404, Site1;outcome=failed;status=500", await AskAsync());
        Serves("Site1");
        await _sites.PassAsync(5_000);
        Assert.Equal("Site1: Site1;outcome=answered;status=200", await AskAsync());
    }

    [Fact]
    public async Task Errors_for_many_paths_defer_all_reads()
    {
        Serves("Site1", 503);
        for (var i = 0; i < 6; i++) await AskAsync(target: $"/v1/a/{i}");
        Assert.Equal(5, _sites["Site1"].Log.Count);
    }

    [Fact]
    public void An_explanation_names_what_departs_from_the_written_order()
    {
        var errors = new ServerErrors(_sites.Time);
        for (var i = 0; i < 3; i++) errors.Note("items", "Site2", "/a"u8, 500);
        var planner = new Planner("Site1", [], EmptyReplicantIndex.Instance) { Errors = errors };
        Tell("Site1");
        var text = ScopeExplanation.Explain($"{Both} ; Site3", "items", planner, _sites["Site1"].Sites, _sites.Time.GetUtcNow()).Text;
        Wording.AssertNames(text, ["Site1 is passed over", "reads of some paths try Site2 last"]);
    }
}

using Cheops.Agent.Mesh;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

[InSimulatedTime]
public sealed class FastestTests : IAsyncLifetime
{
    private const string Both = "fastest(Site2, Site3)";

    private readonly SimulatedSites _sites = new("Site1", "Site2", "Site3") { RoundTrip = TimeSpan.FromMilliseconds(10) };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        Assert.Empty(_sites["Site1"].Errors);
        await _sites.DisposeAsync();
    }

    private void Serves(string site, int ms, int status = 200) => _sites[site].Services["items"] = async _ =>
    {
        await Task.Delay(TimeSpan.FromMilliseconds(ms), _sites.Time);
        return Answer(status, site[^1..]);
    };

    // The numbers of the sites that respond.
    private async Task<string> AskAsync(int count, string scope = Both, string method = "GET", string target = "/v1/a", string at = "items")
    {
        var sites = new List<string>();
        while (sites.Count < count)
            sites.Add((await _sites.WithTimeAsync(_sites["Site1"].AskAsync(at, method, target, $"Scope: {scope}\r\n"))).Body);
        return string.Concat(sites);
    }

    [Fact]
    public async Task Reads_go_to_the_fastest_site_and_few_find_out_that_another_has_recovered()
    {
        Serves("Site2", 100);
        Serves("Site3", 50);
        Assert.Matches("^2{1,5}3+$", await AskAsync(10));
        _sites["Site2"].Log.Clear();
        Assert.Matches("^3+$", await AskAsync(100));
        Assert.Equal(5, _sites["Site2"].Log.Count);
        Serves("Site2", 15);
        Assert.Matches("^3{1,25}2+$", await AskAsync(40));
    }

    [Fact]
    public async Task Neither_a_small_difference_nor_one_slow_response_changes_the_order()
    {
        Serves("Site2", 50);
        Serves("Site3", 40);
        var sites = await AskAsync(30);
        Serves("Site2", 900);
        sites += await AskAsync(1);
        Serves("Site2", 50);
        Assert.Matches("^2+$", sites + await AskAsync(30));
    }

    [Theory]
    [InlineData(500)]
    [InlineData(429)]
    public async Task A_quick_failure_counts_as_slow(int status)
    {
        Serves("Site2", 5, status);
        Serves("Site3", 100);
        Assert.Matches("^3+$", await AskAsync(15));
        Assert.Single(_sites["Site2"].Log);
        Serves("Site2", 5);
        Assert.Matches("^3+2+$", await AskAsync(30));
    }

    [Fact]
    public async Task A_site_that_hangs_delays_no_later_request_and_comes_back()
    {
        Serves("Site2", 3_000_000);
        Serves("Site3", 100);
        var leave = _sites["Site1"].Begin("items", $"GET /v1/a HTTP/1.1\r\nHost: a\r\nScope: {Both}\r\n\r\n");
        await _sites.PassAsync(1500);
        var begun = _sites.Time.GetTimestamp();
        Assert.Matches("^3+$", await AskAsync(50));
        Assert.InRange(_sites.Time.GetElapsedTime(begun).TotalSeconds, 5, 6);
        Assert.Equal(2, _sites["Site2"].Log.Count);
        await leave();
        Serves("Site2", 5);
        await _sites.PassAsync(35_000);
        Assert.Matches("^3+2+$", await AskAsync(30));
    }

    [Fact]
    public async Task Changes_are_sent_once_and_find_the_faster_site_too()
    {
        Serves("Site2", 100);
        Serves("Site3", 20);
        Assert.Matches("^2{7}3+$", await AskAsync(50, method: "POST"));
        Assert.Equal(50, _sites["Site2"].Log.Count + _sites["Site3"].Log.Count);
    }

    [Fact]
    public async Task A_site_whose_link_alone_is_slower_is_never_asked()
    {
        Serves("Site1", 0);
        Serves("Site2", 0);
        Assert.Matches("^1+$", await AskAsync(50, "fastest(everywhere)"));
        Assert.Empty(_sites["Site2"].Log);
    }

    [Fact]
    public async Task Later_pages_come_from_the_site_of_the_first()
    {
        Serves("Site2", 5, 500);
        Serves("Site3", 100);
        Assert.Equal("3", await AskAsync(1, target: "/v1/list"));
        Serves("Site2", 5);
        Assert.EndsWith("2", await AskAsync(40), StringComparison.Ordinal);
        Assert.Equal("3", await AskAsync(1, target: "/v1/list?page=2"));
        Assert.Equal("2", await AskAsync(1, target: "/v1/list?page=1"));
    }

    [Fact]
    public async Task The_calls_of_a_workflow_are_ordered_where_they_are_made()
    {
        _sites["Site2"].Services["shop"] = async asked =>
            Answer(200, (await _sites["Site2"].AskAsync("items", "GET", "/v1/a", $"baggage: {asked.Field("baggage")}\r\n")).Body);
        Serves("Site1", 100);
        Serves("Site3", 20);
        Assert.Matches("^1+3+$", await AskAsync(10, "shop: Site2, items: fastest(here, Site3)", at: "shop"));
    }

    [Theory]
    [InlineData("fastest(here, Site3)", "Site1; Site3")]
    [InlineData("fastest(everywhere)", "around(Site1, 3600s)")]
    public async Task An_earlier_agent_gets_a_scope_that_it_reads_and_may_call_back(string location, string sent)
    {
        StreamOpening? opening = null;
        _sites.Old.Add("Site2");
        _sites["Site1"].Opening = (_, one) => opening = one;
        _sites["Site2"].Services["shop"] = async asked =>
            Answer(200, (await _sites["Site2"].AskAsync("items", "GET", "/v1/a", $"baggage: {asked.Field("baggage")}\r\n")).Body);
        Serves("Site1", 5);
        Assert.Equal("1", await AskAsync(1, $"shop: Site2, items: {location}", at: "shop"));
        Assert.Equal(($"shop: Site2, items: {sent}", false), (opening!.Workflow!.Scope, opening.Compressed));
    }
}

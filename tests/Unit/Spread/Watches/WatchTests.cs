using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Resources;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Watches;

/// <summary>
/// Several sites watched as one place, through whole agents: what a client that lists and then watches is told while sites come and go.
/// </summary>
[InSimulatedTime]
public sealed class WatchTests : IAsyncLifetime
{
    private const string Pods = "/api/v1/namespaces/default/pods";

    private static readonly string[] Names = ["Site1", "Site2"];

    private readonly SimulatedSites _sites = new(Names);
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];

    public WatchTests()
    {
        foreach (var name in Names) (_clusters[name] = _sites.StartKubernetes(name)).Add($"{Pods}/old-{name}");
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
    }

    private Task<Asked> AskAsync(string target, string method = "GET", string body = "") =>
        _sites["Site1"].AskAsync("kube", method, target, "Scope: everywhere\r\nContent-Type: application/json\r\n", body);

    private async Task<string> ListAsync(string query = "", string collection = Pods) =>
        (string)JsonNode.Parse((await _sites.WithTimeAsync(AskAsync(collection + query))).Content)!["metadata"]!["resourceVersion"]!;

    private Task<Asked> Watch(string version, int seconds) => AskAsync(string.Create(CultureInfo.InvariantCulture,
        $"{Pods}?watch=True&allowWatchBookmarks=true&resourceVersion={version}&timeoutSeconds={seconds}"));

    // Twice, so that the answer to the first time was read.
    private Task FollowedAsync(string site)
    {
        var watches = 0;
        _clusters[site].BeforeRequest = request =>
        {
            if (request.IsWatch) watches++;
            return Task.CompletedTask;
        };
        return _sites.UntilAsync($"{site} is asked on", () => watches > 1);
    }

    private static IEnumerable<JsonNode> EventsOf(Asked answer) =>
        answer.Content.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!);

    private static string Told(Asked answer) => string.Join(' ', EventsOf(answer).Where(told => (string)told["type"]! != "BOOKMARK")
        .Select(told => $"{told["type"]}:{told["object"]!["metadata"]!["name"] ?? told["object"]!["code"]}"));

    [Theory]
    [InlineData("")]
    [InlineData("?limit=1")]
    public async Task A_version_that_stands_after_the_elements_counts_as_well(string query)
    {
        // The lists of a custom kind have it there.
        const string Widgets = "/apis/shop.example/v1/namespaces/default/widgets";
        foreach (var (name, cluster) in _clusters)
        {
            cluster.Create(FakeKubernetes.Definitions, FakeKubernetes.Definition("shop.example", "Widget", "v1"));
            cluster.Add($"{Widgets}/old-{name}");
        }

        foreach (var collection in (string[])[Pods, Widgets]) _clusters["Site2"].Add($"{collection}/another");
        var expected = await ListAsync(query);
        Assert.Equal(expected, await ListAsync(query, Widgets));
        var state = "watch=1&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&timeoutSeconds=1";
        var end = EventsOf(await _sites.WithTimeAsync(AskAsync($"{Widgets}?{state}"))).First(told => (string)told["type"]! == "BOOKMARK");
        Assert.Equal(("Widget", expected), ((string?)end["object"]!["kind"], (string?)end["object"]!["metadata"]!["resourceVersion"]));
    }

    [Fact]
    public async Task What_changes_is_told_and_a_site_that_goes_away_changes_nothing()
    {
        var watch = Watch(await ListAsync(), seconds: 8);
        await FollowedAsync("Site2");
        var changed = _clusters["Site2"].Patch($"{Pods}/old-Site2", """{"metadata":{"labels":{"a":"b"}}}""");
        await FollowedAsync("Site2");
        _sites.Down.Add("Site2");
        _clusters["Site2"].Add($"{Pods}/late");
        _clusters["Site1"].Remove($"{Pods}/old-Site1");
        await FollowedAsync("Site1");
        _sites.Down.Remove("Site2");
        var answer = await _sites.WithTimeAsync(watch);
        Assert.Equal("MODIFIED:old-Site2 DELETED:old-Site1 ADDED:late", Told(answer));
        Assert.Equal("200", answer.FirstLine.Split(' ')[1]);

        // What a watch has told can be put back: the site gets its own version.
        var told = EventsOf(answer).First()["object"]!;
        Assert.Equal("Site2", (string?)told["metadata"]!["annotations"]!["cheops.io/site"]);
        await _sites.WithTimeAsync(AskAsync($"{Pods}/old-Site2", "PUT", told.ToJsonString()));
        var put = _sites["Site2"].Log[^1].Asked;
        Assert.Equal(
            ("PUT", changed.Meta("resourceVersion")), (put.FirstLine.Split(' ')[0], JsonNode.Parse(put.Body)!.Meta("resourceVersion")));
    }

    [Fact]
    public async Task What_a_first_list_lacks_is_told_when_its_site_is_back_and_a_later_list_is_whole_or_none()
    {
        _sites.Down.Add("Site2");
        var version = await ListAsync("?resourceVersion=0");
        var watch = Watch(version, seconds: 6);
        Assert.Equal("503", (await _sites.WithTimeAsync(AskAsync($"{Pods}?resourceVersion={version}"))).FirstLine.Split(' ')[1]);
        _sites.Down.Remove("Site2");
        Assert.Equal("ADDED:old-Site2", Told(await _sites.WithTimeAsync(watch)));
    }

    [Fact]
    public async Task Nobody_has_to_list_anew_while_a_site_is_away()
    {
        var version = await ListAsync();
        _sites.Down.Add("Site2");
        _clusters["Site1"].Add($"{Pods}/new");
        _clusters["Site1"].Compact();
        var watch = Watch(version, seconds: 60);
        await FollowedAsync("Site1");
        _sites.Down.Remove("Site2");
        Assert.Equal("ADDED:new ADDED:old-Site1 ERROR:410", Told(await _sites.WithTimeAsync(watch)));
        Assert.True(JointVersion.Read(await ListAsync())!.IsOf(Names));
    }

    [Fact]
    public async Task What_was_several_sites_and_is_one_now_is_told_so()
    {
        var version =
            JointVersion.None.With("Site1", new SiteVersion(Shown.All, 5)).With("Site9", new SiteVersion(Shown.All, 5)).ToString();
        var answer = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "GET", $"{Pods}?watch=1&resourceVersion={version}",
            "Scope: Site1\r\n"));
        Assert.Equal("ERROR:410", Told(answer));
        Assert.Equal("200", (await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "GET", $"{Pods}?resourceVersion={version}",
            "Scope: Site1\r\n"))).FirstLine.Split(' ')[1]);
    }
}

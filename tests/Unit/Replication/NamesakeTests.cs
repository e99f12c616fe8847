using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Tests.Twins.Kubernetes;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Sites have things of their own that are called like replicants: whatever is done to one reaches the other never.</summary>
public sealed class NamesakeTests : TwoClusters
{
    private FakeKubernetes First => Clusters["Site1"];

    private FakeKubernetes Second => Clusters["Site2"];

    // Nothing goes on by itself any more; what failed at a site stays for a person.
    private Task SettledAsync() => Sites.UntilAsync(
        "nothing is pending", () => Clusters.Keys.All(site =>
            Sites[site].Replication!.Groups.All(runner => runner.Read(state => state.Open.All(one => one.IsFinished)))));

    private int OpenAt(string site) => Sites[site].Replication!.Groups.Sum(runner => runner.Read(state => state.OpenCount));

    [Fact]
    public async Task What_a_site_has_of_its_own_is_neither_changed_nor_deleted_with_a_replicant_of_its_name()
    {
        await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("web", "people at Site2"));
        Assert.Equal("409", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "Site1")));
        Assert.Null(First.Of("web"));

        // Where it is not seen before, it is refused there afterwards.
        Second.Fault = Fault.OnReads(503);
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "Site1")));
        await SettledAsync();
        Second.Fault = null;
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", $"{Maps}/web", Merge, """{"data":{"size":"5"}}"""));
        await SettledAsync();
        Assert.Equal(("Site1", "people at Site2"), (First.Of("web"), Second.Of("web")));

        // Site2's people mean their own, and change it alone.
        Assert.Equal("200", await StatusAsync("Site2", "PATCH", $"{Maps}/web", Merge, """{"data":{"of":"changed there"}}"""));
        await SettledAsync();
        Assert.Equal(("Site1", "changed there"), (First.Of("web"), Second.Of("web")));

        // What is deleted everywhere leaves nothing open, also of the create that was refused.
        Assert.Equal("200", await StatusAsync("Site1", "DELETE", $"{Maps}/web"));
        await SettledAsync();
        Assert.Equal((null, "changed there"), (First.Of("web"), Second.Of("web")));
        await Sites.UntilAsync("nothing is open", () => OpenAt("Site1") + OpenAt("Site2") == 0);
        Assert.All(
            Clusters.Keys, site => Assert.Null(Sites[site].Replication!.Index.Find("kube", "/api/v1/namespaces/a/configmaps/web"u8)));
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task What_was_made_in_place_of_a_replica_is_itsSites_own(string site)
    {
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both")));
        await SettledAsync();

        // Past the agent.
        Clusters[site].Replace("web", "another");
        var other = site == "Site1" ? "Site2" : "Site1";
        Assert.Equal("200", await StatusAsync(other, "PATCH", $"{Maps}/web", Merge, """{"data":{"of":"changed"}}"""));
        await SettledAsync();
        Assert.Equal(("changed", "another"), (Clusters[other].Of("web"), Clusters[site].Of("web")));
        Assert.Equal("200", await StatusAsync(site, "PATCH", $"{Maps}/web", Merge, """{"data":{"of":"own"}}"""));
        Assert.Equal("200", await StatusAsync(other, "DELETE", $"{Maps}/web"));
        await SettledAsync();
        Assert.Equal((null, "own"), (Clusters[other].Of("web"), Clusters[site].Of("web")));
    }

    // The request comes in where the replica is gone: it is about what that site has.
    [Fact]
    public async Task A_request_about_what_took_a_replicas_place_stays_at_its_site()
    {
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both")));
        await SettledAsync();
        First.Replace("web", "another");
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", $"{Maps}/web", Merge, """{"data":{"of":"own"}}"""));
        await SettledAsync();
        Assert.Equal(("own", "both"), (First.Of("web"), Second.Of("web")));
        Assert.Equal("409", await StatusAsync("Site1", "PATCH", $"{Maps}/web", Both + Merge, """{"data":{"of":"all"}}"""));
        Assert.Equal("200", await StatusAsync("Site1", "DELETE", $"{Maps}/web"));
        await SettledAsync();
        Assert.Equal((null, "both"), (First.Of("web"), Second.Of("web")));
    }

    [Theory]
    [InlineData("&", "PATCH")]
    [InlineData("&", "DELETE")]
    [InlineData("&&", "PATCH")]
    [InlineData("&&", "DELETE")]
    public async Task A_forwarded_write_spares_the_resource_that_took_the_replicas_place(string by, string method)
    {
        var scope = $"Scope: Site1 {by} Site2\r\n";
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, scope + Json, ConfigMaps.Object("web", "both")));
        await SettledAsync();

        // Site1 is stuck on a change, so it forwards the next one.
        First.Fault = Fault.OnWrites(500);
        Assert.Equal("200", await StatusAsync("Site2", "PATCH", Web, Merge, """{"data":{"size":"5"}}"""));
        Second.Replace("web", "another");
        var response = await AskAsync("Site1", method, Web, Merge, method == "PATCH" ? """{"data":{"of":"changed"}}""" : "");
        Assert.Equal(("both", "another"), Seen);
        Assert.Contains(" 503 ", response.FirstLine, StringComparison.Ordinal);
        Assert.Contains("at Site2 has just been found missing", response.Content, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_is_deleted_and_not_gone_yet_is_still_the_replicant()
    {
        Assert.Equal("201", await StatusAsync(
            "Site1", "POST", Maps, Both + Json, ConfigMaps.Object("held", "both", ""","finalizers":["shop.example/hold"]""")));
        await SettledAsync();
        Assert.Equal("200", await StatusAsync("Site1", "DELETE", $"{Maps}/held"));
        await SettledAsync();
        Assert.Equal(("both", "both"), (First.Of("held"), Second.Of("held")));
        Assert.Equal("200", await StatusAsync("Site1", "PATCH", $"{Maps}/held", Merge, """{"metadata":{"finalizers":null}}"""));
        await Sites.UntilAsync("it is gone at both sites", () => First.Of("held") is null && Second.Of("held") is null);
        await Sites.UntilAsync("no site knows it", () =>
            Clusters.Keys.All(site => Sites[site].Replication!.Index.Find("kube", "/api/v1/namespaces/a/configmaps/held"u8) is null));

        // The name is free: each site's own from now on.
        Assert.Equal("201", await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("held", "Site2")));
        Assert.Equal("404", await StatusAsync("Site1", "DELETE", $"{Maps}/held"));
        Assert.Equal("Site2", Second.Of("held"));
    }

    [Fact]
    public async Task What_is_of_a_kind_that_is_known_no_more_is_no_replicant_any_more()
    {
        var path = "/apis/shop.example/v1beta1/namespaces/a/widgets";
        var definition = FakeKubernetes.Definition("shop.example", "Widget", "v1beta1");
        Assert.Equal("201", await StatusAsync("Site1", "POST", FakeKubernetes.Definitions, Both + Json, definition));
        Assert.Equal("201", await StatusAsync("Site1", "POST", path, Both + Json, ConfigMaps.Object("web", "both")));
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("other", "both")));
        await SettledAsync();
        Assert.Equal("200", await StatusAsync("Site1", "DELETE", $"{FakeKubernetes.Definitions}/widgets.shop.example"));
        await Sites.UntilAsync(
            "no site knows it", () => Clusters.Keys.All(site => Sites[site].Replication!.Index.Find(new("kube", path, "web")) is null));
        Assert.All(Clusters.Keys, site => Assert.NotNull(Sites[site].Replication!.Index.Find(new("kube", Maps, "other"))));
    }

    [Fact]
    public async Task What_waits_at_a_site_is_ended_by_a_person()
    {
        Second.Fault = Fault.OnWrites(500);
        Assert.Equal("201", await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both")));
        var runner = Sites["Site1"].Replication!.Groups.Single();
        var id = runner.Read(state => state.Open.Single().Id);
        var api = Sites["Site1"].Replication!.Api;
        var answer = await Sites.WithTimeAsync(api.AnswerAsync(new ApiRequest(HttpMethod.Post, $"{ReplicationPaths.Operations}/{id}/skip",
            ImmutableDictionary<string, string>.Empty.Add("site", "Site2"), MayChange: true)).AsTask());
        Assert.Equal(200, answer.Status);
        await Sites.UntilAsync("nothing is open", () => OpenAt("Site1") + OpenAt("Site2") == 0);
        Second.Fault = null;

        // Site2 has no replica: what it makes of that name is its own.
        Assert.Equal("201", await StatusAsync("Site2", "POST", Maps, Json, ConfigMaps.Object("web", "Site2")));
        Assert.Equal("200", await StatusAsync("Site1", "DELETE", $"{Maps}/web"));
        await SettledAsync();
        Assert.Equal((null, "Site2"), (First.Of("web"), Second.Of("web")));
    }

    // Each object knows whose it is, and each request says at which site it was made: whatever the order, nobody changes what is another
    // site's own.
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    [InlineData(8)]
    public async Task Whatever_people_do_with_one_name_nobody_changes_what_is_anotherSites_own(int seed)
    {
        var (chance, wrongs) = (new Random(seed), new List<KubeRequest>());
        foreach (var (name, cluster) in Clusters)
        {
            cluster.BeforeRequest = request =>
            {
                if (IsForeignWrite(name, request)) wrongs.Add(request);
                return Task.CompletedTask;
            };
        }

        for (var step = 0; step < 40; step++)
        {
            var (site, path) = (chance.Next(2) == 0 ? "Site1" : "Site2", $"{Maps}/web");
            var says = $$$"""{"by":"{{{site}}}","data":{"of":"{{{step}}}"}}""";
            var own = ConfigMaps.Object("web", $"{step}", $$""","labels":{"own":"{{site}}"}""");
            switch (chance.Next(7))
            {
                case 0:
                    await StatusAsync(site, "POST", Maps, Json, own);
                    break;
                case 1 or 2:
                    await StatusAsync(site, "POST", Maps, Both + Json,
                        ConfigMaps.Object("web", $"{step}", chance.Next(3) == 0 ? ""","finalizers":["shop.example/hold"]""" : ""));
                    break;
                case 3 or 4:
                    await StatusAsync(site, "PATCH", path, Merge, chance.Next(3) == 0
                        ? says.Replace("{\"by\"", "{\"metadata\":{\"finalizers\":null},\"by\"", StringComparison.Ordinal)
                        : says);
                    break;
                case 5:
                    await StatusAsync(site, "DELETE", $"{path}?by={site}");
                    break;
                default:
                    Clusters[site].Remove(path);
                    Clusters[site].Create(Maps, own);
                    break;
            }

            if (chance.Next(3) == 0) await SettledAsync();
        }

        await SettledAsync();
        Assert.Empty(wrongs);
    }

    // Whether a request that was made at another site would change an object of this site's own. One that names another uid is refused.
    private bool IsForeignWrite(string site, KubeRequest request)
    {
        if (request.Method is not ("PATCH" or "DELETE") || Clusters[site][request.Path] is not { } known) return false;
        var sent = (request.Body.Length > 0 ? JsonNode.Parse(request.Body) as JsonObject : null) ?? [];
        var by = request.Method == "DELETE" ? request.Query("by") : $"{sent["by"]}";
        var uid = $"{(sent["metadata"] ?? sent["preconditions"])?["uid"]}";
        var isRefused = uid.Length > 0 && uid != known.Meta("uid");
        return !isRefused && known["metadata"]!["labels"]?["own"] is not null && by.Length > 0 && by != site;
    }
}

using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Sites whose replicas were changed past the agents, or put back to a backup.</summary>
public sealed class DriftTests : TwoClusters
{
    private async Task<string> ListedAsync()
    {
        var replicas = (await AskApiAsync(HttpMethod.Get, ""))["replicants"]![0]!["replicas"]!.AsObject();
        return string.Join("; ", replicas.Select(one => $"{one.Key} {one.Value!["state"]} {one.Value["detail"]}".TrimEnd()));
    }

    private async Task<JsonNode> AskApiAsync(HttpMethod method, string below)
    {
        var path = ReplicationPaths.Replicants + below;
        var request = new ApiRequest(method, path, ImmutableDictionary<string, string>.Empty, MayChange: true);
        return JsonNode.Parse((await Sites.WithTimeAsync(Sites["Site1"].Replication!.Api.AnswerAsync(request).AsTask())).Body.Span)!;
    }

    private void LaterThanLastLook() => Sites.Time.Advance(TimeSpan.FromMilliseconds(ReplicaChecks.ListProbeAgeMs + 1));

    // An upgrade ends the version by which it was made.
    [Fact]
    public async Task Are_found_in_another_version_of_the_API()
    {
        const string Made = "/apis/shop.example/v1beta1/namespaces/a/widgets", Now = "/apis/shop.example/v1/namespaces/a/widgets/web";
        foreach (var cluster in Clusters.Values) cluster.Create(FakeKubernetes.Definitions, Definition("v1beta1"));
        await StatusAsync("Site1", "POST", Made, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Upgrade("Site2");
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Upgrade("Site1");
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site2"].Patch(Now, ConfigMaps.Object("web", "drifted"));
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());
        Assert.Contains("\"Site2\":{\"was\":\"different\"", (await TellOfAsync($"{Made}/web", "repair")).Told, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal(("both", "both"), (ValueAt("Site1"), ValueAt("Site2")));
        Clusters["Site2"].Remove(Now);
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 missing not found", await ListedAsync());
        Assert.Contains("\"Site2\":{\"was\":\"missing\"", (await TellOfAsync($"{Made}/web", "repair")).Told, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal(("both", "both"), (ValueAt("Site1"), ValueAt("Site2")));

        static string Definition(string version) => FakeKubernetes.Definition("shop.example", "Widget", version);
        void Upgrade(string site) => Clusters[site].Patch($"{FakeKubernetes.Definitions}/widgets.shop.example", Definition("v1"));
        string? ValueAt(string site) => (string?)Clusters[site][Now]?["data"]!["of"];
    }

    [Fact]
    public async Task Are_listed_as_they_are_until_they_are_the_same_again()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site2"].Change("web", "drifted");
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());
        Assert.Equal(200, (await TellAsync("repair")).Status);
        await QuietAsync();
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site2"].Remove(Web);
        LaterThanLastLook();
        Assert.Equal("Site1 known; Site2 missing not found", await ListedAsync());
    }

    [Theory]
    [InlineData("the link")]
    [InlineData("its service")]
    [InlineData("this site's service")]
    public async Task Are_listed_as_soon_as_they_can_be_compared(string failing)
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Change("web", "drifted");
        Fail(true);
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Fail(false);
        await Sites.PassAsync(2 * ReplicaChecks.ListProbeRetryMs);
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());

        void Fail(bool fails)
        {
            if (failing == "the link") Sites.Hears = (_, _) => !fails;
            else Clusters[failing == "its service" ? "Site2" : "Site1"].Fault = fails ? Fault.OnReads(503) : null;
        }
    }

    [Fact]
    public async Task Are_listed_as_soon_as_their_site_has_caught_up()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Change("web", "drifted");
        Clusters["Site2"].Fault = Fault.OnWrites(500);
        await StatusAsync("Site1", "PATCH", Web, Merge, """{"data":{"more":"later"}}""");
        Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Clusters["Site2"].Fault = null;
        await QuietAsync();
        await Sites.PassAsync(2 * ReplicaChecks.ListProbeRetryMs);
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());
    }

    [Fact]
    public async Task Are_compared_once_for_all_who_list_them_meanwhile()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Change("web", "drifted");
        var slow = HoldReadsAtSite2();
        for (var listing = 0; listing < 3; listing++) Assert.Equal("Site1 known; Site2 known", await ListedAsync());
        Assert.Single(slow).SetResult(null);
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());
    }

    [Fact]
    public async Task Are_described_while_a_list_waits_for_others()
    {
        for (var other = 0; other < ReplicaChecks.ConcurrentChecksMax; other++)
            await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object($"slow{other}", "both"));
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Change("web", "drifted");
        var slow = HoldReadsAtSite2();
        await ListedAsync();
        Assert.Equal(ReplicaChecks.ConcurrentChecksMax, slow.Count);
        Sites["Site2"].Services["kube"] = Clusters["Site2"].AnswerAsync;
        var described = await AskApiAsync(HttpMethod.Get, $"/{Uri.EscapeDataString(Web)}");
        Assert.Equal("differs", (string?)described["replicas"]!["Site2"]!["state"]);
        foreach (var read in slow) read.SetResult(null);
    }

    [Fact]
    public async Task Stay_listed_when_an_earlier_comparison_fails_later()
    {
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        Clusters["Site2"].Change("web", "drifted");
        var slow = HoldReadsAtSite2();
        await ListedAsync();
        Sites["Site2"].Services["kube"] = Clusters["Site2"].AnswerAsync;
        await AskApiAsync(HttpMethod.Post, "/check");
        Clusters["Site2"].Fault = Fault.OnReads(503);
        Assert.Single(slow).SetResult(SimulatedSites.Answer(503, "{}", Json));
        await Sites.PassAsync(100);
        Assert.Equal("Site1 known; Site2 differs data.of", await ListedAsync());
    }

    // Each request waits for its response, or for null, which lets the cluster respond. A watch's requests would be counted too.
    private ConcurrentQueue<TaskCompletionSource<string?>> HoldReadsAtSite2()
    {
        Sites["Site2"].Drift = DriftMode.Off;
        var held = new ConcurrentQueue<TaskCompletionSource<string?>>();
        Sites["Site2"].Services["kube"] = async asked =>
        {
            var response = new TaskCompletionSource<string?>();
            held.Enqueue(response);
            return await response.Task ?? await Clusters["Site2"].AnswerAsync(asked);
        };
        return held;
    }

    [Fact]
    public async Task Are_noticed_without_a_person_when_an_application_is_put_back_to_a_backup()
    {
        foreach (var name in (string[])["old", "web", "new"])
            await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object(name, "both"));
        await StatusAsync("Site1", "PATCH", Web, Merge, """{"data":{"of":"later"}}""");
        await QuietAsync();
        Clusters["Site2"].Change("web", "both");
        Clusters["Site2"].Remove($"{Maps}/new");
        Sites.Time.Advance(TimeSpan.FromMilliseconds(Bounds.SamplePauseMs));
        await Sites.UntilAsync("it is told", () => Sites["Site1"].Replication!.Vitals.Read().Findings.Count == 2);
        Assert.All(
            Sites["Site1"].Replication!.Vitals.Read().Findings, finding => Assert.Equal(("Site2", true), (finding.Site, finding.IsWrong)));
        Assert.Contains(Sites["Site2"].Warnings, warning => warning.Contains("--site Site2", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(30, 60)]
    public async Task Cost_a_link_nothing_while_they_stay_as_they_are_and_are_still_noticed(int heartbeatS, int withinMinutes)
    {
        Sites.Heartbeat = TimeSpan.FromSeconds(heartbeatS);
        await StatusAsync("Site1", "POST", Maps, Both + Json, ConfigMaps.Object("web", "both"));
        await QuietAsync();
        await PassAsync(3);
        var calls = 0;
        Sites["Site1"].Opening = Sites["Site2"].Opening = (_, _) => calls++;
        await PassAsync(5);
        Assert.Equal(0, calls);

        Clusters["Site2"].Change("web", "earlier");
        await PassAsync(withinMinutes);
        await Sites.PassAsync(10_000);
        Assert.Equal("Site2", Assert.Single(Sites["Site1"].Replication!.Vitals.Read().Findings).Site);

        async Task PassAsync(int minutes)
        {
            for (; minutes > 0; minutes--)
            {
                Sites.Time.Advance(TimeSpan.FromMilliseconds(Bounds.SamplePauseMs));
                await Sites.PassAsync(2_000);
            }
        }
    }
}

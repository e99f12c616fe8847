using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Triggers;
using Cheops.Agent.Settings;
using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Unit.Replication.Triggers;

/// <summary>Watches of Site2's cluster. Reads are counted before the sweep's first batch, so each has a trigger.</summary>
public sealed class WatchTriggerTests : TwoClusters
{
    private const string Deployments = "/apis/apps/v1/namespaces/a/deployments";
    private const int NoticeMs = 5_000, VerdictMs = 7_000;

    private readonly List<KubeRequest> _requests = [];

    private FakeKubernetes Cluster => Clusters["Site2"];

    private IEnumerable<KubeRequest> Watches => _requests.Where(request => request.IsWatch);

    private IEnumerable<KubeRequest> Lists => _requests.Where(request => request.Query("limit").Length > 0);

    private string Reads => string.Join(
        ' ', _requests.Where(request => request.IsRead && request.Target == request.Path).Select(request => request.Path.Split('/')[^1]));

    private string Findings => string.Join(
        "; ", Sites["Site2"].Replication!.Vitals.Read().Findings.Select(one => $"{one.Site} {one.Path} {one.Fields}".TrimEnd()));

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_change_past_the_agent_has_that_replica_read(string by)
    {
        await CreateAsync(["web", "db"], by: by);
        Cluster.Change("web", "stranger");
        Cluster.Add($"{Maps}/own");
        await Sites.PassAsync(NoticeMs);
        Assert.Equal("web", Reads);

        await Sites.PassAsync(VerdictMs);
        Assert.Equal($"Site2 {Web} data.of", Findings);
    }

    [Fact]
    public async Task A_deletion_past_the_agent_is_found()
    {
        await CreateAsync(["web", "db"]);
        Cluster.Remove(Web);
        await Sites.PassAsync(NoticeMs + VerdictMs);
        Assert.Equal($"Site2 {Web}", Findings);
    }

    [Fact]
    public async Task Only_the_metadata_of_collections_with_replicas_are_asked_for_until_the_last_is_gone()
    {
        await CreateAsync(["web"], keepsRequests: true);
        Assert.Single(Lists);
        Assert.NotEmpty(Watches);
        Assert.All(Watches.Concat(Lists), request => Assert.Equal(Maps, request.Path));
        Assert.All(Watches.Concat(Lists), request => Assert.Matches("^application/json;as=PartialObjectMetadata[^,]*$", request.Accept));

        Assert.Equal("200", await StatusAsync("Site1", "DELETE", Web));
        await Sites.PassAsync(130_000);
        _requests.Clear();
        await Sites.PassAsync(NoticeMs);
        Assert.Empty(_requests);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task The_agents_own_writes_trigger_nothing(string by)
    {
        var triggers = new List<string>();
        foreach (var site in Clusters.Keys)
            Sites[site].ProtocolParts!.Context.Events.Subscribe<ReplicaChangeSeen>(seen => triggers.Add($"{site} {seen.Key}"));
        await CreateAsync(["web"], by: by);
        await CreateAsync(["db"], by: by);
        foreach (var value in (string[])["one", "two", "three"])
            Assert.Equal("200", await StatusAsync("Site1", "PATCH", Web, Merge, ConfigMaps.Object("web", value)));
        await Sites.PassAsync(2 * NoticeMs);
        Assert.Equal(("three", "three"), Seen);
        Assert.Empty(triggers);
    }

    [Fact]
    public async Task A_status_that_changes_all_the_time_triggers_nothing_and_hides_nothing()
    {
        await CreateAsync(["web"], Deployments);
        for (var ready = 0; ready < 20; ready++)
        {
            Cluster.Patch($"{Deployments}/web/status", $$$"""{"status":{"readyReplicas":{{{ready}}}}}""");
            await Sites.PassAsync(500);
        }

        Assert.Equal("", Reads);
        Cluster.Patch($"{Deployments}/web", """{"spec":{"paused":true}}""");
        await Sites.PassAsync(NoticeMs);
        Assert.Equal("web", Reads);
    }

    [Fact]
    public async Task A_replica_that_changes_all_the_time_is_read_ever_less_often()
    {
        await CreateAsync(["web"]);
        for (var step = 0; step < 80; step++)
        {
            Cluster.Patch(Web, $$$"""{"metadata":{"ownerReferences":[{"name":"n{{{step}}}"}]}}""");
            await Sites.PassAsync(500);
        }

        Assert.InRange(Reads.Split(' ').Length, 3, 7);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_was_changed_while_the_server_was_away_triggers_and_nothing_else(bool expires)
    {
        await CreateAsync(["web", "db", "cache"]);
        var service = Sites["Site2"].Services["kube"];
        Sites["Site2"].Services["kube"] = static _ => Task.FromResult<string?>(null);
        await Sites.PassAsync(NoticeMs);
        Cluster.Change("web", "stranger");
        Cluster.Remove($"{Maps}/db");
        if (expires) Cluster.Compact();
        Sites["Site2"].Services["kube"] = service;

        // The first finding has the sweep read all replicas, so the triggers are counted here.
        var triggers = new List<string>();
        Sites["Site2"].ProtocolParts!.Context.Events.Subscribe<ReplicaChangeSeen>(seen => triggers.Add(seen.Key.MetaId));
        await Sites.PassAsync(30_000);
        Assert.Equal(["db", "web"], triggers.Order(StringComparer.Ordinal));
        Assert.Single(Lists);
    }

    [Fact]
    public async Task A_refused_watch_is_asked_for_ever_less_often_and_single_reads_remain()
    {
        Cluster.Fault = new(403, static request => request.IsWatch);
        await CreateAsync(["web"]);
        Cluster.Change("web", "stranger");
        await Sites.PassAsync(80_000);
        Assert.Equal($"Site2 {Web} data.of", Findings);
        Assert.InRange(Watches.Count(), 1, 6);
        Assert.Empty(Lists);
        Assert.Equal(TimeSpan.FromMinutes(1), Sites["Site2"].Replication!.Vitals.Read().Sweep.RoundTime);
        Assert.Equal(TimeSpan.FromSeconds(5), Sites["Site1"].Replication!.Vitals.Read().Sweep.RoundTime);
    }

    [Fact]
    public async Task A_kind_in_more_namespaces_than_there_are_watches_gets_one()
    {
        for (var number = 0; number <= CollectionWatches.CountMax; number++) await CreateInAsync($"n{number}");
        await CreateAsync(["web"], Deployments);
        await CreateInAsync("late");
        await Sites.PassAsync(NoticeMs);
        _requests.Clear();

        Cluster.Patch("/api/v1/namespaces/late/configmaps/late", ConfigMaps.Object("late", "stranger"));
        Cluster.Add("/api/v1/namespaces/default/configmaps/late");
        await Sites.PassAsync(NoticeMs);
        Assert.Equal("late", Reads);
        Assert.Equal(["/api/v1/configmaps", Deployments], Watches.Select(watch => watch.Path).Distinct().Order(StringComparer.Ordinal));

        async Task CreateInAsync(string name)
        {
            foreach (var cluster in Clusters.Values) cluster.Add($"{FakeKubernetes.Namespaces}/{name}");
            var path = $"{FakeKubernetes.Namespaces}/{name}/configmaps";
            Assert.Equal("201", await StatusAsync("Site1", "POST", path, Both + Json, ConfigMaps.Object(name, "user")));
        }
    }

    [Fact]
    public async Task More_kinds_than_watches_leave_the_rest_to_single_reads()
    {
        for (var number = 0; number < CollectionWatches.CountMax + 3; number++)
        {
            foreach (var cluster in Clusters.Values)
                cluster.Create(FakeKubernetes.Definitions, FakeKubernetes.Definition("shop.example", $"Kind{number}x", "v1"));
            var body = $$$"""{"apiVersion":"shop.example/v1","kind":"Kind{{{number}}}x","metadata":{"name":"web"}}""";
            var path = $"/apis/shop.example/v1/namespaces/a/kind{number}xs";
            Assert.Equal("201", await StatusAsync("Site1", "POST", path, Both + Json, body));
        }

        await CreateAsync([]);
        await Sites.PassAsync(NoticeMs);
        Assert.Equal(CollectionWatches.CountMax, Watches.DistinctBy(watch => watch.Path).Count());
    }

    [Fact]
    public async Task Nothing_is_watched_where_drift_is_off()
    {
        Sites["Site2"].Drift = DriftMode.Off;
        await CreateAsync(["web"], keepsRequests: true);
        Assert.Empty(Watches.Concat(Lists));
    }

    private async Task CreateAsync(string[] names, string collection = Maps, string by = "&", bool keepsRequests = false)
    {
        Cluster.BeforeRequest = request =>
        {
            _requests.Add(request);
            return Task.CompletedTask;
        };
        foreach (var name in names)
        {
            var body = collection == Maps ? ConfigMaps.Object(name, "user")
                : $$$"""{"metadata":{"name":"{{{name}}}"},"spec":{"replicas":1}}""";
            Assert.Equal("201", await StatusAsync("Site1", "POST", collection, $"Scope: Site1 {by} Site2\r\n{Json}", body));
        }

        await Sites.PassAsync(8_000);
        if (!keepsRequests) _requests.Clear();
    }
}

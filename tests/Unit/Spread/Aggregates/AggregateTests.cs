using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Aggregates;

/// <summary>A Deployment of Site1 and Site2, as clients see it whose scope names both. Site3 knows nothing of their group.</summary>
[InSimulatedTime]
public sealed class AggregateTests : IAsyncLifetime
{
    private const string HeldBackBy = "is held back by";
    private const string Deployments = "/apis/apps/v1/namespaces/a/deployments";
    private const string Web = Deployments + "/web";
    private const string Json = "Content-Type: application/json\r\n";
    private const string Both = "Scope: Site1 & Site2\r\n";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites = new(Names);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names) _clusters[name] = _sites.StartKubernetes(name, "a");
        await _sites.ReplicateAsync(1, _seal);
        await AskAsync("Site1", "POST", Deployments, Both + Json, """{"metadata":{"name":"web"},"spec":{"replicas":2}}""");
        await SettleAsync();
        foreach (var name in Names[..2]) MakeReady(name, 2);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    [Theory]
    [InlineData("Site1", Both, "Site1")]
    [InlineData("Site2", Both, "Site2")]
    [InlineData("Site2", "Scope: everywhere\r\n", "Site2")]
    [InlineData("Site3", Both, "Site1")]
    [InlineData("Site3", "Scope: everywhere\r\n", "Site1")]
    public async Task List_read_and_watch_show_one_replica_that_is_finished_when_each_site_is(string at, string scope, string shown)
    {
        var other = shown == "Site1" ? "Site2" : "Site1";
        foreach (var ready in (int[])[1, 2])
        {
            MakeReady(other, ready);
            var events = await WatchAsync(at, scope, "");
            foreach (var one in (JsonNode[])[await ReadAsync(at, scope), await ListedAsync(at, scope), .. events.Select(ObjectOf)])
                Assert.Equal((UidAt(shown), ready == 2), ((string?)one["metadata"]!["uid"], IsFinished(one)));
            Assert.NotEmpty(events);
        }
    }

    [Fact]
    public async Task Without_a_scope_a_read_is_the_replica_and_asks_nobody()
    {
        MakeReady("Site2", 0);
        var asked = _sites["Site2"].Log.Count;
        Assert.True(IsFinished(await ReadAsync("Site1", "")) && IsFinished(await ListedAsync("Site1", "")));
        Assert.Equal(asked, _sites["Site2"].Log.Count);
    }

    [Fact]
    public async Task A_list_asks_for_no_single_element_while_no_change_is_under_way()
    {
        MakeReady("Site1", 0);
        var asked = ReadsOfWeb();
        Assert.False(IsFinished(await ListedAsync("Site2", Both)));
        Assert.Equal(asked, ReadsOfWeb());
    }

    [Fact]
    public async Task Pages_have_the_own_replica_once()
    {
        var own = _clusters["Site1"].Add($"{Deployments}/zebra").Meta("uid");
        var (seen, next) = (new List<string>(), "");
        do
        {
            var page = JsonNode.Parse((await AskAsync("Site2", "GET", $"{Deployments}?limit=1&continue={next}", Both)).Content)!;
            seen.AddRange(page["items"]!.AsArray().Select(one => $"{one!["metadata"]!["name"]} {one["metadata"]!["uid"]}"));
            next = (string?)page["metadata"]!["continue"];
        }
        while (next is not null);
        Assert.Equal([$"zebra {own}", $"web {UidAt("Site2")}"], seen);
    }

    [Fact]
    public async Task A_change_that_waits_is_held_and_a_watch_tells_its_end_though_no_site_has_an_event()
    {
        _clusters["Site2"].Fault = OnChanges(503);
        await ChangeAsync();
        var list = JsonNode.Parse((await AskAsync("Site1", "GET", Deployments, Both)).Content)!;
        Assert.False(IsFinished(list["items"]![0]!) || IsFinished(await ReadAsync("Site1", Both)));

        _clusters["Site2"].Fault = null;
        var events = await WatchAsync("Site1", Both, (string)list["metadata"]!["resourceVersion"]!, seconds: 60);
        Assert.True(IsFinished(ObjectOf(events[^1])));
    }

    [Fact]
    public async Task A_site_that_has_yet_to_create_its_replica_holds_it_for_clients_of_any_site()
    {
        await AskAsync("Site1", "DELETE", Web, Both);
        await SettleAsync();
        _clusters["Site2"].Fault = OnChanges(503);
        await AskAsync("Site1", "POST", Deployments, Both + Json, """{"metadata":{"name":"web"},"spec":{"replicas":2}}""");
        MakeReady("Site1", 2);
        foreach (var at in Names) Assert.False(IsFinished(await ListedAsync(at, Both)) || IsFinished(await ReadAsync(at, Both)), at);
    }

    [Fact]
    public async Task A_change_that_a_site_has_refused_is_a_failure()
    {
        _clusters["Site2"].Fault = OnChanges(422);
        await ChangeAsync();
        var list = await AskAsync("Site1", "GET", Deployments, Both);
        Assert.Contains("has failed at Site2", list.Field("Warning"), StringComparison.Ordinal);
        Assert.Contains("\"Stalled\"", list.Content, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_sites_progress_is_an_event_of_the_own_object()
    {
        MakeReady("Site2", 0);
        var version = await VersionAsync();
        MakeReady("Site2", 2);
        var last = ObjectOf((await WatchAsync("Site1", Both, version))[^1]);
        Assert.Equal((UidAt("Site1"), true), ((string?)last["metadata"]!["uid"], IsFinished(last)));
    }

    [Fact]
    public async Task A_read_and_a_list_name_the_site_that_holds_it_back()
    {
        foreach (var ready in (int[])[1, 2])
        {
            MakeReady("Site2", ready);
            foreach (var path in (string[])[Web, Deployments])
            {
                var head = (await AskAsync("Site1", "GET", path, Both)).Head;
                Assert.Equal(ready == 1, head.Contains($"web {HeldBackBy} Site2: it has readyReplicas 1 of 2", StringComparison.Ordinal));
            }
        }
    }

    [Theory]
    [InlineData("kubectl/v1.34", true, true)]
    [InlineData("Helm/4.0", true, true)]
    [InlineData("kubectl/v1.34", false, false)]
    [InlineData("argocd/v3", true, false)]
    public async Task A_watch_that_goes_on_by_itself_ends_once_to_bring_a_lasting_warning(string agent, bool hasBookmarks, bool isTold)
    {
        var query = $"watch=true&timeoutSeconds=20&allowWatchBookmarks={(hasBookmarks ? "true" : "false")}&resourceVersion=";
        var (target, fields) = ($"{Deployments}?{query}{await VersionAsync()}", $"{Both}User-Agent: {agent}\r\n");
        MakeReady("Site2", 1);
        foreach (var isFirst in (bool[])[true, false])
        {
            var begun = _sites.Time.GetTimestamp();
            var watch = await AskAsync("Site1", "GET", target, fields);
            Assert.Equal(isTold && isFirst, _sites.Time.GetElapsedTime(begun).TotalSeconds < 10);
            Assert.Equal(isTold && !isFirst, watch.Head.Contains($"{HeldBackBy} Site2", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_custom_resource_shows_no_state_that_a_site_lacks()
    {
        const string Databases = "/apis/shop.example/v1/namespaces/a/databases", Main = Databases + "/main";
        foreach (var name in Names)
            _clusters[name].Create(FakeKubernetes.Definitions, FakeKubernetes.Definition("shop.example", "Database", "v1"));
        _clusters["Site2"].Fault = OnChanges(503);
        await AskAsync("Site1", "POST", Databases, Both + Json, """{"metadata":{"name":"main"}}""");
        _clusters["Site1"].Patch(Main, """{"status":{"state":"ready"}}""");
        await ShowsAsync(null, "not reported at Site2");

        _clusters["Site2"].Fault = null;
        await SettleAsync();
        _clusters["Site2"].Patch(Main, """{"status":{"state":"error"}}""");
        await ShowsAsync(null, "status.state is 'ready' at Site1, 'error' at Site2");
        _clusters["Site2"].Patch(Main, """{"status":{"state":"ready"}}""");
        await ShowsAsync("ready", "");

        async Task ShowsAsync(string? state, string warning)
        {
            foreach (var path in (string[])[Main, Databases, $"{Databases}?watch=true&timeoutSeconds=1"])
            {
                var read = await AskAsync("Site1", "GET", path, Both);
                Assert.Equal(state is not null, read.Content.Contains("\"state\":", StringComparison.Ordinal));
                if (!path.Contains('?', StringComparison.Ordinal)) Assert.Contains(warning, read.Head, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public async Task A_site_that_refuses_the_user_is_warned_of_and_holds_nothing()
    {
        MakeReady("Site2", 0);
        _clusters["Site2"].Fault = Fault.OnAll(403);
        var read = await AskAsync("Site1", "GET", Web, Both);
        Assert.True(IsFinished(JsonNode.Parse(read.Content)!));
        Assert.Contains("omits Site2", read.Field("Warning"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Both)]
    [InlineData("Scope: Site1 + Site2\r\n")]
    public async Task It_is_gone_when_it_is_gone_at_each_site_and_keeps_its_uid_until_then(string scope)
    {
        var version = await VersionAsync();
        AddFinalizer("Site2");
        await AskAsync("Site1", "DELETE", Web, Both);
        await SettleAsync();
        Assert.Equal(UidAt("Site1"), (string?)(await ReadAsync("Site1", scope))["metadata"]!["uid"]);
        Assert.Equal(UidAt("Site1"), (string?)(await ListedAsync("Site1", scope))["metadata"]!["uid"]);
        Assert.DoesNotContain("DELETED", (await WatchAsync("Site1", scope, version)).Select(one => (string?)one["type"]));

        version = await VersionAsync();
        _clusters["Site2"].Remove(Web);
        Assert.Contains(" 404 ", (await AskAsync("Site1", "GET", Web, scope)).FirstLine, StringComparison.Ordinal);
        var last = (await WatchAsync("Site1", scope, version))[^1];
        Assert.Equal(("DELETED", UidAt("Site1")), ((string?)last["type"], (string?)ObjectOf(last)["metadata"]!["uid"]));
    }

    [Theory]
    [InlineData("?fieldSelector=metadata.name%3Dweb", "Kubectl-Command: kubectl delete\r\n", false)]
    [InlineData("?fieldSelector=metadata.namespace%3Da,metadata.name%3D%3Dweb", "", false)]
    [InlineData("?fieldSelector=metadata.name%3Dweb", "Kubectl-Command: kubectl get\r\n", true)]
    [InlineData("?fieldSelector=metadata.name!%3Ddb", "", true)]
    [InlineData("?limit=500", "", true)]
    public async Task A_client_that_follows_a_deleted_name_is_not_held_by_another_sites_own_resource(
        string query, string fields, bool isShown)
    {
        await DeleteBesideNamesakeAsync();
        var list = await AskAsync("Site1", "GET", Deployments + query, Both + fields);
        var watch = await AskAsync("Site1", "GET", $"{Deployments}{query}&watch=true&timeoutSeconds=2", Both + fields);
        Assert.Equal(isShown, list.Content.Contains(UidAt("Site2"), StringComparison.Ordinal));
        Assert.Equal(isShown, watch.Content.Contains(UidAt("Site2"), StringComparison.Ordinal));
        Assert.Equal(!isShown, list.Head.Contains("Site2 has its own web", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_client_that_follows_a_deleted_name_is_held_by_a_replica_that_is_still_there()
    {
        AddFinalizer("Site2");
        await AskAsync("Site1", "DELETE", Web, Both);
        await SettleAsync();
        var list = await AskAsync("Site1", "GET", $"{Deployments}?fieldSelector=metadata.name%3Dweb", Both);
        Assert.Equal(UidAt("Site1"), (string?)Assert.Single(JsonNode.Parse(list.Content)!["items"]!.AsArray())!["metadata"]!["uid"]);
    }

    [Theory]
    [InlineData("GET", "/api/v1/namespaces/a/pods/theirs", "", 200)]
    [InlineData("GET", "/api/v1/namespaces/a/pods/theirs/log", "", 200)]
    [InlineData("POST", "/api/v1/namespaces/a/pods/theirs/exec", "", 200)]
    [InlineData("DELETE", "/api/v1/namespaces/a/pods/theirs", "", 200)]
    [InlineData("DELETE", "/apis/batch/v1/namespaces/a/jobs/owned", "", 200)]
    [InlineData("GET", "/api/v1/namespaces/a/secrets/theirs", "Kubectl-Command: kubectl describe\r\n", 200)]
    [InlineData("GET", "/api/v1/namespaces/a/secrets/theirs", "", 404)]
    [InlineData("GET", "/api/v1/namespaces/a/pods/theirs", "Kubectl-Command: kubectl apply\r\n", 404)]
    [InlineData("DELETE", "/api/v1/namespaces/a/secrets/theirs", "Kubectl-Command: kubectl delete\r\n", 404)]
    public async Task Another_sites_own_resource_is_reached_unless_the_client_may_mean_one_of_all_sites(
        string method, string path, string fields, int status)
    {
        var owners = path.EndsWith("owned", StringComparison.Ordinal) ? ""","ownerReferences":[{"controller":true}]""" : "";
        _sites["Site2"].Services["kube"] =
            _ => Task.FromResult<string?>(SimulatedSites.Answer(200, $$$"""{"metadata":{"name":"x"{{{owners}}}}}""", Json));
        var asked = _sites["Site2"].Log.Count;
        Assert.Contains($" {status} ", (await AskAsync("Site1", method, path, Both + fields)).FirstLine, StringComparison.Ordinal);
        var lines = _sites["Site2"].Log.Skip(asked).Select(one => one.Asked.FirstLine);
        if (method != "GET") Assert.Equal(status == 200, lines.Contains($"{method} {path} HTTP/1.1"));
    }

    [Theory]
    [InlineData("/api/v1/namespaces/a/pods/db-0", true)]
    [InlineData("/api/v1/namespaces/a/pods/db-0", false)]
    [InlineData("/apis/apps/v1/namespaces/a/replicasets/db-0", true)]
    public async Task A_name_that_controllers_give_at_each_site_is_deleted_at_each_and_a_persons_is_named(string path, bool isOwnedThere)
    {
        const string Owned = """{"metadata":{"ownerReferences":[{"controller":true}]}}""", Options = """{"gracePeriodSeconds":5}""";
        _sites["Site1"].Services["kube"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, Owned, Json));
        _sites["Site2"].Services["kube"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, isOwnedThere ? Owned : "{}", Json));
        var deleted = await AskAsync("Site1", "DELETE", path, Both + Json, Options);
        Assert.Contains(
            isOwnedThere ? "scope Site1 or Site2" : "Site2 has its own resource",
            deleted.Field("Warning"),
            StringComparison.Ordinal);
        Assert.Equal((Options, isOwnedThere ? Options : ""), (Deletions("Site1"), Deletions("Site2")));

        string Deletions(string site) => string.Concat(_sites[site].Log
            .Where(one => one.Asked.FirstLine.StartsWith("DELETE", StringComparison.Ordinal)).Select(one => one.Asked.Content));
    }

    [Fact]
    public async Task The_deletion_of_such_a_name_warns_of_a_site_that_could_not_be_asked()
    {
        const string Owned = """{"metadata":{"ownerReferences":[{"controller":true}]}}""";
        _sites["Site1"].Services["kube"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, Owned, Json));
        _clusters["Site2"].Fault = Fault.OnAll(503);
        var deleted = await AskAsync("Site1", "DELETE", "/api/v1/namespaces/a/pods/db-0", Both);
        Assert.Contains(" 200 ", deleted.FirstLine, StringComparison.Ordinal);
        Assert.Contains("this deletion omits Site2", deleted.Field("Warning"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_is_not_gone_while_a_site_that_is_up_has_yet_to_delete_it_and_says_nothing()
    {
        _clusters["Site2"].Fault = Fault.OnAll(503);
        await AskAsync("Site1", "DELETE", Web, Both);
        var read = await AskAsync("Site1", "GET", Web, Both);
        Assert.Contains(" 503 ", read.FirstLine, StringComparison.Ordinal);
        read.AssertProblem("sites-missing", "deleted", "Site2");
        Assert.Contains(" 404 ", (await AskAsync("Site1", "GET", Web, "")).FirstLine, StringComparison.Ordinal);

        _clusters["Site2"].Fault = null;
        await SettleAsync();
        Assert.Contains(" 404 ", (await AskAsync("Site1", "GET", Web, Both)).FirstLine, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Both, true)]
    [InlineData(Both + "Kubectl-Command: kubectl get\r\n", false)]
    [InlineData("", false)]
    public async Task A_client_that_may_find_nothing_to_change_is_told_what_stays_at_one_site(string fields, bool isTold)
    {
        const string Path = "/api/v1/namespaces/a/services/shop";
        _sites["Site1"].Services["kube"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, "{}", Json));
        var warning = (await AskAsync("Site1", "GET", Path, fields)).Field("Warning") ?? "";
        Assert.Equal(isTold, warning.Contains($"'cheops replicants add-site {Path} Site2' at Site1", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("db-0", true)]
    [InlineData("db-1", false)]
    public async Task A_list_warns_of_pods_that_have_one_name(string other, bool warns)
    {
        foreach (var (site, name) in ((string, string)[])[("Site1", "db-0"), ("Site2", other)])
        {
            var items = ((string[])[name, $"web-{site}"]).Select(one => $$$"""{"metadata":{"name":"{{{one}}}","namespace":"a"}}""");
            var list = $$"""{"metadata":{"resourceVersion":"1"},"items":[{{string.Join(',', items)}}]}""";
            _sites[site].Services["kube"] = _ => Task.FromResult<string?>(SimulatedSites.Answer(200, list, Json));
        }

        var listed = await AskAsync("Site1", "GET", "/api/v1/namespaces/a/pods?limit=500", Both);
        Assert.Equal(warns, listed.Head.Contains("own db-0", StringComparison.Ordinal));
    }

    private static JsonNode ObjectOf(JsonNode told) => told["object"]!;

    private static bool IsFinished(JsonNode one) =>
        (long?)one["status"]!["observedGeneration"] == 1 && (long?)one["status"]!["readyReplicas"] == 2;

    private Task<Asked> AskAsync(string site, string method, string target, string fields = "", string body = "") =>
        _sites.WithTimeAsync(_sites[site].AskAsync("kube", method, target, fields, body));

    private Task<Asked> ChangeAsync() =>
        AskAsync("Site1", "PATCH", Web, Both + "Content-Type: application/merge-patch+json\r\n", """{"metadata":{"labels":{"a":"b"}}}""");

    // Site2 refuses the replicant's create, and has its own Deployment of the name.
    private async Task DeleteBesideNamesakeAsync()
    {
        await AskAsync("Site1", "DELETE", Web, Both);
        await SettleAsync();
        _clusters["Site2"].Fault = OnChanges(422);
        await AskAsync("Site1", "POST", Deployments, Both + Json, """{"metadata":{"name":"web"},"spec":{"replicas":2}}""");
        _clusters["Site2"].Add(Web);
        Assert.Contains(" 200 ", (await AskAsync("Site1", "DELETE", Web, Both)).FirstLine, StringComparison.Ordinal);
    }

    private Task SettleAsync() => _sites.UntilAsync(
        "all is done", () => Names.All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));

    private async Task<JsonNode> ReadAsync(string at, string scope) => JsonNode.Parse((await AskAsync(at, "GET", Web, scope)).Content)!;

    private async Task<JsonNode> ListedAsync(string at, string scope) =>
        Assert.Single(JsonNode.Parse((await AskAsync(at, "GET", Deployments, scope)).Content)!["items"]!.AsArray())!;

    private async Task<string> VersionAsync() =>
        (string)JsonNode.Parse((await AskAsync("Site1", "GET", Deployments, Both)).Content)!["metadata"]!["resourceVersion"]!;

    private async Task<JsonNode[]> WatchAsync(string at, string scope, string version, int seconds = 2)
    {
        var watch = await AskAsync(at, "GET", $"{Deployments}?watch=true&resourceVersion={version}&timeoutSeconds={seconds}", scope);
        return [.. watch.Content.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)];
    }

    // As the site's controller reports it.
    private void MakeReady(string site, int replicas) =>
        _clusters[site].Patch($"{Web}/status", $$$"""{"status":{"observedGeneration":1,"readyReplicas":{{{replicas}}}}}""");

    private void AddFinalizer(string site) => _clusters[site].Patch(Web, """{"metadata":{"finalizers":["shop.example/hold"]}}""");

    // That of the site's last Deployment of the name, which may be gone.
    private string UidAt(string site) => _clusters[site].HistoryOf(Web)[^1].Meta("uid");

    private int ReadsOfWeb() =>
        Names.Sum(site => _sites[site].Log.Count(one => one.Asked.FirstLine.StartsWith($"GET {Web}", StringComparison.Ordinal)));

    // It passes dry runs, so the refusal comes when the other site has accepted the change.
    private static Fault OnChanges(int status) => new(status, request => request is { Method: "POST" or "PATCH", IsDryRun: false });
}

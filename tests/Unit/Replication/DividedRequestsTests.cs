using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Shares;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>One Deployment of which several sites have shares, through whole agents.</summary>
[InSimulatedTime]
public sealed partial class DividedRequestsTests : IAsyncLifetime
{
    private const string Deployments = "/apis/apps/v1/namespaces/a/deployments";
    private const string Jobs = "/apis/batch/v1/namespaces/a/jobs";
    private const string Web = Deployments + "/web";
    private const string Json = "Content-Type: application/json\r\nAccept: application/json\r\n";
    private const string Patch = "Content-Type: application/merge-patch+json\r\nAccept: application/json\r\n";
    private const string Both = "Scope: Site2 % Site1\r\n";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites = new(Names);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public Task InitializeAsync()
    {
        _sites.TakeOverAfter = TimeSpan.FromSeconds(5);
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names) (_clusters[name] = _sites.StartKubernetes(name, "a")).DryRunMethods = [];
        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private async Task<JsonNode> AskAsync(string site, string method, string target, string fields = Json, string body = "")
    {
        var answer = await _sites.WithTimeAsync(_sites[site].AskAsync("kube", method, target, fields, body));
        Assert.True(answer.FirstLine.Split(' ')[1] is "200" or "201", answer.ToString());
        return JsonNode.Parse(answer.Content)!;
    }

    private Task HaveAsync(string shares) => _sites.UntilAsync(
        $"the sites have {shares}", () => string.Join(' ', Names.Select(name => ReplicasAt(name, "web"))) == shares);

    // The number of a site's Deployment, DaemonSet or Job: empty where that has none, and "-" where the site lacks it.
    private string ReplicasAt(string site, string name) =>
        ((string[])[Deployments, DaemonSets, Jobs]).Select(kind => _clusters[site][$"{kind}/{name}"]).OfType<JsonNode>()
        .Select(found => $"{found["spec"]?["replicas"]}").SingleOrDefault("-");

    private string? ImageAt(string site) => (string?)_clusters[site][Web]!["spec"]!["image"];

    private void MakeReady(string site, int replicas) =>
        _clusters[site].Patch($"{Web}/status", $$$"""{"status":{"readyReplicas":{{{replicas}}}}}""");

    private static int Replicas(JsonNode of) => (int)of["spec"]!["replicas"]!;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_total_that_a_site_refuses_does_not_come_with_another_change_or_a_new_division(bool isSkipped)
    {
        const string Three = "Scope: Site1 % Site2 % Site3\r\n";
        await AskAsync("Site1", "POST", Deployments, Json + Three, """{"metadata":{"name":"web"},"spec":{"replicas":3}}""");
        await HaveAsync("1 1 1");
        var status = 503;
        _sites["Site2"].Services["kube"] = asked => asked.Field("X-Guest") is not null || status == 503
            ? Task.FromResult<string?>(SimulatedSites.Answer(status, "{}"))
            : _clusters["Site2"].AnswerAsync(asked);
        await AskAsync("Site1", "PATCH", Web, Patch, """{"spec":{"replicas":6}}""");
        await AskAsync("Site1", "PATCH", Web, Patch + "X-Guest: 1\r\n", """{"spec":{"replicas":60}}""");
        status = 403;
        await _sites.PassAsync(60_000);
        await HaveAsync("20 2 20");
        if (isSkipped) await _sites.SkipFailedAsync("Site2");

        _sites.Down.Add("Site3");
        await _sites.PassAsync(60_000);
        await HaveAsync("30 2 20");
        if (!isSkipped) return;

        // The site accepts the same total from another user, and so follows new divisions again.
        await AskAsync("Site1", "PATCH", Web, Patch, """{"spec":{"replicas":60,"image":"b"}}""");
        await HaveAsync("30 30 20");
        _sites.Down.Clear();
        await _sites.PassAsync(120_000);
        await HaveAsync("20 20 20");
    }

    [Fact]
    public async Task Each_site_has_its_share_and_people_see_the_whole()
    {
        var made = await AskAsync(
            "Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":7,"image":"a"}}""");
        Assert.Equal(7, Replicas(made));
        await HaveAsync("3 4 -");
        foreach (var site in Names[..2])
        {
            Assert.Equal(7, Replicas(await AskAsync(site, "GET", Web)));
            Assert.Equal(7, Replicas((await AskAsync(site, "GET", Deployments))["items"]!.AsArray().Single()!));
        }

        // Whoever names a site sees that one.
        Assert.Equal(3, Replicas(await AskAsync("Site2", "GET", Web, Json + "Scope: Site1\r\n")));
        Assert.Equal(
            7, Replicas((await AskAsync("Site3", "GET", Deployments, Json + "Scope: Site1 % Site2\r\n"))["items"]!.AsArray().Single()!));

        // A site that has none of it sees the whole, too, and changes it.
        Assert.Equal(7, Replicas(await AskAsync("Site3", "GET", Web, Json + "Scope: Site1 % Site2\r\n")));
        await AskAsync("Site3", "PATCH", Web, Patch + "Scope: Site1 % Site2\r\n", """{"spec":{"replicas":6}}""");
        await HaveAsync("3 3 -");

        // Replaced by force, it is divided again.
        await AskAsync("Site1", "DELETE", Web);
        await HaveAsync("- - -");
        await AskAsync("Site1", "POST", Deployments, Json, """{"metadata":{"name":"web"},"spec":{"replicas":4}}""");
        await HaveAsync("2 2 -");

        // A change of the total divides anew, any other reaches all shares.
        Assert.Equal(2, Replicas(await AskAsync("Site2", "PATCH", Web, Patch, """{"spec":{"replicas":2}}""")));
        await HaveAsync("1 1 -");
        await AskAsync("Site1", "PATCH", Web, Patch, """{"spec":{"image":"b"}}""");
        await HaveAsync("1 1 -");
        await _sites.UntilAsync("both have the image", () => ImageAt("Site1") == "b" && ImageAt("Site2") == "b");
        await AskAsync("Site1", "PATCH", Web, "Content-Type: application/json-patch+json\r\n",
            """[{"op":"test","path":"/spec/replicas","value":2},{"op":"replace","path":"/spec/replicas","value":5}]""");
        await HaveAsync("3 2 -");
    }

    [Fact]
    public async Task A_site_that_follows_nobody_does_not_take_a_total_for_its_share()
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("3 3 -");
        _sites["Site1"].Policy = new() { Rules = ImmutableDictionary<string, string>.Empty.Add("Site2", "read") };
        var refused = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "PATCH", Web, Patch, """{"spec":{"replicas":10}}"""));
        Assert.Contains(" 403 ", refused.FirstLine, StringComparison.Ordinal);
        Assert.Contains($"remove-site {Web} Site1 --keep-replica", refused.Content, StringComparison.Ordinal);
        await HaveAsync("3 3 -");
    }

    [Fact]
    public async Task Weights_that_a_site_refuses_are_not_told_as_set()
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("3 3 -");
        _clusters["Site2"].Fault = Fault.OnAll(403);
        var record = _sites["Site1"].Replication!.Index.Store.FindAll(_ => true).Single();
        var error = await Assert.ThrowsAsync<CommandException>(
            () => _sites.WithTimeAsync(DivideAsync(record, [new("Site1", 5), new("Site2", 1)], CancellationToken.None)));
        Wording.AssertNames(error.Message, "Site2", "share", "cheops operations");
    }

    private Task<Division> DivideAsync(ReplicantRecord record, ImmutableArray<Named> weights, CancellationToken cancellation)
    {
        var parts = _sites["Site1"].ProtocolParts!;
        var groups = new GroupRegistry(parts.Context);
        groups.Register(_sites["Site1"].Replication!.Protocol);
        return new ShareDivider(parts.Context, groups, parts.Instance.Operations).SetWeightsAsync(record, weights, cancellation);
    }

    [Fact]
    public async Task Weights_stay_when_the_total_changes_and_the_others_take_over_what_a_removed_site_had()
    {
        await AskAsync(
            "Site1", "POST", Deployments, Json + "Scope: everywhere\r\n", """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("2 2 2");
        var replication = _sites["Site1"].Replication!;
        ReplicantRecord Record() => replication.Index.Find(new ReplicantKey("kube", Deployments, "web"))!;
        await _sites.WithTimeAsync(DivideAsync(Record(), [new Named("Site1", 1), new Named("Site3", 2)], default));
        await HaveAsync("2 0 4");
        await AskAsync("Site2", "PATCH", Web, Patch, """{"spec":{"replicas":9}}""");
        await HaveAsync("3 0 6");
        await Assert.ThrowsAsync<CommandException>(() => DivideAsync(Record(), [new Named("Site9", 1)], default));
    }

    [Fact]
    public async Task A_total_and_weights_that_are_set_at_the_same_time_both_hold()
    {
        await AskAsync(
            "Site1", "POST", Deployments, Json + "Scope: everywhere\r\n", """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("2 2 2");
        var replication = _sites["Site1"].Replication!;
        var weighing = DivideAsync(
            replication.Index.Find(new ReplicantKey("kube", Deployments, "web"))!, [new Named("Site1", 1), new Named("Site3", 2)], default);
        var scaled = await AskAsync("Site2", "PATCH", Web, Patch, """{"spec":{"replicas":9}}""");
        await _sites.WithTimeAsync(weighing);
        Assert.Equal(9, Replicas(scaled));
        await HaveAsync("3 0 6");
    }

    [Fact]
    public async Task A_total_that_waits_behind_new_weights_does_not_put_the_old_ones_back()
    {
        const string body = """{"metadata":{"name":"web"},"spec":{"replicas":6}}""";
        await AskAsync("Site1", "POST", Deployments, Json + "Scope: everywhere\r\n", body);
        await HaveAsync("2 2 2");
        var (held, released) = (new TaskCompletionSource(), new TaskCompletionSource());
        _clusters["Site1"].BeforeRequest = request => !request.IsRead && held.TrySetResult() ? released.Task : Task.CompletedTask;
        var record = _sites["Site1"].Replication!.Index.Find(new ReplicantKey("kube", Deployments, "web"))!;
        var weighing = DivideAsync(record, [new Named("Site1", 1), new Named("Site3", 2)], default);
        await _sites.UntilAsync("the weights are being decided", () => held.Task.IsCompleted);

        var scaling = _sites["Site2"].AskAsync("kube", "PATCH", Web, Patch, """{"spec":{"replicas":9}}""");
        var group = _sites["Site2"].Replication!.Protocol.Find(record.Group)!;
        await _sites.UntilAsync("the total waits behind them", () => group.BacklogOf(record.Key).Queue.Length == 2);
        released.SetResult();
        await _sites.WithTimeAsync(weighing);
        await _sites.WithTimeAsync(scaling);
        await HaveAsync("3 0 6");
    }

    [Fact]
    public async Task Another_set_of_sites_divides_anew()
    {
        await AskAsync(
            "Site1", "POST", Deployments, Json + "Scope: Site1 % Site2\r\n", """{"metadata":{"name":"web"},"spec":{"replicas":7}}""");
        await HaveAsync("4 3 -");
        var replication = _sites["Site2"].Replication!;
        ReplicantRecord Record() => replication.Index.Find(new ReplicantKey("kube", Deployments, "web"))!;
        await _sites.WithTimeAsync(
            DoneAsync(replication.Mover.MoveAsync(Record(), ["Site1", "Site2", "Site3"], MoveOptions.None, null, default)));
        await HaveAsync("3 2 2");
        await _sites.WithTimeAsync(
            DoneAsync(replication.Mover.MoveAsync(Record(), ["Site2", "Site3"], MoveOptions.DeleteReplica, null, default)));
        await HaveAsync("- 4 3");

        static async Task<bool> DoneAsync(Task task)
        {
            await task;
            return true;
        }
    }

    private void CutOff(string site, bool isCut)
    {
        _sites.Hears = (one, other) => one == other || !isCut || (one != site && other != site);
        _sites.Groups!.CutOff(site, isCut);
    }

    [Fact]
    public async Task What_a_silent_site_had_the_others_take_over_until_it_is_back()
    {
        await AskAsync(
            "Site1", "POST", Deployments, Json + "Scope: everywhere\r\n", """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("2 2 2");

        // The side without a majority takes nothing over, though it hears nobody.
        CutOff("Site3", true);
        await HaveAsync("3 3 2");
        foreach (var site in Names[..2]) Assert.Equal(6, Replicas(await AskAsync(site, "GET", Web)));
        await AskAsync("Site2", "PATCH", Web, Patch, """{"spec":{"replicas":9}}""");
        await HaveAsync("5 4 2");
        Assert.Contains(_sites["Site1"].Warnings.Concat(_sites["Site2"].Warnings),
            told => told.Contains("Site3 has been down for 5s", StringComparison.Ordinal));

        // What is made meanwhile is not left to wait for it either.
        await AskAsync(
            "Site1", "POST", Deployments, Json + "Scope: everywhere\r\n", """{"metadata":{"name":"api"},"spec":{"replicas":3}}""");
        await _sites.UntilAsync(
            "the others have all of the new one", () => ReplicasAt("Site1", "api") == "2" && ReplicasAt("Site2", "api") == "1");

        // It is told its newest share, and none on the way that would end what runs there.
        CutOff("Site3", false);
        await HaveAsync("3 3 3");
        Assert.Equal([2, 3], _clusters["Site3"].HistoryOf(Web).Select(Replicas).Distinct());
        await _sites.UntilAsync("it has its share of the new one", () => Names.All(name => ReplicasAt(name, "api") == "1"));
        Assert.Equal(9, Replicas(await AskAsync("Site3", "GET", Web)));
    }

    [Theory]
    [InlineData("Site1", "- 6 2")]
    [InlineData("Site2", "6 - 2")]
    public async Task A_share_is_taken_over_also_where_the_leader_has_lost_its_own(string lost, string shares)
    {
        await AskAsync(
            lost, "POST", Deployments, Json + "Scope: Site1 % Site2 % Site3\r\n", """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("2 2 2");
        _clusters[lost].Remove(Web);
        await AskAsync("Site3", "PATCH", Web, Patch, """{"spec":{"image":"b"}}""");
        await _sites.UntilAsync("all know that it is lost", () => Names.All(site =>
            !_sites[site].Replication!.Index.Find(new ReplicantKey("kube", Deployments, "web"))!.LocalIds.ContainsKey(lost)));
        CutOff("Site3", true);
        await HaveAsync(shares);
    }

    [Fact]
    public async Task A_site_without_a_replica_keeps_its_weight_for_when_it_has_one_again()
    {
        var body = """{"metadata":{"name":"web"},"spec":{"replicas":8}}""";
        await AskAsync("Site1", "POST", Deployments, Json + "Scope: Site1 % Site2 % Site3\r\n", body);
        await HaveAsync("3 3 2");
        await CommandAsync("divide", "weights", "Site1=1,Site2=1,Site3=2");
        await HaveAsync("2 2 4");
        _clusters["Site3"].Remove(Web);
        await AskAsync("Site1", "PATCH", Web, Patch, """{"spec":{"image":"b"}}""");
        await HaveAsync("4 4 -");

        await _sites.PassAsync(1_000);
        await CommandAsync("repair", "stuck", "");
        await HaveAsync("2 2 4");

        async Task CommandAsync(string command, string name, string value)
        {
            var path = $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString(Web)}/{command}";
            var request = new ApiRequest(HttpMethod.Post, path, ImmutableDictionary<string, string>.Empty.Add(name, value), true);
            Assert.Equal(200, (await _sites.WithTimeAsync(_sites["Site1"].Replication!.Api.AnswerAsync(request).AsTask())).Status);
        }
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_scale_behind_a_gateway_time_out_is_not_left_in_doubt(string site)
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("3 3 -");
        var (execute, hasTimedOut) = (_sites[site].Services["kube"], false);
        _sites[site].Services["kube"] = asked =>
        {
            if (hasTimedOut || !asked.FirstLine.StartsWith($"PATCH {Web}/scale ", StringComparison.Ordinal)) return execute(asked);
            hasTimedOut = true;
            return Task.FromResult<string?>(SimulatedSites.Answer(504, "{}", Json));
        };

        Assert.Equal(10, Replicas(await AskAsync("Site1", "PATCH", Web + "/scale", Patch, """{"spec":{"replicas":10}}""")));
        await HaveAsync("5 5 -");
        Assert.True(hasTimedOut);
    }

    [Fact]
    public async Task An_autoscaler_changes_its_sites_share_alone()
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("3 3 -");
        const string Autoscaler = "Authorization: Bearer autoscaler\r\n";
        Assert.Equal(3, Replicas(await AskAsync("Site1", "GET", Web + "/scale", Json + Autoscaler)));
        Assert.Equal(5, Replicas(await AskAsync("Site1", "PATCH", Web + "/scale", Patch + Autoscaler, """{"spec":{"replicas":5}}""")));
        await _sites.UntilAsync("Site2 knows it", () => Division.Parse(Record("Site2").Shares)!.TotalOf("spec.replicas") == 8);
        await HaveAsync("5 3 -");
        foreach (var site in Names[..2])
        {
            Assert.Equal(8, Replicas(await AskAsync(site, "GET", Web)));
            Assert.Equal(8, Replicas(await AskAsync(site, "GET", Web + "/scale")));
        }

        // Whoever says what is there changes nothing; another total is divided anew.
        Assert.Equal(8, Replicas(await AskAsync("Site2", "PATCH", Web, Patch, """{"spec":{"replicas":8,"image":"b"}}""")));
        await _sites.UntilAsync("both have the image", () => ImageAt("Site1") == "b" && ImageAt("Site2") == "b");
        await HaveAsync("5 3 -");
        Assert.Equal(10, Replicas(await AskAsync("Site1", "PATCH", Web + "/scale", Patch, """{"spec":{"replicas":10}}""")));
        await HaveAsync("5 5 -");

        ReplicantRecord Record(string site) => _sites[site].Replication!.Index.Find(new ReplicantKey("kube", Deployments, "web"))!;
    }

    [Fact]
    public async Task What_one_site_has_given_itself_does_not_undo_what_another_has_not_told_yet()
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":6}}""");
        await HaveAsync("3 3 -");
        _clusters["Site2"].Patch(Web, """{"spec":{"replicas":4}}""");
        await AskAsync("Site1", "PATCH", Web + "/scale", Patch + "Authorization: Bearer autoscaler\r\n", """{"spec":{"replicas":5}}""");
        await _sites.UntilAsync("both have done it", () =>
            TotalAt("Site2") == 8 && _sites["Site2"].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0)));
        Assert.Equal("4", ReplicasAt("Site2", "web"));
    }

    private long TotalAt(string site) => Division.Parse(
        _sites[site].Replication!.Index.Find(new ReplicantKey("kube", Deployments, "web"))!.Shares)!.TotalOf("spec.replicas");

    [Fact]
    public async Task Without_its_number_each_site_has_the_default_and_the_total_is_their_sum()
    {
        await AskAsync(
            "Site1", "POST", Deployments, Json + "Scope: everywhere\r\n", """{"metadata":{"name":"web"},"spec":{"replicas":9}}""");
        await HaveAsync("3 3 3");
        await AskAsync("Site2", "PATCH", Web, Patch, """{"spec":{"replicas":null}}""");
        await _sites.UntilAsync("all know the total", () => Names.All(site => TotalAt(site) == 3));
        await HaveAsync("1 1 1");
    }

    [Theory]
    [InlineData("PATCH", """{"spec":{"image":"b"}}""", 7)]
    [InlineData("PATCH", """{"spec":{"replicas":3}}""", 3)]
    [InlineData("PUT", """{"metadata":{"name":"web"},"spec":{"replicas":9}}""", 9)]
    public async Task A_dry_run_tells_of_the_whole_and_changes_nothing(string method, string body, int total)
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":7}}""");
        await HaveAsync("3 4 -");
        MakeReady("Site1", 3);
        MakeReady("Site2", 4);
        foreach (var scope in (string[])["", Both])
        {
            var tried = await AskAsync("Site1", method, Web + "?dryRun=All", (method == "PUT" ? Json : Patch) + scope, body);
            Assert.Equal((total, 7), (Replicas(tried), (int)tried["status"]!["readyReplicas"]!));
        }

        await HaveAsync("3 4 -");
        Assert.Equal(7, TotalAt("Site2"));
    }

    [Fact]
    public async Task A_job_whose_pods_have_indexes_is_not_divided()
    {
        var answer = await _sites.WithTimeAsync(_sites["Site1"].AskAsync(
            "kube", "POST", Jobs, Json + Both, """{"metadata":{"name":"web"},"spec":{"completions":6,"completionMode":"Indexed"}}"""));
        Assert.Contains(" 422 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains("spec.completionMode=Indexed cannot be divided", answer.Content, StringComparison.Ordinal);
        await HaveAsync("- - -");
    }

    [Fact]
    public async Task People_are_told_of_the_whole_when_it_changes_at_another_site()
    {
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":7}}""");
        await HaveAsync("3 4 -");
        MakeReady("Site2", 4);
        var seen = (string)(await AskAsync("Site2", "GET", Deployments))["metadata"]!["resourceVersion"]!;
        var watching = _sites["Site2"].AskAsync("kube", "GET", $"{Deployments}?watch=true&resourceVersion={seen}&timeoutSeconds=9", Json);
        MakeReady("Site1", 3);
        var told = (await _sites.WithTimeAsync(watching)).Content.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!).ToArray();
        Assert.All(told, one => Assert.Equal(("MODIFIED", 7, seen),
            ((string)one["type"]!, Replicas(one["object"]!), (string)one["object"]!["metadata"]!["resourceVersion"]!)));
        Assert.Equal(7, (int)told[^1]["object"]!["status"]!["readyReplicas"]!);
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site3")]
    public async Task A_watch_of_several_sites_tells_of_the_whole_as_one(string asked)
    {
        const string everywhere = Json + "Scope: everywhere\r\n";
        await AskAsync("Site1", "POST", Deployments, Json + Both, """{"metadata":{"name":"web"},"spec":{"replicas":7}}""");
        await HaveAsync("3 4 -");
        var seen = (string)(await AskAsync(asked, "GET", Deployments, everywhere))["metadata"]!["resourceVersion"]!;
        var watching = _sites[asked].AskAsync(
            "kube", "GET", $"{Deployments}?watch=true&resourceVersion={seen}&timeoutSeconds=9", everywhere);
        MakeReady("Site1", 3);
        MakeReady("Site2", 4);
        var told = (await _sites.WithTimeAsync(watching)).Content.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!["object"]!).ToArray();
        Assert.InRange(told.Length, 2, 6);
        Assert.All(
            told, one => Assert.Equal((7, "Site1,Site2"), (Replicas(one), (string?)one["metadata"]!["annotations"]!["cheops.io/site"])));
        Assert.Single(told.Select(one => (string)one["metadata"]!["uid"]!).Distinct());
        Assert.Equal(7, (int)told[^1]["status"]!["readyReplicas"]!);
        Assert.True(string.CompareOrdinal((string)told[^1]["metadata"]!["resourceVersion"]!, seen) > 0);
    }

    [Fact]
    public async Task A_service_that_hangs_at_another_site_holds_lists_and_watches_up_for_seconds()
    {
        foreach (var name in (string[])["web", "api", "db"])
            await AskAsync("Site1", "POST", Deployments, Json + Both, $$$"""{"metadata":{"name":"{{{name}}}"},"spec":{"replicas":7}}""");
        await _sites.UntilAsync("both have all", () => Names[..2].All(site => ReplicasAt(site, "db") is "3" or "4"));
        _clusters["Site1"].Hang(_ => true);
        var begun = _sites.Time.GetUtcNow();
        var answer = await _sites.WithTimeAsync(_sites["Site2"].AskAsync("kube", "GET", Deployments, Json));
        Assert.InRange(_sites.Time.GetUtcNow() - begun, TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(8));
        Assert.Equal([7, 7, 7], JsonNode.Parse(answer.Content)!["items"]!.AsArray().Select(one => Replicas(one!)));
        Wording.AssertNames(answer.Warnings, "totals", "omit Site1", "5 s");

        var seen = (string)JsonNode.Parse(answer.Content)!["metadata"]!["resourceVersion"]!;
        var watching = _sites["Site2"].AskAsync("kube", "GET", $"{Deployments}?watch=true&resourceVersion={seen}&timeoutSeconds=7", Json);
        MakeReady("Site2", 4);
        var told = (await _sites.WithTimeAsync(watching)).Content.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!["object"]!).ToArray();
        Assert.Contains(told, one => Replicas(one) == 7 && (int?)one["status"]?["readyReplicas"] == 4);
    }

    [Fact]
    public async Task Another_site_is_asked_for_its_shares_of_many_at_once()
    {
        const int count = 8;
        for (var i = 0; i < count; i++)
            await AskAsync("Site1", "POST", Deployments, Json + Both, $$$"""{"metadata":{"name":"web{{{i}}}"},"spec":{"replicas":3}}""");
        await _sites.UntilAsync("both have all", () => Names[..2].All(site => ReplicasAt(site, $"web{count - 1}") is "1" or "2"));

        // It answers once it was asked for all of them.
        var (asked, all) = (0, new TaskCompletionSource());
        _clusters["Site1"].BeforeRequest = request =>
        {
            if (request.Path.Contains("/deployments/", StringComparison.Ordinal) && ++asked == count) all.SetResult();
            return all.Task;
        };
        var answer = await _sites.WithTimeAsync(_sites["Site2"].AskAsync("kube", "GET", Deployments, Json));
        Assert.Equal(Enumerable.Repeat(3, count), JsonNode.Parse(answer.Content)!["items"]!.AsArray().Select(one => Replicas(one!)));
        Assert.Null(answer.Field("Warning"));
    }

    [Fact]
    public async Task What_is_applied_is_divided_when_it_is_new()
    {
        const string apply = "Content-Type: application/apply-patch+yaml\r\nAccept: application/json\r\n";
        Assert.Equal(7, Replicas(await AskAsync(
            "Site1", "PATCH", Web + "?fieldManager=me", apply + Both, "metadata: {name: web}\nspec:\n  replicas: 7 # in all\n")));
        await HaveAsync("3 4 -");
        await AskAsync("Site2", "PATCH", Web + "?fieldManager=me", apply, """{"metadata":{"name":"web"},"spec":{"replicas":4}}""");
        await HaveAsync("2 2 -");
        await AskAsync("Site2", "PATCH", Deployments + "/other?fieldManager=me", apply + Both,
            """{"metadata":{"name":"other"},"spec":{"image":"a"}}""");
        Assert.Equal(["-", "1", "-"], Names.Select(name => ReplicasAt(name, "other")));
    }

    [Fact]
    public async Task What_cannot_be_divided_is_at_the_first_site()
    {
        await AskAsync("Site1", "POST", "/apis/apps/v1/namespaces/a/daemonsets", Json + Both, """{"metadata":{"name":"web"}}""");
        Assert.Equal(["-", "", "-"], Names.Select(name => ReplicasAt(name, "web")));
    }
}

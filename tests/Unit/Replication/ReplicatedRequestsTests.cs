using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Operations;
using Cheops.Tests.Simulation.Worlds;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Translation;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Requests as they come from clients, at sites that replicate: what each site's service gets of them.</summary>
[InSimulatedTime]
public sealed class ReplicatedRequestsTests : IAsyncLifetime
{
    private const string Pods = "/api/v1/namespaces/a/pods";
    private const string Both = "Scope: Site1 & Site2\r\n";
    private const string Json = "Content-Type: application/json\r\n";
    private const string Kept = """{"metadata":{"name":"kept"}}""";
    private const string KeptWithOne = """{"metadata":{"name":"kept"},"spec":{"x":1}}""";
    private const string KeptWithTwo = """{"metadata":{"name":"kept"},"spec":{"x":2}}""";
    private const string Protobuf = "Content-Type: application/vnd.kubernetes.protobuf\r\n";

    private readonly SimulatedSites _sites = new("Site1", "Site2", "Site3");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private readonly OwnCredential _own = new();
    private CredentialSeal _seal = null!;

    public ReplicatedRequestsTests() => _sites["Site2"].Credentials = _own;

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in (string[])["Site1", "Site2", "Site3"])
            (_clusters[name] = _sites.StartKubernetes(name, "a")).DryRunMethods = [];
        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in (string[])["Site1", "Site2", "Site3"]) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private Task<Asked> AskAsync(string site, string method, string target, string fields = "", string body = "") =>
        _sites.WithTimeAsync(_sites[site].AskAsync("kube", method, target, fields, body));

    private Task QuietAsync() => _sites.UntilAsync(
        "no operation is open",
        () => ((string[])["Site1", "Site2"])
            .All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));

    // What a site's service was asked to change.
    private Asked[] Changes(string site)
    {
        lock (_sites[site].Log)
            return
            [
                .. _sites[site].Log.Select(one => one.Asked).Where(asked => !asked.FirstLine.StartsWith("GET ", StringComparison.Ordinal)),
            ];
    }

    private string[] PodsAt(string site) => [.. _clusters[site].NamesIn(Pods).Select(name => $"{Pods}/{name}")];

    private static Fault AllCredentialsBut(string credential) => new(401, request => request.Authorization != credential);

    // As if the credential expired right after the preflight, which would refuse a create.
    private static Fault WritesOfAllBut(string credential) =>
        new(401, request => request is { IsRead: false, IsDryRun: false } && request.Authorization != credential);

    private static Fault WritesWith(string text) => new(500, request => request.Body.Contains(text, StringComparison.Ordinal));

    private static string Status(Asked answer) => answer.FirstLine.Split(' ')[1];

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_create_in_protobuf_is_found_after_a_gateway_time_out(string site)
    {
        var (execute, stored) = (_sites[site].Services["kube"], (string?)null);
        _sites[site].Services["kube"] = async asked =>
        {
            if (stored is not null && asked.Field("Accept")?.Contains("protobuf", StringComparison.Ordinal) == true)
                return SimulatedSites.Answer(200, stored, Protobuf);
            var response = await execute(asked);
            if (!asked.FirstLine.StartsWith($"POST {Pods} ", StringComparison.Ordinal)) return response;
            stored = asked.Content;
            return SimulatedSites.Answer(504, "{}", Json);
        };

        var body = Encoding.Latin1.GetString(KubernetesBodies.Of("Pod", "web-1", "", "a"));
        Assert.StartsWith("20", Status(await AskAsync("Site1", "POST", Pods, Both + Protobuf, body)), StringComparison.Ordinal);
        await QuietAsync();
        Assert.NotNull(stored);
        Assert.Equal([$"{Pods}/web-1"], PodsAt("Site2"));
    }

    [Fact]
    public async Task An_object_in_protobuf_is_known_by_its_name()
    {
        var answer = await AskAsync(
            "Site1", "POST", Pods, Both + Protobuf, Encoding.Latin1.GetString(KubernetesBodies.Of("Pod", "web-1", "", "a")));
        Assert.Equal("201", Status(answer));
        await QuietAsync();
        Assert.All(_clusters.Where(pair => pair.Key != "Site3"), pair => Assert.Equal([$"{Pods}/web-1"], PodsAt(pair.Key)));

        // What belongs to the first site did not come to the second.
        Assert.Contains("b3c7", Changes("Site1")[0].Body, StringComparison.Ordinal);
        Assert.DoesNotContain("b3c7", Changes("Site2")[0].Body, StringComparison.Ordinal);
        var gone = await AskAsync("Site2", "DELETE", $"{Pods}/web-1");
        Assert.True(Status(gone) == "200", gone.ToString());
        await QuietAsync();
        Assert.Empty(PodsAt("Site1"));
        Assert.Empty(PodsAt("Site2"));
    }

    // A weaker operator than the one that was asked for would be carried out without a word.
    [Fact]
    public async Task A_weaker_replicant_refuses_a_strong_scope()
    {
        Assert.Equal("201", Status(await AskAsync("Site1", "POST", Pods, Both + Json, Kept)));
        await QuietAsync();
        foreach (var site in (string[])["Site1", "Site2", "Site3"])
        {
            foreach (var method in (string[])["PUT", "GET", "DELETE"])
            {
                var answer = await AskAsync(site, method, $"{Pods}/kept", "Scope: Site1 && Site2\r\n" + Json, method == "PUT" ? Kept : "");
                Assert.Equal("409", Status(answer));
                Assert.Contains("WeakerOperator", answer.Body, StringComparison.Ordinal);
            }
        }

        await QuietAsync();
        Assert.Single(Changes("Site1"));
        Assert.Single(Changes("Site2"));
        Assert.Equal("200", Status(await AskAsync("Site1", "GET", $"{Pods}/kept", Both)));
    }

    [Theory]
    [InlineData("Site1 & Site2", "Site1 &~ Site2")]
    [InlineData("Site1 && Site2", "Site1 & Site2")]
    public async Task A_scope_chooses_the_operator_only_at_creation(string first, string later)
    {
        Assert.Equal(first, (await AskAsync("Site3", "POST", Pods, $"Scope: {first}\r\n" + Json, Kept)).Field("Cheops-Plan"));
        Assert.Equal(first, (await AskAsync("Site2", "PUT", $"{Pods}/kept", $"Scope: {later}\r\n" + Json, Kept)).Field("Cheops-Plan"));
    }

    [Theory]
    [InlineData("Site1", "Scope: Site1 && Site2\r\n")]
    [InlineData("Site3", "Scope: Site1 && Site2\r\n")]
    [InlineData("Site1", "")]
    public async Task A_create_that_names_an_old_site_founds_no_group(string at, string scope)
    {
        _sites["Site1"].DefaultScopes = Cheops.Agent.Settings.DefaultScope.Read("here && Site2", "Site1", Assert.Fail);
        _sites.Old.Add("Site2");
        var refused = await AskAsync(at, "POST", Pods, scope + Json, Kept);
        Assert.Equal("503", Status(refused));
        Assert.Contains("upgrade-first", refused.Body, StringComparison.Ordinal);
        Assert.Empty(_sites["Site1"].Replication!.Groups);
        Assert.Empty(Changes("Site1"));

        _sites.Old.Clear();
        Assert.Equal("Site1 && Site2", (await AskAsync(at, "POST", Pods, scope + Json, Kept)).Field("Cheops-Plan"));
    }

    [Theory]
    [InlineData("GET", "kube-system", "200")]
    [InlineData("GET", "person", "503")]
    [InlineData("DELETE", "person", "503")]
    public async Task Without_a_majority_only_controllers_get_at_a_strong_replica(string method, string token, string expected)
    {
        await AskAsync("Site1", "POST", Pods, "Scope: Site1 && Site2\r\n" + Json, Kept);
        await QuietAsync();
        _sites.Groups!.CutOff("Site2", true);
        var body = method == "GET" ? "" : """{"dryRun":["All"]}""";
        Assert.Equal(expected, Status(await AskAsync("Site2", method, $"{Pods}/kept", $"Authorization: Bearer {token}\r\n{Json}", body)));
    }

    // Each of these made an entry that no site could read, its own among them.
    [Theory]
    [InlineData("PUT", "1025", "1024 bytes")]
    [InlineData("PUT", "%FF", "invalid UTF-8")]
    [InlineData("PUT", "a%00b", "control characters")]
    [InlineData("PUT", "%0Ab", "control characters")]
    public async Task What_does_not_fit_into_an_entry_is_refused_and_goes_nowhere(string method, string id, string why)
    {
        var name = int.TryParse(id, out var length) ? new string('n', length) : id;
        var answer = await AskAsync("Site1", method, $"{Pods}/{name}", Both + Json, """{"kind":"Pod"}""");
        Assert.Equal("422", Status(answer));
        Assert.Contains(why, answer.Body, StringComparison.Ordinal);
        Assert.Empty(Changes("Site1"));

        // The longest that fits does, and its group goes on.
        var longest = $$$"""{"kind":"Pod","metadata":{"name":"{{{new string('n', 1024)}}}"}}""";
        Assert.Equal("201", Status(await AskAsync("Site1", "POST", Pods, Both + Json, longest)));
        await QuietAsync();
        Assert.Single(Changes("Site2"));
    }

    [Fact]
    public async Task Lists_say_when_there_is_more_than_they_show()
    {
        _clusters["Site2"].Fault = WritesOfAllBut("nothing that anybody has");
        foreach (var name in (string[])["one", "two"])
            Assert.Equal("201",
                Status(await AskAsync("Site1", "POST", Pods, Both + Json, $$$"""{"kind":"Pod","metadata":{"name":"{{{name}}}"}}""")));
        Assert.Equal((2, false), await ListAsync("operations", 2));
        Assert.Equal((1, true), await ListAsync("operations", 1));
        Assert.Equal((2, false), await ListAsync("replicants", 2));
        Assert.Equal((1, true), await ListAsync("replicants", 1));

        async Task<(int Count, bool More)> ListAsync(string what, int limit)
        {
            var query = ImmutableDictionary<string, string>.Empty.Add("limit", $"{limit}");
            var api = _sites["Site1"].Replication!.Api;
            var answer = await api.AnswerAsync(new ApiRequest(HttpMethod.Get, $"/_cheops/v1/{what}", query, MayChange: true));
            using var told = JsonDocument.Parse(answer.Body);
            return (told.RootElement.GetProperty(what).GetArrayLength(), told.RootElement.GetProperty("more").GetBoolean());
        }
    }

    private Task<Asked> AskInTimeAsync(string site, string method, string target, string fields, string body) =>
        _sites.WithTimeAsync(_sites[site].AskAsync("kube", method, target, fields, body));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_another_site_would_refuse_is_made_nowhere(bool takesTrials)
    {
        await AskAsync("Site2", "POST", Pods, Json, KeptWithTwo);
        _clusters["Site1"].DryRunMethods = _clusters["Site2"].DryRunMethods = takesTrials ? ["POST", "PATCH"] : [];
        var answer = await AskInTimeAsync("Site1", "POST", Pods, Both + Json, KeptWithOne);
        Assert.Equal("409", Status(answer));
        Assert.Empty(PodsAt("Site1"));
        Assert.Contains("Site2", answer.Body, StringComparison.Ordinal);

        // What both refuse is answered as the service here says it.
        answer = await AskInTimeAsync("Site2", "POST", Pods, Both + Json, Kept);
        Assert.Equal("409", Status(answer));
        Assert.Equal((await _clusters["Site2"].SendAsync(new("POST", Pods, Kept))).Body, answer.Body);

        // What both take is made at both, and once.
        Assert.Equal("201", Status(await AskInTimeAsync("Site1", "POST", Pods, Both + Json, """{"metadata":{"name":"new"}}""")));
        await _sites.UntilAsync("both have it", () => PodsAt("Site1").Contains($"{Pods}/new") && PodsAt("Site2").Contains($"{Pods}/new"));
    }

    [Fact]
    public async Task What_is_done_everywhere_is_answered_without_a_warning()
    {
        var answer = await AskInTimeAsync("Site1", "POST", Pods, Both + Json, Kept);
        Assert.Equal(("Site1=applied; Site2=applied", null), (answer.Field("Cheops-Replicas"), answer.Field("Warning")));
    }

    [Theory]
    [InlineData(
        "busy",
        $"299 - \"pods/kept at Site2: {Wording.InProgress}. Run 'cheops operations' at Site2 to see the result\"",
        "pending")]
    [InlineData("away", "299 - \"pods/kept at Site2: not applied yet: Site2 is down and gets the change when it is up\"", "pending")]
    [InlineData("refuses", "299 - \"pods/kept at Site2: refused there (409): pods \\\"kept\\\" already exists\"", "failed")]
    public async Task What_is_not_done_everywhere_stands_in_a_warning(string why, string warning, string step)
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, """{"metadata":{"name":"first"}}""");
        await QuietAsync();
        _clusters["Site2"].Fault = why == "refuses" ? Fault.OnCreates(409, "pods \"kept\" already exists") : Fault.OnWrites(503);
        if (why == "away") _sites.Down.Add("Site2");
        var answer = await AskAsync("Site1", "POST", Pods, Both + Json, Kept);
        Assert.Equal(
            ("201", warning, $"Site1=applied; Site2={step}"), (Status(answer), answer.Field("Warning"), answer.Field("Cheops-Replicas")));
    }

    [Theory]
    [InlineData("")]
    [InlineData(Both)]
    public async Task What_one_site_cannot_do_holds_up_no_change_that_is_asked_for_there(string scope)
    {
        const string Merge = "Content-Type: application/merge-patch+json\r\n";
        await AskAsync("Site1", "POST", Pods, Both + Json, Kept);
        await QuietAsync();
        _clusters["Site2"].Fault = WritesWith("x");
        await AskAsync("Site1", "PATCH", $"{Pods}/kept", Merge, """{"spec":{"x":1}}""");
        await _sites.UntilAsync("it waits",
            () => _sites["Site2"].Warnings.Any(warning => warning.Contains("with 500", StringComparison.Ordinal)));

        // The other site decides, and nobody waits.
        var answer = await AskInTimeAsync("Site2", "PATCH", $"{Pods}/kept", scope + Merge, """{"spec":{"x":2}}""");
        Assert.Equal(("200", "Site1=applied; Site2=pending"), (Status(answer), answer.Field("Cheops-Replicas")));
        Wording.AssertNames(answer.Warnings, "pods/kept at Site2: waits", "this resource", "'cheops operations' at Site2");
        Assert.Equal("200", Status(await AskInTimeAsync("Site1", "PATCH", $"{Pods}/kept", Merge, """{"spec":{"x":3}}""")));
        _clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.Equal(3, (int)_clusters["Site2"][$"{Pods}/kept"]!["spec"]!["x"]!);
    }

    [Fact]
    public async Task A_server_side_apply_takes_no_name_that_another_site_has_given()
    {
        const string Apply = "Content-Type: application/apply-patch+yaml\r\n";
        await AskAsync("Site2", "POST", Pods, Json, KeptWithTwo);
        _clusters["Site1"].DryRunMethods = _clusters["Site2"].DryRunMethods = ["POST", "PATCH"];
        var answer = await AskInTimeAsync("Site1", "PATCH", $"{Pods}/kept?fieldManager=k", Both + Apply, KeptWithOne);
        Assert.Equal("409", Status(answer));
        Assert.Empty(PodsAt("Site1"));
    }

    [Fact]
    public async Task What_one_site_has_accepted_of_a_server_side_apply_is_forced_at_the_others()
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, Kept);
        await AskAsync("Site1", "PATCH", $"{Pods}/kept?fieldManager=k&force=false", "Content-Type: application/apply-patch+yaml\r\n", Kept);
        await QuietAsync();
        Assert.Equal($"PATCH {Pods}/kept?fieldManager=k&force=false HTTP/1.1", Changes("Site1")[^1].FirstLine);
        Assert.Equal($"PATCH {Pods}/kept?force=true&fieldManager=k&force=false HTTP/1.1", Changes("Site2")[^1].FirstLine);
    }

    [Theory]
    [InlineData("""{"apiVersion":"v1"}""", "api", false)]
    [InlineData("""{"secretName":"api"}""", "api", true)]
    [InlineData("""{"image":"shop/api:1"}""", "api", true)]
    [InlineData("""{"name":"api-2","of":"the-api"}""", "api", false)]
    [InlineData("k8s\0\u0003api\u0012", "api", true)]
    [InlineData("k8s\0Bapi2", "api", true)]
    public void A_create_may_need_what_its_body_names_as_a_word(string body, string name, bool may)
    {
        var create = MoveStateTests.Make(1, "Site1", OperationKind.Create) with { Body = Encoding.UTF8.GetBytes(body) };
        var profile = ProfileLoader.Combine([], out _).For(create.Replicant.Service);
        Assert.Equal(may, Preflight.MayNeed(create, RequestReferences.Of(profile, create), create.Replicant with { MetaId = name }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_name_that_is_left_to_be_made_is_made_once(bool asProtobuf)
    {
        var body = asProtobuf
            ? Encoding.Latin1.GetString(KubernetesBodies.Of("Pod", "", "web-", "a"))
            : """{"kind":"Pod","metadata":{"generateName":"web-"}}""";
        var answer = await AskAsync("Site1", "POST", Pods, Both + (asProtobuf ? Protobuf : Json), body);
        await QuietAsync();
        var name = Assert.Single(PodsAt("Site1"));
        Assert.StartsWith($"{Pods}/web-", name, StringComparison.Ordinal);
        Assert.Equal([name], PodsAt("Site2"));
        Assert.Contains(name[(Pods.Length + 1)..], answer.Body, StringComparison.Ordinal);
        await AskAsync("Site2", "DELETE", name);
        await QuietAsync();
        Assert.Empty(PodsAt("Site1"));
    }

    [Fact]
    public async Task A_name_that_cannot_be_put_in_is_refused_before_anything_is_executed()
    {
        var large = $$$"""{"metadata":{"generateName":"web-"},"data":{"x":"{{{new string('x', 300_000)}}}"}}""";
        var answer = await AskAsync("Site1", "POST", Pods, Both + Json, large);
        Assert.Equal("422", Status(answer));
        answer.AssertProblem("not-replicable", "a name");
        Assert.Empty(Changes("Site1").Concat(Changes("Site2")));
    }

    [Theory]
    [InlineData("POST", Pods + "?dryRun=All", """{"metadata":{"name":"a"}}""")]
    [InlineData("PATCH", Pods + "/kept?fieldManager=k&dryRun=All", "{}")]
    [InlineData("DELETE", Pods + "/kept", """{"kind":"DeleteOptions","dryRun":["All"]}""")]
    [InlineData("POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", """{"spec":{}}""")]
    [InlineData("POST", Pods + "/kept/exec?command=date", "")]
    [InlineData("POST", "/api/v1/namespaces/a/bindings", """{"metadata":{"name":"kept"}}""")]
    public async Task What_changes_nothing_goes_to_the_instance_here_alone(string method, string target, string body)
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, """{"metadata":{"name":"kept"}}""");
        await QuietAsync();
        var before = (Changes("Site1").Length, Changes("Site2").Length);
        var answer = await AskAsync("Site1", method, target, Both + Json, body);
        Assert.Null(answer.Field("Cheops-Operation"));
        Assert.Equal((before.Item1 + 1, before.Item2), (Changes("Site1").Length, Changes("Site2").Length));
        Assert.Contains(target, Changes("Site1")[^1].FirstLine, StringComparison.Ordinal);
        Assert.Equal(body, Changes("Site1")[^1].Body);
        Assert.NotNull((await AskAsync("Site1", "GET", $"{Pods}/kept")).Field("Cheops-Replicas"));
    }

    [Theory]
    [InlineData("POST", Pods + "/kept/eviction", "at one site only")]
    [InlineData("DELETE", Pods, "collection")]
    [InlineData("POST", "/api/v1/nodes", "visibility: local")]
    public async Task What_cannot_be_replicated_is_refused_with_the_reason(string method, string target, string why)
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, """{"metadata":{"name":"kept"}}""");
        await QuietAsync();
        var before = Changes("Site1").Length + Changes("Site2").Length;
        var answer = await AskAsync(
            "Site1", method, target, target.EndsWith("eviction", StringComparison.Ordinal) ? Json : Both + Json, "{}");
        Assert.Equal("422", Status(answer));
        Assert.Contains(why, answer.Body, StringComparison.Ordinal);
        Assert.Equal(before, Changes("Site1").Length + Changes("Site2").Length);
    }

    [Theory]
    [InlineData(
        "PATCH",
        KubeRequest.JsonPatch,
        """[{"op":"test","path":"/metadata/resourceVersion","value":"VERSION"},{"op":"add","path":"/spec/x","value":1}]""",
        """[{"op":"test","path":"/metadata/uid","value":"UID"},{"op":"add","path":"/spec/x","value":1}]""")]
    [InlineData(
        "PATCH",
        KubeRequest.MergePatch,
        """{"metadata":{"resourceVersion":"VERSION"},"spec":{"x":1}}""",
        """{"metadata":{"uid":"UID"},"spec":{"x":1}}""")]
    [InlineData(
        "PUT",
        KubeRequest.Json,
        """{"metadata":{"name":"kept","resourceVersion":"VERSION"},"spec":{"x":1}}""",
        """{"metadata":{"name":"kept","resourceVersion":"VERSION","uid":"UID"},"spec":{"x":1}}""")]
    public async Task Another_site_gets_a_change_without_what_belongs_to_the_first(string method, string type, string body, string left)
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, KeptWithTwo);
        var (version, expected) = (OfKeptAt("Site1", "VERSION"), OfKeptAt("Site2", left));
        await AskAsync("Site1", method, $"{Pods}/kept", $"Content-Type: {type}\r\n", OfKeptAt("Site1", body));
        await QuietAsync();
        Assert.Contains($"\"{version}\"", Changes("Site1")[^1].Body, StringComparison.Ordinal);
        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(expected), JsonNode.Parse(Changes("Site2")[^1].Body)), Changes("Site2")[^1].Body);
        Assert.All((string[])["Site1", "Site2"], site => Assert.Equal(1, (int)_clusters[site][$"{Pods}/kept"]!["spec"]!["x"]!));
    }

    [Fact]
    public async Task A_large_body_too()
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, Kept);
        var data = new string('x', 300_000);
        var body = $$$"""{"metadata":{"name":"kept","resourceVersion":"VERSION"},"data":{"x":"{{{data}}}"}}""";
        await AskAsync("Site1", "PUT", $"{Pods}/kept", Json, OfKeptAt("Site1", body));
        await QuietAsync();
        Assert.Equal($$$"""{"metadata":{"name":"kept"},"data":{"x":"{{{data}}}"}}""", Changes("Site2")[^1].Body);
    }

    // Puts what a site's pod has now in place of VERSION and UID.
    private string OfKeptAt(string site, string text)
    {
        var pod = _clusters[site][$"{Pods}/kept"]!;
        return text.Replace("VERSION", pod.Meta("resourceVersion"), StringComparison.Ordinal)
            .Replace("UID", pod.Meta("uid"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_sites_own_credential_takes_the_users_place_only_when_a_person_says_so()
    {
        _clusters["Site2"].Fault = WritesOfAllBut("Bearer own");
        var answer = await AskAsync(
            "Site1", "POST", Pods, Both + Json + "Authorization: Basic user\r\n", """{"metadata":{"name":"kept"}}""");
        Assert.Equal("201", Status(answer));
        await _sites.UntilAsync("it says why it waits", () => _sites["Site2"].Warnings.Any(warning => warning.Contains("responded with "
            + "401; no service credential is set (CHEOPS_SERVICE_CREDENTIAL_KUBE)", StringComparison.Ordinal)));
        var open = _sites["Site2"].Replication!.Groups.Single();
        var create = open.Read(state => state.Open.Single());
        Assert.Contains("401; no service credential", open.WhyWaiting(create), StringComparison.Ordinal);
        _own.Credential = "Bearer own";
        await _sites.UntilAsync(
            "it says what to do", () => open.WhyWaiting(create)?.Contains("cheops operations retry", StringComparison.Ordinal) == true);
        Assert.Empty(PodsAt("Site2"));
        await ResolveAsync("Site1", create.Id, "retry", "Site2");
        await QuietAsync();
        Assert.Equal([$"{Pods}/kept"], PodsAt("Site2"));
        Assert.Equal("Basic user", Changes("Site1")[^1].Field("Authorization"));
        Assert.Equal("Bearer own", Changes("Site2")[^1].Field("Authorization"));
    }

    // Whom a site does not know gets nothing there, and what is deleted everywhere leaves nothing open.
    [Fact]
    public async Task What_waits_for_its_user_at_a_site_is_over_when_it_is_deleted()
    {
        _clusters["Site2"].Fault = WritesOfAllBut("Basic somebody-else");
        _own.Credential = "Basic somebody-else";
        await AskAsync("Site1", "POST", Pods, Both + Json + "Authorization: Basic user\r\n", Kept);
        await _sites.UntilAsync("it waits",
            () => _sites["Site2"].Warnings.Any(warning => warning.Contains("user's credential", StringComparison.Ordinal)));
        Assert.Equal("200", Status(await AskAsync("Site1", "DELETE", $"{Pods}/kept", "Authorization: Basic user\r\n")));
        await QuietAsync();
        Assert.DoesNotContain(Changes("Site2"), one => one.Field("Authorization") == "Basic somebody-else");
    }

    // An operation that waits for ever at a site concerns nothing else there.
    [Fact]
    public async Task A_refusal_does_not_wait_for_what_it_has_nothing_to_do_with()
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, Kept);
        await QuietAsync();
        _clusters["Site2"].Fault = WritesWith("webhooked");
        await AskAsync("Site1", "POST", Pods, Both + Json, """{"metadata":{"name":"webhooked"}}""");
        await _sites.UntilAsync("it waits",
            () => _sites["Site2"].Warnings.Any(warning => warning.Contains("with 500", StringComparison.Ordinal)));
        var (type, invalid) = ("Content-Type: application/json-patch+json\r\n", """[{"op":"remove","path":"/none"}]""");
        var begun = _sites.Time.GetTimestamp();
        Assert.Equal("422", Status(await AskAsync("Site2", "PATCH", $"{Pods}/kept", type, invalid)));
        Assert.True(_sites.Time.GetElapsedTime(begun) < TimeSpan.FromSeconds(5));
        Assert.Single(_sites["Site2"].Replication!.Groups.Single().Read(state => state.Open.ToArray()));
        _clusters["Site2"].Fault = null;
        await QuietAsync();
    }

    // What only waits may be done by hand, and is told so.
    [Fact]
    public async Task What_waits_can_be_said_to_be_done()
    {
        _clusters["Site2"].Fault = WritesWith("webhooked");
        await AskAsync("Site1", "POST", Pods, Both + Json, """{"metadata":{"name":"webhooked"}}""");
        await ResolveAsync("Site1", _sites["Site1"].Replication!.Groups.Single().Read(state => state.Open.Single().Id), "done", "Site2");
        await QuietAsync();
        Assert.Equal("webhooked",
            _sites["Site1"].Replication!.Index.Find("kube", Encoding.ASCII.GetBytes($"{Pods}/webhooked"))!.Record!.LocalIds["Site2"]);
    }

    private async Task ResolveAsync(string site, OperationId id, string how, string at)
    {
        var api = _sites[site].Replication!.Api;
        var told = await _sites.WithTimeAsync(api.AnswerAsync(new ApiRequest(HttpMethod.Post, $"/_cheops/v1/operations/{id}/{how}",
            ImmutableDictionary<string, string>.Empty.Add("site", at), MayChange: true)).AsTask());
        Assert.Equal(200, told.Status);
    }

    [Fact]
    public async Task A_credential_is_sealed_also_for_a_site_that_was_not_heard_since_the_start()
    {
        _clusters["Site2"].Fault = AllCredentialsBut("Basic user");
        await _sites.UntilAsync("Site1 has noted the key of Site2", () => _sites["Site1"].SiteKeys.Of("Site2").Length > 0);
        _sites.Unheard.Add("Site2");
        await AskAsync("Site1", "POST", Pods, Both + Json + "Authorization: Basic user\r\nX-Service-Token: of-a-service\r\n", Kept);
        await QuietAsync();
        Assert.Equal([$"{Pods}/kept"], PodsAt("Site2"));
        foreach (var site in (string[])["Site1", "Site2"])
            Assert.Equal(
                ("Basic user", "of-a-service"), (Changes(site)[^1].Field("Authorization"), Changes(site)[^1].Field("X-Service-Token")));
        Assert.Empty(_sites["Site1"].Warnings);
    }

    [Fact]
    public async Task That_a_credential_cannot_be_sealed_for_a_site_is_told_once()
    {
        _sites.Unheard.Add("Site2");
        foreach (var name in (string[])["a", "b"])
            await AskAsync(
                "Site1", "POST", Pods, Both + Json + "Authorization: Basic user\r\n", $$$"""{"metadata":{"name":"{{{name}}}"}}""");
        await QuietAsync();
        Assert.Contains($"Site2 {Wording.NoKeyYet}", Assert.Single(_sites["Site1"].Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_just_after_the_start_waits_for_the_keys_that_its_credential_needs()
    {
        _sites.Unheard.Add("Site2");
        var fields = Both + Json + "Authorization: Basic user\r\n";
        var asked = _sites["Site1"].AskAsync("kube", "POST", Pods, fields, """{"metadata":{"name":"a"}}""");
        await _sites.PassAsync(1_000);
        _sites.Unheard.Clear();
        await _sites.WithTimeAsync(asked);
        await QuietAsync();
        Assert.Equal("Basic user", Changes("Site2")[^1].Field("Authorization"));
    }

    // What tells who the user is, whatever field it stands in.
    [Theory]
    [InlineData("Authorization")]
    [InlineData("Cookie")]
    [InlineData("X-Auth-Token")]
    [InlineData("X-Service-Token")]
    [InlineData("X-API-Key")]
    [InlineData("X-Client-Secret")]
    public async Task A_credential_is_in_no_record_in_clear(string field)
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, Kept);
        await QuietAsync();
        _clusters["Site2"].Fault = Fault.OnWrites(503);
        await AskAsync("Site1", "PUT", $"{Pods}/kept", $"{Json}{field}: a-marker\r\nX-Other: stays\r\n", Kept);
        var record = await OpenRecordAsync();
        Assert.Contains("X-Other: stays", record, StringComparison.Ordinal);
        Assert.DoesNotContain("a-marker", record, StringComparison.Ordinal);
        _clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.Equal("a-marker", Changes("Site2")[^1].Field(field));
    }

    [Theory]
    [InlineData("access_token=a-marker")]
    [InlineData("fieldManager=k&api_key=a-marker&x=y")]
    [InlineData("X-Amz-Signature=a-marker;x=y")]
    [InlineData("%74oken=a-marker")]
    public async Task A_credential_in_a_query_is_in_no_record_in_clear_and_shown_to_nobody(string query)
    {
        await AskAsync("Site1", "POST", Pods, Both + Json, Kept);
        await QuietAsync();
        _clusters["Site2"].Fault = Fault.OnWrites(503);
        await AskAsync("Site1", "PUT", $"{Pods}/kept?{query}", Json, Kept);
        Assert.DoesNotContain("a-marker", await OpenRecordAsync(), StringComparison.Ordinal);
        foreach (var site in (string[])["Site1", "Site2"])
        {
            var api = _sites[site].Replication!.Api;
            var told = await api.AnswerAsync(
                new ApiRequest(HttpMethod.Get, "/_cheops/v1/operations", ImmutableDictionary<string, string>.Empty, MayChange: true));
            Assert.Contains($"{Pods}/kept?", Encoding.UTF8.GetString(told.Body.Span), StringComparison.Ordinal);
            Assert.DoesNotContain("a-marker", Encoding.UTF8.GetString(told.Body.Span), StringComparison.Ordinal);
        }

        _clusters["Site2"].Fault = null;
        await QuietAsync();
        Assert.All((string[])["Site1", "Site2"], site => Assert.Equal($"PUT {Pods}/kept?{query} HTTP/1.1", Changes(site)[^1].FirstLine));
        Assert.DoesNotContain(
            "a-marker", string.Join('\n', _sites["Site1"].Warnings.Concat(_sites["Site2"].Warnings)), StringComparison.Ordinal);
    }

    // What the log holds of the one operation that is not done everywhere.
    private async Task<string> OpenRecordAsync()
    {
        var runner = _sites["Site1"].Replication!.Groups.Single();
        var operation = await runner.Payloads.ReadAsync(runner.Read(state => state.Open.Single()));
        return Encoding.Latin1.GetString(new ProposedEntry(operation).Encode().Span);
    }

    // Set while the site runs, as nobody can: so that the test sees both.
    internal sealed class OwnCredential : IServiceCredentials
    {
        public string Credential { get; set; } = "";

        public bool Has(string service) => Credential.Length > 0;

        public string WhyNone(string service) => NoServiceCredentials.Instance.WhyNone(service);

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation) =>
            new(Encoding.ASCII.GetBytes($"Authorization: {Credential}\r\n"));
    }
}

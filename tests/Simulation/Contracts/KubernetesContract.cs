using System.Text.Json.Nodes;
using Cheops.Tests.Twins.Kubernetes;

namespace Cheops.Tests.Simulation.Contracts;

/// <summary>
/// What tests rely on in a Kubernetes API server. The unit tests run it on <see cref="FakeKubernetes"/>, and the system tests on the
/// real server, without its controllers. Each test has a namespace and a group of its own.
/// </summary>
public abstract class KubernetesContract : IAsyncLifetime
{
    private const string Hold = """ "finalizers":["shop.example/hold"] """;
    private const string Release = """{"metadata":{"finalizers":null}}""";
    private const string Change = """{"data":{"a":"2"}}""";
    private const string OtherUid = "00000000-0000-0000-0000-000000000001";

    private readonly string _name = $"contract-{Guid.NewGuid():N}";

    /// <summary>The path of the test's namespace.</summary>
    protected string Space => $"{FakeKubernetes.Namespaces}/{_name}";

    protected string Maps => $"{Space}/configmaps";

    protected string Deployments => $"/apis/apps/v1/namespaces/{_name}/deployments";

    /// <summary>The path of the definition of the test's custom kind.</summary>
    protected string Definition => $"{FakeKubernetes.Definitions}/widgets.{Group}";

    private string Web => $"{Maps}/web";

    private string Group => $"{_name}.example";

    private string Widgets => $"/apis/{Group}/v1/namespaces/{_name}/widgets";

    public virtual Task InitializeAsync() => ExpectAsync(201, "POST", FakeKubernetes.Namespaces, Named(_name));

    public virtual Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task A_create_gets_the_servers_metadata_and_reads_as_it_responded()
    {
        var made = await CreateMapAsync("web", $$""" "uid":"{{OtherUid}}" """);
        Assert.Equal(("ConfigMap", "v1", _name), ($"{made["kind"]}", $"{made["apiVersion"]}", made.Meta("namespace")));
        Assert.NotEqual(Guid.Parse(OtherUid), Guid.Parse(made.Meta("uid")));
        Assert.Matches(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$", made.Meta("creationTimestamp"));
        Assert.Matches(@"^\d+$", made.Meta("resourceVersion"));
        Assert.Empty(made.Meta("generation"));
        Assert.True(JsonNode.DeepEquals(made, await GetAsync(Web)));
    }

    [Fact]
    public async Task A_name_is_generated_from_its_prefix()
    {
        var made = await ExpectAsync(201, "POST", Maps, """{"metadata":{"generateName":"web-"}}""");
        Assert.Matches("^web-[a-z0-9]{5}$", made.Meta("name"));
    }

    [Fact]
    public async Task An_object_that_is_made_anew_has_another_uid()
    {
        var first = await CreateMapAsync("web");
        await ExpectAsync(200, "DELETE", Web);
        Assert.NotEqual(first.Meta("uid"), (await CreateMapAsync("web")).Meta("uid"));
    }

    [Fact]
    public async Task A_taken_name_and_a_missing_one_are_refused_with_a_status()
    {
        await CreateMapAsync("web");
        AssertFailure("AlreadyExists", "configmaps \"web\" already exists", await ExpectAsync(409, "POST", Maps, Map("web")));
        foreach (var (method, body) in new[] { ("GET", ""), ("PUT", Map("none")), ("PATCH", Change), ("DELETE", "") })
        {
            var refusal = await ExpectAsync(404, method, $"{Maps}/none", body);
            AssertFailure("NotFound", "configmaps \"none\" not found", refusal);
            Assert.Equal((404, "none"), ((int)refusal["code"]!, $"{refusal["details"]!["name"]}"));
        }
    }

    [Theory]
    [InlineData("POST", KubeRequest.Json, "{}", 422)]
    [InlineData("POST", KubeRequest.Json, "{", 400)]
    [InlineData("POST", KubeRequest.Json, """{"metadata":{"name":"new","namespace":"default"}}""", 400)]
    [InlineData("POST", KubeRequest.Json, """{"metadata":{"name":"new","resourceVersion":"1"}}""", 500)]
    [InlineData("PUT", KubeRequest.Json, """{"metadata":{"name":"other"}}""", 400)]
    [InlineData("PUT", KubeRequest.MergePatch, """{"metadata":{"name":"web"}}""", 415)]
    [InlineData("PUT", KubeRequest.Json, $$$"""{"metadata":{"name":"web","uid":"{{{OtherUid}}}"}}""", 409)]
    [InlineData("PATCH", KubeRequest.Json, Change, 415)]
    [InlineData("PATCH", KubeRequest.MergePatch, $$$"""{"metadata":{"uid":"{{{OtherUid}}}"}}""", 422)]
    [InlineData("PATCH", KubeRequest.JsonPatch, """[{"op":"test","path":"/data/a","value":"0"},{"op":"remove","path":"/data"}]""", 422)]
    [InlineData("PATCH", KubeRequest.JsonPatch, """[{"op":"remove","path":"/data/none"}]""", 422)]
    [InlineData("PATCH", KubeRequest.JsonPatch, """[{"op":"add","path":"/metadata/labels/a","value":"1"}]""", 422)]
    [InlineData("PATCH", KubeRequest.ApplyPatch, """{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"web"}}""", 422)]
    [InlineData("DELETE", KubeRequest.Json, $$$"""{"preconditions":{"uid":"{{{OtherUid}}}"}}""", 409)]
    [InlineData("DELETE", KubeRequest.Json, """{"preconditions":{"resourceVersion":"1"}}""", 409)]
    public async Task A_wrong_write_is_refused_and_changes_nothing(string method, string type, string body, int status)
    {
        var made = await CreateMapAsync("web");
        Assert.Equal("Failure", $"{(await ExpectAsync(status, method, method == "POST" ? Maps : Web, body, type))["status"]}");
        Assert.Equal(made.Meta("resourceVersion"), Assert.Single(ItemsOf(await GetAsync(Maps))).Meta("resourceVersion"));
    }

    [Theory]
    [InlineData("PUT")]
    [InlineData("PATCH")]
    public async Task A_version_in_an_update_is_a_precondition(string method)
    {
        var made = await CreateMapAsync("web");
        var body = Map("web", $$""" "resourceVersion":"{{made.Meta("resourceVersion")}}" """, value: "2");
        var changed = await ExpectAsync(200, method, Web, body);
        Assert.True(VersionOf(changed) > VersionOf(made));
        AssertFailure(
            "Conflict",
            "Operation cannot be fulfilled on configmaps \"web\": the object has been modified",
            await ExpectAsync(409, method, Web, body));
    }

    [Fact]
    public async Task A_put_replaces_all_but_the_servers_metadata()
    {
        var made = await CreateMapAsync("web", """ "labels":{"a":"1"} """);
        var replaced = await ExpectAsync(200, "PUT", Web, """{"metadata":{"name":"web"},"data":{"b":"2"}}""");
        Assert.Equal(("""{"b":"2"}""", ""), (replaced["data"]!.ToJsonString(), replaced.Meta("labels")));
        Assert.Equal((made.Meta("uid"), made.Meta("creationTimestamp")), (replaced.Meta("uid"), replaced.Meta("creationTimestamp")));
    }

    [Fact]
    public async Task An_update_that_changes_nothing_keeps_the_version()
    {
        var made = await CreateMapAsync("web");
        Assert.Equal(VersionOf(made), VersionOf(await ExpectAsync(200, "PATCH", Web, Map("web"))));
    }

    [Theory]
    [InlineData(KubeRequest.MergePatch, """{"data":{"b":"2"}}""", """{"a":"1","b":"2"}""")]
    [InlineData(KubeRequest.MergePatch, """{"data":{"a":null,"b":"2"}}""", """{"b":"2"}""")]
    [InlineData(KubeRequest.StrategicPatch, """{"data":{"a":null,"b":"2"}}""", """{"b":"2"}""")]
    [InlineData(KubeRequest.JsonPatch, """[{"op":"test","path":"/data/a","value":"1"},{"op":"add","path":"/data/b","value":"2"}]""",
        """{"a":"1","b":"2"}""")]
    [InlineData(KubeRequest.JsonPatch, """[{"op":"replace","path":"/data/b","value":"2"},{"op":"remove","path":"/data/a"}]""",
        """{"b":"2"}""")]
    [InlineData(KubeRequest.JsonPatch, """[{"op":"copy","from":"/data/a","path":"/data/b"}]""", """{"a":"1","b":"1"}""")]
    [InlineData(KubeRequest.JsonPatch, """[{"op":"move","from":"/data/a","path":"/data/b"}]""", """{"b":"1"}""")]
    public async Task A_patch_changes_what_it_names(string type, string patch, string data)
    {
        await CreateMapAsync("web");
        Assert.Equal(data, (await ExpectAsync(200, "PATCH", Web, patch, type))["data"]!.ToJsonString());
    }

    [Fact]
    public async Task A_json_patch_addresses_elements_and_escaped_names()
    {
        await CreateMapAsync("web", """ "finalizers":["x.example/a","x.example/b"],"labels":{"x.example/a":"1"} """);
        const string Patch = """
            [{"op":"add","path":"/metadata/finalizers/-","value":"x.example/c"},{"op":"remove","path":"/metadata/finalizers/0"},
             {"op":"add","path":"/metadata/finalizers/1","value":"x.example/d"},
             {"op":"replace","path":"/metadata/finalizers/0","value":"x.example/e"},
             {"op":"replace","path":"/metadata/labels/x.example~1a","value":"2"}]
            """;
        var metadata = (await ExpectAsync(200, "PATCH", Web, Patch, KubeRequest.JsonPatch))["metadata"]!;
        Assert.Equal("""["x.example/e","x.example/d","x.example/c"]""", metadata["finalizers"]!.ToJsonString());
        Assert.Equal("2", $"{metadata["labels"]!["x.example/a"]}");
    }

    [Fact]
    public async Task An_apply_creates_and_then_changes_unless_it_names_another_uid()
    {
        var target = $"{Web}?fieldManager=contract";
        await ExpectAsync(201, "PATCH", target, Manifest("", "1"), KubeRequest.ApplyPatch);
        Assert.Equal("2", (string?)(await ExpectAsync(200, "PATCH", target, Manifest("", "2"), KubeRequest.ApplyPatch))["data"]!["a"]);
        await ExpectAsync(422, "PATCH", target, Manifest($", uid: {OtherUid}", "3"), KubeRequest.ApplyPatch);
        await ExpectAsync(200, "DELETE", Web);
        await ExpectAsync(409, "PATCH", target, Manifest($", uid: {OtherUid}", "3"), KubeRequest.ApplyPatch);

        static string Manifest(string metadata, string value) =>
            $"apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: web{metadata}}}\ndata:\n  a: \"{value}\" # a text\n";
    }

    [Fact]
    public async Task A_dry_run_responds_as_the_write_would_and_stores_nothing()
    {
        var made = await CreateMapAsync("web");
        Assert.Equal("new", (await ExpectAsync(201, "POST", $"{Maps}?dryRun=All", Map("new"))).Meta("name"));
        await ExpectAsync(409, "POST", $"{Maps}?dryRun=All", Map("web"));
        foreach (var method in (string[])["PUT", "PATCH"])
        {
            var tried = await ExpectAsync(200, method, $"{Web}?dryRun=All", Map("web", value: "2"));
            Assert.Equal(("2", VersionOf(made)), ($"{tried["data"]!["a"]}", VersionOf(tried)));
        }

        await ExpectAsync(200, "DELETE", $"{Web}?dryRun=All");
        await ExpectAsync(200, "DELETE", $"{Maps}?dryRun=All");
        await ExpectAsync(200, "DELETE", Web, """{"dryRun":["All"]}""");
        Assert.Equal(VersionOf(made), VersionOf(Assert.Single(ItemsOf(await GetAsync(Maps)))));
    }

    [Fact]
    public async Task The_query_of_a_delete_with_a_body_is_ignored()
    {
        await CreateMapAsync("web");
        await ExpectAsync(200, "DELETE", $"{Web}?dryRun=All", "{}");
        await ExpectAsync(404, "GET", Web);
    }

    [Fact]
    public async Task The_openapi_document_lists_dry_runs()
    {
        var paths = (await GetAsync("/openapi/v2"))["paths"]!;
        const string Collection = "/api/v1/namespaces/{namespace}/configmaps";
        foreach (var (path, method) in new[] { (Collection, "post"), (Collection + "/{name}", "put"), (Collection + "/{name}", "patch") })
            Assert.Contains("dryRun", paths[path]![method]!["parameters"]!.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_delete_responds_with_a_status_or_by_its_kind_with_the_object()
    {
        var uid = (await CreateMapAsync("web")).Meta("uid");
        var status = await ExpectAsync(200, "DELETE", Web, $$$"""{"preconditions":{"uid":"{{{uid}}}"}}""");
        Assert.Equal(("Status", "Success", uid), ($"{status["kind"]}", $"{status["status"]}", $"{status["details"]!["uid"]}"));
        await ExpectAsync(201, "POST", $"{Space}/serviceaccounts", Named("web"));
        Assert.Equal("ServiceAccount", $"{(await ExpectAsync(200, "DELETE", $"{Space}/serviceaccounts/web"))["kind"]}");
    }

    [Fact]
    public async Task Finalizers_hold_a_deleted_object_and_its_name()
    {
        await CreateMapAsync("web", Hold);
        Assert.NotEmpty((await ExpectAsync(200, "DELETE", Web)).Meta("deletionTimestamp"));
        Assert.NotEmpty((await ExpectAsync(200, "PUT", Web, Map("web", Hold, value: "2"))).Meta("deletionTimestamp"));
        AssertFailure("AlreadyExists", "object is being deleted: ", await ExpectAsync(409, "POST", Maps, Map("web")));
        await ExpectAsync(200, "PATCH", Web, Release);
        await ExpectAsync(404, "GET", Web);
    }

    [Fact]
    public async Task A_collection_is_deleted_by_a_selector()
    {
        await CreateLabelledAsync();
        Assert.Equal("a", NamesIn(await ExpectAsync(200, "DELETE", $"{Maps}?labelSelector=app%3Dshop")));
        Assert.Equal("b c", NamesIn(await GetAsync(Maps)));
    }

    [Fact]
    public async Task Nothing_is_created_in_a_namespace_that_is_missing_or_being_deleted()
    {
        var missing = await ExpectAsync(404, "POST", $"{Space}-none/configmaps", Map("web"));
        AssertFailure("NotFound", $"namespaces \"{_name}-none\" not found", missing);
        Assert.Empty(ItemsOf(await GetAsync($"{Space}-none/configmaps")));
        await CreateMapAsync("web", Hold);
        Assert.NotEmpty((await ExpectAsync(200, "DELETE", Space)).Meta("deletionTimestamp"));
        await UntilAsync(403, new("POST", $"{Maps}?dryRun=All", Map("new")));
        AssertFailure("Forbidden", "because it is being terminated", await ExpectAsync(403, "POST", Maps, Map("new")));
    }

    [Theory]
    [InlineData("", "a b c")]
    [InlineData("labelSelector=app%3Dshop", "a")]
    [InlineData("labelSelector=app!%3Dshop", "b c")]
    [InlineData("labelSelector=app", "a b")]
    [InlineData("labelSelector=!app", "c")]
    [InlineData("labelSelector=app,app%3D%3Dbank", "b")]
    [InlineData("fieldSelector=metadata.name%3Db", "b")]
    [InlineData("fieldSelector=metadata.name!%3Db&labelSelector=app", "a")]
    public async Task A_list_has_what_is_selected_in_the_order_of_names(string query, string names)
    {
        await CreateLabelledAsync();
        var list = await GetAsync($"{Maps}?{query}");
        Assert.Equal(("ConfigMapList", names), ($"{list["kind"]}", NamesIn(list)));
        Assert.All(ItemsOf(list), item => Assert.True(item["kind"] is null && VersionOf(item) <= VersionOf(list)));
    }

    [Fact]
    public async Task A_list_of_all_namespaces_has_the_objects_of_each()
    {
        await CreateLabelledAsync();
        Assert.Equal("a b c", NamesIn(await GetAsync($"/api/v1/configmaps?fieldSelector=metadata.namespace%3D{_name}")));
    }

    [Fact]
    public async Task The_pages_of_a_list_are_of_one_version()
    {
        await CreateLabelledAsync();
        var first = await GetAsync($"{Maps}?limit=2");
        Assert.Equal(("a b", "1"), (NamesIn(first), first.Meta("remainingItemCount")));
        await CreateMapAsync("d");
        await ExpectAsync(200, "DELETE", $"{Maps}/c");
        var last = await GetAsync($"{Maps}?limit=2&continue={first.Meta("continue")}");
        Assert.Equal(("c", "", VersionOf(first)), (NamesIn(last), last.Meta("continue"), VersionOf(last)));
        await ExpectAsync(400, "GET", $"{Maps}?limit=2&continue=nonsense");
    }

    [Fact]
    public async Task A_table_has_the_name_first_and_the_metadata_of_each_row()
    {
        var made = await CreateMapAsync("web");
        var table = (await SendAsync(new("GET", Maps) { Accept = "application/json;as=Table;v=v1;g=meta.k8s.io" })).Json;
        var row = Assert.Single(table["rows"]!.AsArray())!;
        Assert.Equal(("Table", "name"), ($"{table["kind"]}", $"{table["columnDefinitions"]![0]!["format"]}"));
        Assert.Equal(("web", made.Meta("uid")), ($"{row["cells"]![0]}", row["object"]!.Meta("uid")));
    }

    [Fact]
    public async Task A_watch_has_the_changes_after_its_version_as_its_selector_sees_them()
    {
        await CreateMapAsync("old");
        var version = VersionOf(await GetAsync(Maps));
        await CreateMapAsync("web");
        foreach (var app in (string[])["shop", "bank"])
            await ExpectAsync(200, "PATCH", Web, $$"""{"metadata":{"labels":{"app":"{{app}}"} } }""");
        await ExpectAsync(200, "DELETE", Web);

        // Beside each other, since the real server ends each only after a second.
        var watches = await Task.WhenAll(
            WatchAsync($"resourceVersion={version}"), WatchAsync($"resourceVersion={version}&labelSelector=app%3Dshop"), WatchAsync(""));
        Assert.Equal(
            ["ADDED web, MODIFIED web, MODIFIED web, DELETED web", "ADDED web, DELETED web", "ADDED old"],
            watches.Select(events => string.Join(", ", events.Select(one => $"{one["type"]} {one["object"]!.Meta("name")}"))));
        long[] versions = [version, .. watches[0].Select(one => VersionOf(one["object"]!))];
        Assert.Equal(versions.Distinct().Order(), versions);
        Assert.All(watches[0], one => Assert.Equal("ConfigMap", $"{one["object"]!["kind"]}"));
    }

    [Fact]
    public async Task The_status_is_written_apart_and_only_the_spec_makes_a_generation()
    {
        var web = $"{Deployments}/web";
        Assert.Equal((1, null, "1"), StateOf(await CreateDeploymentAsync()));
        const string Both = """{"spec":{"replicas":3},"status":{"replicas":2}}""";
        Assert.Equal((1, 2, "1"), StateOf(await ExpectAsync(200, "PATCH", $"{web}/status", Both)));
        Assert.Equal((3, 2, "2"), StateOf(await ExpectAsync(200, "PATCH", web, """{"spec":{"replicas":3},"status":{"replicas":9}}""")));
        Assert.Equal((3, 2, "2"), StateOf(await ExpectAsync(200, "PATCH", web, """{"metadata":{"labels":{"a":"b"}}}""")));
        Assert.Equal((1, 2, "3"), StateOf(await ExpectAsync(200, "PATCH", web, """{"spec":{"replicas":null}}""")));
    }

    [Fact]
    public async Task The_scale_reads_and_writes_the_number_of_replicas()
    {
        var (made, target) = (await CreateDeploymentAsync(), $"{Deployments}/web/scale");
        var scale = await GetAsync(target);
        Assert.Equal(("Scale", made.Meta("uid"), VersionOf(made)), ($"{scale["kind"]}", scale.Meta("uid"), VersionOf(scale)));
        Assert.Equal((4, 0, ""), StateOf(await ExpectAsync(200, "PATCH", target, """{"spec":{"replicas":4}}""")));
        Assert.Equal((4, null, "2"), StateOf(await GetAsync($"{Deployments}/web")));
        await ExpectAsync(409, "PUT", target, scale.ToJsonString());
        Assert.Equal((null, 0, ""), StateOf(await ExpectAsync(200, "PATCH", target, """{"spec":{"replicas":0}}""")));
        await CreateMapAsync("web");
        Assert.Equal(404, (await SendAsync(new("GET", $"{Web}/scale"))).Status);
    }

    [Fact]
    public async Task A_definition_serves_its_kind_and_takes_the_objects_along()
    {
        var widget = $$"""{"apiVersion":"{{Group}}/v1","kind":"Widget","metadata":{"name":"web"} }""";
        Assert.Equal(404, (await SendAsync(new("GET", Widgets))).Status);
        await ExpectAsync(201, "POST", FakeKubernetes.Definitions, FakeKubernetes.Definition(Group, "Widget", "v1"));
        await UntilAsync(201, new("POST", Widgets, widget));
        await UntilAsync(200, new("GET", $"/apis/{Group}"));
        Assert.Equal("v1", $"{(await GetAsync($"/apis/{Group}"))["preferredVersion"]!["version"]}");
        Assert.Equal(404, (await SendAsync(new("GET", Widgets.Replace("/v1/", "/v2/", StringComparison.Ordinal)))).Status);

        var list = await GetAsync(Widgets);
        Assert.Equal(["apiVersion", "items", "kind", "metadata"], list.AsObject().Select(member => member.Key));
        Assert.Equal("Widget", $"{Assert.Single(ItemsOf(list))["kind"]}");
        await ExpectAsync(422, "PUT", $"{Widgets}/web", widget);
        await ExpectAsync(415, "PATCH", $"{Widgets}/web", Change, KubeRequest.StrategicPatch);

        await ExpectAsync(200, "DELETE", Definition);
        await UntilAsync(404, new("GET", Definition));
        Assert.Equal(404, (await SendAsync(new("GET", $"{Widgets}/web"))).Status);
    }

    protected abstract Task<KubeResponse> SendAsync(KubeRequest request);

    /// <summary>Repeats a request until it gets a status: the real server learns of namespaces and definitions a moment later.</summary>
    protected abstract Task UntilAsync(int status, KubeRequest request);

    protected async Task<JsonNode> ExpectAsync(int status, string method, string target, string body = "", string? type = null)
    {
        var request = new KubeRequest(method, target, body);
        var response = await SendAsync(request with { ContentType = type ?? request.ContentType });
        Assert.True(response.Status == status, $"{method} {target}: {response.Status} in place of {status}: {response.Body}");
        return response.Json;
    }

    private static string Named(string name) => $$$"""{"metadata":{"name":"{{{name}}}"}}""";

    private static string Map(string name, string metadata = "", string value = "1") =>
        $$$"""{"metadata":{"name":"{{{name}}}"{{{(metadata.Length > 0 ? "," : "")}}}{{{metadata}}}},"data":{"a":"{{{value}}}"}}""";

    private static long VersionOf(JsonNode item) => long.Parse(item.Meta("resourceVersion"), provider: null);

    private static IEnumerable<JsonNode> ItemsOf(JsonNode list) => list["items"]!.AsArray().OfType<JsonNode>();

    private static string NamesIn(JsonNode list) => string.Join(' ', ItemsOf(list).Select(item => item.Meta("name")));

    private static (int? Wanted, int? Running, string Generation) StateOf(JsonNode item) =>
        ((int?)item["spec"]!["replicas"], (int?)item["status"]!["replicas"], item.Meta("generation"));

    private static void AssertFailure(string reason, string message, JsonNode status)
    {
        Assert.Equal(("Status", "Failure", reason), ($"{status["kind"]}", $"{status["status"]}", $"{status["reason"]}"));
        Assert.Contains(message, $"{status["message"]}", StringComparison.Ordinal);
    }

    private Task<JsonNode> GetAsync(string target) => ExpectAsync(200, "GET", target);

    private Task<JsonNode> CreateMapAsync(string name, string metadata = "") => ExpectAsync(201, "POST", Maps, Map(name, metadata));

    private async Task CreateLabelledAsync()
    {
        await CreateMapAsync("c");
        await CreateMapAsync("a", """ "labels":{"app":"shop"} """);
        await CreateMapAsync("b", """ "labels":{"app":"bank"} """);
    }

    private Task<JsonNode> CreateDeploymentAsync() => ExpectAsync(201, "POST", Deployments, """
        {"metadata":{"name":"web"},"status":{"replicas":7},"spec":{"selector":{"matchLabels":{"app":"web"}},
         "template":{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}}
        """);

    private async Task<JsonNode[]> WatchAsync(string query)
    {
        var response = await SendAsync(new("GET", $"{Maps}?watch=true&timeoutSeconds=1&{query}"));
        return [.. response.Body.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)];
    }
}

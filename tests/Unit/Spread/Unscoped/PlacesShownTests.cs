using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Unscoped;

/// <summary>
/// A namespace that Site1 and Site2 were given as one place, through whole agents: what people see in it who say nothing of scopes.
/// </summary>
[InSimulatedTime]
public sealed class PlacesShownTests : IAsyncLifetime
{
    private const string Shop = "/api/v1/namespaces/shop";
    private const string Maps = $"{Shop}/configmaps";
    private const string Json = "Content-Type: application/json\r\nAccept: application/json\r\n";
    private const string Merge = "Content-Type: application/merge-patch+json\r\n";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites = new(Names);
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public async Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names) _clusters[name] = _sites.StartKubernetes(name);
        _clusters["Site3"].Add(Shop);
        await _sites.ReplicateAsync(1, _seal);
        Assert.Equal(201, await DoAsync("Site1", "POST", "/api/v1/namespaces", Named("shop"), "Scope: Site1 % Site2\r\n"));
        await _sites.UntilAsync("both have it", () => Has("Site2", Shop) && QuietAt("Site1") && QuietAt("Site2"));
        foreach (var name in Names)
        {
            _clusters[name].Add($"{Maps}/{name.ToLowerInvariant()}");
            _clusters[name].Add($"/api/v1/namespaces/default/configmaps/own-{name.ToLowerInvariant()}");
        }
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private bool Has(string site, string path) => _clusters[site][path] is not null;

    private int CountIn(string site, string collection) => _clusters[site].NamesIn(collection).Length;

    private string? ValueAt(string site, string path) => (string?)_clusters[site][path]!["data"]?["of"];

    private bool QuietAt(string site) => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0));

    private static string Named(string name, string more = "") => $$$"""{"metadata":{"name":"{{{name}}}"{{{more}}}}}""";

    private Task<Asked> AskAsync(string site, string method, string target, string body = "", string fields = "") =>
        _sites.WithTimeAsync(_sites[site].AskAsync("kube", method, target,
            (fields.Contains("Content-Type", StringComparison.Ordinal) ? "" : Json) + fields, body));

    private static int StatusOf(Asked answer) => int.Parse(answer.FirstLine.Split(' ')[1], CultureInfo.InvariantCulture);

    private async Task<int> DoAsync(string site, string method, string target, string body = "", string fields = "") =>
        StatusOf(await AskAsync(site, method, target, body, fields));

    private async Task<string> ListAsync(string site, string target) => string.Join(
        ' ', JsonNode.Parse((await AskAsync(site, "GET", target)).Content)!["items"]!.AsArray().Select(one =>
            $"{one!["metadata"]!["name"]}@{one["metadata"]!["annotations"]?["cheops.io/site"]}").Order(StringComparer.Ordinal));

    [Fact]
    public async Task One_that_any_client_applies_is_made_at_all_sites()
    {
        Assert.Equal(201, await DoAsync("Site1", "PATCH", "/api/v1/namespaces/chart?fieldManager=helm", Named("chart"),
            "Content-Type: application/apply-patch+yaml\r\nScope: Site1 % Site2\r\n"));
        await _sites.UntilAsync("both have it", () => Has("Site1", "/api/v1/namespaces/chart") && Has("Site2", "/api/v1/namespaces/chart"));
    }

    [Fact]
    public async Task Lists_have_what_is_in_it_at_both_sites_and_else_what_is_here()
    {
        Assert.Equal("site1@Site1 site2@Site2", await ListAsync("Site1", Maps));
        Assert.Equal("site1@Site1 site2@Site2", await ListAsync("Site2", Maps));
        Assert.Equal("site3@", await ListAsync("Site3", Maps));
        Assert.Equal("own-site1@", await ListAsync("Site1", "/api/v1/namespaces/default/configmaps"));
        Assert.Equal("own-site2@Site2 site1@Site1 site2@Site2", await ListAsync("Site2", "/api/v1/configmaps"));
        Assert.Equal("default@ shop@", await ListAsync("Site2", "/api/v1/namespaces"));

        // Of what is in no namespace there is nothing to join.
        foreach (var name in Names) _clusters[name].Add($"/api/v1/nodes/{name}");
        Assert.Equal("Site2@", await ListAsync("Site2", "/api/v1/nodes"));
        Assert.Equal("site1@Site1", await ListAsync("Site1", $"{Maps}?limit=1"));

        // What is replicated is one element, here as elsewhere.
        Assert.Equal(201,
            await DoAsync("Site2", "POST", "/api/v1/namespaces/default/configmaps", Named("kept"), "Scope: Site1 & Site2\r\n"));
        Assert.Equal(201, await DoAsync("Site2", "POST", Maps, Named("both"), "Scope: Site1 & Site2\r\n"));
        Assert.Equal("both@Site1,Site2 kept@Site1,Site2 own-site2@Site2 site1@Site1 site2@Site2",
            await ListAsync("Site2", "/api/v1/configmaps"));
    }

    [Fact]
    public async Task One_resource_is_found_where_it_is_and_changed_and_deleted_there()
    {
        Assert.Equal((200, "Site2"),
            ((await AskAsync("Site1", "GET", $"{Maps}/site2")) is var read ? StatusOf(read) : 0, read.Field("Cheops-Site")));
        Assert.Equal(200, await DoAsync("Site1", "PATCH", $"{Maps}/site2", """{"data":{"of":"1"}}""", Merge));
        Assert.Equal("1", ValueAt("Site2", $"{Maps}/site2"));
        Assert.Equal(200, await DoAsync("Site1", "DELETE", $"{Maps}/site2"));
        Assert.False(Has("Site2", $"{Maps}/site2"));
        Assert.Equal(404, await DoAsync("Site1", "GET", $"{Maps}/site2"));
        Assert.Equal(404, await DoAsync("Site1", "GET", "/api/v1/namespaces/default/configmaps/own-site2"));
        Assert.Equal(404, await DoAsync("Site1", "GET", $"{Maps}/site3"));
    }

    [Fact]
    public async Task A_new_one_is_made_here_unless_its_name_is_taken_at_a_site_that_is_heard()
    {
        var refused = await AskAsync("Site1", "POST", Maps, Named("site2"));
        Assert.Equal(409, StatusOf(refused));
        Assert.Contains("site2 already exists at Site2", refused.Content, StringComparison.Ordinal);
        Assert.Equal(201, await DoAsync("Site1", "POST", Maps, Named("new")));
        Assert.Equal(201, await DoAsync("Site1", "POST", Maps, Named("site3")));
        Assert.True(Has("Site1", $"{Maps}/new") && !Has("Site2", $"{Maps}/new"));

        // A clash that a cut has made possible is shown, and each site changes its own.
        _sites.Down.Add("Site2");
        Assert.Equal(201, await DoAsync("Site1", "POST", Maps, Named("site2")));
        Assert.Contains("omits Site2", (await AskAsync("Site1", "GET", Maps)).Field("Warning"), StringComparison.Ordinal);
        Assert.Contains("omits Site2", (await AskAsync("Site1", "GET", $"{Maps}/none")).Field("Warning"), StringComparison.Ordinal);
        _sites.Down.Clear();
        Assert.Equal("new@Site1 site1@Site1 site2@Site1 site2@Site2 site3@Site1", await ListAsync("Site2", Maps));
        Assert.Equal(200, await DoAsync("Site2", "PATCH", $"{Maps}/site2", """{"data":{"of":"2"}}""", Merge));
        Assert.Equal(("2", null), (ValueAt("Site2", $"{Maps}/site2"), ValueAt("Site1", $"{Maps}/site2")));
    }

    [Fact]
    public async Task What_is_not_here_is_looked_for_at_a_site_that_hangs_for_seconds()
    {
        _clusters["Site2"].Hang(_ => true);
        var begun = _sites.Time.GetUtcNow();
        var answer = await AskAsync("Site1", "GET", $"{Maps}/site2");
        Assert.InRange(_sites.Time.GetUtcNow() - begun, TimeSpan.Zero, TimeSpan.FromSeconds(8));
        Assert.Equal(404, StatusOf(answer));
        Assert.Contains("this search omits Site2, which did not respond within 5 s", answer.Field("Warning"),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Site3", "Scope: Site2 + Site3\r\n", "/api/v1/namespaces/default/configmaps")]
    [InlineData("Site2", "Scope: Site2 + Site3\r\n", "/api/v1/namespaces/default/configmaps")]
    [InlineData("Site1", "", Maps)]
    public async Task Replicants_of_a_collection_that_is_deleted_at_several_sites_go_everywhere(string by, string scope, string maps)
    {
        Assert.Equal(201, await DoAsync("Site2", "POST", maps, Named("kept"), "Scope: Site2 & Site3\r\n"));
        Assert.Equal(201, await DoAsync("Site2", "POST", maps, Named("both"), "Scope: Site1 & Site2\r\n"));
        await _sites.UntilAsync("all have them", () => Has("Site3", $"{maps}/kept") && Has("Site1", $"{maps}/both") && Names.All(QuietAt));
        Assert.Equal(200, await DoAsync(by, "DELETE", maps, fields: scope));
        await _sites.UntilAsync("none is left", () => Names.All(name => !Has(name, $"{maps}/kept") && !Has(name, $"{maps}/both")));

        // What only a site has that was not meant stays.
        Assert.Equal((scope.Length == 0 ? 0 : 1, 0, scope.Length == 0 ? 1 : 0),
            (CountIn("Site1", maps), CountIn("Site2", maps), CountIn("Site3", maps)));
    }

    [Fact]
    public async Task A_collection_stays_at_a_site_that_the_scope_does_not_name()
    {
        const string Others = "/api/v1/namespaces/default/configmaps";
        Assert.Equal(200, await DoAsync("Site1", "DELETE", Others, fields: "Scope: Site2 + Site3\r\n"));
        Assert.Equal([1, 0, 0], Names.Select(name => CountIn(name, Others)));
    }

    [Fact]
    public async Task The_deletion_of_a_collection_warns_of_a_site_that_is_away()
    {
        _sites.Down.Add("Site2");
        var response = await AskAsync("Site1", "DELETE", Maps);
        Assert.Contains("this deletion omits Site2", response.Field("Warning"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_names_an_owner_is_made_where_that_is()
    {
        var uid = _clusters["Site2"][$"{Maps}/site2"]!.Meta("uid");
        var owned = $$""","ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"site2","uid":"{{uid}}"}]""";
        Assert.Equal(201, await DoAsync("Site1", "POST", Maps, Named("part", owned)));
        Assert.True(Has("Site2", $"{Maps}/part") && !Has("Site1", $"{Maps}/part"));
    }

    [Fact]
    public async Task A_watch_tells_what_changes_in_it_at_both_sites()
    {
        var list = JsonNode.Parse((await AskAsync("Site1", "GET", "/api/v1/configmaps")).Content)!;
        var version = (string)list["metadata"]!["resourceVersion"]!;
        foreach (var name in Names)
        {
            _clusters[name].Add($"{Maps}/late-{name.ToLowerInvariant()}");
            _clusters[name].Add($"/api/v1/namespaces/default/configmaps/late-own-{name.ToLowerInvariant()}");
        }

        var told = (await AskAsync("Site1", "GET", $"/api/v1/configmaps?watch=true&resourceVersion={version}&timeoutSeconds=2")).Content;
        var objects =
            told.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!["object"]!["metadata"]!).ToArray();
        Assert.Equal(["late-own-site1", "late-site1", "late-site2"],
            objects.Select(one => (string)one["name"]!).Order(StringComparer.Ordinal));

        // Put back with the version that the watch has told, each site gets its own.
        foreach (var one in objects)
        {
            var path = $"/api/v1/namespaces/{one["namespace"]}/configmaps/{one["name"]}";
            Assert.Equal(200,
                await DoAsync("Site1", "PUT", path, Named((string)one["name"]!, $$""","resourceVersion":"{{one["resourceVersion"]}}" """)));
        }
    }

    [Fact]
    public async Task Deleted_as_a_whole_a_collection_is_deleted_at_both_sites_and_the_place_too()
    {
        Assert.Equal(201, await DoAsync("Site2", "POST", Maps, Named("both"), "Scope: Site1 & Site2\r\n"));
        Assert.Equal(200, await DoAsync("Site1", "DELETE", Maps));
        await _sites.UntilAsync("they are empty", () => Names[..2].All(name => CountIn(name, Maps) == 0));
        Assert.Equal(1, CountIn("Site3", Maps));
        Assert.Equal(200, await DoAsync("Site2", "DELETE", Shop));
        await _sites.UntilAsync("it is gone", () => !Names[..2].Any(name => Has(name, Shop)));
        await _sites.UntilAsync("the agents know it", () => Names.All(QuietAt));

        // From then on nobody else is asked.
        foreach (var name in Names[..2]) _clusters[name].Add(Shop);
        foreach (var name in Names) _clusters[name].Add($"{Maps}/again");
        Assert.Equal("again@", await ListAsync("Site1", Maps));
    }

    [Fact]
    public async Task Who_belongs_to_the_site_sees_it_alone()
    {
        var answer = await AskAsync("Site1", "GET", Maps, fields: "Authorization: Bearer kube-system\r\n");
        Assert.Equal(["site1"], JsonNode.Parse(answer.Content)!["items"]!.AsArray().Select(one => (string)one!["metadata"]!["name"]!));
    }

    [Fact]
    public async Task A_manifest_makes_one_place_of_what_a_site_has_already()
    {
        const string Apply = "Kubectl-Command: kubectl apply\r\nScope: Site3 + Site1\r\n";
        const string Later = "/api/v1/namespaces/later";
        _clusters["Site3"].Add(Later);
        _clusters["Site3"].Add($"{Later}/configmaps/there");
        Assert.Equal(200, await DoAsync("Site3", "GET", Later, fields: Apply));
        Assert.Equal(200, await DoAsync("Site3", "PATCH", Later, Named("later"), Merge + Apply));
        await _sites.UntilAsync("both have it", () => Has("Site1", Later) && QuietAt("Site1"));
        Assert.Equal("there@Site3", await ListAsync("Site1", $"{Later}/configmaps"));

        // So does a create, where another site has it.
        _clusters["Site2"].Add("/api/v1/namespaces/other");
        _clusters["Site2"].Add("/api/v1/namespaces/other/configmaps/there");
        Assert.Equal(201, await DoAsync("Site1", "POST", "/api/v1/namespaces", Named("other"), "Scope: Site1 % Site2\r\n"));
        await _sites.UntilAsync("both are done", () => QuietAt("Site1") && QuietAt("Site2"));
        Assert.Equal("there@Site2", await ListAsync("Site1", "/api/v1/namespaces/other/configmaps"));
    }

    [Fact]
    public async Task What_is_divided_is_one_resource_in_it_and_beside_it()
    {
        foreach (var place in (string[])["shop", "default"])
        {
            var made = await AskAsync("Site1", "POST", $"/apis/apps/v1/namespaces/{place}/deployments",
                """{"metadata":{"name":"web"},"spec":{"replicas":5}}""", "Scope: Site1 % Site2\r\n");
            Assert.Equal(201, StatusOf(made));
        }

        await _sites.UntilAsync("both have it", () =>
            Has("Site2", "/apis/apps/v1/namespaces/default/deployments/web") && QuietAt("Site1") && QuietAt("Site2"));
        foreach (var target in (string[])["/apis/apps/v1/deployments", "/apis/apps/v1/namespaces/shop/deployments"])
        {
            var list = JsonNode.Parse((await AskAsync("Site1", "GET", target)).Content)!;
            Assert.All(list["items"]!.AsArray(), one =>
                Assert.Equal(("web", 5), ((string)one!["metadata"]!["name"]!, (int)one["spec"]!["replicas"]!)));
            Assert.Equal(target.Contains("shop", StringComparison.Ordinal) ? 1 : 2, list["items"]!.AsArray().Count);
        }
    }
}

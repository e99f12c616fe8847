using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Agent.Settings;
using Cheops.Tests.Twins;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What is created without a scope is made where an operator says; all else stays as it was.</summary>
[InSimulatedTime]
public sealed class DefaultScopesTests : IAsyncLifetime
{
    private const string Namespaces = "/api/v1/namespaces";
    private const string Maps = "/api/v1/namespaces/shop-b/configmaps";
    private const string Groups = "/v2.1/os-server-groups";

    private const string Profile = """
        { "profile": "compute", "services": { "shop": { "identity": "serviceCredential",
          "correlate": { "match": ["x-openstack-request-id"] }, "resources": {
            "server-groups": { "collection": "/v2.1/os-server-groups", "id": "name", "idChosenBy": "client" } } } } }
        """;

    private readonly SimulatedSites _sites = new(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), "Site1", "Site2");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, SortedDictionary<string, string>> _things = new() { ["Site1"] = [], ["Site2"] = [] };
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var (name, things) in _things)
        {
            _clusters[name] = _sites.StartKubernetes(name, "shop-b");
            _sites[name].Services["shop"] = asked => Task.FromResult<string?>(Answer(things, asked));
        }

        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in _things.Keys) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    // A service whose clients choose names.
    private static string Answer(SortedDictionary<string, string> things, Asked asked)
    {
        const string json = "Content-Type: application/json\r\n";
        var words = asked.FirstLine.Split(' ');
        var path = words[1].Split('?')[0];
        lock (things)
        {
            if (words[0] == "GET")
                return things.TryGetValue(path, out var found)
                    ? SimulatedSites.Answer(200, found, json)
                    : SimulatedSites.Answer(404, "{}", json);
            var body = JsonNode.Parse(asked.Content)!;
            if (words[0] == "POST") path += $"/{body["name"]}";
            if (words[0] == "POST" && things.ContainsKey(path)) return SimulatedSites.Answer(409, "{}", json);
            things[path] = asked.Content;
            return SimulatedSites.Answer(201, asked.Content, json);
        }
    }

    private void Default(string text) => _sites["Site1"].DefaultScopes = DefaultScope.Read(text, "Site1", Assert.Fail);

    private async Task<Asked> AskAsync(string service, string method, string target, string name, string fields = "")
    {
        var body = service == "kube" ? $$$"""{"metadata":{"name":"{{{name}}}"}}""" : $$"""{"name":"{{name}}"}""";
        if (!fields.Contains("Content-Type", StringComparison.Ordinal)) fields += "Content-Type: application/json\r\n";
        var answer = await _sites.WithTimeAsync(_sites["Site1"].AskAsync(service, method, target, fields, body));
        await _sites.UntilAsync("no operation is open", () =>
            _things.Keys.All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
        return answer;
    }

    private string[] At(string site, string collection) =>
        collection == Groups ? [.. _things[site].Keys.Select(path => path[(Groups.Length + 1)..])] : _clusters[site].NamesIn(collection);

    [Fact]
    public async Task It_holds_for_what_is_created_in_its_namespaces_and_for_these()
    {
        Default("shop-*=Site1 & Site2, shop-own=here");
        await AskAsync("kube", "POST", Namespaces, "shop-a");
        await AskAsync("kube", "POST", Namespaces, "shop-own");
        await AskAsync("kube", "POST", Namespaces, "bank");
        var (shared, own) = ($"{Namespaces}/shop-a/configmaps", $"{Namespaces}/shop-own/configmaps");
        var made = await AskAsync("kube", "POST", shared, "web");
        Assert.Contains(" 201 ", made.FirstLine, StringComparison.Ordinal);
        Assert.Equal("Site1 & Site2", made.Field("Cheops-Plan"));
        await AskAsync("kube", "POST", own, "web");
        Assert.Equal(["bank", "default", "shop-a", "shop-b", "shop-own"], At("Site1", Namespaces));
        Assert.Equal(["default", "shop-a", "shop-b"], At("Site2", Namespaces));
        Assert.All([At("Site1", shared), At("Site1", own), At("Site2", shared)], names => Assert.Equal(["web"], names));
    }

    [Fact]
    public async Task A_scope_of_the_request_comes_first()
    {
        Default("Site1 & Site2");
        await AskAsync("kube", "POST", Maps, "here", "Scope: here\r\n");
        await AskAsync("kube", "POST", Maps, "there", "Scope: Site2\r\n");
        Assert.Equal(["here"], At("Site1", Maps));
        Assert.Equal(["there"], At("Site2", Maps));
    }

    [Fact]
    public async Task Nothing_is_adopted_and_what_is_there_is_changed_here_alone()
    {
        _clusters["Site1"].Add($"{Maps}/own");
        foreach (var name in (string[])["own", "theirs"])
            _clusters["Site2"].Create(Maps, $$$"""{"metadata":{"name":"{{{name}}}"},"data":{"of":"Site2"}}""");
        Default("Site1 & Site2");
        Assert.Contains(" 409 ", (await AskAsync("kube", "POST", Maps, "theirs")).FirstLine, StringComparison.Ordinal);
        Assert.Equal(["own"], At("Site1", Maps));
        await AskAsync("kube", "PUT", Maps + "/own", "own");
        await AskAsync("kube", "PATCH", Maps + "/own?fieldManager=me", "own", "Content-Type: application/apply-patch+yaml\r\n");
        Assert.Empty(_clusters["Site2"].TakeWrites());

        // One that makes what is not there is a create.
        await AskAsync("kube", "PATCH", Maps + "/new?fieldManager=me", "new", "Content-Type: application/apply-patch+yaml\r\n");
        Assert.Equal(["new", "own", "theirs"], At("Site2", Maps));
    }

    [Fact]
    public async Task What_controllers_and_services_make_stays_here()
    {
        Default("Site1 & Site2");
        await AskAsync("kube", "POST", Maps, "token", "Authorization: Bearer controller\r\n");
        await AskAsync("shop", "POST", Groups, "inner", "X-OpenStack-Request-ID: req-of-a-service\r\n");
        await AskAsync("kube", "POST", Maps, "trial", "Authorization: Bearer person\r\n");
        Assert.Equal(["token", "trial"], At("Site1", Maps));
        Assert.Equal(["inner"], At("Site1", Groups));
        Assert.Equal(["trial"], At("Site2", Maps));
        Assert.Empty(At("Site2", Groups));
    }

    [Fact]
    public async Task It_holds_for_the_project_of_a_token()
    {
        Default("demo=Site1 & Site2");
        await AskAsync("shop", "POST", Groups, "web", "X-Auth-Token: demo\r\n");
        await AskAsync("shop", "POST", Groups, "other", "X-Auth-Token: admin\r\n");
        Default("7f3a=Site1 & Site2");
        await AskAsync("shop", "POST", Groups, "by-id", "X-Auth-Token: admin\r\n");
        Assert.Equal(["by-id", "other", "web"], At("Site1", Groups));
        Assert.Equal(["by-id", "web"], At("Site2", Groups));
    }

    [Fact]
    public async Task A_site_that_is_not_there_is_told_with_the_setting()
    {
        Default("Site1 & Site9");
        var answer = await AskAsync("kube", "POST", Maps, "web");
        Assert.Contains(" 422 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains("no site 'Site9' is known", answer.Content, StringComparison.Ordinal);
        Assert.Contains("CHEOPS_DEFAULT_SCOPES", answer.Content, StringComparison.Ordinal);
        Assert.Empty(At("Site1", Maps));
    }
}

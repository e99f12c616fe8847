using System.Text.Json.Nodes;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Requests that are about replicants though their paths name none.</summary>
[InSimulatedTime]
public sealed class CollectionRequestsTests : IAsyncLifetime
{
    private const string Maps = "/api/v1/namespaces/a/configmaps";
    private const string Groups = "/v2.0/security-groups";
    private const string Rules = "/v2.0/security-group-rules";
    private const string Both = "Scope: Site1 & Site2\r\n";
    private const string Json = "Content-Type: application/json\r\n";

    private const string Profile = """
        { "profile": "network", "services": { "shop": { "resources": {
            "security-groups": { "collection": "/v2.0/security-groups", "id": "security_group.id" },
            "security-group-rules": { "collection": "/v2.0/security-group-rules", "id": "security_group_rule.id",
                "references": { "security_group_rule.security_group_id": { "resource": "security-groups", "dependency": "composition" } } },
            "keypairs": { "collection": "/v2.1/os-keypairs", "id": "keypair.name", "idChosenBy": "client", "belongsTo": "user",
              "sameness": ["keypair.user_id", "keypair.public_key"], "handedOn": "keypair.public_key" } } } } }
        """;

    private readonly SimulatedSites _sites = new(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), "Site1", "Site2");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, Things> _things = [];
    private readonly Dictionary<string, FakeKubernetes> _clusters = [];
    private CredentialSeal _seal = null!;

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in (string[])["Site1", "Site2"])
        {
            var things = _things[name] = new Things();
            _sites[name].Services["shop"] = things.AnswerAsync;
            _clusters[name] = _sites.StartKubernetes(name, "a");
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

    private async Task<Asked> AskAsync(string service, string method, string target, string fields = "", string body = "")
    {
        var answer = await _sites.WithTimeAsync(_sites["Site1"].AskAsync(service, method, target,
            fields + (body.Length > 0 && !fields.Contains("Content-Type", StringComparison.Ordinal) ? Json : ""), body));
        await _sites.UntilAsync("no operation is open", () =>
            _things.Keys.All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));
        return answer;
    }

    private static string IdIn(Asked answer) =>
        JsonNode.Parse(answer.Content)!["security_group"]?["id"]?.ToString() ?? throw new InvalidOperationException(answer.ToString());

    private string[] At(string site, string collection) =>
        collection.StartsWith("/api", StringComparison.Ordinal) ? _clusters[site].NamesIn(collection) : _things[site].In(collection);

    private string UidAt(string site, string path) => _clusters[site][path]!.Meta("uid");

    private string[] OwnersAt(string site, string path) =>
        [.. _clusters[site][path]!["metadata"]!["ownerReferences"]!.AsArray().Select(owner => $"{owner!["uid"]}")];

    private string[] AddressesAt(string site, string services) =>
        [.. At(site, services).Select(name => $"{_clusters[site][$"{services}/{name}"]!["spec"]!["clusterIP"]}")];

    [Fact]
    public async Task What_is_deleted_by_a_selector_is_deleted_everywhere_and_nothing_else()
    {
        foreach (var (name, app) in ((string, string)[])[("one", "shop"), ("two", "shop"), ("other", "bank")])
            await AskAsync("kube", "POST", Maps, Both, $$$"""{"metadata":{"name":"{{{name}}}","labels":{"app":"{{{app}}}"} } }""");
        await AskAsync("kube", "POST", Maps, "", """{"metadata":{"name":"own","labels":{"app":"shop"}}}""");
        Assert.Equal(["one", "other", "two"], At("Site2", Maps));

        Assert.Contains(
            " 200 ", (await AskAsync("kube", "DELETE", Maps + "?labelSelector=app%3Dshop&dryRun=All")).FirstLine, StringComparison.Ordinal);
        Assert.Equal(["one", "other", "two"], At("Site2", Maps));

        Assert.Contains(
            " 200 ", (await AskAsync("kube", "DELETE", Maps + "?labelSelector=app%3Dshop")).FirstLine, StringComparison.Ordinal);
        Assert.Equal(["other"], At("Site1", Maps));
        Assert.Equal(["other"], At("Site2", Maps));
    }

    [Fact]
    public async Task A_member_whose_deletion_is_refused_gives_the_client_that_refusal()
    {
        await AskAsync("kube", "POST", Maps, Both, """{"metadata":{"name":"one"}}""");
        _sites["Site1"].Services["kube"] = asked => asked.FirstLine.Split(' ') is ["DELETE", var target, _]
            ? Task.FromResult<string?>(SimulatedSites.Answer(target == Maps ? 202 : 403, "{}", Json))
            : _clusters["Site1"].AnswerAsync(asked);

        Assert.Contains(" 403 ", (await AskAsync("kube", "DELETE", Maps)).FirstLine, StringComparison.Ordinal);

        Assert.Equal(["one"], At("Site1", Maps));
        Assert.Equal(["one"], At("Site2", Maps));
    }

    [Fact]
    public async Task A_part_of_a_replicant_is_made_at_all_its_sites_and_one_of_something_else_here()
    {
        var shared = IdIn(await AskAsync("shop", "POST", Groups, Both, """{"security_group":{"name":"web"}}"""));
        var own = IdIn(await AskAsync("shop", "POST", Groups, "", """{"security_group":{"name":"own"}}"""));
        Assert.Contains(" 201 ", (await AskAsync("shop", "POST", Rules, "",
            $$$"""{"security_group_rule":{"security_group_id":"{{{shared}}}","direction":"ingress"}}""")).FirstLine,
            StringComparison.Ordinal);
        Assert.Contains(" 201 ", (await AskAsync(
            "shop", "POST", Rules, "", $$$"""{"security_group_rule":{"security_group_id":"{{{own}}}","direction":"egress"}}""")).FirstLine,
            StringComparison.Ordinal);

        // Each site's rule names the group by the id that it has there.
        Assert.Equal([.. ((string[])[shared, own]).Order(StringComparer.Ordinal)], _things["Site1"].GroupsOfRules);
        Assert.Equal(At("Site2", Groups), _things["Site2"].GroupsOfRules);
    }

    [Fact]
    public async Task What_belongs_to_a_user_is_that_users_alone()
    {
        const string keys = "/v2.1/os-keypairs";
        await AskAsync("shop", "POST", keys, Both + "X-Auth-Token: alice\r\n", """{"keypair":{"name":"laptop"}}""");
        foreach (var site in _things.Values) site.Add($"{keys}/laptop-of-bob", "bob");
        Assert.Contains(
            " 200 ", (await AskAsync("shop", "DELETE", $"{keys}/laptop", "X-Auth-Token: bob\r\n")).FirstLine, StringComparison.Ordinal);
        Assert.Equal(["laptop-of-alice"], At("Site1", keys));
        Assert.Equal(["laptop-of-alice", "laptop-of-bob"], At("Site2", keys));

        // He has none here any more, and hers is not his.
        Assert.Contains(
            " 404 ", (await AskAsync("shop", "DELETE", $"{keys}/laptop", "X-Auth-Token: bob\r\n")).FirstLine, StringComparison.Ordinal);
        Assert.Contains(
            " 200 ", (await AskAsync("shop", "DELETE", $"{keys}/laptop", "X-Auth-Token: alice\r\n")).FirstLine, StringComparison.Ordinal);
        Assert.Empty(At("Site1", keys));
        Assert.Equal(["laptop-of-bob"], At("Site2", keys));
    }

    [Fact]
    public async Task What_the_service_makes_up_for_its_user_is_the_same_at_all_sites()
    {
        const string keys = "/v2.1/os-keypairs";
        await AskAsync("shop", "POST", keys, Both + "X-Auth-Token: alice\r\n", """{"keypair":{"name":"laptop"}}""");
        Assert.StartsWith("made at ", _things["Site1"].KeyOf($"{keys}/laptop-of-alice"), StringComparison.Ordinal);
        Assert.Equal(_things["Site1"].KeyOf($"{keys}/laptop-of-alice"), _things["Site2"].KeyOf($"{keys}/laptop-of-alice"));
    }

    [Fact]
    public async Task What_is_made_by_a_patch_after_it_was_deleted_is_made_everywhere()
    {
        await AskAsync("kube", "POST", Maps, Both, """{"metadata":{"name":"web"}}""");
        await AskAsync("kube", "DELETE", Maps + "/web");
        const string Apply = "Content-Type: application/apply-patch+yaml\r\n";
        var applied = await AskAsync("kube", "PATCH", Maps + "/web?fieldManager=me", Apply, """{"metadata":{"name":"web"}}""");
        Assert.Contains("web was at", applied.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal(["web"], At("Site2", Maps));
    }

    [Fact]
    public async Task Owners_are_named_by_what_they_are_at_each_site()
    {
        await AskAsync("kube", "POST", Maps, Both, """{"metadata":{"name":"owner"}}""");
        await AskAsync("kube", "POST", Maps, "", """{"metadata":{"name":"own"}}""");
        var (shared, own) = (UidAt("Site1", Maps + "/owner"), UidAt("Site1", Maps + "/own"));
        await AskAsync("kube", "POST", Maps, Both, $$$"""
            {"metadata":{"name":"child","ownerReferences":[{"apiVersion":"v1","kind":"ConfigMap","name":"own","uid":"{{{own}}}"},
              {"apiVersion":"v1","kind":"ConfigMap","name":"owner","uid":"{{{shared}}}"}]}}
            """);
        Assert.Equal([own, shared], OwnersAt("Site1", Maps + "/child"));
        Assert.Equal([UidAt("Site2", Maps + "/owner")], OwnersAt("Site2", Maps + "/child"));

        // By a patch, whose places are those of the deciding site.
        await AskAsync("kube", "PATCH", Maps + "/child", "Content-Type: application/json-patch+json\r\n",
            """[{"op":"remove","path":"/metadata/ownerReferences/1"}]""");
        Assert.Equal([own], OwnersAt("Site1", Maps + "/child"));
        await AskAsync("kube", "PATCH", Maps + "/child",
            "Content-Type: application/json-patch+json\r\n", $$$"""[{"op":"add","path":"/metadata/ownerReferences","value":"""
                + $$$"""[{"apiVersion":"v1","kind":"ConfigMap","name":"owner","uid":"{{{shared}}}"}]}]""");
        Assert.Equal([shared], OwnersAt("Site1", Maps + "/child"));
        Assert.Equal([UidAt("Site2", Maps + "/owner")], OwnersAt("Site2", Maps + "/child"));

        // A controller makes one at each site itself.
        await AskAsync("kube", "POST", Maps, Both, $$$"""{"metadata":{"name":"made","ownerReferences":"""
            + $$$"""[{"apiVersion":"v1","kind":"ConfigMap","name":"owner","uid":"{{{shared}}}","controller":true}]}}""");
        Assert.Equal(["child", "made", "own", "owner"], At("Site1", Maps));
        Assert.Equal(["child", "owner"], At("Site2", Maps));
    }

    [Fact]
    public async Task An_address_that_a_client_wishes_for_is_given_where_it_is_free()
    {
        const string services = "/api/v1/namespaces/a/services";

        // A dry run does not look whether an address is taken.
        _clusters["Site2"].Fault = new(422, request => !request.IsDryRun && request.Body.Contains("10.0.0.8", StringComparison.Ordinal));
        foreach (var (name, address) in ((string, string)[])[("free", "10.0.0.7"), ("taken", "10.0.0.8")])
            await AskAsync(
                "kube", "POST", services, Both, $$$"""{"metadata":{"name":"{{{name}}}"},"spec":{"clusterIP":"{{{address}}}"} }""");
        Assert.Equal(["10.0.0.7", "10.0.0.8"], AddressesAt("Site1", services));
        Assert.Equal(["10.0.0.7", ""], AddressesAt("Site2", services));
    }

    [Fact]
    public async Task What_is_deleted_by_a_version_that_a_site_does_not_serve_is_deleted_there_too()
    {
        const string path = "/apis/autoscaling/v1/namespaces/a/horizontalpodautoscalers";
        await AskAsync("kube", "POST", path, Both, """{"metadata":{"name":"web"}}""");
        _clusters["Site2"].DisabledVersions.Add("autoscaling/v2");
        await AskAsync("kube", "DELETE", path.Replace("v1", "v2", StringComparison.Ordinal) + "/web");
        Assert.Empty(At("Site1", path));
        Assert.Empty(At("Site2", path));
    }

    [Fact]
    public async Task One_thing_has_the_address_of_every_version()
    {
        const string path = "/apis/autoscaling/v1/namespaces/a/horizontalpodautoscalers";
        await AskAsync("kube", "POST", path.Replace("v1", "v2", StringComparison.Ordinal), Both, """{"metadata":{"name":"web"}}""");
        Assert.Equal(["web"], At("Site2", path));
        await AskAsync("kube", "DELETE", path + "/web");
        Assert.Empty(At("Site1", path));
        Assert.Empty(At("Site2", path));
    }

    [Fact]
    public async Task What_is_replaced_is_replaced_everywhere_and_what_is_new_is_made_here()
    {
        await AskAsync("kube", "POST", Maps, Both, """{"metadata":{"name":"web"}}""");
        await AskAsync("kube", "DELETE", Maps + "/web");
        Assert.Empty(At("Site2", Maps));
        Assert.Null((await AskAsync("kube", "POST", Maps, "", """{"metadata":{"name":"new"}}""")).Field("Warning"));
        Assert.Contains("web was at Site1 & Site2",
            (await AskAsync("kube", "POST", Maps, "", """{"metadata":{"name":"web"}}""")).Field("Warning"), StringComparison.Ordinal);
        Assert.Equal(["new", "web"], At("Site1", Maps));
        Assert.Equal(["web"], At("Site2", Maps));

        // A minute later it is something else.
        await AskAsync("kube", "DELETE", Maps + "/web");
        _sites.Time.Advance(TimeSpan.FromMinutes(1));
        await AskAsync("kube", "POST", Maps, "", """{"metadata":{"name":"web"}}""");
        Assert.Empty(At("Site2", Maps));
    }

    /// <summary>A small OpenStack: groups and their rules by ids of its own, and each user's key pairs.</summary>
    private sealed class Things
    {
        private readonly SortedDictionary<string, JsonObject> _all = new(StringComparer.Ordinal);

        public string[] GroupsOfRules
        {
            get
            {
                lock (_all)
                    return
                    [
                        .. _all.Where(one => one.Key.StartsWith(Rules, StringComparison.Ordinal))
                            .Select(one => one.Value["security_group_id"]!.ToString()).Order(StringComparer.Ordinal),
                    ];
            }
        }

        public string[] In(string collection)
        {
            lock (_all)
                return [.. _all.Keys.Where(path => path.StartsWith(collection + "/", StringComparison.Ordinal)).Select(path =>
                    path[(collection.Length + 1)..])];
        }

        public string KeyOf(string path)
        {
            lock (_all) return _all[path]["keypair"]!["public_key"]!.ToString();
        }

        public void Add(string path, string user, string key = "")
        {
            lock (_all)
                _all[path] = new JsonObject
                {
                    ["keypair"] =
                        new JsonObject { ["user_id"] = user, ["public_key"] = key.Length > 0 ? key : $"made at {Guid.NewGuid()}" },
                };
        }

        public Task<string?> AnswerAsync(Asked asked)
        {
            var words = asked.FirstLine.Split(' ');
            var (method, path) = (words[0], words[1].Split('?')[0]);
            if (asked.Field("X-Auth-Token") is { } user) return Task.FromResult<string?>(OfUser(method, path, user, asked.Content));
            lock (_all) return Task.FromResult<string?>(path is Groups or Rules ? OfMany(method, path, asked) : OfOne(method, path));
        }

        private string OfMany(string method, string path, Asked asked)
        {
            if (method == "POST")
            {
                var body = JsonNode.Parse(asked.Content)!.AsObject();
                var thing = body.First().Value!.AsObject();
                thing["id"] = Guid.NewGuid().ToString();
                _all.Add($"{path}/{thing["id"]}", (JsonObject)thing.DeepClone());
                return SimulatedSites.Answer(201, body.ToJsonString(), Json);
            }

            var list = new JsonArray([.. In(path).Select(id => _all[$"{path}/{id}"].DeepClone())]);
            return SimulatedSites.Answer(200, new JsonObject { ["items"] = list }.ToJsonString(), Json);
        }

        private string OfUser(string method, string path, string user, string body)
        {
            if (method != "POST") return OfOne(method, $"{path}-of-{user}");
            path = $"{path}/laptop-of-{user}";
            Add(path, user, JsonNode.Parse(body)!["keypair"]!["public_key"]?.ToString() ?? "");
            return SimulatedSites.Answer(
                201, $$$"""{"keypair":{"name":"laptop","user_id":"{{{user}}}","public_key":"{{{KeyOf(path)}}}"} }""", Json);
        }

        private string OfOne(string method, string path)
        {
            if (!_all.TryGetValue(path, out var thing)) return SimulatedSites.Answer(404, "{}", Json);
            if (method == "DELETE") _all.Remove(path);
            return SimulatedSites.Answer(200, thing.ToJsonString(), Json);
        }
    }
}

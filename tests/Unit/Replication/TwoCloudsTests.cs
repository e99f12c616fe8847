using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Two sites with OpenStack, as its profile describes it.</summary>
[InSimulatedTime]
public sealed class TwoCloudsTests : IAsyncLifetime
{
    private const string Both = "Scope: Site1 & Site2\r\n";
    private const string Image = "abababab-abab-4bab-8bab-abababababab";

    private readonly SimulatedSites _sites = new(BuiltInProfiles.Find("openstack")!, new MemoryBodyStore(), "Site1", "Site2");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, SimulatedCloud> _clouds = [];
    private CredentialSeal _seal = null!;

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var site in (string[])["Site1", "Site2"])
        {
            var cloud = _clouds[site] = new SimulatedCloud(site[^1], _sites.Time);
            foreach (var service in (string[])["glance", "nova", "neutron", "cinder"]) _sites[site].Services[service] = cloud.AnswerAsync;
        }

        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in _clouds.Keys) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private Task QuietAsync() => _sites.UntilAsync("nothing is open", () =>
        _clouds.Keys.All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));

    private Task<Asked> AskAsync(string site, string service, string method, string target, string body = "", string fields = "") =>
        _sites.WithTimeAsync(
            _sites[site].AskAsync(service, method, target, $"X-Auth-Token: t\r\nContent-Type: application/json\r\n{fields}", body));

    private async Task<Asked> DoneAsync(string site, string service, string method, string target, string body, string fields = "")
    {
        var answer = await AskAsync(site, service, method, target, body, fields);
        Assert.True(
            answer.FirstLine.Contains(" 20", StringComparison.Ordinal), $"{method} {target} {body}\n{answer.FirstLine}\n{answer.Content}");
        return answer;
    }

    private async Task<string> MakeAsync(string service, string target, string body, string fields = Both)
    {
        var made = JsonNode.Parse((await DoneAsync("Site1", service, "POST", target, body, fields)).Content)!.AsObject();
        await QuietAsync();
        return (made["id"] ?? made.First().Value!["id"])!.ToString();
    }

    [Fact]
    public async Task Whatever_names_a_replicated_resource_names_the_sites_own()
    {
        // Site2 had this image once, and its Glance never gives the id to another one.
        _clouds["Site2"].Spent.Add(Image);
        await MakeAsync("glance", "/v2/images", $$"""{"id": "{{Image}}", "name": "debian"}""", "");
        var api = _sites["Site1"].Replication!.Api;
        var path = $"{ReplicationPaths.Replicants}/{Uri.EscapeDataString($"/v2/images/{Image}")}/sites";
        var added = await _sites.WithTimeAsync(api.AnswerAsync(new ApiRequest(
            HttpMethod.Post, path, ImmutableDictionary<string, string>.Empty.Add("add", "Site2"), MayChange: true)).AsTask());
        Assert.True(added.Status == 200, Encoding.UTF8.GetString(added.Body.Span));
        await QuietAsync();
        Assert.NotEqual(Image, Assert.Single(_clouds["Site2"].Of("images"))["id"]!.ToString());

        var network = await MakeAsync("neutron", "/v2.0/networks", """{"network": {"name": "n"}}""");
        var subnet = await MakeAsync(
            "neutron", "/v2.0/subnets", $$$"""{"subnet": {"name": "s", "cidr": "10.0.0.0/24", "network_id": "{{{network}}}"}}""");
        var group = await MakeAsync("neutron", "/v2.0/security-groups", """{"security_group": {"name": "g"}}""");
        var volume = await MakeAsync("cinder", "/v3/volumes", """{"volume": {"name": "v", "size": 1}}""");
        var server = await MakeAsync("nova", "/v2.1/servers", $$$"""{"server": {"name": "w", "imageRef": "{{{Image}}}"}}""");
        var router = JsonNode.Parse((await DoneAsync("Site2", "neutron", "POST", "/v2.0/routers",
            $$$$"""{"router": {"external_gateway_info": {"network_id": "{{{{network}}}}", "external_fixed_ips": [{"subnet_id":"""
                + $$$$""" "{{{{subnet}}}}"}]}}}""")).Content)!["router"]!["id"]!.ToString();
        foreach (var (service, method, target, body) in ((string, string, string, string)[])
            [
                ("neutron", "PUT", $"/v2.0/routers/{router}/add_router_interface", $$"""{"subnet_id": "{{subnet}}"}"""),
                ("neutron", "POST", "/v2.0/ports", $$$$"""{"port": {"network_id": "{{{{network}}}}", "fixed_ips": [{"subnet_id":"""
                    + $$$$""" "{{{{subnet}}}}"}], "security_groups": ["{{{{group}}}}"], "device_id": "{{{{server}}}}"}}"""),
                ("neutron", "POST", "/v2.0/floatingips",
                    $$$"""{"floatingip": {"floating_network_id": "{{{network}}}", "subnet_id": "{{{subnet}}}"}}"""),
                ("neutron", "POST", "/v2.0/security-group-rules",
                    $$$"""{"security_group_rule": {"security_group_id": "{{{group}}}", "remote_group_id": "{{{group}}}"}}"""),
                ("nova", "POST", "/v2.1/servers", $$$$"""{"os:scheduler_hints": {"different_host": ["{{{{server}}}}"]}, "server":"""
                    + $$$$""" {"name": "x", "block_device_mapping_v2": [{"uuid": "{{{{Image}}}}"}, {"uuid": "{{{{volume}}}}"}]}}"""),
                ("nova", "POST", $"/v2.1/servers/{server}/action", $$$"""{"rebuild": {"imageRef": "{{{Image}}}"}}"""),
                ("nova", "POST", $"/v2.1/servers/{server}/action", $$$"""{"rescue": {"rescue_image_ref": "{{{Image}}}"}}"""),
                ("cinder", "POST", "/v3/volume-transfers", $$$"""{"transfer": {"volume_id": "{{{volume}}}"}}"""),
                ("cinder", "POST", $"/v3/volumes/{volume}/action", $$$"""{"os-reimage": {"image_id": "{{{Image}}}"}}"""),
                ("glance", "POST", $"/v2/images/{Image}/members", """{"member": "7f3a"}"""),
            ])
        {
            // What it answers has the ids by which it was asked.
            Assert.Contains(body[(body.LastIndexOf(": ", StringComparison.Ordinal) + 2)..].Trim('[', ']', '{', '}'),
                (await DoneAsync("Site2", service, method, target, body)).Content.Replace(":", ": ", StringComparison.Ordinal),
                StringComparison.Ordinal);
        }

        // What is done to a replicant is done at both sites.
        await QuietAsync();
        foreach (var cloud in _clouds.Values)
        {
            var image = Assert.Single(cloud.Of("images"))["id"]!.ToString();
            Assert.Contains(($"/v2/images/{image}/members", """{"member": "7f3a"}"""), cloud.Done);
            Assert.Contains(cloud.Done, one =>
                one.Body.Contains("rebuild", StringComparison.Ordinal) && one.Body.Contains(image, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_flavor_whose_name_another_site_has_is_made_nowhere_until_it_is_free()
    {
        const string Flavor = """{"flavor": {"name": "medium", "ram": 64}}""";
        var theirs =
            JsonNode.Parse((await DoneAsync("Site2", "nova", "POST", "/v2.1/flavors", Flavor)).Content)!["flavor"]!["id"]!.ToString();
        foreach (var body in (string[])[Flavor, Flavor.Replace("\"ram\"", "\"id\": \"m1\", \"ram\"", StringComparison.Ordinal)])
        {
            var refused = await AskAsync("Site1", "nova", "POST", "/v2.1/flavors", body, Both);
            Assert.Contains(" 409 ", refused.FirstLine, StringComparison.Ordinal);
            refused.AssertProblem("refused-at-a-site", "Site2", $"name: {theirs}");
            Assert.Empty(_clouds["Site1"].Of("flavors"));
        }

        await DoneAsync("Site2", "nova", "DELETE", $"/v2.1/flavors/{theirs}", "");
        var flavor = await MakeAsync("nova", "/v2.1/flavors", Flavor);
        await DoneAsync("Site2", "nova", "POST", $"/v2.1/flavors/{flavor}/action", """{"addTenantAccess": {"tenant": "7f3a"}}""");
        await QuietAsync();
        Assert.All(_clouds.Values, cloud =>
            Assert.Contains(($"/v2.1/flavors/{flavor}/action", """{"addTenantAccess": {"tenant": "7f3a"}}"""), cloud.Done));
    }

    [Fact]
    public async Task The_console_is_that_of_the_sites_own_server_also_while_the_other_site_is_away()
    {
        var server = await MakeAsync("nova", "/v2.1/servers", """{"server": {"name": "w"}}""");
        _sites.Down.Add("Site1");
        await DoneAsync("Site2", "nova", "POST", $"/v2.1/servers/{server}/action", """{"os-getConsoleOutput": {"length": 5}}""");
        Assert.Single(_clouds["Site2"].Done);
        Assert.Empty(_clouds["Site1"].Done);
    }

    [Fact]
    public async Task What_its_client_deletes_and_makes_anew_is_made_at_the_same_sites()
    {
        const string Server = """{"server": {"name": "w"}}""";
        await DoneAsync("Site1", "nova", "DELETE", $"/v2.1/servers/{await MakeAsync("nova", "/v2.1/servers", Server)}", "");
        await QuietAsync();
        Assert.All(_clouds.Values, cloud => Assert.Empty(cloud.Of("servers")));

        // Others may have a server of that name, and this client others.
        await _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("nova", "POST", "/v2.1/servers", "X-Auth-Token: other\r\nContent-Type: application/json\r\n", Server));
        await MakeAsync("nova", "/v2.1/servers", Server.Replace("\"w\"", "\"x\"", StringComparison.Ordinal), "");
        Assert.Empty(_clouds["Site2"].Of("servers"));
        Assert.Contains("Warning: 299", (await DoneAsync("Site1", "nova", "POST", "/v2.1/servers", Server)).Head, StringComparison.Ordinal);
        await QuietAsync();
        Assert.Equal("w", Assert.Single(_clouds["Site2"].Of("servers"))["name"]!.ToString());
        await MakeAsync("nova", "/v2.1/servers", Server, "");
        Assert.Single(_clouds["Site2"].Of("servers"));
    }

    [Fact]
    public async Task A_volume_is_made_whole_at_the_first_site()
    {
        await DoneAsync("Site1", "cinder", "POST", "/v3/volumes", """{"volume": {"name": "v", "size": 10}}""", "Scope: Site1 % Site2\r\n");
        Assert.Equal(10, Assert.Single(_clouds["Site1"].Of("volumes"))["size"]!.GetValue<int>());
        Assert.Empty(_clouds["Site2"].Of("volumes"));
    }

    [Theory]
    [InlineData("t", " 403 ")]
    [InlineData("expired", " 401 ")]
    public async Task A_token_that_only_the_other_site_refuses_is_not_to_be_renewed(string token, string status)
    {
        _sites["Site2"].Services["nova"] = static _ => Task.FromResult<string?>(SimulatedSites.Answer(401, ""));
        var answer = await _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("nova", "GET", "/v2.1/servers", $"X-Auth-Token: {token}\r\nScope: Site2\r\n"));
        Assert.Contains(status, answer.FirstLine, StringComparison.Ordinal);
    }
}

using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>
/// A change means what it changed at the deciding site. Each site's autoscaler has its own number, and Site2's injector has put a proxy
/// before the application's container. Bodies here have single quotes.
/// </summary>
public sealed class ChangeMeaningTests : TwoClusters
{
    private const string Deployments = "/apis/apps/v1/namespaces/a/deployments";
    private const string Shop = Deployments + "/shop";
    private const string Steps = "Content-Type: application/json-patch+json\r\n";
    private const string Strategic = "Content-Type: application/strategic-merge-patch+json\r\n";
    private const string ProxyArgs = "{'spec':{'containers':[{'name':'proxy','args':['-v']}]}}";
    private const string NewImage = "{'op':'replace','path':'/spec/containers/0/image','value':'shop:2'}";

    public static TheoryData<string, string, string> Forms
    {
        get
        {
            var all = new TheoryData<string, string, string>();
            foreach (var form in (string[])["position", "spec", "merge", "put"])
            {
                foreach (var (replication, site) in ((string, string)[])[("&", "Site1"), ("&", "Site2"), ("&&", "Site1"), ("&~", "Site2")])
                    all.Add(form, replication, site);
            }

            return all;
        }
    }

    [Theory]
    [MemberData(nameof(Forms))]
    public async Task Each_form_changes_the_image_and_nothing_else(string form, string replication, string site)
    {
        await CreateAsync(replication);
        var read = Clusters[site][Shop]!;
        var at = read["spec"]!["containers"]!.AsArray().Count - 1;
        read["spec"]!["containers"]![at]!["image"] = "shop:2";
        var spec = read["spec"]!.ToJsonString();
        await (form switch
        {
            "position" => PatchAsync(site, $"[{{'op':'test','path':'/spec/replicas','value':{read["spec"]!["replicas"]}}},"
                + $"{{'op':'replace','path':'/spec/containers/{at}/image','value':'shop:2'}}]"),
            "spec" => PatchAsync(site, $"[{{'op':'replace','path':'/spec','value':{spec}}}]"),
            "merge" => ChangeAsync(site, "PATCH", Merge, $"{{'spec':{spec}}}"),
            _ => ChangeAsync(site, "PUT", Json, read.ToJsonString()),
        });
        await HaveAsync("2 web=shop:2", "9 proxy=proxy:7 web=shop:2");
    }

    [Theory]
    [InlineData("{'op':'add','path':'/spec/containers/1','value':{'name':'log','image':'l'}}", "2 web=shop:1 log=l", "web=shop:1 log=l")]
    [InlineData("{'op':'copy','from':'/spec/containers/0/name','path':'/spec/containers/0/image'}", "2 web=web", "web=web")]
    [InlineData(
        "{'op':'add','path':'/spec/containers/-','value':{'name':'log','image':'l'}},"
        + "{'op':'move','from':'/spec/containers/0','path':'/spec/containers/1'}", "2 log=l web=shop:1", "log=l web=shop:1")]
    [InlineData(
        "{'op':'add','path':'/spec/containers/1','value':{'name':'new','image':'n'}},{'op':'remove','path':'/spec/containers/0'}",
        "2 new=n", "new=n")]
    public async Task Steps_reach_the_elements_that_they_mean(string steps, string first, string second)
    {
        await CreateAsync("&");
        await PatchAsync("Site1", $"[{steps}]");
        await HaveAsync(first, $"9 proxy=proxy:7 {second}");
    }

    [Theory]
    [InlineData(Steps, "[{'op':'add','path':'/spec/minReadySeconds','value':5}]", false)]
    [InlineData(Steps, "[{'op':'add','path':'/spec/minReadySeconds','value':5},{'op':'add','path':'/spec/x','value':1}]", true)]
    [InlineData(Merge, "{'spec':{'minReadySeconds':5}}", false)]
    [InlineData(Merge, "{'spec':{'minReadySeconds':5,'paused':true}}", false)]
    public async Task A_patch_at_a_site_that_has_own_fields_and_cannot_read_its_replica_erases_nothing(
        string type, string patch, bool isWarned)
    {
        await CreateAsync("&");
        await ChangeAsync("Site1", "PATCH", $"Scope: only(Site1)\r\n{Merge}", "{'spec':{'paused':true}}");
        var (services, isReadable) = (Sites["Site1"].Services, false);
        var cluster = services["kube"];
        services["kube"] = asked =>
        {
            isReadable |= asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal);
            return isReadable ? cluster(asked) : Task.FromResult<string?>(Collaboration.SimulatedSites.Answer(500, "{}"));
        };

        var head = await ChangeAsync("Site1", "PATCH", type, patch);
        Assert.Equal(isWarned, head.Contains("cannot read its replica", StringComparison.Ordinal));
        await HaveAsync("2 web=shop:1", "9 proxy=proxy:7 web=shop:1");
        Assert.All(Clusters.Values, one => Assert.Equal("5", $"{one[Shop]!["spec"]!["minReadySeconds"]}"));
    }

    [Fact]
    public async Task An_element_without_a_key_is_found_by_its_value_and_a_missing_object_is_made()
    {
        await CreateAsync("&");
        Direct("Site1", "{'metadata':{'finalizers':['a/mine'],'annotations':{'of':'site1'}}}");
        Direct("Site2", "{'metadata':{'finalizers':['a/theirs','a/mine']}}");
        await PatchAsync(
            "Site1", "[{'op':'remove','path':'/metadata/finalizers/0'},{'op':'add','path':'/metadata/annotations/a','value':'b'}]");
        await QuietAsync();
        var metadata = Clusters["Site2"][Shop]!["metadata"]!;
        Assert.Equal("""["a/theirs"] {"a":"b"}""", $"{metadata["finalizers"]!.ToJsonString()} {metadata["annotations"]!.ToJsonString()}");
    }

    [Fact]
    public async Task A_patch_that_adopts_its_resource_is_fitted_too()
    {
        const string Manifest = """{"metadata":{"name":"shop"},"spec":{"replicas":2,"containers":[{"name":"web","image":"shop:1"}]}}""";
        foreach (var cluster in Clusters.Values)
        {
            cluster.DryRunMethods = ["POST", "PUT", "PATCH"];
            cluster.Create(Deployments, Manifest);
        }

        Manage("Site1", "");
        Inject("Site2");
        await ChangeAsync("Site1", "PATCH", Both + Steps, $"[{NewImage}]");
        await HaveAsync("2 web=shop:2", "2 proxy=proxy:7 web=shop:2");
    }

    [Fact]
    public async Task A_site_that_lacks_the_element_changes_no_other_and_says_so()
    {
        await CreateAsync("&");
        var told = await PatchAsync("Site2", $"[{NewImage}]");
        Assert.Matches("lacks .*/spec/containers/0/image .*Site2", told);
        await HaveAsync("2 web=shop:1", "9 proxy=shop:2 web=shop:1");
    }

    [Theory]
    [InlineData("&", 0)]
    [InlineData("&", 2)]
    [InlineData("&~", 0)]
    [InlineData("&~", 2)]
    public async Task A_patch_of_a_part_of_an_element_makes_none_at_a_site_that_lacks_it(string by, int failingReads)
    {
        await CreateAsync(by);
        Clusters["Site1"].Fault = new(503, request => request is { IsRead: true, Path: Shop } && failingReads-- > 0);
        await ChangeAsync("Site2", "PATCH", Strategic, ProxyArgs);
        await OnlySite2HasProxyAsync();
    }

    [Fact]
    public async Task A_concurrent_change_of_another_field_lets_no_part_of_an_element_in()
    {
        await CreateAsync("&~");
        Sites.Hears = static (one, other) => one == other;
        await ChangeAsync("Site1", "PATCH", Merge, "{'metadata':{'labels':{'tier':'web'}}}");
        await ChangeAsync("Site2", "PATCH", Strategic, ProxyArgs);
        Sites.Hears = static (_, _) => true;
        await OnlySite2HasProxyAsync();
        Assert.Equal("web", $"{Clusters["Site2"][Shop]!["metadata"]!["labels"]!["tier"]}");
    }

    [Fact]
    public async Task A_list_that_changes_before_the_decision_is_looked_at_again()
    {
        await CreateAsync("&");
        var reads = 0;
        Clusters["Site1"].BeforeRequest = request =>
        {
            if (request is { Method: "GET", Path: Shop } && ++reads == 2) Inject("Site1");
            return Task.CompletedTask;
        };
        await PatchAsync("Site1", $"[{NewImage}]");
        await HaveAsync("2 proxy=shop:2 web=shop:1", "9 proxy=shop:2 web=shop:1");
    }

    [Theory]
    [InlineData(Merge, "{'spec':{'replicas':2}}")]
    [InlineData(Steps, "[{'op':'replace','path':'/spec/replicas','value':2}]")]
    public async Task One_value_is_meant_for_all_sites_although_this_one_has_it(string type, string body)
    {
        await CreateAsync("&");
        await ChangeAsync("Site1", "PATCH", type, body);
        await HaveAsync("2 web=shop:1", "2 proxy=proxy:7 web=shop:1");
    }

    [Fact]
    public async Task A_count_without_a_recorded_writer_stays_unless_a_manifest_states_it()
    {
        await ChangeAsync("Site1", "POST", Both + Json, "{'metadata':{'name':'shop'},'spec':{'replicas':2,'containers':[]}}", Deployments);
        await QuietAsync();
        Direct("Site2", "{'spec':{'replicas':7}}");
        var read = Clusters["Site1"][Shop]!;
        read["spec"]!["containers"] = Parse("[{'name':'web','image':'shop:2'}]");
        await ChangeAsync("Site1", "PUT", Json, read.ToJsonString());
        await HaveAsync("2 web=shop:2", "7 web=shop:2");
        await ChangeAsync("Site1", "PUT", Json, $"{{'metadata':{{'name':'shop'}},'spec':{read["spec"]!.ToJsonString()}}}");
        await HaveAsync("2 web=shop:2", "2 web=shop:2");
    }

    [Fact]
    public async Task A_divided_resource_keeps_its_shares_and_what_was_injected()
    {
        const string Spec = "{'replicas':5,'containers':[{'name':'web','image':'shop:1'}]}";
        await ChangeAsync(
            "Site1", "POST", "Scope: Site1 % Site2\r\n" + Json, $"{{'metadata':{{'name':'shop'}},'spec':{Spec}}}", Deployments);
        await QuietAsync();
        Inject("Site2");
        await PatchAsync("Site1", $"[{{'op':'test','path':'/spec/replicas','value':5}},{NewImage}]");
        await HaveAsync("3 web=shop:2", "2 proxy=proxy:7 web=shop:2");
        await PatchAsync("Site1", $"[{{'op':'replace','path':'/spec','value':{Spec.Replace('5', '8')}}}]");
        await HaveAsync("4 web=shop:1", "4 proxy=proxy:7 web=shop:1");
    }

    [Fact]
    public async Task A_whole_value_leaves_a_site_its_address_and_its_port()
    {
        const string Services = "/api/v1/namespaces/a/services", Path = Services + "/shop";
        await ChangeAsync("Site1", "POST", Both + Json, "{'metadata':{'name':'shop'},'spec':{'ports':[{'port':80}]}}", Services);
        await QuietAsync();
        foreach (var site in (int[])[1, 2]) Direct($"Site{site}", $"{{'spec':{SpecAt(site, "")}}}", Path);
        await ChangeAsync("Site1", "PATCH", Steps, $"[{{'op':'replace','path':'/spec','value':{SpecAt(1, ",'a':1")}}}]", Path);
        await QuietAsync();
        Assert.True(JsonNode.DeepEquals(Parse(SpecAt(2, ",'a':1")), Clusters["Site2"][Path]!["spec"]), $"{Clusters["Site2"][Path]}");

        static string SpecAt(int site, string more) =>
            $"{{'clusterIP':'10.0.0.{site}','ports':[{{'port':80,'nodePort':3000{site}}}]{more}}}";
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_patch_of_the_managers_gives_each_site_the_users_and_leaves_it_its_controllers(string replication)
    {
        await CreateAsync(replication);
        const string Entries = "[{'manager':'kubectl','operation':'Apply'},{'manager':'of-site1-controller'}]";
        await PatchAsync("Site1", $"[{{'op':'replace','path':'/metadata/managedFields','value':{Entries}}}]");
        await Sites.PassAsync(2_000);
        var managers = Clusters["Site2"][Shop]!["metadata"]!["managedFields"]!.AsArray().Select(entry => $"{entry!["manager"]}");
        Assert.Equal(["kubectl", "k3s", "injector"], managers);
    }

    [Theory]
    [InlineData(Merge, "{'metadata':{'labels':{'a':'b'}}}", 1, 0)]
    [InlineData(Merge, "{'metadata':{'labels':{'a':'b','c':'d'}}}", 2, 1)]
    [InlineData(Steps, $"[{NewImage}]", 2, 1)]
    [InlineData(Steps, $"[{NewImage},{NewImage}]", 2, 1)]
    public async Task A_patch_that_needs_fitting_costs_each_site_one_read(string type, string body, int first, int second)
    {
        await CreateAsync("&");

        // After the first change of a kind, its response stands for the read after it.
        await ChangeAsync("Site1", "PATCH", Merge, "{'metadata':{'labels':{'first':'1'}}}");
        await QuietAsync();
        var (before, other) = (ReadsAt("Site1"), ReadsAt("Site2"));
        await ChangeAsync("Site1", "PATCH", type, body);
        await QuietAsync();
        Assert.Equal((first, second), (ReadsAt("Site1") - before, ReadsAt("Site2") - other));

        int ReadsAt(string site) => Sites[site].Log.Count(one => one.Asked.FirstLine.StartsWith($"GET {Shop}", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Steps_beyond_the_bounds_are_refused_and_not_worked_out()
    {
        await CreateAsync("&");
        var positions = string.Join(',', Enumerable.Repeat(NewImage, 1025)).Replace('\'', '"');
        Assert.Equal("422", await StatusAsync("Site1", "PATCH", Shop, Steps, $"[{positions}]"));
        Assert.Equal("422", await StatusAsync("Site1", "PATCH", Shop, Steps, """[{"op":"add","path":"/spec/a","value":"\ud800"}]"""));
        Clusters["Site1"].Fault = Twins.Kubernetes.Fault.OnWrites(413);
        var doublings = Enumerable.Range(0, 60).Select(at => $$"""{"op":"copy","from":"/spec","path":"/spec/copy{{at}}"}""");
        Assert.Equal("413", await StatusAsync("Site1", "PATCH", Shop, Steps, $"[{string.Join(',', doublings)}]"));
    }

    [Fact]
    public async Task A_conflict_in_a_Helm_release_names_the_release_and_no_content()
    {
        const string Secrets = "/api/v1/namespaces/a/secrets", Name = "sh.helm.release.v1.shop.v2";
        Sites.Hears = static (one, other) => one == other;
        foreach (var site in Clusters.Keys)
        {
            var release = string.Concat(Enumerable.Repeat($"H4sI{site}", 20));
            var secret = $"{{'metadata':{{'name':'{Name}'}},'data':{{'release':'{release}'}}}}";
            await ChangeAsync(site, "POST", "Scope: Site1 &~ Site2\r\n" + Json, secret, Secrets);
        }

        Sites.Hears = static (_, _) => true;
        await Sites.PassAsync(10_000);
        var asked = new ApiRequest(HttpMethod.Get, ReplicationPaths.Conflicts, [], MayChange: true);
        var conflicts = JsonNode.Parse((await Sites.WithTimeAsync(Sites["Site1"].Replication!.Api.AnswerAsync(asked).AsTask())).Body.Span)!;
        var conflict = Assert.Single(conflicts["conflicts"]!.AsArray())!;
        Assert.DoesNotContain("H4sI", conflict.ToJsonString(), StringComparison.Ordinal);
        foreach (var told in (string[])[$"{conflict["reason"]}", (await AskAsync("Site2", "GET", $"{Secrets}/{Name}")).Head])
            Assert.Matches("Helm release shop .*'helm rollback shop REVISION -n a'", told);
    }

    private static JsonNode Parse(string json) => JsonNode.Parse(json.Replace('\'', '"'))!;

    private async Task CreateAsync(string replication)
    {
        const string Manifest = "{'metadata':{'name':'shop'},'spec':{'containers':[{'name':'web','image':'shop:1'}]}}";
        await ChangeAsync("Site1", "POST", $"Scope: Site1 {replication} Site2\r\n{Json}", Manifest, Deployments);
        await Sites.UntilAsync("Site2 has it", () => Clusters["Site2"][Shop] is not null);
        await Sites.PassAsync(1_000);
        Direct("Site1", "{'spec':{'replicas':2}}");
        Direct("Site2", "{'spec':{'replicas':9}}");
        Manage("Site1", "");
        Inject("Site2");
    }

    private void Inject(string site)
    {
        Direct(site, "{'spec':{'containers':[{'name':'proxy','image':'proxy:7'},{'name':'web','image':'shop:1'}]}}");
        Manage(site, """,{'manager':'injector','fieldsV1':{'f:spec':{'f:containers':{'k:{\'name\':\'proxy\'}':{'.':{},'f:image':{}}}}}}""");
    }

    private void Manage(string site, string more) => Direct(site, """
        {'metadata':{'managedFields':[
         {'manager':'script','fieldsV1':{'f:spec':{'f:containers':{'k:{\'name\':\'web\'}':{'.':{},'f:name':{},'f:image':{}}}}}},
         {'manager':'k3s','subresource':'scale','fieldsV1':{'f:spec':{'f:replicas':{}}}}
        """ + more + "]}}");

    private void Direct(string site, string patch, string path = Shop) => Clusters[site].Patch(path, patch.Replace('\'', '"'));

    private Task<string> PatchAsync(string site, string steps) => ChangeAsync(site, "PATCH", Steps, steps);

    // Returns the head of the response.
    private async Task<string> ChangeAsync(string site, string method, string fields, string body, string path = Shop)
    {
        var response = await AskAsync(site, method, path, fields, body.Replace('\'', '"'));
        Assert.True(response.FirstLine.Split(' ')[1] is "200" or "201", response.ToString());
        return response.Head;
    }

    private async Task OnlySite2HasProxyAsync()
    {
        await Sites.PassAsync(10_000);
        Assert.DoesNotContain("proxy", Clusters["Site1"][Shop]!["spec"]!.ToJsonString(), StringComparison.Ordinal);
        Assert.Contains("-v", Clusters["Site2"][Shop]!["spec"]!.ToJsonString(), StringComparison.Ordinal);
    }

    private async Task HaveAsync(string first, string second)
    {
        await Sites.PassAsync(2_000);
        Assert.Equal((first, second), (StateAt("Site1"), StateAt("Site2")));

        string StateAt(string site)
        {
            var spec = Clusters[site][Shop]!["spec"]!;
            return $"{spec["replicas"]} {string.Join(' ', spec["containers"]!.AsArray().Select(one => $"{one!["name"]}={one["image"]}"))}";
        }
    }
}

using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Cli.Named;

namespace Cheops.Tests.Unit.Cli;

public sealed class NamedScopesTests
{
    private const string Kubeconfig = """
        apiVersion: v1
        kind: Config
        # where we are
        clusters:
        - name: home
          cluster: {server: "https://site1:16443", certificate-authority: pki/ca.crt}
        contexts:
        - context:
            cluster: home
            namespace: shop
            user: me
          name: home
        current-context: home
        users: []   # elsewhere

        """;

    private const string Clouds = """
        # made by hand
        clouds:
          edge:
            auth:
              auth_url: https://site1:15000/v3
            region_name: RegionOne   # ours

        """;

    private static readonly ImmutableArray<string> Sites = ["Site1", "Site2"];

    private static ImmutableArray<NamedScope> Scopes(params string[] given)
    {
        var scopes = NamedScope.All(Sites, Sites, [.. given], scope => scope.ToLowerInvariant(), out var mistake);
        Assert.Equal("", mistake);
        return scopes;
    }

    private static Entrance At(string url) => new(url, url.IndexOf('/', "https://".Length) is >= 0 and var path ? path : url.Length)
    {
        Site = "Site1",
        Service = "x",
        Sites = Sites,
        Serving = Sites,
    };

    [Fact]
    public void Scopes_get_names_and_a_form_for_urls() =>
        Assert.Equal(
            ["site1=/@Site1", "site2=/@Site2", "everywhere=/@everywhere", "site1+site2=/@Site1+Site2", "near=/@around(here,10ms)"],
            Scopes("Site1 % Site2", "near=around(here, 10ms)", "Site2").Select(one => $"{one.Name}={one.Prefix}"));

    [Theory]
    [InlineData("Site3", "no site 'Site3' is known")]
    [InlineData("Site1 &&& Site2", "^")]
    [InlineData("site2=Site1", "would stand for")]
    [InlineData("a/b=Site1", "is not a valid name")]
    public void Mistakes_in_scopes_are_told(string given, string expected)
    {
        Assert.Empty(NamedScope.All(Sites, Sites, [given], scope => scope.ToLowerInvariant(), out var mistake));
        Assert.Contains(expected, mistake, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_and_deep_stand_beside_everywhere_unless_their_names_are_taken()
    {
        static string Words(string text, params string[] given) => string.Join(
            ' ', ContextPlan.WithWords(YamlText.Parse(text), Scopes(given), "").Skip(3).Select(one => $"{one.Name}={one.Prefix}"));

        const string Both = "each=/@each(everywhere) deep=/@deep(everywhere)";
        var config = YamlText.Parse(Kubeconfig);
        var from = ContextPlan.Find(config, ContextPlan.Contexts, "home")!;
        var cluster = ContextPlan.Find(config, ContextPlan.Clusters, "home")!;
        var written = ContextPlan.Put(config, from, cluster, At("https://site1:16443"), ContextPlan.WithWords(config, Scopes(), ""), out _);
        Assert.Equal((Both, Both), (Words(Kubeconfig), Words(written)));
        Assert.Equal("deep=/@Site2 each=/@each(everywhere)", Words(Kubeconfig, "deep=Site2"));
        Assert.Equal("deep=/@deep(everywhere)", Words(Kubeconfig.Replace("\n  name: home", "\n  name: each", StringComparison.Ordinal)));
    }

    [Fact]
    public void Contexts_are_made_once_keep_what_people_chose_and_go_without_a_trace()
    {
        var config = YamlText.Parse(Kubeconfig);
        string Put(YamlText now, out ImmutableArray<NamedChange> changes) =>
            ContextPlan.Put(now, ContextPlan.Find(now, ContextPlan.Contexts, "home")!, ContextPlan.Find(now, ContextPlan.Clusters, "home")!,
                At("https://site1:16443"), Scopes(), out changes);

        var text = Put(config, out var made);
        Assert.Equal(["site1 made", "site2 made", "everywhere made"], made.Select(one => $"{one.Name} {one.Done}"));
        Assert.Contains("# where we are", text, StringComparison.Ordinal);
        var two = ContextPlan.Find(YamlText.Parse(text), ContextPlan.Contexts, "site2");
        Assert.Equal("home", ContextPlan.OriginOf(two));
        Assert.Equal("shop", YamlText.TextOf(YamlText.ValueOf(two, "context"), "namespace"));
        var cluster = YamlText.ValueOf(ContextPlan.Find(YamlText.Parse(text), ContextPlan.Clusters, "cheops-site2"), "cluster");
        Assert.Equal(("https://site1:16443/@Site2", "pki/ca.crt"),
            (YamlText.TextOf(cluster, "server"), YamlText.TextOf(cluster, "certificate-authority")));

        var chosen = text.Replace(
            "namespace: shop\n    user: me\n    extensions:\n    - name: cheops.io/scope\n      extension:\n        scope: Site2",
            "namespace: other\n    user: me\n    extensions:\n    - name: cheops.io/scope\n      extension:\n        scope: Site2",
            StringComparison.Ordinal);
        Assert.NotEqual(text, chosen);
        Assert.Equal(chosen, Put(YamlText.Parse(chosen), out var again));
        Assert.All(again, one => Assert.Equal("is there", one.Done));
        Assert.Equal(Kubeconfig, ContextPlan.Remove(YamlText.Parse(chosen), [], out _));
        Assert.Equal(Kubeconfig, ContextPlan.Remove(
            YamlText.Parse(chosen.Replace("current-context: home", "current-context: site2", StringComparison.Ordinal)), [], out _));
        Assert.DoesNotContain("Site2", ContextPlan.Remove(YamlText.Parse(chosen), ["site2"], out var one), StringComparison.Ordinal);
        Assert.Equal(new NamedChange("site2", "Site2", "removed"), Assert.Single(one));
    }

    [Fact]
    public void A_context_that_somebody_else_made_stays()
    {
        var config = YamlText.Parse(Kubeconfig.Replace("name: home\ncurrent", "name: site2\ncurrent", StringComparison.Ordinal));
        var wrong = Assert.Throws<FormatException>(() =>
            ContextPlan.Put(config, ContextPlan.Find(config, ContextPlan.Contexts, "site2")!,
                ContextPlan.Find(config, ContextPlan.Clusters, "home")!, At("https://site1:16443"), Scopes(), out _));
        Assert.Contains("--prefix", wrong.Message, StringComparison.Ordinal);
        Assert.Equal(config.Text, ContextPlan.Remove(config, [], out _));
    }

    [Theory]
    [InlineData("    region_name: RegionOne   # ours", "RegionOne")]
    [InlineData("    regions: [RegionOne, RegionTwo]", "RegionOne")]
    [InlineData("    regions:\n    - name: RegionOne\n      values: {interface: internal}", "RegionOne")]
    [InlineData("    interface: public", "")]
    public void Regions_keep_the_clouds_own_first(string line, string home)
    {
        var text = Clouds.Replace("    region_name: RegionOne   # ours", line, StringComparison.Ordinal);
        var file = YamlText.Parse(text);
        Assert.Equal(home, RegionPlan.HomeOf(RegionPlan.Find(file, "edge")!));
        ImmutableArray<RegionService> services =
            [new("image", "", At("http://site1:19292")), new("object-store", "", At("http://site1:18080/v1/AUTH_1")),
                new("network", "http://site1:9696")];
        var edited = RegionPlan.Put(file, "edge", "RegionOne", services, Scopes(), out var made);
        Assert.Equal(3, made.Length);
        var cloud = RegionPlan.Find(YamlText.Parse(edited), "edge")!;
        Assert.Equal("RegionOne", RegionPlan.HomeOf(cloud));
        var regions = YamlText.ListOf(cloud, "regions").ToArray();
        Assert.Equal("RegionOne", YamlText.NameOf(regions[0]));
        var values = YamlText.ValueOf(regions.Single(region => YamlText.NameOf(region) == "site2"), "values");
        Assert.Equal("http://site1:19292/@Site2", YamlText.TextOf(values, "image_endpoint_override"));
        Assert.Equal("RegionOne", YamlText.TextOf(values, "network_region_name"));
        Assert.Equal("http://site1:18080/@Site2/v1/AUTH_1", YamlText.TextOf(values, "object_store_endpoint_override"));

        Assert.Equal(edited, RegionPlan.Put(YamlText.Parse(edited), "edge", "RegionOne", services, Scopes(), out _));
        Assert.Equal(text, RegionPlan.Remove(YamlText.Parse(edited), "edge", [], out _));
        Assert.DoesNotContain("Site2", RegionPlan.Remove(YamlText.Parse(edited), "edge", ["site2"], out _), StringComparison.Ordinal);
    }

    [Fact]
    public void The_catalog_gets_what_it_lacks_and_gives_back_what_was_made()
    {
        const string project = "0123456789abcdef0123456789abcdef";
        ImmutableArray<CatalogEntry> catalog = CloudCatalog.Read($$"""
            [{"Name": "keystone", "Type": "identity", "Endpoints": [{"id": "k", "interface": "public", "region": "One", "region_id": "One",
              "url": "http://site1:15000/v3"}]},
             {"Name": "cinder", "Type": "volumev3", "Endpoints": [
               {"id": "c", "interface": "public", "region": "One", "region_id": "One", "url": "http://site1:18776/v3/{{project}}"},
               {"id": "d", "interface": "public", "region": "site1", "region_id": "site1",
                 "url": "http://site1:18776/@Site1/v3/{{project}}"},
               {"id": "e", "interface": "public", "region": "site2", "region_id": "site2",
                 "url": "http://old:18776/@Site2/v3/{{project}}"}]}]
            """);
        var commands = CatalogPlan.Put(
            "edge", "One", catalog, [new("volumev3", "", At($"http://site1:18776/v3/{project}")), new("identity", "http://site1:15000/v3")],
            Scopes(), out var mistake);
        Assert.Equal("", mistake);
        Assert.Equal<string>(
        [
            "openstack --os-cloud edge endpoint create --region site1 identity public http://site1:15000/v3",
            "openstack --os-cloud edge endpoint set --url 'http://site1:18776/@Site2/v3/$(project_id)s' e",
            "openstack --os-cloud edge endpoint create --region site2 identity public http://site1:15000/v3",
            "openstack --os-cloud edge region create everywhere",
            "openstack --os-cloud edge endpoint create --region everywhere volumev3 public 'http://site1:18776/@everywhere/v3/"
                + "$(project_id)s'",
            "openstack --os-cloud edge endpoint create --region everywhere identity public http://site1:15000/v3",
        ], commands);
        Assert.Equal<string>(["openstack --os-cloud edge endpoint delete e", "openstack --os-cloud edge region delete site2"],
            CatalogPlan.Remove("edge", catalog, ["site2", "One"]));
        Assert.Equal(4, CatalogPlan.Remove("edge", catalog, []).Length);
        Assert.Empty(CatalogPlan.Put("edge", "site2", catalog, [], Scopes(), out mistake));
        Assert.Contains("--prefix", mistake, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("https://site1:16443", "https://site1:16443/@Site2")]
    [InlineData("https://site1:16443/@everywhere/", "https://site1:16443/@Site2")]
    [InlineData("http://site1/image/v2", "http://site1/image/@Site2/v2")]
    public async Task The_agent_is_found_behind_a_url(string url, string scoped)
    {
        Task<ReadOnlyMemory<byte>> Ask(string one) => Task.FromResult<ReadOnlyMemory<byte>>(Encoding.UTF8.GetBytes(
            url.Contains("/image", StringComparison.Ordinal) && !one.Contains("/image/@", StringComparison.Ordinal)
                ? "<html>not found</html>"
                : """{"error": {"type": "urn:cheops:problem:scope-not-possible", "site": "Site1", "service": "x", "sites": ["Site2","""
                    + """ "Site1"], "serving": ["Site1"]}}"""));
        var entrance = await Entrance.FindAsync(url, Ask);
        Assert.Equal(scoped, entrance!.With(new NamedScope("", "Site2")));
        Assert.Equal<string>(Sites, entrance.Sites);
        Assert.Equal<string>(["Site1"], entrance.Serving);
        Assert.Null(await Entrance.FindAsync(url, static _ => Task.FromResult<ReadOnlyMemory<byte>>("{\"kind\": \"Status\"}"u8.ToArray())));
    }
}

using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Spread.Mirrors;

/// <summary>Who gets the last known state of Site1's resources at Site2, and whose view it is.</summary>
[InSimulatedTime]
public sealed class MirrorReadersTests : IAsyncLifetime
{
    private const string Json = "Content-Type: application/json\r\n";
    private const string Maps = "/api/v1/namespaces/n/configmaps";
    private const string Image = "/v2/images/a";
    private const string Team = "Impersonate-User: team\r\n";
    private const string Member = "X-Auth-Token: shop:ann:member\r\n";
    private const string Colleague = "X-Auth-Token: shop:bob:member:reader\r\n";
    private const string Admin = "X-Auth-Token: shop:root:admin:member\r\n";
    private const string Stranger = "X-Auth-Token: other:eve:member\r\n";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-known");
    private readonly HashSet<string> _made = [];
    private SimulatedSites _sites = null!;
    private CredentialSeal? _seal;
    private string _service = "";

    // The status with which a site refuses a request; 0 when it does not.
    private Func<string, Asked, int> _refusal = static (_, _) => 0;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        Assert.Empty(_sites["Site1"].Errors.Concat(_sites["Site2"].Errors));
        await _sites.DisposeAsync();
        _seal!.Dispose();
        _directory.Delete(recursive: true);
    }

    private async Task StartAsync(string profile, string service)
    {
        (_sites, _service) = (new(BuiltInProfiles.Find(profile)!, new MemoryBodyStore(), "Site1", "Site2"), service);
        foreach (var site in (string[])["Site1", "Site2"])
            _sites[site].Services[service] = asked => Task.FromResult<string?>(Serve(site, asked));
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await _sites.ReplicateAsync(7, _seal);
    }

    // Each collection may have a resource "a", whose representation tells whose view it is.
    private string Serve(string site, Asked asked)
    {
        if (_refusal(site, asked) is > 0 and var status) return Answer(status, "{}", Json);
        var words = asked.FirstLine.Split(' ');
        var path = words[1].Split('?')[0];
        var view = asked.Head.Contains("admin", StringComparison.Ordinal) ? "wide" : "plain";
        if (words[0] == "POST") _made.Add(path += "/a");
        var place = path.Contains("/namespaces/", StringComparison.Ordinal) ? ",\"namespace\":\"n\"" : "";
        var thing = $$"""{"id":"a","name":"a","metadata":{"name":"a"{{place}} },"view":"{{view}}"}""";
        if (path.EndsWith("/a", StringComparison.Ordinal))
            return site == "Site1" && _made.Contains(path) ? Answer(200, thing, Json) : Answer(404, "{}", Json);
        var elements = site == "Site1" && _made.Contains(path + "/a") ? thing : "";
        return Answer(200, $$"""{"{{(_service == "glance" ? "images" : "items")}}":[{{elements}}]}""", Json);
    }

    private Task<Asked> AskAsync(string at, string method, string target, string headers = "", string body = "") =>
        _sites.WithTimeAsync(_sites[at].AskAsync(_service, method, target, $"Accept: application/json\r\n{headers}", body));

    private async Task MakeAsync(string collection, string headers = "")
    {
        var made = await AskAsync("Site1", "POST", collection, $"Scope: Site1 + Site2\r\n{headers}", """{"metadata":{"name":"a"}}""");
        Assert.Equal("20", made.FirstLine.Split(' ')[1][..2]);
        Assert.True(_service == "kube" ? made.WarnsOfOneSiteOnly : made.Field("Warning") is null, made.Head);
    }

    private async Task LeaveAsync()
    {
        await _sites.PassAsync(6000);
        _sites.Down.Add("Site1");
    }

    // Whose view a read at Site2 gets; empty for none.
    private async Task<string> ViewAsync(string target, string headers = "") =>
        (await AskAsync("Site2", "GET", target, headers)).Content.Split("\"view\":\"") is [_, var rest, ..] ? rest.Split('"')[0] : "";

    [Theory]
    [InlineData(Maps, "/api/v1/namespaces/n/configmaps?limit=5", "plain")]
    [InlineData(Maps, "/api/v1/configmaps", "plain")]
    [InlineData(Maps, "/api/v1/namespaces/api/configmaps", "")]
    [InlineData(Maps, "/api/v1/namespaces/v1/configmaps", "")]
    [InlineData(Maps, "/api/v1/namespaces/configmaps/configmaps", "")]
    [InlineData(Maps, "/apis/other.example/v1/namespaces/n/configmaps", "")]
    [InlineData(Maps, Maps + "?fieldSelector=metadata.name=false", "")]
    [InlineData("/apis/apps/v1/namespaces/n/daemonsets", "/apis/apps/v1/daemonsets", "plain")]
    [InlineData("/apis/a.example/v1/namespaces/n/widgets", "/apis/a.example/v1/widgets", "plain")]
    [InlineData("/apis/a.example/v1/namespaces/n/widgets", "/apis/b.example/v1/widgets", "")]
    [InlineData("/apis/a.example/v1/namespaces/n/widgets", "/apis/a.example/v1%2Fnamespaces%2Fown%2Fx/namespaces/n/widgets/a", "")]
    [InlineData("/apis/a.example/v1/widgets", "/apis/a.example/v1/widgets", "plain")]
    public async Task It_is_only_in_what_names_it(string collection, string target, string view)
    {
        await StartAsync("rest", "kube");
        await MakeAsync(collection);
        await LeaveAsync();
        Assert.Equal(view, await ViewAsync(target));
    }

    [Theory]
    [InlineData(Maps, Maps + "/a")]
    [InlineData(Maps + "/a", Maps)]
    public async Task The_service_here_judges_the_same_read(string allowed, string refused)
    {
        await StartAsync("rest", "kube");
        await MakeAsync(Maps);
        _refusal = (_, asked) => asked.Field("Impersonate-User") is null || asked.FirstLine.Split(' ', '?')[1] == allowed ? 0 : 403;
        await LeaveAsync();
        Assert.Equal(("plain", ""), (await ViewAsync(allowed, Team), await ViewAsync(refused, Team)));
    }

    [Theory]
    [InlineData(Maps, "")]
    [InlineData(Maps + "/a", "")]
    [InlineData(Maps + "/a", "Scope: Site1\r\n")]
    public async Task A_refusal_of_its_site_still_holds_while_that_is_away(string refused, string scope)
    {
        await StartAsync("rest", "kube");
        await MakeAsync(Maps);
        _refusal = static (site, asked) => site == "Site1" && asked.Field("Impersonate-User") is not null ? 403 : 0;
        Assert.Equal("", await ViewAsync(refused, Team + scope));
        await LeaveAsync();
        Assert.Equal(("", "", "plain"), (await ViewAsync(Maps, Team), await ViewAsync($"{Maps}/a", Team), await ViewAsync(Maps)));

        _sites.Down.Clear();
        _refusal = static (_, _) => 0;
        Assert.Equal("plain", await ViewAsync(refused, Team));
        await LeaveAsync();
        Assert.Equal("plain", await ViewAsync(refused, Team));
    }

    [Fact]
    public async Task Where_users_arrive_with_a_prefix_it_is_for_those_who_were_admitted()
    {
        await StartAsync("rest", "kube");
        await MakeAsync(Maps);
        Assert.Equal("plain", await ViewAsync($"{Maps}/a"));
        _sites["Site1"].Policy = new SitePolicy { Prefixed = ["kube"] };
        await _sites.PassAsync(5_000);
        Assert.Equal("plain", await ViewAsync($"{Maps}/a", Team));
        await LeaveAsync();
        Assert.Equal(("plain", ""), (await ViewAsync($"{Maps}/a", Team), await ViewAsync($"{Maps}/a")));
    }

    [Fact]
    public async Task It_is_removed_where_its_site_allows_no_reading()
    {
        await StartAsync("rest", "kube");
        await MakeAsync(Maps);
        _sites.Down.Add("Site1");
        _sites["Site1"].Policy = new SitePolicy { Rules = System.Collections.Immutable.ImmutableDictionary<string, string>.Empty };
        Assert.Equal(("", ""), (await ViewAsync(Maps), await ViewAsync($"{Maps}/a")));
        await _sites.UntilAsync("it is off the disk", () => !_sites["Site2"].KnownFiles.Names.Any());
    }

    [Theory]
    [InlineData(Member, "GET", Admin, "plain", "plain")]
    [InlineData(Member, "GET", "X-Auth-Token: ops:root:admin\r\n", "plain", "plain")]
    [InlineData(Member, "PATCH", Admin, "", "wide")]
    [InlineData(Member, "PATCH", "X-Auth-Token: ops:root:admin\r\n", "", "")]
    [InlineData(Admin, "GET", Admin, "", "wide")]
    [InlineData(Admin, "GET", Member, "plain", "plain")]
    public async Task A_member_never_gets_an_administrators_view(string maker, string method, string next, string ofMember, string ofAdmin)
    {
        await StartAsync("openstack", "glance");
        await MakeAsync("/v2/images", maker);
        await _sites.PassAsync(6000);
        await AskAsync("Site1", method, Image, next);
        await LeaveAsync();
        Assert.Equal((ofMember, ofMember), (await ViewAsync(Image, Colleague), await ViewAsync("/v2/images", Colleague)));
        Assert.Equal((ofAdmin, ""), (await ViewAsync(Image, Admin), await ViewAsync(Image, Stranger)));
    }

    [Fact]
    public async Task A_stranger_from_whom_it_is_hidden_does_not_make_sites_forget_it()
    {
        await StartAsync("openstack", "glance");
        await MakeAsync("/v2/images", Member);
        _refusal = static (_, asked) => asked.Head.Contains("eve", StringComparison.Ordinal) ? 404 : 0;
        Assert.Equal("", await ViewAsync(Image, Stranger));
        await AskAsync("Site1", "DELETE", Image, Stranger);
        await LeaveAsync();
        Assert.Equal("plain", await ViewAsync(Image, Member));
    }

    [Fact]
    public async Task What_belongs_to_a_user_is_not_for_the_project()
    {
        await StartAsync("openstack", "nova");
        _sites["Site1"].Services["nova"] = _ => Task.FromResult<string?>(Answer(200, """{"keypair":{"name":"a","view":"plain"}}""", Json));
        await MakeAsync("/v2.1/os-keypairs", Member);
        await LeaveAsync();
        Assert.Equal(("plain", ""), (await ViewAsync("/v2.1/os-keypairs/a", Member), await ViewAsync("/v2.1/os-keypairs/a", Colleague)));
    }

    [Theory]
    [InlineData("", "Authorization: admin\r\n")]
    [InlineData("X-Who: admin\r\n", "X-Who: admin\r\n")]
    public async Task Of_another_service_only_the_anonymous_view_is_kept(string maker, string changer)
    {
        await StartAsync("rest", "items");
        await MakeAsync("/v1/items", maker);
        await AskAsync("Site1", "PUT", "/v1/items/a", changer, "{}");
        await LeaveAsync();
        Assert.Equal(("plain", ""), (await ViewAsync("/v1/items/a"), await ViewAsync("/v2/items")));
    }

    [Theory]
    [InlineData("Authorization: admin\r\n")]
    [InlineData("X-Who: admin\r\n")]
    public async Task What_anonymous_clients_cannot_read_is_known_without_its_state(string maker)
    {
        await StartAsync("rest", "items");
        _refusal = static (_, asked) => asked.Head.Contains("admin", StringComparison.Ordinal) ? 0 : 404;
        await MakeAsync("/v1/items", maker);
        Assert.Equal(("", "wide"), (await ViewAsync("/v1/items/a"), await ViewAsync("/v1/items/a", maker)));
        await LeaveAsync();
        var files = _sites["Site2"].KnownFiles;
        Assert.DoesNotContain("view", Encoding.UTF8.GetString(files.Read(Assert.Single(files.Names))), StringComparison.Ordinal);
    }
}

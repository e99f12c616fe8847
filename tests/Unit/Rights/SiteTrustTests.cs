using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Tests.Unit.Formats;
using Cheops.Tests.Unit.Replication;

namespace Cheops.Tests.Unit.Rights;

/// <summary>Which credentials a site gets and uses, and what it learns of others.</summary>
public sealed class SiteTrustTests : RecordedSites
{
    private const string Tag = "/v1/tags/red";

    protected override Task BeforeStartAsync()
    {
        foreach (var site in Names) Sites[site].Credentials = new ReplicatedRequestsTests.OwnCredential { Credential = $"of-{site}" };
        return Task.CompletedTask;
    }

    [Theory]
    [InlineData(0, 200)]
    [InlineData(2_000_000_002, 403)]
    public async Task A_command_is_for_administrators_and_uses_each_sites_own_credential(int user, int status)
    {
        await DriftAsync();
        var guard = new ChangeGuard("Site1", null) { UserOf = (_, _) => user, OwnNames = () => ["shop.test"] };
        var api = new AgentApi(null!, Sites.Time, TimeSpan.Zero, Sites["Site1"].Replication!.Api);
        Sites["Site1"].HandleBy(_ => new ApiHandler(api, guard));
        var origin = new ExchangeOrigin { Service = "shop", Scheme = "http", ClientAddress = "127.0.0.1", Reached = new(0x100007f, 7070) };

        var response = await Sites.WithTimeAsync(
            Sites["Site1"].AskAtAsync(origin, "POST", $"/_cheops/v1/replicants/{Uri.EscapeDataString(Tag)}/repair"));

        Assert.Equal((status, status == 200 ? "rot" : "drifted"), (PairOfSites.StatusOf(response), NameAt("Site2")));
        foreach (var site in Names.Take(2))
        {
            var used = Sites[site].Log.Select(one => one.Asked.Field("Authorization")).OfType<string>().Distinct();
            Assert.Equal(status == 200 ? [$"of-{site}"] : [], used);
        }
    }

    [Theory]
    [InlineData("write", "rot")]
    [InlineData("read", "drifted")]
    [InlineData("none", "drifted")]
    public async Task Only_a_site_that_may_write_has_another_use_its_credential(string level, string name)
    {
        await DriftAsync();
        Sites.HearsGrants = false;
        Sites["Site2"].Policy = SitePolicy.ReadRules($"*:Site1={level},Site3=write");
        await ApiAsync("Site1", Command(Tag, "repair"));
        await Sites.PassAsync(30_000);
        Assert.Equal(name, NameAt("Site2"));
    }

    [Theory]
    [InlineData("Site2")]
    [InlineData("Site2 & Site3")]
    [InlineData("Site2 &~ Site3")]
    public async Task A_site_that_executes_a_request_gets_its_token_wherever_it_entered(string scope)
    {
        await CreateAsync("/v1/tags", """{"id":"red"}""", scope);
        var create = Assert.Single(Sites["Site2"].Log, one => one.Asked.FirstLine.StartsWith("POST", StringComparison.Ordinal));
        Assert.Equal("secret", create.Asked.Field("X-Auth-Token"));
    }

    [Fact]
    public async Task A_site_gets_the_token_of_a_request_whatever_its_level()
    {
        Sites["Site1"].Policy = SitePolicy.ReadRules("*:Site2=none,Site3=write");
        await SendAsync("Site1", $"GET {Tag}", scope: "Site2");
        Assert.Equal("secret", Assert.Single(Sites["Site2"].Log, one => one.Asked.FirstLine.Contains(Tag, StringComparison.Ordinal))
            .Asked.Field("X-Auth-Token"));
    }

    [Theory]
    [InlineData(Both)]
    [InlineData("Site1 &~ Site2")]
    public async Task In_Kubernetes_a_replicated_change_has_the_name_and_no_token(string scope)
    {
        await CreateAsync(Maps, Map("web"), scope);
        At("Site2").Refuse("PATCH", 503);
        await SendAsync("Site1", $"PATCH {Web}", """{"data":{"of":"two"}}""");

        var group = Sites["Site2"].Replication!.Protocol.Groups.Concat(Sites["Site2"].Replication!.Merging.All).Single();
        var recorded = (await Sites.WithTimeAsync(group.ReadRequestAsync(group.Open(static _ => true).Single().Id)))!;
        Assert.Equal(("dev", 0), (recorded.User, recorded.Credentials.Length));
        Assert.DoesNotContain("person", Encoding.ASCII.GetString(recorded.Headers.Span), StringComparison.Ordinal);
        Assert.All(Sites["Site2"].Log, one => Assert.Null(one.Asked.Field("Authorization")));
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData("*:Site2=write", true)]
    [InlineData("*:Site2=write kube:Site2=read", false)]
    [InlineData("*:Site2=read kube:Site2=write", false)]
    [InlineData("*:Site3=write", false)]
    public void A_site_that_may_write_to_all_services_is_an_admin_unless_admins_are_named(string? rules, bool isAdmin)
    {
        var policy = rules is null ? SitePolicy.Open : SitePolicy.ReadRules(rules);
        Assert.Equal(isAdmin, policy.Honours("Site2", isProven: true));
        Assert.False((policy with { Admins = ["Site3"] }).Honours("Site2", isProven: true));
        Assert.True((policy with { Admins = ["Site2"] }).Honours("Site2", isProven: true));
    }

    [Theory]
    [InlineData("cheops.replicants")]
    [InlineData("cheops.repairs")]
    [InlineData("cheops.moves")]
    [InlineData("cheops.looks")]
    [InlineData("cheops.trials")]
    public async Task A_site_without_access_cannot_tell_whether_a_replicant_exists(string service)
    {
        await CreateAsync(Maps, Map("web"));
        Sites.HearsGrants = false;
        Assert.NotEqual(await AskAsync("web"), await AskAsync("bew"));

        Sites["Site2"].Policy = SitePolicy.ReadRules("*:Site1=write,Site3=none");
        Assert.Equal(await AskAsync("web"), await AskAsync("bew"));

        async Task<string> AskAsync(string name)
        {
            var key = Wire.Key("kube", Maps, name);
            (string Line, byte[] Body) call = service switch
            {
                "cheops.replicants" => ($"GET /kube{Maps}/{name}", []),
                "cheops.repairs" => ("POST /from", [.. key, 0]),
                "cheops.moves" => ("POST /where", [.. Wire.Group("Site1", "Site2"), .. Wire.Texts(), .. Wire.Int(0), .. key]),
                "cheops.looks" => ("POST /said", [1, 1, .. Wire.OperationOn(name, 7, 2, "GET", $"{Maps}/{name}", Map(name))]),
                _ => ("POST /", [1, 1, .. Wire.OperationOn(name, 7, 1, "POST", Maps, Map(name))]),
            };
            var sending = LinkTap.SendAsync(Sites["Site3"], "Site2", new() { Service = service }, call.Line, call.Body);
            return (await Sites.WithTimeAsync(sending)).Replace(name, "NAME", StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(Maps, true)]
    [InlineData("/api/v1/namespaces/a/secrets", false)]
    public async Task A_request_for_a_path_of_credentials_is_not_compressed(string collection, bool isCompressed)
    {
        var openings = new List<StreamOpening>();
        Sites["Site1"].Opening = (_, opening) => openings.Add(opening);
        await CreateAsync(collection, Map("web"), "Site2");
        Assert.Equal(isCompressed, openings.Single(one => one.Service == "kube").Compressed);
    }

    private string? NameAt(string site) => (string?)At(site).Objects[Tag]["name"];

    private async Task DriftAsync()
    {
        await CreateAsync("/v1/tags", """{"id":"red","name":"rot"}""");
        At("Site2").Objects[Tag]["name"] = "drifted";
        foreach (var site in Names)
        {
            Sites[site].Log.Clear();
            At(site).Instead = asked =>
                asked.Field("Authorization") == $"of-{site}" ? null : Task.FromResult<string?>(PlainService.Response(401, "{}"));
        }
    }
}

using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Settings;
using Cheops.Proto.Scopes;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

[InSimulatedTime]
public sealed class WithoutInstanceTests : IAsyncLifetime
{
    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private readonly SimulatedSites _sites = new(Names) { RoundTrip = TimeSpan.FromMilliseconds(1) };
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;

    public async Task InitializeAsync()
    {
        foreach (var name in Names)
        {
            _sites[name].Services["shop"] = _sites[name].Services["kube"] = asked => Task.FromResult<string?>(
                Answer(200, asked.FirstLine.Contains("/v1/items ", StringComparison.Ordinal) ? "[]" : name));
        }

        await _sites.ReplicateAsync(1, _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key")));
        _sites["Site1"].DropInstance("shop");
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        Assert.Empty(_sites["Site1"].Log);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private Task<Asked> AskAsync(string method, string scope = "", string at = "Site1", string target = "/v1/items/tea") =>
        _sites.WithTimeAsync(_sites[at].AskAsync("shop", method, target, scope.Length > 0 ? $"Scope: {scope}\r\n" : ""));

    private void RestartWithout(string site)
    {
        _sites.Down.Add(site);
        _sites.Untold.Add(site);
    }

    [Fact]
    public async Task A_read_goes_to_the_nearest_site_that_responds()
    {
        Assert.Equal("Site2", (await AskAsync("GET")).Body);
        _sites["Site2"].Troubles = _sites["Site2"].Troubles.Add("shop", "refused");
        Assert.Equal("Site3", (await AskAsync("GET")).Body);
        _sites["Site2"].Troubles = [];
        _sites.Down.Add("Site2");
        Assert.Equal("Site3", (await AskAsync("GET")).Body);
    }

    [Fact]
    public async Task A_write_goes_to_the_only_site_that_offers_the_service()
    {
        _sites["Site2"].DropInstance("shop");
        Assert.Equal("Site3", (await AskAsync("POST")).Body);
        _sites["Site3"].DropInstance("shop");
        (await AskAsync("POST")).AssertProblem("scope-not-possible", "no other site offers it");
    }

    [Fact]
    public async Task A_write_is_refused_while_another_site_may_offer_the_service()
    {
        (await AskAsync("POST")).AssertProblem("scope-not-possible", "SeveralOffer", "Site2, Site3");
        _sites.Down.Add("Site2");
        (await AskAsync("POST")).AssertProblem("scope-not-possible", "SeveralOffer", "Site2, Site3");
        RestartWithout("Site2");
        (await AskAsync("POST")).AssertProblem("scope-not-possible", "SeveralOffer", "has not heard yet", "Site2");
        Assert.Empty(_sites["Site3"].Log);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task What_a_site_offered_counts_after_a_restart(bool offers)
    {
        _sites["Site2"].Incarnation = "first";
        if (!offers) _sites["Site2"].DropInstance("shop");
        await _sites.PassAsync(2_000);
        _sites["Site2"].Incarnation = "";
        RestartWithout("Site2");
        var response = await AskAsync("POST");
        if (offers) response.AssertProblem("scope-not-possible", "several sites offer it");
        else Assert.Equal("Site3", response.Body);
    }

    [Theory]
    [InlineData("here", "Site1")]
    [InlineData("Site1 & Site2", "Site1")]
    [InlineData("Site1 + Site2", "Site1")]
    [InlineData("Site1", "Site2")]
    [InlineData("Site1 & Site2", "Site2")]
    public async Task A_scope_that_needs_the_site_is_refused(string scope, string at)
    {
        (await AskAsync("PUT", scope, at)).AssertProblem("scope-not-possible", "NotOffered", "Site1");
        Assert.Empty(_sites["Site2"].Log);
    }

    [Theory]
    [InlineData("Site3", "Site3")]
    [InlineData("here ; Site3", "Site3")]
    [InlineData("around(here, 5ms)", "Site2")]
    [InlineData("fastest(everywhere)", "Site2")]
    public async Task A_request_follows_its_scope_or_its_listeners(string scope, string site)
    {
        Assert.Equal(site, (await AskAsync("POST", scope)).Body);
        Assert.True(ScopeParser.TryParse(scope, out var parsed, out _));
        var origin = new ExchangeOrigin { Service = "shop", Scheme = "http", Scope = parsed };
        Assert.Equal(site, (await _sites.WithTimeAsync(_sites["Site1"].AskAtAsync(origin, "POST", "/v1/items/tea"))).Body);
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task The_site_counts_for_no_everywhere_even_while_it_is_down(string at)
    {
        _sites["Site1"].Incarnation = "first";
        if (at != "Site1") _sites.Down.Add("Site1");
        var response = await AskAsync("GET", "everywhere", at, "/v1/items");
        Assert.Equal(("[]", ""), (response.Content, response.Warnings));
    }

    [Fact]
    public async Task A_bearer_token_that_no_service_here_can_identify_goes_to_one_site_only()
    {
        const string Token = "Authorization: Bearer secret\r\n";
        _sites["Site1"].DropInstance("kube");
        var refused = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "GET", "/api/v1/nodes/a", Token));
        refused.AssertProblem("identity-unknown", "no instance of kube");
        await _sites.WithTimeAsync(_sites["Site1"].AskAsync("kube", "GET", "/api/v1/nodes/a", $"{Token}Scope: Site3\r\n"));
        Assert.Empty(_sites["Site2"].Log);
        Assert.Equal("Bearer secret", Assert.Single(_sites["Site3"].Log).Asked.Field("Authorization"));
    }

    [Theory]
    [InlineData("a@127.0.0.1:1=none,a@127.0.0.1:2=none,b@127.0.0.1:3=http://127.0.0.1:4", "2s", null)]
    [InlineData("a@127.0.0.1:1=none,a@127.0.0.1:2=http://127.0.0.1:4", "off", "two instances, none and")]
    [InlineData("a@127.0.0.1:1=", "", "or none")]
    [InlineData("a@127.0.0.1:1=none", "0s", "from 1s to 10m")]
    public void The_settings_say_it_with_a_word(string services, string failOverAfter, string? mistake)
    {
        Dictionary<string, string> variables =
            new() { ["CHEOPS_SITE"] = "Site1", ["CHEOPS_SERVICES"] = services, ["CHEOPS_FAIL_OVER_AFTER"] = failOverAfter };
        var settings = SettingsReader.ReadWhatIsRight(variables, out var mistakes);
        if (mistake is not null)
        {
            Assert.Contains(mistake, Assert.Single(mistakes).Message, StringComparison.Ordinal);
            return;
        }

        Assert.Empty(mistakes);
        Assert.Equal(("a", "b"), (Assert.Single(settings.WithoutInstance), Assert.Single(settings.Offered).Name));
        Assert.Equal(TimeSpan.FromSeconds(2), settings.FailOverAfterOf("a"));
    }
}

using Cheops.Agent.Interception;
using Cheops.Proto.Scopes;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>A listener's scope holds for the requests that bring none.</summary>
[InSimulatedTime]
public sealed class ListenerScopeTests : IAsyncLifetime
{
    private static readonly string[] Names = ["Site1", "Site2", "Site3"];
    private readonly SimulatedSites _sites = new(Names);

    public Task InitializeAsync()
    {
        foreach (var name in Names)
        {
            foreach (var service in (string[])["shop", "items", "kube"])
                _sites[name].Services[service] = _ => Task.FromResult<string?>(Answer(200, name));
        }

        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
    }

    private Task<Asked> AskAsync(string service, string scope, string target = "/", string fields = "")
    {
        Assert.True(ScopeParser.TryParse(scope, out var parsed, out _));
        return _sites["Site1"].AskAtAsync(new ExchangeOrigin { Service = service, Scheme = "http", Scope = parsed }, "GET", target, fields);
    }

    [Theory]
    [InlineData("/v1", "", "Site2")]
    [InlineData("/v1", "Scope: Site3\r\n", "Site3")]
    [InlineData("/@here/v1", "", "Site1")]
    public async Task A_header_or_a_prefix_comes_first(string target, string fields, string site) =>
        Assert.Equal(site, (await AskAsync("shop", "Site2", target, fields)).Body);

    [Fact]
    public async Task Another_site_gets_what_a_signature_covers_unchanged()
    {
        _sites["Site1"].Services["shop"] = _ => Task.FromResult<string?>(Answer(404, ""));
        var answer = await AskAsync("shop", "here ; Site2", "/bucket/a%20b//c?x=%41", "X-Amz-Date: 20260101T000000Z\r\n");
        var asked = Assert.Single(_sites["Site2"].Log).Asked;
        Assert.Equal(("Site2", "GET /bucket/a%20b//c?x=%41 HTTP/1.1"), (answer.Body, asked.FirstLine));
        Assert.Equal(("shop.test", "20260101T000000Z"), (asked.Field("Host"), asked.Field("X-Amz-Date")));
        Assert.Null(asked.Field("X-Forwarded-Prefix"));
    }

    [Theory]
    [InlineData("{items: Site3, shop: here}", "Site3", "items: Site3, shop: Site1")]
    [InlineData("{kube: Site3, shop: here}", "Site2", "kube: Site3, shop: Site1, items: Site2")]
    public async Task A_call_of_a_service_keeps_what_its_client_said(string said, string site, string passedOn)
    {
        _sites["Site1"].Services["shop"] = async asked =>
            Answer(200, (await AskAsync("items", "Site2", fields: $"X-Request-ID: {asked.Field("X-Request-ID")}\r\n")).Body);
        Assert.Equal(site, (await _sites["Site1"].AskAsync("shop", "GET", "/", $"Scope: {said}\r\n")).Body);
        Assert.Equal(passedOn, Assert.Single(_sites[site].Log).Asked.Field("Scope"));
    }

    [Fact]
    public async Task One_request_id_at_several_listeners_has_the_scope_of_each()
    {
        foreach (var site in (string[])["Site2", "Site3", "Site1", "Site2"])
            Assert.Equal(site, (await AskAsync("shop", site, fields: "X-Request-ID: same\r\n")).Body);
    }

    [Fact]
    public async Task A_refusal_says_where_the_scope_comes_from()
    {
        var answer = await AskAsync("shop", "Site9");
        Assert.Contains(" 422 ", answer.FirstLine, StringComparison.Ordinal);
        Assert.Contains("from this listener (CHEOPS_SCOPED_LISTENERS_SHOP)", answer.Body, StringComparison.Ordinal);
    }
}

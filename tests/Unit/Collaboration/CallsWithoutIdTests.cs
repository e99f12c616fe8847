using Cheops.Agent.Identity;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>"shop" calls "items", and no request takes another's scope by that.</summary>
[InSimulatedTime]
public sealed class CallsWithoutIdTests : IAsyncLifetime
{
    private const string AtSite2 = "Scope: items: Site2\r\n";
    private const string AtSite3 = "Scope: items: Site3\r\n";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];
    private readonly SimulatedSites _sites = new(Names);
    private readonly Dictionary<string, TaskCompletionSource> _held = [];
    private bool _passesIds;

    public Task InitializeAsync()
    {
        foreach (var name in Names)
        {
            _sites[name].Services["items"] = _sites[name].Services["kube"] = _ => Task.FromResult<string?>(Answer(200, name));
            _sites[name].Services["shop"] = asked => ShopAsync(name, asked);
        }

        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        foreach (var held in _held.Values) held.TrySetResult();
        await SimulatedTime.IdleAsync();
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
    }

    private async Task<string?> ShopAsync(string site, Asked asked)
    {
        var path = asked.FirstLine.Split(' ')[1];
        if (_held.TryGetValue(path, out var held)) await held.Task;
        if (path == "/later") return Answer(202, "");
        if (path == "/report") return Answer(200, "");
        var id = _passesIds && asked.Field("traceparent") is { } parent ? $"traceparent: {parent}\r\n" : "";
        var called = await _sites[site].CallAsAsync("shop", "items", "POST", "/orders", id);
        return Answer(200, called.FirstLine.Contains(" 409 ", StringComparison.Ordinal) ? "409" : called.Body);
    }

    private Task<Asked> AskAsync(string path, string scope = "") => _sites["Site1"].AskAsync("shop", "POST", path, scope);

    private async Task<Func<Task<Asked>>> HoldAsync(string path, string scope = "")
    {
        _held[path] = new();
        var asking = AskAsync(path, scope);
        await SimulatedTime.IdleAsync();
        return () =>
        {
            _held[path].SetResult();
            return asking;
        };
    }

    private static (string Site, int Warnings) Of(Asked response) => (response.Body, response.Head.Split("\r\nWarning:").Length - 1);

    [Fact]
    public async Task A_call_takes_the_scope_while_no_other_request_is_under_way()
    {
        Assert.Equal(("Site1", 0), Of(await AskAsync("/buy")));
        Assert.Equal(("Site2", 0), Of(await AskAsync("/buy", AtSite2)));
    }

    [Fact]
    public async Task The_call_of_a_request_without_a_scope_stays_here_beside_any_scopes()
    {
        var first = await HoldAsync("/first", AtSite2);
        Assert.Equal(("Site1", 0), Of(await AskAsync("/buy")));
        var second = await HoldAsync("/second", AtSite3);
        Assert.Equal(("Site1", 0), Of(await AskAsync("/buy")));

        // Only scoped requests are left. Either client may have caused the calls that stayed.
        Assert.Equal(("409", 1), Of(await first()));
        Assert.Equal(("Site3", 1), Of(await second()));
    }

    [Theory]
    [InlineData(AtSite2, 1)]
    [InlineData("Scope: kube: Site2\r\n", 0)]
    public async Task A_client_is_warned_if_its_scope_names_the_service_of_a_call_that_stayed(string scope, int warnings)
    {
        var other = await HoldAsync("/report");
        Assert.Equal(("Site1", warnings), Of(await AskAsync("/buy", scope)));
        Assert.Equal(("", 0), Of(await other()));
    }

    [Fact]
    public async Task A_warning_of_another_site_reaches_the_client_once()
    {
        _held["/report"] = new();
        var other = _sites["Site2"].AskAsync("shop", "GET", "/report");
        await SimulatedTime.IdleAsync();
        Assert.Equal(("Site2", 1), Of(await AskAsync("/buy", "Scope: {shop: Site2, items: Site3}\r\n")));

        // A service in between drops the warning that its own call gets.
        _sites["Site1"].Services["kube"] = async asked =>
            Answer(200, (await AskAsync("/buy", $"baggage: {asked.Field("baggage")}\r\n")).Body);
        Assert.Equal(("Site2", 1), Of(await _sites["Site1"].AskAsync("kube", "POST", "/x", "Scope: {shop: Site2, items: Site3}\r\n")));
        _held["/report"].SetResult();
        await other;
    }

    [Fact]
    public async Task A_client_is_warned_if_its_scope_is_lost_on_the_way_to_the_service_that_it_names()
    {
        _sites["Site1"].Services["items"] = async _ => Answer(200, (await _sites["Site1"].CallAsAsync("items", "kube", "GET", "/x")).Body);
        Assert.Equal(("Site2", 0), Of(await AskAsync("/buy", "Scope: kube: Site2\r\n")));
        var other = await HoldAsync("/report");
        Assert.Equal(("Site1", 1), Of(await AskAsync("/buy", "Scope: kube: Site2\r\n")));
        await other();
    }

    [Fact]
    public async Task A_service_that_passes_ids_on_gets_no_scope_for_a_call_without_one()
    {
        _passesIds = true;
        Assert.Equal(("Site2", 0), Of(await AskAsync("/buy", AtSite2)));
        var report = await HoldAsync("/report", AtSite2);
        Assert.Equal(("Site1", 0), Of(await AskAsync("/buy")));
        Assert.Equal(("", 0), Of(await report()));

        // No other request explains this call, so the service may have dropped the id.
        _passesIds = false;
        Assert.Equal(("Site1", 1), Of(await AskAsync("/buy", AtSite2)));
    }

    [Fact]
    public async Task Ids_to_one_service_say_nothing_of_calls_to_another()
    {
        _passesIds = true;
        await AskAsync("/buy", AtSite2);
        var report = await HoldAsync("/report", "Scope: kube: Site2\r\n");
        Assert.Equal("Site2", (await _sites["Site1"].CallAsAsync("shop", "kube", "GET", "/x")).Body);
        await report();
    }

    [Theory]
    [InlineData("", "Site1")]
    [InlineData(AtSite3, "Site1")]
    [InlineData(AtSite2, "Site2")]
    public async Task Work_after_a_202_takes_no_other_scope(string earlier, string site)
    {
        await AskAsync("/later", earlier);
        Assert.Equal((site, site == "Site1" ? 1 : 0), Of(await AskAsync("/buy", AtSite2)));
        _sites.Time.Advance(TimeSpan.FromSeconds(61));
        Assert.Equal(("Site2", 0), Of(await AskAsync("/buy", AtSite2)));
    }

    [Fact]
    public async Task Work_for_a_client_that_has_left_takes_no_other_scope()
    {
        _held["/left"] = new();
        var leave = _sites["Site1"].Begin("shop", "POST /left HTTP/1.1\r\nHost: shop\r\n\r\n");
        await SimulatedTime.IdleAsync();
        await leave();
        var report = await HoldAsync("/report", AtSite2);
        _held["/left"].SetResult();
        await SimulatedTime.IdleAsync();
        Assert.Equal(["Site1"], Names.Where(name => _sites[name].Log.Any(one => one.Service == "items")));
        await report();
    }

    [Theory]
    [InlineData("Site1 & Site2")]
    [InlineData("Site1 && Site2")]
    [InlineData("Site1 &~ Site2")]
    public async Task A_replicated_write_takes_no_other_scope_and_tells_when_it_loses_its_own(string sites)
    {
        using var seal = CredentialSeal.CreateEphemeral();
        await _sites.ReplicateAsync(1, seal);
        foreach (var name in Names) KeepCarts(name);

        _held["/report"] = new();
        var scoped = _sites["Site1"].AskAsync("shop", "GET", "/report", "Scope: items: Site3\r\n");
        var plain = _sites["Site2"].AskAsync("shop", "GET", "/report");
        Assert.Equal(0, Of(await PutAsync("a", sites)).Warnings);
        Assert.DoesNotContain(_sites["Site3"].Log, one => one.Service == "items");
        Assert.Empty(_sites["Site2"].Incidents.All);

        await PutAsync("b", $"{{shop: {sites}, items: Site3}}");
        await _sites.UntilAsync("Site2 tells that its call has stayed", () => _sites["Site2"].Incidents.All.Any());
        Assert.Equal(1, Of(await PutAsync("c", $"{{shop: {sites}, items: Site3}}", "Site2")).Warnings);
        _held["/report"].SetResult();
        await scoped;
        await plain;

        Task<Asked> PutAsync(string cart, string scope, string site = "Site1") => _sites.WithTimeAsync(_sites[site].AskAsync(
            "shop", "PUT", $"/v1/carts/{cart}", $"Scope: {scope}\r\nContent-Type: application/json\r\n", """{"n":1}"""));
    }

    private void KeepCarts(string site)
    {
        var carts = new Dictionary<string, string>();
        _sites[site].Services["shop"] = async asked =>
        {
            var path = asked.FirstLine.Split(' ')[1];
            if (path == "/report") return await ShopAsync(site, asked);
            if (asked.FirstLine.StartsWith("GET", StringComparison.Ordinal))
                return carts.TryGetValue(path, out var cart) ? Answer(200, cart) : Answer(404, "");
            await ShopAsync(site, asked);
            return Answer(201, carts[path] = asked.Content);
        };
    }
}

using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System;

/// <summary>Sites that came by invitations, more than are all linked with each other.</summary>
[Trait("Covers", "links")]
public sealed class ManySitesTests : IAsyncLifetime
{
    private const int Count = 8;

    private readonly List<Site> _sites = [];
    private readonly List<NumbersService> _services = [];

    public async Task InitializeAsync()
    {
        for (var number = 1; number <= Count; number++)
        {
            var site = new Site($"Site{number}", Places.NewAddress());
            var service = new NumbersService(site.Address, 19000);
            site.Services.Add(new FrontedService(NumbersSites.Service, service.Url, 18000));
            var profile = Path.Combine(site.Directory, "numbers.json");
            await File.WriteAllTextAsync(profile, NumbersSites.Profile);
            site.Settings["CHEOPS_PROFILES"] = profile;
            site.Settings["CHEOPS_MESH_LISTEN"] = site.MeshAddress;
            site.Settings["CHEOPS_LINKS"] = "2";
            _sites.Add(site);
            _services.Add(service);
        }

        await Task.WhenAll(_sites.Select(site => site.StartAsync()));
    }

    public async Task DisposeAsync()
    {
        foreach (var site in _sites) await site.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
    }

    private string Logs() => string.Join("\n", _sites.Select(site => $"==== {site.Name}\n{site.Log}"));

    private static async Task<string[]> InStateAsync(Site site, string state) =>
        [
            .. (await site.SitesAsync()).Values
                .Where(one => !one.GetProperty("self").GetBoolean() && one.GetProperty("state").GetString() == state)
                .Select(one => one.GetProperty("name").GetString()!),
        ];

    private Task UntilAsync(string what, Func<Site, Task<bool>> holds) =>
        Wait.UntilAsync(what, async () => (await Task.WhenAll(_sites.Select(holds))).All(one => one), more: Logs);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_newcomer_whose_welcome_leads_to_no_link_gets_its_links_later(bool restarts)
    {
        // The seventh has the third to the sixth as neighbours, and no link with the first. Its welcome has none of their certificates.
        var (inviter, neighbours, newcomer) = (_sites[0], _sites[2..6], _sites[6]);
        foreach (var site in _sites[1..6])
        {
            (await site.CheopsAsync("join", await InviteAsync(site))).Succeeded();
            await inviter.SeesAsync(site.Name, "up");
        }

        foreach (var site in neighbours) await site.EndAsync();
        foreach (var site in neighbours) await inviter.SeesAsync(site.Name, "down");
        await newcomer.EndAsync();
        newcomer.Settings["CHEOPS_JOIN"] = await InviteAsync(newcomer);
        await newcomer.StartAsync();
        await newcomer.SeesAsync(neighbours[0].Name, "down");
        if (restarts)
        {
            await newcomer.EndAsync();
            newcomer.Settings.Remove("CHEOPS_JOIN");
            await newcomer.StartAsync();
        }

        await Task.WhenAll(neighbours.Select(site => site.StartAsync()));
        await Wait.UntilAsync("the newcomer has its links", async () => (await InStateAsync(newcomer, "up")).Length >= 4, more: Logs);
        var response = await Client.GetAsync(newcomer.Of(NumbersSites.Service), "/v1/things", inviter.Name);
        Assert.True(response.Status == 200, $"{response.Status} {response.Body}\n{Logs()}");

        async Task<string> InviteAsync(Site site) => (await inviter.CheopsAsync("invite", site.Name)).Succeeded().Output.TrimEnd('\n');
    }

    [Fact]
    public async Task Each_has_few_links_and_any_two_work_together_over_one_that_is_made_for_it()
    {
        for (var next = 1; next < Count; next++)
        {
            var line = (await _sites[next / 2].CheopsAsync("invite", _sites[next].Name)).Succeeded().Output.TrimEnd('\n');
            (await _sites[next].CheopsAsync("join", line)).Succeeded();
        }

        await UntilAsync("each is linked with five others", async site =>
            (await InStateAsync(site, "up")).Length == Count - 3 && (await InStateAsync(site, "idle")).Length == 2);
        var one = _sites[^1];
        var idle = (await InStateAsync(one, "idle"))[0];
        var other = _sites.Single(site => site.Name == idle);

        // Any asks any, at once.
        await Task.WhenAll(from asking in _sites from asked in _sites select AskAsync(asking, asked));

        // A replicated change, as between any two.
        var scope = $"{one.Name} & {other.Name}";
        var made = await Client.PostAsync(one.Of(NumbersSites.Service), "/v1/things", """{"key":"both","value":"1"}""", scope);
        Assert.True(made.Status is 200 or 201, $"{made.Status} {made.Body}\n{Logs()}");
        await ValueAsync("1");

        // Then all is quiet: what was made for it has gone, and the replicas are changed all the same.
        await UntilAsync("the links that nobody uses are gone", async site =>
            (await InStateAsync(site, "idle")).Length == 2 && await site.MetricAsync("cheops_relayed_links") == 0);
        var id = NumbersSites.MetaIdOf(made);
        var changed = await Client.SendAsync(
            HttpMethod.Put, other.Of(NumbersSites.Service), $"/v1/things/{id}", null, """{"key":"both","value":"2"}""");
        Assert.True(changed.Status == 200, $"{changed.Status} {changed.Body}\n{Logs()}");
        await ValueAsync("2");

        async Task AskAsync(Site asking, Site asked)
        {
            var answer = await Client.GetAsync(asking.Of(NumbersSites.Service), "/v1/things", asked.Name);
            Assert.True(answer.Status == 200, $"{asking.Name} asks {asked.Name}: {answer.Status} {answer.Body}\n{Logs()}");
        }

        Task ValueAsync(string value) => Wait.UntilAsync(
            $"both have {value}",
            () => _services.Sum(service => service.ValuesOf("both").Count(now => now == value)) == 2,
            more: Logs);
    }
}

using Cheops.Tests.System.Faults;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>The two commands of the README, between two sites on loopback addresses.</summary>
[Trait("Covers", "links")]
public sealed class JoiningTests
{
    [Fact]
    [Trait("Tier", "first")]
    public async Task An_invitation_links_two_running_sites_and_the_link_comes_back_after_a_crash()
    {
        await using var first = new Site("Site1", Places.NewAddress());
        await using var second = new Site("Site2", Places.NewAddress());
        await using var firstService = await StartAsync(first);
        await using var secondService = await StartAsync(second);

        var line = (await first.CheopsAsync("invite", "Site2")).Succeeded().Output.TrimEnd('\n');
        (await second.CheopsAsync("join", line)).Succeeded();
        await ShareAsync();

        await first.KillAsync();
        await second.SeesAsync("Site1", "down");
        await first.StartAsync();
        await ShareAsync();

        async Task ShareAsync()
        {
            await Task.WhenAll(first.SeesAsync("Site2", "up"), second.SeesAsync("Site1", "up"));
            Assert.Equal("Site2", (await Client.GetAsync(first.Of(ApiSites.Service), "/", "Site2")).Body);
            Assert.Equal("Site1", (await Client.GetAsync(second.Of(ApiSites.Service), "/", "Site1")).Body);
        }
    }

    // As it does whenever it gets a new neighbour to dial.
    [Fact]
    public async Task A_newcomer_gets_in_although_the_inviter_restarts_its_nats_server()
    {
        await using var first = new Site("Site1", Places.NewAddress());
        await using var second = new Site("Site2", Places.NewAddress());
        await using var firstService = await StartAsync(first);
        await using var secondService = await StartAsync(second);
        var line = (await first.CheopsAsync("invite", "Site2")).Succeeded().Output.TrimEnd('\n');

        Daemon.Signal(first.NatsServer(), Daemon.SigKill);
        (await second.CheopsAsync("join", line)).Succeeded();
        await Task.WhenAll(first.SeesAsync("Site2", "up"), second.SeesAsync("Site1", "up"));
    }

    private static async Task<RestService> StartAsync(Site site)
    {
        var service = new RestService(call => ApiSites.Hello(site.Name, call));
        site.Services.Add(new FrontedService(ApiSites.Service, service.Url, 18000));
        site.Settings["CHEOPS_MESH_LISTEN"] = site.MeshAddress;
        await site.StartAsync();
        return service;
    }
}

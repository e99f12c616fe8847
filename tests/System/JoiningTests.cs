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
            await ReachesAsync(first, "Site2");
            await ReachesAsync(second, "Site1");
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

    // The inviter's first handshake tests whether the newcomer is reached. A lease on the trust store blocks whoever opens that file.
    [Fact]
    public async Task A_new_link_works_while_a_handshake_loads_the_trust_store_of_the_machine()
    {
        const string Lease = """
            import fcntl, signal, sys, time
            signal.signal(signal.SIGIO, lambda *_: print("opened", flush=True))
            store = open(sys.argv[1], "w")
            fcntl.fcntl(store, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            print("leased", flush=True)
            time.sleep(600)
            """;
        await using var first = new Site("Site1", Places.NewAddress());
        await using var second = new Site("Site2", Places.NewAddress());
        var store = first.Surroundings["SSL_CERT_FILE"] = Path.Combine(first.Directory, "trusted");
        await using var firstService = await StartAsync(first);
        await using var secondService = await StartAsync(second);
        var line = (await first.CheopsAsync("invite", "Site2")).Succeeded().Output.TrimEnd('\n');
        await using var lease = Daemon.Start(["python3", "-c", Lease, store], new Dictionary<string, string>());
        await Wait.UntilAsync("the lease is taken", () => lease.Log.Contains("leased", StringComparison.Ordinal), more: () => lease.Log);

        (await second.CheopsAsync("join", line)).Succeeded();
        await Wait.UntilAsync(
            "Site1 opens the trust store", () => lease.Log.Contains("opened", StringComparison.Ordinal), more: () => first.Log);

        await Task.WhenAll(first.SeesAsync("Site2", "up"), second.SeesAsync("Site1", "up"));
        await ReachesAsync(first, "Site2");
    }

    private static async Task ReachesAsync(Site site, string other)
    {
        var body = (await Client.GetAsync(site.Of(ApiSites.Service), "/", other)).Body;
        Assert.True(body == other, $"{body}\n{site.Log}");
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

using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Invited sites get other addresses, and nobody tells anything to any agent.</summary>
[Trait("Covers", "links")]
public sealed class MovedSiteTests() : HostsTest(3)
{
    private async Task MoveAsync(int host, int from, int to)
    {
        (await _network.RunAsync(host, "ip", "addr", "del", $"{NetworkNamespaces.AddressOf(from)}/24", "dev", "eth0")).Succeeded();
        (await _network.RunAsync(host, "ip", "addr", "add", $"{NetworkNamespaces.AddressOf(to)}/24", "dev", "eth0")).Succeeded();
    }

    private async Task AllAreLinkedAsync()
    {
        foreach (var (host, next, others) in new[]
        {
            (1, "Site2", "Site2 up Site3 up"), (2, "Site3", "Site1 up Site3 up"), (3, "Site1", "Site1 up Site2 up"),
        })
        {
            await Wait.UntilAsync($"Site{host} reaches {next}", async () => await WhoAsync(host, next) == next, more: () =>
                string.Join("\n----\n", _agents.Select(agent => agent?.Log)));
            await SeesAsync(host, others);
        }
    }

    [Fact]
    public async Task The_site_that_all_others_dial_moves_while_it_runs_and_the_next_one_while_it_is_off()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        (await CheopsAsync(3, "join", await InviteAsync(2, "Site3"))).Succeeded();
        await AllAreLinkedAsync();

        // It would have asked for certificates to dial them by itself, within seconds.
        for (var host = 1; host <= 2; host++) (await CheopsAsync(host, "mesh", "renew")).Succeeded();
        await MoveAsync(1, 1, 101);
        await AllAreLinkedAsync();

        await StopAsync(2);
        await MoveAsync(2, 2, 102);
        await StartAsync(2);
        await AllAreLinkedAsync();
    }
}

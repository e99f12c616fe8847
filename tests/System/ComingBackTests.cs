using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>A pair of invited sites on machines that make it hard.</summary>
public sealed class ComingBackTests() : HostsTest(2)
{
    private async Task ShellAsync(int host, string script) => (await _network.RunAsync(host, "sh", "-ec", script)).Succeeded();

    private async Task ReachEachOtherAsync()
    {
        foreach (var (host, other) in new[] { (1, "Site2"), (2, "Site1") })
            await Wait.UntilAsync($"{other} is reached", async () => await WhoAsync(host, other) == other, more: () => _agents[host]!.Log);
    }

    [Fact]
    public async Task With_IPv6_alone_and_many_bridges_a_site_invites_and_moves_before_the_newcomer_has_started()
    {
        for (var host = 1; host <= 2; host++)
            await ShellAsync(host, $"ip address flush dev eth0 scope global; ip address add 2001:db8::{host}/64 dev eth0 nodad");
        await ShellAsync(1, """
            ip route add default via 2001:db8::ff
            for n in 1 2 3 4 5 6 7 8 9; do
              ip link add br$n up type bridge; ip address add 172.20.$n.1/24 dev br$n; ip route add 172.21.$n.0/24 via 172.20.$n.2
            done
            """);
        await StartAsync(1);
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        await StopAsync(1);
        await ShellAsync(1, "ip address add 2001:db8::11/64 dev eth0 nodad; ip address del 2001:db8::1/64 dev eth0");
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        await ReachEachOtherAsync();
    }

    [Fact]
    public async Task A_restart_on_a_full_disk_keeps_the_link_also_at_another_address_and_an_empty_file_stops_the_start()
    {
        var data = Directory.CreateDirectory(SettingsOf(1)["CHEOPS_DATA"]).FullName;
        (await Commands.ShellAsync($"mount -t tmpfs -o size=200m,mode=700 full {data}")).Succeeded();
        try
        {
            await Task.WhenAll(StartAsync(1), StartAsync(2));
            (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
            await StopAsync(1);

            // Files that are held keep their blocks, so nothing that the agent replaces or deletes makes room.
            (await Commands.ShellAsync($"cd {data} && mkdir .held && cp -al * .held && ! cat /dev/zero > .held/filler")).Succeeded();
            await ShellAsync(1, $"ip address flush dev eth0; ip address add {NetworkNamespaces.AddressOf(101)}/24 dev eth0");
            await StartAsync(1);
            await ReachEachOtherAsync();
            await Wait.UntilAsync("the log tells of the disk", () => _agents[1]!.Log.Contains("disk is full", StringComparison.Ordinal));
            var server = await File.ReadAllTextAsync($"/proc/{_agents[1]!.Children()[0]}/cmdline");
            await StopAsync(1);
            Assert.False(Directory.Exists(Path.GetDirectoryName(server.TrimEnd('\0').Split('\0')[^1])));

            await File.WriteAllTextAsync(Path.Combine(data, "members"), "");
            var start = await CheopsAsync(1, "agent");
            Assert.Equal(1, start.ExitCode);
            Assert.Matches("members is empty.*Restore it from a backup", start.Error);
        }
        finally
        {
            await Commands.ShellAsync($"umount -l {data}");
        }
    }
}

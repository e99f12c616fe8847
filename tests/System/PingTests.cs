using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary><c>cheops ping</c> on real networks, with each step failing in turn.</summary>
public sealed class PingTests() : HostsTest(3)
{
    private async Task SaysAsync(int host, string site, int exitCode, string pattern)
    {
        var ran = await CheopsAsync(host, "ping", site);
        var said = ran.Output + ran.Error;
        Assert.True(ran.ExitCode == exitCode && Regex.IsMatch(said, pattern, RegexOptions.Singleline), $"{ran.ExitCode}: {said}");
    }

    private async Task LoseLargePacketsAsync(int host) => (await _network.RunAsync(host, "nft", """
        add table inet cut; add chain inet cut in { type filter hook input priority 0; }
        add rule inet cut in iifname eth0 meta length > 1200 drop
        """)).Succeeded();

    [Fact]
    public async Task Invited_sites_are_measured_from_both_ends_and_through_a_third_one()
    {
        await _network.CutAsync(3, 2);
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        for (var host = 2; host <= 3; host++) (await CheopsAsync(host, "join", await InviteAsync(1, $"Site{host}"))).Succeeded();
        await SeesAsync(3, "Site1 up Site2 through Site1");
        await SaysAsync(2, "Site1", 0, @"direct: this site dials 10.77.0.1:7422\nround trip .* ms\nsending .*bit/s\nreceiving .*bit/s\n");
        await SaysAsync(1, "Site2", 0, "direct: Site2 dials this site at 10.77.0.1:7422.*receiving");
        await SaysAsync(3, "Site2", 0, "through Site1\nnot direct  connection: 10.77.0.2:7422 does not respond.*receiving");
        await SaysAsync(1, "Site1", 2, "is this site");
        await SaysAsync(1, "site2", 2, "no site is called 'site2'.*Site2");

        var frugal = JsonNode.Parse((await CheopsAsync(1, "ping", "Site2", "--no-rate", "-o", "json")).Succeeded().Output)!;
        Assert.True((bool)frugal["ok"]!);
        Assert.Null(frugal["sending"]);
        Assert.InRange((int)frugal["bytes"]!, 1, 20_000);

        await LoseLargePacketsAsync(3);
        await SaysAsync(3, "Site1", 1, "round trip.*fails at    packet size");

        _agents[1]!.Signal(Daemon.SigStop);
        await SaysAsync(2, "Site1", 1, "fails at    agent: its nats-server responds");
        _agents[1]!.Signal(Daemon.SigCont);
        await StopAsync(2);
        await SaysAsync(1, "Site2", 1, "fails at    connection: nothing listens at 10.77.0.2:7422.*'cheops ping Site1' there");
        await SaysAsync(2, "Site1", 3, "no agent responds");
    }

    [Fact]
    [Trait("Covers", "links")]
    public async Task Sites_of_the_settings_are_told_the_step_that_fails()
    {
        var ours = await MeshCertificates.IssueAsync(_directory, ("Site1", "10.77.0.1"), ("Site2", "10.77.0.2"));
        var others = await MeshCertificates.IssueAsync(Directory.CreateDirectory($"{_directory}/others").FullName, ("Site3", "10.77.0.3"));
        await Task.WhenAll(
            StartWithAsync(1, ours, "Site3"),
            StartWithAsync(2, ours, "Site1@10.77.0.1:7422,Nameless@nowhere.invalid:7422,Other@10.77.0.3:7422"),
            StartWithAsync(3, others, "Site1@10.77.0.1:7422"));
        await SaysAsync(2, "Nameless", 1, "fails at    name: nowhere.invalid");
        await SaysAsync(2, "Other", 1, "fails at    TLS: .* no valid certificate for other.cheops.internal");
        await SaysAsync(2, "Site1", 1, "fails at    agent: .* accepts the certificate, but not this site");
        await SaysAsync(1, "Site3", 1, "fails at    connection: .*'cheops ping Site1' there");
        await SaysAsync(3, "Site1", 1, "fails at    TLS: .* no valid certificate for site1.cheops.internal");
        await File.AppendAllTextAsync($"{_directory}/others/ca.crt", await File.ReadAllTextAsync($"{_directory}/ca.crt"));
        await SaysAsync(3, "Site1", 1, "fails at    TLS: .* may be refusing this site's certificate");

        // Else the kernel hands several small packets over as one.
        (await _network.RunAsync(2, "ip", "link", "set", "eth0", "gso_max_segs", "1")).Succeeded();
        await LoseLargePacketsAsync(1);
        await SaysAsync(2, "Site1", 1, "fails at    packet size: .* full-size ones are lost");

        Task StartWithAsync(int host, MeshCertificates certificates, string peers)
        {
            var settings = new Dictionary<string, string> { ["CHEOPS_PEERS"] = peers, ["CHEOPS_MESH_LISTEN"] = "0.0.0.0:7422" };
            certificates.SetUp($"Site{host}", settings);
            return StartAsync(host, [.. settings.Select(one => (one.Key, one.Value))]);
        }
    }
}

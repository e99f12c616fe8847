using System.Collections.Concurrent;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System;

/// <summary>
/// What happens to sites on hosts of their own while they work: certificates and keys change, clocks are wrong, versions differ.
/// </summary>
[Trait("Needs", "root")]
[Trait("Covers", "links")]
public sealed class MembersAtWorkTests() : HostsTest(3)
{
    [Fact]
    public async Task Certificates_are_renewed_under_load_without_a_lost_request_and_new_keys_end_the_former_ones()
    {
        // One of them has a clock that is wrong, and was told so.
        await Task.WhenAll(StartAsync(1), StartAsync(2));
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        var line = await InviteAsync(2, "Site3");
        await StartAsync(3, FakeClock.With("+7h"));
        var refused = await CheopsAsync(3, "join", line);
        Assert.Contains("the clock here is 420 minutes ahead of the clock of Site2", refused.Error, StringComparison.Ordinal);
        Assert.Equal(1, refused.ExitCode);
        await StopAsync(3);
        await StartAsync(3, FakeClock.With("+3h"));
        (await CheopsAsync(3, "join", line)).Succeeded();
        Assert.Contains("the clock here is 180 minutes ahead of the clock of Site2", _agents[3]!.Log, StringComparison.Ordinal);
        await AllLinkedAsync(3);

        var isOver = false;
        var wrong = new ConcurrentQueue<string>();
        var load = new[] { (1, 2), (2, 1), (3, 2), (1, 3) }.Select(pair => Task.Run(async () =>
        {
            for (var count = 1; !Volatile.Read(ref isOver); count++)
            {
                var answer = await WhoAsync(pair.Item1, $"Site{pair.Item2}");
                if (answer != $"Site{pair.Item2}") wrong.Enqueue($"{pair}, request {count}: {answer}");
            }
        })).ToArray();
        var before = await File.ReadAllTextAsync(Path.Combine(_directory, "data1", "nats-members", "site.crt"));
        for (var round = 0; round < 2; round++)
        {
            for (var host = 1; host <= 3; host++)
                Assert.Equal("the certificates were renewed\n", (await CheopsAsync(host, "mesh", "renew")).Succeeded().Output);
        }

        Volatile.Write(ref isOver, true);
        await Task.WhenAll(load);
        Assert.Empty(wrong);
        Assert.NotEqual(before, await File.ReadAllTextAsync(Path.Combine(_directory, "data1", "nats-members", "site.crt")));

        // Whoever has the former keys is out.
        var stolen = await File.ReadAllBytesAsync(Path.Combine(_directory, "data2", "members"));
        (await CheopsAsync(2, "mesh", "renew", "--new-key")).Succeeded();
        await Wait.UntilAsync(
            "its links are back",
            async () => await RespondsAsync(1, "Site2") && await RespondsAsync(2, "Site3"),
            more: () => $"{_agents[1]!.Log}\n----\n{_agents[2]!.Log}");
        await SeesAsync(2, "Site1 up Site3 up");
        await StopAsync(3);
        var thief = Directory.CreateDirectory(
            Path.Combine(_directory, "thief"), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute).FullName;
        await File.WriteAllBytesAsync(Path.Combine(thief, "members"), stolen);
        await StartAsync(3, ("CHEOPS_SITE", "Site2"), ("CHEOPS_DATA", thief));
        await Wait.UntilAsync(
            "it is refused", () => _agents[3]!.Log.Contains("this site was removed from the mesh by Site2", StringComparison.Ordinal),
            more: () => _agents[3]!.Log);
        Assert.Equal("Site2", await WhoAsync(1, "Site2"));
    }

    [Fact]
    [Trait("Needs", "releases")]
    [Trait("Needs", "nats-servers")]
    public async Task A_site_of_the_first_release_shares_and_replicates_with_one_of_today()
    {
        var profile = Path.Combine(_directory, "numbers.json");
        await File.WriteAllTextAsync(profile, NumbersSites.Profile);
        await using var one = new NumbersService("127.0.0.1", 8083, () => _network.NewSocket(1));
        await using var two = new NumbersService("127.0.0.1", 8083, () => _network.NewSocket(2));
        var certificates = await MeshCertificates.IssueAsync(
            _directory, ("Site1", NetworkNamespaces.AddressOf(1)), ("Site2", NetworkNamespaces.AddressOf(2)));
        Dictionary<string, string> settings(int site, int peer)
        {
            var all = SettingsOf(
                site,
                ("CHEOPS_SERVICES", "shop@127.0.0.1:8080=http://127.0.0.1:8081,numbers@127.0.0.1:8082=http://127.0.0.1:8083"),
                ("CHEOPS_PROFILES", profile),
                ("CHEOPS_MESH_LISTEN", $"{NetworkNamespaces.AddressOf(site)}:7422"),
                ("CHEOPS_PEERS", $"Site{peer}@{NetworkNamespaces.AddressOf(peer)}:7422"));
            certificates.SetUp($"Site{site}", all);
            return all;
        }

        var released = settings(1, 2);
        released["CHEOPS_NATS_SERVER"] = Releases.NatsServer;
        _agents[1] = Daemon.Start([Releases.Executable(Releases.First), "agent"], released, _network.Of(1));
        _agents[2] = Daemon.Start([Places.Cheops, "agent"], settings(2, 1), _network.Of(2));
        await Task.WhenAll(SeesAsync(1, "Site2 up"), SeesAsync(2, "Site1 up"));
        Assert.Equal("Site2", await WhoAsync(1, "Site2"));
        Assert.Equal("Site1", await WhoAsync(2, "Site1"));

        foreach (var host in new[] { 1, 2 })
        {
            var made = (await _network.RunAsync(host, "curl", "-s", "-m", "20", "-H", "Scope: numbers: Site1 & Site2",
                "http://127.0.0.1:8082/v1/things", "-d", $$"""{"key":"by{{host}}","value":"1"}""")).Output;
            Assert.Contains($"by{host}", made, StringComparison.Ordinal);
            await Wait.UntilAsync("both have it", () => one.ValuesOf($"by{host}").Count + two.ValuesOf($"by{host}").Count == 2, more: () =>
                $"{_agents[1]!.Log}\n----\n{_agents[2]!.Log}");
        }
    }
}

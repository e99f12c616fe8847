using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System;

/// <summary>Sites of CHEOPS_PEERS that come to prove their names.</summary>
[Trait("Covers", "links")]
public sealed class ProofTests() : HostsTest(3)
{
    private string Logs() => string.Join("\n----\n", _agents.Select(agent => agent?.Log));

    private async Task<string> RowAsync(int host, string site) =>
        (await CheopsAsync(host, "sites")).Output.Split('\n')
            .FirstOrDefault(line => line.StartsWith(site + " ", StringComparison.Ordinal), "");

    private async Task<string> ThingsAsync(int host, string path, params string[] more) =>
        (await _network.RunAsync(host, ["curl", "-s", "-m", "20", $"http://127.0.0.1:8082/v1/things{path}", .. more])).Output;

    [Fact]
    public async Task Sites_of_the_settings_become_proven_with_their_replicants_and_are_never_taken_without_again()
    {
        var profile = Path.Combine(_directory, "numbers.json");
        await File.WriteAllTextAsync(profile, NumbersSites.Profile);
        await using var one = new NumbersService("127.0.0.1", 8083, () => _network.NewSocket(1));
        await using var two = new NumbersService("127.0.0.1", 8083, () => _network.NewSocket(2));
        var certificates = await MeshCertificates.IssueAsync(
            _directory, [.. Enumerable.Range(1, 3).Select(host => ($"Site{host}", NetworkNamespaces.AddressOf(host)))]);
        (string, string)[] named(int host, params int[] peers)
        {
            var all = new Dictionary<string, string>
            {
                ["CHEOPS_SERVICES"] = "shop@127.0.0.1:8080=http://127.0.0.1:8081,numbers@127.0.0.1:8082=http://127.0.0.1:8083",
                ["CHEOPS_PROFILES"] = profile,
                ["CHEOPS_MESH_LISTEN"] = $"{NetworkNamespaces.AddressOf(host)}:7422",
                ["CHEOPS_PEERS"] = string.Join(',', peers.Select(peer => $"Site{peer}@{NetworkNamespaces.AddressOf(peer)}:7422")),
            };
            certificates.SetUp($"Site{host}", all);
            return [.. all.Select(pair => (pair.Key, pair.Value))];
        }

        await Task.WhenAll(StartAsync(1, named(1, 2, 3)), StartAsync(2, named(2, 1, 3)), StartAsync(3, named(3, 1, 2)));
        await Task.WhenAll(SeesAsync(1, "Site2 up Site3 up"), SeesAsync(2, "Site1 up Site3 up"));
        Assert.EndsWith("unproven", await RowAsync(1, "Site2"), StringComparison.Ordinal);
        var made = await ThingsAsync(1, "", "-H", "Scope: numbers: Site1 & Site2", "-d", """{"key":"both","value":"1"}""");
        await Wait.UntilAsync(
            "both have it", () => one.ValuesOf("both").Count + two.ValuesOf("both").Count == 2, more: () => made + Logs());

        // Two commands, and nothing is edited.
        (await CheopsAsync(2, "join", await InviteAsync(1, "Site2"))).Succeeded();
        await Task.WhenAll(SeesAsync(1, "Site2 up Site3 up"), SeesAsync(2, "Site1 up Site3 up"));
        Assert.DoesNotContain("unproven", await RowAsync(1, "Site2") + await RowAsync(2, "Site1"), StringComparison.Ordinal);
        Assert.EndsWith("unproven", await RowAsync(1, "Site3"), StringComparison.Ordinal);
        await Wait.UntilAsync(
            "a change of the replicant arrives",
            async () =>
            {
                made = await ThingsAsync(2, $"/{two.Things.Single().Id}", "-X", "PUT", "-d", """{"key":"both","value":"2"}""");
                return one.ValuesOf("both").Contains("2");
            },
            more: () => made + Logs());

        // With the certificate of the common authority alone, Site2 is still taken by Site3, and by Site1 neither directly nor through
        // Site3.
        await Task.WhenAll(StopAsync(1), StopAsync(2), StopAsync(3));
        var members = Path.Combine(_directory, "data2", "members");
        File.Move(members, members + ".aside");
        await Task.WhenAll(StartAsync(1, named(1, 2, 3)), StartAsync(2, named(2, 1, 3)), StartAsync(3, named(3, 1, 2)));
        await Wait.UntilAsync("Site2 tries through Site3",
            () => _agents[3]!.Log.Contains("Site2 and Site1 are linked through this site", StringComparison.Ordinal), more: Logs);
        await Wait.UntilAsync(
            "Site2 is told", () => _agents[2]!.Log.Contains("Site2 must prove its name", StringComparison.Ordinal), more: Logs);
        for (var tries = 0; tries < 10; tries++) Assert.DoesNotMatch("^Site", await WhoAsync(2, "Site1"));

        // Site1 needs CHEOPS_PEERS no more, and Site2 wants proof from all.
        await Task.WhenAll(StopAsync(1), StopAsync(2));
        File.Move(members + ".aside", members);
        await Task.WhenAll(StartAsync(1, named(1)), StartAsync(2, [.. named(2, 1, 3), ("CHEOPS_PROOF", "required")]));
        await SeesAsync(2, "Site1 up Site3 down");
        foreach (var told in new[] { await RowAsync(2, "Site3"), await WhoAsync(2, "Site3"), _agents[2]!.Log })
            Assert.Matches("CHEOPS_PROOF=required at Site2.*cheops invite", told);
    }
}

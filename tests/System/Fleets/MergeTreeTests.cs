using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary><c>&amp;~</c> among three sites behind NAT, which have standing links only with two hubs.</summary>
public sealed class MergeTreeTests() : HostsTest(5)
{
    private const string All = "each(here &~ everywhere)", Tea = "/v1/items/tea";

    private static readonly (string, string) Shop = ("CHEOPS_SERVICES", "shop@127.0.0.1:8082=http://127.0.0.1:8083");

    private readonly ShelfService[] _shelves = new ShelfService[6];

    [Fact]
    public async Task AChangeOpensNoLinkReachesASleeperAndGoesAroundALostHub()
    {
        for (var host = 1; host <= 5; host++) _shelves[host] = ShelfAt(host);
        try
        {
            await JoinAsync();
            await StopAsync(3);
            await SendAsync(2, "POST", "/v1/items", """{"name":"tea","price":1}""");
            await ArrivesAsync("1", 1, 2, 4, 5);
            await StartAsync(3, Shop);
            await ArrivesAsync("1", 3);
            await SendAsync(3, "PATCH", Tea, """{"price":2}""");
            await ArrivesAsync("2", 1, 2, 4, 5);

            await SettleAsync();
            await StopAsync(4);
            await SendAsync(1, "PATCH", Tea, """{"price":3}""");
            await ArrivesAsync("3", 2, 3, 5);
            foreach (var host in (int[])[1, 2, 3])
                Assert.DoesNotContain("through", (await CheopsAsync(host, "sites")).Output, StringComparison.Ordinal);
        }
        finally
        {
            foreach (var shelf in _shelves[1..]) await shelf.DisposeAsync();
        }
    }

    private ShelfService ShelfAt(int host) => new("127.0.0.1", 100 * host, 8083, () => _network.NewSocket(host));

    // The hubs have the last names, which must not matter.
    private async Task JoinAsync()
    {
        for (var host = 1; host <= 3; host++) await _network.PutBehindNatAsync(host);
        await Task.WhenAll(Enumerable.Range(1, 5).Select(host => StartAsync(host, Shop)));
        foreach (var host in (int[])[5, 1, 2, 3]) (await CheopsAsync(host, "join", await InviteAsync(4, $"Site{host}"))).Succeeded();
        await SettleAsync();
    }

    // Sites that have just joined may be linked through others for a while.
    private async Task SettleAsync()
    {
        for (var host = 1; host <= 3; host++)
        {
            var shown = "";
            await Wait.UntilAsync(
                $"Site{host} has links with the hubs alone",
                async () => (shown = (await CheopsAsync(host, "sites")).Output).Split(" idle").Length == 3
                    && shown.Split(" up ").Length == 4 && !shown.Contains("through", StringComparison.Ordinal),
                more: () => shown);
        }
    }

    private async Task SendAsync(int host, string method, string path, string body)
    {
        var sent = await _network.RunAsync(
            host, "curl", "-s", "--fail-with-body", "-X", method, "-H", $"Scope: {All}", "--json", body, $"http://127.0.0.1:8082{path}");
        Assert.True(sent.ExitCode == 0, sent.All);
    }

    private Task ArrivesAsync(string price, params int[] hosts) => Wait.UntilAsync(
        $"the price {price} is at {string.Join(", ", hosts)}",
        () => hosts.All(host => _shelves[host][Tea, "price"] == price),
        more: () => string.Join('\n', _agents.Select(agent => agent?.Log)));
}

using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Ten machines become one mesh by nine invitations, each given by another site.</summary>
[Collection(Busy.Name)]
public sealed class TenSitesTests() : HostsTest(10)
{
    [Fact]
    public async Task Each_further_site_joins_by_the_one_before_it_and_all_know_all()
    {
        await StartAsync(1);
        for (var host = 2; host <= 10; host++)
        {
            (await CheopsAsync(host, "join", await InviteAsync(host - 1, $"Site{host}"))).Succeeded();
            await StartAsync(host);
        }

        string[] names = ["Site1", "Site10", .. Enumerable.Range(2, 8).Select(number => $"Site{number}")];
        for (var host = 1; host <= 10; host++) await SeesAsync(host, string.Join(' ', names.Where(name => name != $"Site{host}").Select(name => $"{name} up")));
        Assert.Equal("Site2", await WhoAsync(10, "Site2"));
        Assert.Equal("Site10", await WhoAsync(5, "Site10"));
    }
}

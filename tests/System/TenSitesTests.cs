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

        await AllLinkedAsync(10);
        Assert.Equal("Site2", await WhoAsync(10, "Site2"));
        Assert.Equal("Site10", await WhoAsync(5, "Site10"));
    }
}

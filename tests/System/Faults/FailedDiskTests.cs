using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System.Faults;

/// <summary>The disk of a site that replicates fails its writes.</summary>
public sealed class FailedDiskTests
{
    [Fact]
    public async Task TheSiteCatchesUpAfterARepairAndARestart()
    {
        using var disk = new HangingDisk();
        await disk.CompileAsync();
        await using var sites = await NumbersSites.StartAsync(3, 3, site =>
        {
            if (site.Name == "Site3") disk.PutInto(site);
        });
        var metaId = await sites.CreatedAsync(1, "thing");
        await sites.QuietAsync();
        await sites.LeadAsync(1);

        disk.Fail();
        Assert.Equal(200, (await sites.PutAsync(1, metaId, "thing", "1")).Status);
        Assert.Matches("Site3 .*failed", await sites.Mesh[1].FollowAdviceAsync("CheopsDiskUnwritable", "has failed"));
        disk.Heal();
        await sites.Mesh[3].Terminal.TypeAsync("systemctl restart cheops");

        await sites.Mesh.LinkedAsync();
        await sites.QuietAsync();
        Assert.Equal("1", sites.ThingAt(3, "thing").Value);
        foreach (var site in sites.Mesh.Sites)
            await Wait.UntilAsync("the alert ends", async () => !(await site.AlertsAsync()).Contains("CheopsDiskUnwritable"));
    }
}

using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System;

/// <summary>The executable for arm64 (under qemu where this machine is of another kind) is a site like any other.</summary>
[Collection(Busy.Name)]
[Trait("Tier", "long")]
[Trait("Needs", "arm64")]
public sealed class Arm64Tests
{
    [Fact]
    public async Task It_starts_links_and_replicates_with_a_site_of_this_machine_s_kind_and_finds_all_again()
    {
        await using var sites = await NumbersSites.StartAsync(2, 2, site =>
        {
            if (site.Name == "Site2") site.Program = Places.CheopsForArm64;
        });
        var there = await sites.CreatedAsync(1, "made-there");
        var here = await sites.CreatedAsync(2, "made-here");
        await sites.QuietAsync();
        await sites.AssertReplicatedAsync("made-there", there, 1, 2);
        await sites.AssertReplicatedAsync("made-here", here, 1, 2);

        await sites.Mesh[2].KillAsync();
        await sites.Mesh[2].StartAsync();
        await sites.Mesh.LinkedAsync();
        Assert.Equal(200, (await sites.AddAsync(2, there, 5)).Status);
        await sites.QuietAsync();
        await sites.AssertReplicatedAsync("made-there", there, 1, 2);
    }
}

using System.Globalization;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>Clocks that jump, by hours and backwards, under agents that run and over restarts: nothing depends on what they say.</summary>
public sealed class ClockTests
{
    [Fact]
    public async Task ClocksThatJumpChangeNothing()
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, FakeClock.PutInto);
        var created = new Dictionary<string, string> { ["before"] = await sites.CreatedAsync(1, "before") };

        foreach (var (first, second) in ((string, string)[])[("+3h", "-3h"), ("-2d", "+40d"), ("+0", "-1h")])
        {
            FakeClock.Set(sites.Mesh[1], first);
            FakeClock.Set(sites.Mesh[2], second);
            await Task.WhenAll(SeenAsync(sites, 1, first), SeenAsync(sites, 2, second));
            await WorkAsync(sites, created, $"with {first} and {second}");
        }

        // A site that comes back in the past, and one in the future.
        await Task.WhenAll(sites.Mesh[1].KillAsync(), sites.Mesh[2].KillAsync());
        FakeClock.Set(sites.Mesh[1], "-300d");
        FakeClock.Set(sites.Mesh[2], "+300d");
        await Task.WhenAll(sites.Mesh[1].StartAsync(), sites.Mesh[2].StartAsync());
        await sites.Mesh.LinkedAsync();
        await WorkAsync(sites, created, "after a start");

        await sites.QuietAsync();
        foreach (var (key, metaId) in created) await sites.AssertReplicatedAsync(key, metaId, 1, 2, 3);

        // Of three sites, the one that is wrong knows it, and so do the others.
        await sites.Mesh[1].FollowAdviceAsync("CheopsClockSkew", "Set the clock here");
        await sites.Mesh[3].FollowAdviceAsync("CheopsClockSkew", "run 'timedatectl set-ntp true' there");
        await sites.Mesh[2].FollowAdviceAsync("CheopsClockSkew", "Set the clock here");
        await Task.WhenAll(sites.Mesh.Sites.Select(static site => site.Terminal.IsWellAsync()));
    }

    private static async Task WorkAsync(NumbersSites sites, Dictionary<string, string> created, string what)
    {
        for (var site = 1; site <= 3; site++)
        {
            created[$"{what} at {site}"] = await sites.CreatedAsync(site, $"{what} at {site}");
            Assert.Equal(200, (await sites.PutAsync(site, created["before"], "before", $"{what} at {site}")).Status);
        }

        // No link is taken for dead.
        foreach (var site in sites.Mesh.Sites)
        {
            var seen = await site.SitesAsync();
            Assert.All(seen.Values, one => Assert.Equal("up", one.GetProperty("state").GetString()));
        }
    }

    // The agent dates its answers by its clock.
    private static Task SeenAsync(NumbersSites sites, int site, string offset)
    {
        var amount = int.Parse(offset.TrimEnd('h', 'd'), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        var jump = offset.EndsWith('d') ? TimeSpan.FromDays(amount) : TimeSpan.FromHours(amount);
        return Wait.UntilAsync(
            $"Site{site}'s clock has jumped by {offset}",
            async () =>
            {
                var answer = await Client.GetAsync(sites.Mesh[site].Of(NumbersSites.Service), "/v1/things/0");
                return (DateTimeOffset.Parse(answer.Fields["Date"], CultureInfo.InvariantCulture) - DateTimeOffset.UtcNow - jump).Duration()
                    < TimeSpan.FromMinutes(10);
            });
    }
}

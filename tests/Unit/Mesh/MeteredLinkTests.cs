using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>What a link costs at rest, and what it still promises. All times are simulated.</summary>
public sealed class MeteredLinkTests
{
    private const int Heartbeat = Frame.HeaderSize + HeartbeatStatus.BriefSize;

    private static void Run(string metered, Func<SimulatedMesh, Task> test, int count = 2, int maxAtOthersS = 0)
    {
        string[] sites = [.. Enumerable.Range(1, count).Select(number => $"Site{number}")];
        var mesh = new SimulatedMesh(count, sites)
        {
            Relays = count > 2,
            Configure = options => options.Site == metered
                ? options with { Heartbeat = TimeSpan.FromSeconds(30) }
                : options with { HeartbeatMax = TimeSpan.FromSeconds(maxAtOthersS) },
        };
        mesh.Simulator.Run(async () =>
        {
            foreach (var site in sites) mesh.Start(site).Partners = () => sites;
            await WaitAsync(mesh, 70);
            await test(mesh);
        }, limit: TimeSpan.FromHours(1));
    }

    private static Task WaitAsync(SimulatedMesh mesh, double seconds) => mesh.Simulator.Wait(TimeSpan.FromSeconds(seconds));

    private static async Task<long> BytesAsync(SimulatedMesh mesh, int seconds, string other = "Site2")
    {
        var counts = mesh["Site1"].CountsOf(other);
        var (before, drops) = (counts.Sent + counts.Received, counts.Drops);
        await WaitAsync(mesh, seconds);
        Assert.Equal((SiteState.Up, drops), (mesh.Status("Site1", other).State, counts.Drops));
        return counts.Sent + counts.Received - before;
    }

    private static Task UntilRestedAsync(SimulatedMesh mesh) =>
        mesh.Simulator.Until(() => (mesh.Simulator.Now - mesh.Status("Site1", "Site2").HeardAt!.Value).TotalSeconds is > 4 and < 20);

    [Theory]
    [InlineData("", 0, 1)]
    [InlineData("Site1", 0, 30)]
    [InlineData("Site2", 0, 30)]
    [InlineData("Site2", 6, 6)]
    public void A_link_at_rest_carries_two_brief_heartbeats_a_period(string metered, int maxS, int periodS) => Run(
        metered,
        async mesh =>
        {
            mesh.Links.Way("Site1", "Site2").Jitter = TimeSpan.FromMilliseconds(1);
            Assert.InRange(await BytesAsync(mesh, 40 * periodS), 78 * Heartbeat, 92 * Heartbeat);
            Assert.Equal(0, mesh["Site1"].CountsOf("Site2").Drops);
        },
        maxAtOthersS: maxS);

    [Fact]
    public void News_and_digests_arrive_although_their_first_heartbeat_is_lost() => Run("Site1", async mesh =>
    {
        mesh.Cut("Site2", "Site1");
        mesh["Site2"].GroupsDigest = static _ => 7;
        mesh["Site2"].SetServices(ImmutableDictionary<string, string>.Empty.Add("shop", "2.0"));
        await WaitAsync(mesh, 0.1);
        mesh.Cut("Site2", "Site1", false);
        await WaitAsync(mesh, 31);
        Assert.Equal(("2.0", 7), (mesh.Status("Site1", "Site2").Services["shop"], mesh.Status("Site1", "Site2").Digests.Groups));
    });

    [Theory]
    [InlineData("Site1", "Site2")]
    [InlineData("Site2", "Site1")]
    public void A_change_is_not_sent_into_a_link_that_died_at_rest(string from, string to) => Run("Site2", async mesh =>
    {
        await UntilRestedAsync(mesh);
        mesh.Cut(from, to);
        var reaching = mesh["Site1"].ReachAsync("Site2").AsTask();
        await WaitAsync(mesh, 3.1);
        Assert.True(reaching.IsCompleted);
        Assert.True(Assert.Throws<LinkException>(() => mesh.Open()).NothingExecuted);

        await WaitAsync(mesh, 300);
        mesh.CutBoth(false);
        await WaitAsync(mesh, 1.1);
        Assert.Equal(10, (await mesh.RoundTripAsync(new byte[10], 3)).Length);
        Assert.Equal(1, mesh["Site1"].CountsOf("Site2").Drops);
        await WaitAsync(mesh, 10);
        Assert.InRange(await BytesAsync(mesh, 300), 1, 30 * Heartbeat);
    });

    [Fact]
    public void What_may_be_repeated_leaves_at_once_and_fails_when_the_link_is_dead() => Run("Site1", async mesh =>
    {
        await UntilRestedAsync(mesh);
        mesh.CutBoth();
        Assert.True(mesh["Site1"].WakeAllAsync(["Site2"]).AsTask().IsCompletedSuccessfully);
        var call = mesh.RoundTripAsync(new byte[10], 10);
        await WaitAsync(mesh, 3.1);
        Assert.IsType<LinkException>(call.Exception?.InnerException);
    });

    [Fact]
    public void An_unused_dead_link_is_noticed_after_three_heartbeats() => Run("Site1", async mesh =>
    {
        mesh.CutBoth();
        await WaitAsync(mesh, 91);
        Assert.True(mesh.Status("Site1", "Site2").IsSilent && mesh.Status("Site2", "Site1").IsSilent);
    });

    [Fact]
    public void A_link_through_another_site_rests_with_the_link_that_carries_it() => Run(
        "Site1",
        async mesh =>
        {
            mesh.CutBoth();
            await WaitAsync(mesh, 150);
            Assert.Equal("Site3", mesh.Status("Site1", "Site2").Through);
            Assert.InRange(await BytesAsync(mesh, 600, "Site3"), 1, 20 * 10 * Heartbeat);

            await UntilRestedAsync(mesh);
            mesh.CutBoth(true, "Site1", "Site3");
            var reaching = mesh["Site2"].ReachAsync("Site1").AsTask();
            await WaitAsync(mesh, 7);
            Assert.True(reaching.IsCompleted);
            Assert.Equal(SiteState.Down, mesh.Status("Site2", "Site1").State);
        },
        count: 3);

    [Fact]
    public void No_way_is_sought_over_a_metered_link_to_a_site_that_is_away() => Run(
        "Site1",
        async mesh =>
        {
            mesh.Kill("Site2");
            await WaitAsync(mesh, 100);
            Assert.InRange(await BytesAsync(mesh, 600, "Site3"), 1, 52 * Heartbeat);
        },
        count: 3);

    [Fact]
    public void The_delay_follows_a_queue_and_the_link_outlasts_a_lost_packet_in_it_but_no_cut() => Run("", async mesh =>
    {
        var (there, back) = (mesh.Links.Way("Site1", "Site2"), mesh.Links.Way("Site2", "Site1"));
        there.Delay = back.Delay = TimeSpan.FromMilliseconds(300);
        await WaitAsync(mesh, 10);
        there.Delay = back.Delay = TimeSpan.FromMilliseconds(1_300);
        await WaitAsync(mesh, 5);
        Assert.InRange(mesh.Status("Site1", "Site2").Delay.TotalMilliseconds, 2_600, 2_610);

        // All waits behind a packet that TCP sends again.
        for (var leftMs = 5_000; leftMs >= 0; leftMs -= 100)
        {
            there.Delay = back.Delay + TimeSpan.FromMilliseconds(leftMs);
            await WaitAsync(mesh, 0.1);
        }

        await WaitAsync(mesh, 20);
        Assert.Equal(0, mesh["Site1"].CountsOf("Site2").Drops + mesh["Site2"].CountsOf("Site1").Drops);
        mesh.Cut("Site1", "Site2");
        await WaitAsync(mesh, 16);
        Assert.True(mesh.Status("Site1", "Site2").IsSilent && mesh.Status("Site2", "Site1").IsSilent);
    });

    [Fact]
    public void A_single_stall_leaves_the_delay_as_it_was() => Run("", async mesh =>
    {
        for (var leftMs = 1_501; leftMs > 0; leftMs -= 100)
        {
            mesh.Links.Way("Site1", "Site2").Delay = mesh.Links.Way("Site2", "Site1").Delay = TimeSpan.FromMilliseconds(leftMs);
            await WaitAsync(mesh, 0.1);
        }

        await WaitAsync(mesh, 3);
        Assert.InRange((mesh.Status("Site1", "Site2").Delay + mesh.Status("Site2", "Site1").Delay).TotalMilliseconds, 2, 10);
    });
}

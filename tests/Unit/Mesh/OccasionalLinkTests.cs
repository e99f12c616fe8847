using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Relaying;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>Four sites, of which Site1 and Site2 have no lasting link with each other.</summary>
public sealed class OccasionalLinkTests
{
    private static readonly TimeSpan Idle = TimeSpan.FromMilliseconds(RelayedLinks.RelayKeptMs + (2 * Bounds.HeartbeatMs));

    private static bool AreLinked(string one, string other) => (one, other) is not (("Site1", "Site2") or ("Site2", "Site1"));

    private static SimulatedMesh Start(int seed = 3)
    {
        var mesh = new SimulatedMesh(seed, "Site1", "Site2", "Site3", "Site4") { Relays = true, AreLinked = AreLinked };
        foreach (var site in (string[])["Site1", "Site2", "Site3", "Site4"]) mesh.Start(site);
        return mesh;
    }

    private static async Task SayAsync(SimulatedMesh mesh, string from, string to)
    {
        await mesh[from].ReachAsync(to);
        Assert.Equal("hello"u8.ToArray(), await mesh.RoundTripAsync("hello"u8.ToArray(), 5, from, to));
    }

    private static async Task UntilKnownAsync(SimulatedMesh mesh)
    {
        foreach (var middle in (string[])["Site3", "Site4"])
        {
            await mesh.UntilUp("Site1", middle);
            await mesh.UntilUp("Site2", middle);
        }

        await mesh.Simulator.Wait(TimeSpan.FromSeconds(2));
    }

    [Theory]
    [InlineData("Site1", "Site2")]
    [InlineData("Site2", "Site1")]
    public void A_link_is_made_when_it_is_needed_and_goes_when_it_is_idle(string from, string to)
    {
        var mesh = Start();
        mesh.Simulator.Run(async () =>
        {
            await UntilKnownAsync(mesh);
            Assert.True(mesh.Status(from, to).IsIdle);
            Assert.Equal(0, mesh["Site3"].Relayed.Links + mesh["Site4"].Relayed.Links);
            var askedAt = mesh.Simulator.Now;
            await SayAsync(mesh, from, to);
            Assert.InRange(mesh.Simulator.Now - askedAt, TimeSpan.Zero, TimeSpan.FromMilliseconds(50));
            Assert.NotEqual("", mesh.Status(from, to).Through);

            // What is open keeps it, though nothing is said; the other end uses the same one.
            var open = mesh.Open(from, to);
            await open.Output.WriteAsync(new byte[10]);
            await mesh.Simulator.Wait(2 * Idle);
            await SayAsync(mesh, to, from);
            Assert.Equal(1, mesh["Site3"].Relayed.Links + mesh["Site4"].Relayed.Links);
            await open.CompleteOutputAsync();
            Assert.Equal(10, (await SimulatedMesh.ReadAllAsync(open)).Length);
            await open.DisposeAsync();
            await mesh.Simulator.Wait(Idle);
            Assert.Equal(0, mesh["Site3"].Relayed.Links + mesh["Site4"].Relayed.Links);
            Assert.True(mesh.Status(from, to).IsIdle);
            Assert.True(mesh.Status(to, from).IsIdle);
            Assert.Equal("of " + to, mesh.Status(from, to).Incarnation);
        });
    }

    [Fact]
    public void Whatever_the_moment_no_request_is_lost_though_both_ends_ask()
    {
        var mesh = Start();
        var chance = new Random(5);
        mesh.Links.Way("Site1", "Site3").Delay = TimeSpan.FromMilliseconds(150);
        mesh.Links.Way("Site4", "Site2").Delay = TimeSpan.FromMilliseconds(90);
        mesh.Simulator.Run(
            async () =>
            {
                await UntilKnownAsync(mesh);
                for (var turn = 0; turn < 60; turn++)
                {
                    // Now at once, now about when the link ends.
                    var first = chance.Next(2) == 0 ? 0 : RelayedLinks.RelayKeptMs - 3000;
                    await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(first + chance.Next(4000)));
                    var one = SayAsync(mesh, "Site1", "Site2");
                    await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(chance.Next(300)));
                    await Task.WhenAll(one, SayAsync(mesh, "Site2", "Site1"));
                }
            },
            TimeSpan.FromHours(1));
    }

    [Fact]
    public void Who_is_gone_is_told_at_once_and_taken_for_reachable_again_later()
    {
        var mesh = Start();
        mesh.Simulator.Run(async () =>
        {
            await UntilKnownAsync(mesh);
            mesh.Kill("Site2");
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(5));
            var askedAt = mesh.Simulator.Now;
            var refused = await Assert.ThrowsAsync<LinkException>(() => mesh["Site1"].ReachAsync("Site2").AsTask());
            Assert.True(refused.NothingExecuted);
            Assert.Contains("no response through Site", refused.Message, StringComparison.Ordinal);
            Assert.InRange(mesh.Simulator.Now - askedAt, TimeSpan.Zero, TimeSpan.FromMilliseconds(50));
            Assert.Equal(SiteState.Down, mesh.Status("Site1", "Site2").State);
            await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(Bounds.RelayPauseMaxMs + (2 * Bounds.HeartbeatMs)));
            Assert.True(mesh.Status("Site1", "Site2").IsIdle);
            mesh.Start("Site2");
            await UntilKnownAsync(mesh);
            await SayAsync(mesh, "Site1", "Site2");
        });
    }

    [Fact]
    public void The_site_between_may_go_and_who_has_something_in_common_finds_the_other_again()
    {
        var mesh = Start();
        var news = new List<string>();
        mesh["Site1"].SiteChanged = site =>
        {
            if (site == "Site2") news.Add($"{mesh.Status("Site1", "Site2").State}");
        };
        mesh["Site1"].Partners = () => ["Site2", "Site3"];
        mesh.Simulator.Run(async () =>
        {
            // Nobody asks, but they are to hear of each other once.
            await mesh.Simulator.Until(() => mesh.Status("Site1", "Site2").Through.Length > 0);
            await mesh.Simulator.Wait(2 * Idle);
            Assert.True(mesh.Status("Site1", "Site2").IsIdle);
            Assert.Equal(["Up"], news);

            await SayAsync(mesh, "Site1", "Site2");
            var between = mesh.Status("Site1", "Site2").Through;
            mesh.Kill(between);
            await mesh.Simulator.Until(() => mesh.Status("Site1", "Site2").Through is { Length: > 0 } now && now != between);
            Assert.Equal("Up", news[^1]);
            Assert.True(news.Count > 2);

            // While it is away it is tried again and again.
            mesh.Kill("Site2");
            await mesh.Simulator.Until(() => mesh.Status("Site1", "Site2").State == SiteState.Down);
            await mesh.Simulator.Wait(TimeSpan.FromMinutes(2));
            mesh.Start("Site2");
            await mesh.Simulator.Until(() => mesh.Status("Site1", "Site2").State == SiteState.Up);
        });
    }
}

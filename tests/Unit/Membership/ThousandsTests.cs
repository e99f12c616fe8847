using Cheops.Agent.Membership.State;
using Cheops.Proto.Operations;
using Cheops.Tests.Unit.Mesh;

namespace Cheops.Tests.Unit.Membership;

public sealed class ThousandsTests(Xunit.Abstractions.ITestOutputHelper output)
{
    private const int Count = 2_000;

    [Fact]
    public void Sites_that_join_move_leave_and_are_cut_off_know_and_reach_each_other() => Live(seed: 1, first: 1, count: 200);

    [Fact]
    [Trait("Tier", "long")]
    public void Thousands_of_sites_know_and_reach_each_other() => Live(seed: 2, first: Count - 100, Count);

    private void Live(int seed, int first, int count)
    {
        var world = new MemberWorld(seed, first);
        while (world.Sites.Count < count)
        {
            for (var left = Math.Min(world.Sites.Count, 10); left > 0; left--) world.Join();
            world.Run(MemberWorld.StepMs);
        }

        output.WriteLine($"all know {count} sites {world.RunUntilAllKnow(20_000)} ms after the last has joined");

        // A new address is known everywhere.
        world.Move(world.AnyUp());
        output.WriteLine($"a new address is known after {world.RunUntilAllKnow(15_000)} ms; links: "
            + $"{world.Sites.Average(site => site.Links.Count):0}, at most {world.Sites.Max(site => site.Links.Count)}");

        Assert.True(world.Sites.Max(site => site.Links.Count) <= MessagesAtRestTests.LinksMax);

        var cut = new List<MemberWorld.Site>();
        for (var round = 0; round < 16; round++)
        {
            world.Move(world.AnyUp());
            world.Join();
            if (round % 2 == 0) world.Remove(world.AnyUp());
            if (round % 2 == 0) cut.Add(world.AnyUp());
            cut[^1].IsCut = true;
            world.Run(MemberWorld.StepMs);
        }

        world.Run(6_000);
        output.WriteLine($"all that are up know all after {world.RunUntilAllKnow(10_000)} ms more");
        AssertReached(world);
        AssertAnswered(world, seed);
        foreach (var site in cut) site.IsCut = false;
        output.WriteLine($"with those that were cut off after {world.RunUntilAllKnow(20_000)} ms");
        world.Run(5_000);
        AssertReached(world);

        // In rest nobody has much to say; MessagesAtRestTests adds the heartbeats.
        foreach (var site in world.Sites) site.Sent = 0;
        world.Run(10_000);
        output.WriteLine($"{world.Sites.Average(site => site.Sent) / 10:0.00} messages a second in rest, "
            + $"at most {world.Sites.Max(site => site.Sent) / 10.0:0.00}");
        Assert.True(world.Sites.Average(site => site.Sent) < 10 * 0.5);
    }

    // Of pairs without a link, both ends and the sites between them run as in the agent, each with all sites that it knows.
    private static void AssertAnswered(MemberWorld world, int seed)
    {
        var sites = world.Sites.ToDictionary(site => site.Own.Site);
        for (var left = 10; left > 0;)
        {
            var (from, to) = (world.AnyUp().Own.Site, world.AnyUp().Own.Site);
            if (from == to || sites[from].Links.ContainsKey(to)) continue;
            left--;
            var mesh = new SimulatedMesh(
                seed, [.. sites.Keys])
            { Relays = true, AreLinked = (one, other) => sites[one].Links.ContainsKey(other) };
            var between = sites[from].Links.Keys.Intersect(sites[to].Links.Keys).Where(sites.ContainsKey).Take(2).ToArray();
            mesh.Simulator.Run(async () =>
            {
                foreach (var site in between.Append(from).Append(to)) mesh.Start(site);
                await mesh.Simulator.Wait(TimeSpan.FromSeconds(3));
                await mesh[from].ReachAsync(to);
                Assert.Equal("hello"u8.ToArray(), await mesh.RoundTripAsync("hello"u8.ToArray(), 5, from, to));
                Assert.Contains(mesh.Status(from, to).Through, between);
            });
        }
    }

    // Any two that are up are linked, or have a neighbour in common that is up.
    private static void AssertReached(MemberWorld world)
    {
        var up = world.Up.ToArray();
        var places = Enumerable.Range(0, up.Length).ToDictionary(at => up[at].Own.Site);
        var links = Array.ConvertAll(up, site =>
        {
            var bits = new ulong[(up.Length + 63) / 64];
            foreach (var other in site.Links.Keys.Append(site.Own.Site))
            {
                if (places.TryGetValue(other, out var at)) bits[at / 64] |= 1UL << (at % 64);
            }

            return bits;
        });
        for (var one = 0; one < up.Length; one++)
        {
            for (var other = 0; other < one; other++)
            {
                var isReached = false;
                for (var at = 0; at < links[one].Length && !isReached; at++) isReached = (links[one][at] & links[other][at]) != 0;
                Assert.True(isReached, $"nobody links {up[one].Own.Site} and {up[other].Own.Site}");
            }
        }
    }

    [Fact]
    public void A_known_site_costs_less_than_a_kibibyte()
    {
        var all = Enumerable.Range(1, Count).Aggregate(Catalog.Empty, static (all, id) =>
            all.With(Known.Changed(Known.Cheap(id, 1, id, $"10.0.{id / 250}.{id % 250}:7422").Facts with { Near = new byte[12] })));
        var written = all.Write(new EntryWriter()).Written.ToArray();
        var reader = new EntryReader(written);
        var read = Catalog.Read(ref reader, null, Known.Proof);
        var each = (RetainedSize.Of(read) - RetainedSize.Of(Catalog.Empty)) / Count;
        output.WriteLine($"{each} bytes for each, {written.Length / Count} of them as written");
        Assert.Equal(Count, read.Members.Count);
        Assert.InRange(each, 500, 1023);

        // Beside that its signed invitation, and its places in the lists of what is honoured and of what released agents compare.
        var heard = read.With(
            read.Members.Select(one => Deed.Make(DeedKind.Invited, one.Key, one.Site, 1, [], one.Key, _ => new byte[64])));
        var whole = (RetainedSize.Of(new[] { heard, heard.Plain, Catalog.Empty.Merge(heard) }) - RetainedSize.Of(Catalog.Empty)) / Count;
        output.WriteLine($"{whole} bytes with its invitation");
        Assert.InRange(whole - each, 150, 260);
    }
}

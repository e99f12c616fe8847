using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Tests.Simulation.Counting;

public sealed class CostTests
{
    private const int OfferedSeconds = 4;

    public static TheoryData<int> Rows => new(Enumerable.Range(0, Costs.Rows.Length));

    [Theory]
    [MemberData(nameof(Rows))]
    public void An_operation_costs_no_more_than_its_bounds(int row)
    {
        using var counts = new StringWriter();
        Assert.True(Costs.Judge(counts, Costs.Rows[row]), counts.ToString());
    }

    // A create of an item waits for the other sites' services before it is proposed, since its name may be in use there.
    [Theory]
    [Trait("Tier", "full")]
    [InlineData("/things", "&")]
    [InlineData("/items", "&")]
    [InlineData("/items", "&&")]
    [InlineData("/items", "&~")]
    public void A_site_under_twice_its_load_carries_as_much_as_at_its_best_and_refuses_the_rest_at_once(string collection, string by)
    {
        var slow = new Setting("slow services", 3, 3, RoundTripMs: 2) { ServiceTime = TimeSpan.FromMilliseconds(200) };
        byte[] Create(int number) => Costs.Write($"POST {collection}", $"Site1 {by} Site2 {by} Site3", $"n{number}", 0);

        // No preflight has read the name with '&~', so a following site reads it itself, after the first site's response.
        var lagMs = by == "&~" ? (OfferedSeconds * 1_000) + (2 * WriteLoad.BurstMaxMs) : 0;

        // With '&~' a create takes three service times: its name is read before it, and its result after it. So 256 writes that wait
        // are 426 a second.
        var rate = by == "&~" ? 400 : 500;
        var (best, twice) = (Offer(slow, perSecond: rate, Create, lagMs), Offer(slow, perSecond: 2 * rate, Create, lagMs));

        Assert.Equal(0, best.Refused);
        Assert.InRange(twice.Carried, best.Carried, 1.5 * best.Carried);
        Assert.InRange(twice.Refused, best.Carried / 2, best.Carried);
        Assert.Equal(TimeSpan.Zero, twice.SlowestRefusal);
        Assert.InRange(twice.Slowest.TotalMilliseconds, 0, 2 * WriteLoad.BurstMaxMs);
        Assert.InRange(twice.Exceptions, 0, 0.01);
    }

    [Fact]
    [Trait("Tier", "full")]
    public void Documents_that_are_too_large_for_an_entry_are_refused_under_overload_too()
    {
        var slow = new Setting("slow services", 3, 3, RoundTripMs: 2) { ServiceTime = TimeSpan.FromMilliseconds(400) };

        var offered = Offer(
            slow, perSecond: 50, static number => Costs.Write("POST /things", "Site1 & Site2 & Site3", $"n{number}", 0, padding: 500_000));

        Assert.InRange(offered.Refused, 5, 50);
    }

    [Fact]
    public void Clients_that_are_slow_to_send_their_bodies_are_no_overload()
    {
        var mesh = new SteppedMesh(new("three near sites", 3, 3, RoundTripMs: 2));
        mesh.Load(1, 1, Costs.Create);

        mesh.Stall(2 * WriteLoad.WritesWaitingMax, Costs.Create(1).AsMemory(..^1));

        Assert.Equal(0, mesh.Offer(perSecond: 10, seconds: 1, static number => Costs.Create(number + 2)).Refused);
    }

    // The first thousand fill the caches that have a bound.
    [Fact]
    [Trait("Tier", "full")]
    public void A_mergeable_replicant_at_rest_holds_less_than_a_kilobyte_of_the_heap()
    {
        const int Clients = 64, Each = 16;
        var mesh = new SteppedMesh(new("three near sites", 3, 3, RoundTripMs: 2));
        long[] HeldAfter(string prefix)
        {
            mesh.Load(Clients, Each, at => Costs.Write($"PUT /keys/{prefix}{at}", "Site1 &~ Site2 &~ Site3", $"{prefix}{at}", 0, 2_000));
            return mesh.HeldAtRest();
        }

        var (before, after) = (HeldAfter("a"), HeldAfter("b"));

        Assert.All(after.Zip(before), held => Assert.InRange((held.First - held.Second) / (Clients * Each), 100, 1_000));
    }

    private static Offered Offer(Setting setting, int perSecond, Func<int, byte[]> create, int lagMs = 0)
    {
        var mesh = new SteppedMesh(setting);
        mesh.Load(1, 1, create);
        return mesh.Offer(perSecond, OfferedSeconds, number => create(number + 1), lagMs);
    }
}

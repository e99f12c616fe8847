using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Tests.Simulation.Counting;

public sealed class CostTests
{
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
    [InlineData("/things", "&")]
    [InlineData("/items", "&")]
    [InlineData("/items", "&&")]
    [InlineData("/items", "&~")]
    public void A_site_under_twice_its_load_carries_as_much_as_at_its_best_and_refuses_the_rest_at_once(string collection, string by)
    {
        var slow = new Setting("slow services", 3, 3, RoundTripMs: 2) { ServiceTime = TimeSpan.FromMilliseconds(200) };
        byte[] Create(int number) => Costs.Write($"POST {collection}", $"Site1 {by} Site2 {by} Site3", $"n{number}", 0);
        var (best, twice) = (Offer(slow, perSecond: 500, Create), Offer(slow, perSecond: 1_000, Create));

        Assert.Equal(0, best.Refused);
        Assert.InRange(twice.Carried, best.Carried, 1.5 * best.Carried);
        Assert.InRange(twice.Refused, best.Carried / 2, best.Carried);
        Assert.Equal(TimeSpan.Zero, twice.SlowestRefusal);
        Assert.InRange(twice.Slowest.TotalMilliseconds, 0, 2 * WriteLoad.BurstMaxMs);
        Assert.InRange(twice.Exceptions, 0, 0.01);
    }

    private static Offered Offer(Setting setting, int perSecond, Func<int, byte[]> create)
    {
        var mesh = new SteppedMesh(setting);
        mesh.Load(1, 1, create);
        return mesh.Offer(perSecond, seconds: 4, number => create(number + 1));
    }
}

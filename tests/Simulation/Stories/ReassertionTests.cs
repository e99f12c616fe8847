using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Stories.ItemStory;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Sites of <c>&amp;~</c> whose services refuse each other's values.</summary>
public sealed class ReassertionTests
{
    // From --merges 1: 304 at 6d36d1f8. No site takes all values of the other side, and the seeds vary which refusal comes first.
    [Fact]
    public void Sites_that_each_refuse_a_part_of_the_others_values_end_equal()
    {
        var world = new ItemStory(4, Dialect.Cluster, new Item("item1", Usage.Limits, Sites(1, 2, 3, 4)));
        Step[] cuts = [Cut(4, 1, 2), Cut(4, 1, 3, seconds: 5), Cut(4, 1, 4, seconds: 5)];
        Step[] apart = [Set(5, 3, "min", 7), Set(6, 1, "size", 6), Set(7, 4, "size", 3) with { Form = Form.Put }, Set(8, 1, "max", 5)];
        for (var seed = 0; seed < 8; seed++) world.Passes([Ask(1, 4, Verb.Create), .. cuts, .. apart, Ask(14, 4, Verb.Read)], seed);
    }

    private static AskOfItem Set(int at, int site, string field, int thousands) =>
        Ask(at, site, Verb.Set, field) with { Value = $"{thousands}", Form = Form.JsonPatch };
}

using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Stories.ItemStory;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>A site of <c>&amp;~</c> loses its disk, and uses the name of an item whose record the other sites have dropped.</summary>
public sealed class ForgottenProgressTests
{
    // From --merges 1: 354 at c22419cf. The new deletion keeps the old changes in the record until the others have carried it out.
    [Theory]
    [InlineData((int)Verb.Read, "a")]
    [InlineData((int)Verb.Set, "a")]
    [InlineData((int)Verb.Act, "increment")]
    public void Changes_from_before_the_loss_do_not_become_pending_again(int verb, string what)
    {
        var world = new ItemStory(3, Dialect.Cluster, new Item("item1", Usage.Lives, Sites(1, 2, 3)));
        Step[] first = [Ask(1, 1, Verb.Create), Ask(2, 1, (Verb)verb, what), Ask(4, 1, Verb.Delete)];

        // After a start a site has all deltas of its log again, and sends those in place of whole records.
        Step[] restarts = [new Crash(4_050, "Site2", 0, 500), new Crash(4_050, "Site3", 0, 500)];
        Step[] loss = [new LoseData(4_700, "Site1", DataLoss.Everything, DownMs: 9_300), Cut(12, 1, 2), Cut(12, 1, 3)];
        Step[] second = [Ask(17, 1, Verb.Create), Ask(19, 1, Verb.Delete) with { NamesSites = true }];
        foreach (var seed in (int[])[2, 354]) world.Passes([.. first, .. restarts, .. loss, .. second], seed);
    }
}

using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Stories.ItemStory;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Sites renew their sealing keys while changes are under way.</summary>
public sealed class RenewedKeyTests
{
    private const string End = "the old sealing key was overwritten";

    // The change is on one disk alone while that is encrypted anew, and the other site's is sealed for the old key.
    [Fact]
    public void A_crash_while_the_records_are_encrypted_anew_loses_no_change()
    {
        var world = new ItemStory(3, Dialect.Cluster, new Item("item1", Usage.Lives, Sites(1, 2)));
        Step[] apart = [Ask(1, 1, Verb.Create), Cut(3, 1, 2, 20), Cut(3, 1, 3, 20), Ask(8, 1, Verb.Set, "a"), Ask(9, 2, Verb.Set, "b")];
        var done = Enumerable.Range(0, 16).Count(at =>
        {
            Step[] renewal = [new RenewKey(10_000, "Site1"), new Crash(10_000 + (at * at * 5), "Site1", at, 500), Ask(40, 1, Verb.Read)];
            var story = world.Passes([.. apart, .. renewal]);
            Assert.Contains(End, story, StringComparison.Ordinal);
            return story.Split("ends without a word")[0].Contains("encrypted with the new", StringComparison.Ordinal);
        });
        Assert.InRange(done, 1, 15);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(4, true)]
    [InlineData(5, true)]
    public void A_drawn_world_keeps_its_promises_when_a_site_renews_its_key_every_few_seconds(int seed, bool isMixed)
    {
        var drawn = Scenario.Of(seed, isMixed ? new() { Mixed = true, Sites = 3 } : Telling.Calm with { Rights = true });
        var renewals = Enumerable.Range(1, drawn.Steps.Max(static step => step.AtMs) / 4_000)
            .Select(at => new RenewKey(at * 4_000, drawn.Sites[at % drawn.Sites.Length]));
        var story = Telling.Passes(drawn with { Steps = [.. drawn.Steps.Concat(renewals).OrderBy(static step => step.AtMs)] });
        Assert.Contains(End, story, StringComparison.Ordinal);
    }
}

namespace Cheops.Tests.Unit.Fleets;

public sealed class FleetWorldTests
{
    [Fact]
    public void The_invariants_hold_through_cuts_takes_replays_relabelling_and_lost_disks() => Live(first: 1, count: 300);

    [Fact]
    [Trait("Tier", "long")]
    public void They_hold_in_thousands_of_fresh_worlds() => Live(TestSeed.Value, count: 5_000);

    private static void Live(int first, int count)
    {
        var broken = Enumerable.Range(first, count).Select(seed => new FleetStory(seed).Live()).Where(story => story.Length > 0).ToList();
        Assert.True(
            broken.Count == 0,
            $"{broken.FirstOrDefault()}\n{broken.Count} of {count} worlds have broken a promise:\n"
                + string.Join('\n', broken.Take(20).Select(story => $"{story.Split('\n')[0]} {story.Split('\n')[^1]}")));
    }
}

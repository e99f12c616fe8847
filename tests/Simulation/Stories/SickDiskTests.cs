using System.Globalization;
using System.Text.RegularExpressions;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Stories.ItemStory;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>The disk of Site1 is sick from just before the 20th second until the 80th.</summary>
public sealed class SickDiskTests
{
    [Theory]
    [InlineData(nameof(Ailment.Hanging))]
    [InlineData(nameof(Ailment.Full))]
    [InlineData(nameof(Ailment.Failing))]
    public void The_tree_goes_around_its_hub_and_takes_it_back(string ailment)
    {
        var story = new ItemStory(5, Dialect.Cluster, new Item("item1", Usage.SameFields, Sites(1, 2, 3, 4, 5))).Passes(
        [
            Ask(3, 2, Verb.Create), Sick(Enum.Parse<Ailment>(ailment)),
            Ask(20, 2, Verb.Set, "a"), Ask(40, 3, Verb.Set, "b"), Ask(100, 4, Verb.Set, "a"),
        ]);

        // The first change is with the hub before anybody knows of its disk.
        Assert.InRange(SecondsUntil(story, "Site5 +its store answers 200 to ann,", 20), 0, 8);
        Assert.InRange(SecondsUntil(story, "Site5 +its store answers 200 to ann,", 40), 0, 1);
        Assert.InRange(SecondsUntil(story, "Site1 +its store answers 200 to ann,", 100), 0, 1);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public void Clients_of_a_site_whose_disk_hangs_are_told_soon_and_the_truth(string symbol)
    {
        var story = StoryOf(symbol, Ask(20, 1, Verb.Set, "a"), Ask(40, 1, Verb.Set, "b"), Ask(100, 1, Verb.Set, "c"));

        Assert.InRange(SecondsUntil(story, "ann gets 503 for", 20), 5, 7);
        Assert.Matches("503 for m20.*\n.*disk-stalled.*\"retrySafe\":false", story);
        Assert.InRange(SecondsUntil(story, "ann gets 503 for", 40), 0, 1);
        Assert.Matches("503 for m40.*\n.*disk-stalled.*\"retrySafe\":true", story);
        Assert.DoesNotMatch("its store answers \\d+ to ann, m40: PATCH", story);
        Assert.InRange(SecondsUntil(story, "ann gets 200 for", 100), 0, 2);
    }

    [Fact]
    public void A_change_at_a_healthy_site_does_not_wait_for_the_sick_one()
    {
        var story = StoryOf("&", Ask(20, 2, Verb.Set, "a"), Ask(38, 2, Verb.Set, "a"), Ask(40, 2, Verb.Set, "b"), Ask(100, 2, Verb.Read));
        Assert.InRange(SecondsUntil(story, "ann gets 200 for", 40), 0, 1);
    }

    private static SickDisk Sick(Ailment ailment) => new(19_900, "Site1", ailment, 60_000);

    private static string StoryOf(string symbol, params Step[] steps) =>
        new ItemStory(3, Dialect.Cluster, new Item("item1", Usage.SameFields, Sites(1, 2, 3)) { Operator = symbol }) { IsMixed = true }
            .Passes([Ask(3, 2, Verb.Create), Ask(18, 2, Verb.Set, "a"), Sick(Ailment.Hanging), .. steps]);

    private static double SecondsUntil(string story, string happening, int request)
    {
        return SecondOf(happening) - SecondOf("ann asks");

        double SecondOf(string line) => Regex.Match(story, $@"([\d.]+) s .*{line} m{request}\b") is { Success: true } found
            ? double.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture)
            : throw new InvalidOperationException($"the story lacks '{line} m{request}':\n{story}");
    }
}

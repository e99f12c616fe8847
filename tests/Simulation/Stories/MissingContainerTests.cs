using System.Text.RegularExpressions;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Stories.ItemStory;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Creates whose container some site lacks.</summary>
public sealed class MissingContainerTests
{
    private static readonly Item Room = new("room1", Usage.Container, Sites(1, 2));
    private static readonly Item Content = new("item1", Usage.Lives, Sites(1, 2)) { Container = "room1" };
    private static readonly AskOfItem CreateRoom = Ask(1, 1, Verb.Create, item: "room1");

    // From --merges 1: 345948192 at d74e561b.
    [Fact]
    public void A_create_in_a_container_whose_deletion_only_a_lost_disk_knew_fails_and_then_costs_one_request_for_each_retry()
    {
        Step[] loss = [Cut(3, 1, 2), Ask(4, 2, Verb.Delete, item: "room1"), new LoseData(5_000, "Site2", DataLoss.Everything, 500)];
        var story = new ItemStory(2, Dialect.Cluster, Room, Content).Passes([CreateRoom, .. loss, Ask(7, 1, Verb.Create)]);

        var afterFailure = story[story.IndexOf("at Site2 has failed", StringComparison.Ordinal)..];
        Assert.Contains("/v1/rooms/room1/items/item1 is missing at Site2", afterFailure, StringComparison.Ordinal);
        Assert.Contains("answers 404 to ann, m7", afterFailure, StringComparison.Ordinal);
        Assert.DoesNotContain("waits at Site2", afterFailure, StringComparison.Ordinal);
    }

    // From --mixed 1: 48169 at cd6f7aa1.
    [Fact]
    public void A_create_with_deep_is_refused_when_its_container_cannot_be_read_for_a_site_that_is_down()
    {
        var world = new ItemStory(2, Dialect.Cluster, Room with { IsNeed = true }, Content) { IsMixed = true };
        Step[] steps = [CreateRoom, Cut(2, 1, 2), Ask(7, 1, Verb.Create), Ask(9, 1, Verb.Read)];

        // The service fails for a moment: at the lookup, at the read for the copy, or later.
        var stories = Enumerable.Range(0, 12)
            .Select(seed => world.Passes([.. steps, new Trouble(7_016 + (seed % 3 * 6), "Site1", Mishap.Fails, 12)], seed)).ToList();
        Assert.Contains(stories, story => Regex.IsMatch(story, "(?s)fails at GET /v1/rooms/room1 .*ann gets 503 for m7"));
    }
}

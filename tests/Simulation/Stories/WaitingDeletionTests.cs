using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Stories.ItemStory;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Deletions of <c>&amp;~</c> that a site refuses although it has no fault of its own. Their clients are told to retry.</summary>
public sealed class WaitingDeletionTests
{
    private static readonly Item Room = new("room1", Usage.Container, Sites(1, 2, 3));
    private static readonly AskOfItem CreateRoom = Ask(1, 1, Verb.Create, item: "room1");

    // From --merges 1: 345948188 at d74e561b.
    [Fact]
    public void A_deletion_is_refused_behind_one_that_waits_for_a_change_of_a_site_that_is_cut_off()
    {
        Item[] items = [Room, new("item1", Usage.Lives, Room.Sites) { Container = "room1" }, new("item2", Usage.Lives, Sites(1, 2))];
        Step[] steps = [CreateRoom, Ask(2, 1, Verb.Create), Cut(3, 1, 2), Ask(7, 1, Verb.Create, item: "item2"), Ask(8, 1, Verb.Delete)];
        AssertOnlyRefused(new ItemStory(3, Dialect.Cluster, items).Run([.. steps, Ask(10, 2, Verb.Delete, item: "room1"), End]), "m10");
    }

    // From --merges 1: 345948447 at d74e561b.
    [Fact]
    public void A_deletion_is_refused_behind_a_change_in_a_container_that_its_site_has_deleted()
    {
        Item[] items = [Room, new("item1", Usage.Lives, Sites(2, 3)) { Container = "room1" }, new("item2", Usage.Lives, Room.Sites)];
        Step[] creates = [CreateRoom, Ask(2, 2, Verb.Create), Ask(3, 1, Verb.Create, item: "item2")];

        // The site looks once a second for what has gone with a container, and has just missed that.
        Step[] meeting = [Ask(5, 2, Verb.Delete, item: "room1") with { AtMs = 5_880 }, Ask(4, 3, Verb.Set, "a") with { AtMs = 5_880 }];
        var deletion = Ask(6, 2, Verb.Delete, item: "item2") with { AtMs = 6_030 };
        AssertOnlyRefused(new ItemStory(3, Dialect.Cluster, items).Run([.. creates, .. meeting, deletion, End]), "m6");
    }

    private static AskOfItem End => Ask(14, 1, Verb.Read, item: "item2");

    private static void AssertOnlyRefused(Outcome outcome, string request)
    {
        var story = Telling.StoryOf(outcome);
        Assert.True(outcome.Violations is [{ Promise: MergeJudge.Alone }], $"{string.Join('\n', outcome.Violations)}\n{story}");
        Assert.Matches($"ann gets 503 for {request} .*\n.*problem:not-executed.*\"retrySafe\":true", story);
        Assert.DoesNotContain($"to ann, {request}:", story, StringComparison.Ordinal);
    }
}

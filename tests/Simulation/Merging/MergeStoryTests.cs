using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Written worlds of three sites, for what seeds seldom draw. Times are in seconds, and all heals after the last step.</summary>
public sealed class MergeStoryTests
{
    private static readonly string[] Sites = ["Site1", "Site2", "Site3"];
    private static readonly AskOfItem Create = Ask(1, 1, Verb.Create);
    private static readonly Trouble LosesResponses = new(900, "Site2", Mishap.DropsAfterwards, 600);

    private Item _item = new("item1", Usage.SameFields, Sites);
    private Dialect _dialect = Dialect.Cluster;

    [Fact]
    public void The_later_change_wins_over_more_changes() =>
        Passes([Create, .. Alone(4, 1), Ask(5, 1, Verb.Set), Ask(6, 1, Verb.Set), Ask(7, 2, Verb.Set)]);

    [Fact]
    public void Of_two_actions_that_set_the_same_state_the_earlier_does_not_run_after_the_later()
    {
        var story = Passes([Create, .. Alone(3, 1), Ask(4, 1, Verb.Act, "stop"), Ask(5, 2, Verb.Act, "start")]);
        Assert.DoesNotMatch("Site2 +its store answers 200 to ann, m4", story);
    }

    [Fact]
    public void A_create_from_a_clock_that_is_ahead_is_found_again_without_its_response()
    {
        Step[] steps = [new ClockJump(0, "Site1", 7_200_000), Create, Ask(5, 1, Verb.Set)];
        Assert.All(StoriesWithLostResponse([.. steps, LosesResponses]), story => Assert.DoesNotMatch("already exists|in doubt", story));
    }

    [Theory]
    [InlineData(1, 1_100)]
    [InlineData(1, 2_500)]
    [InlineData(2, 2_500)]
    public void A_change_without_a_scope_does_not_overtake_a_create_without_a_response(int site, int atMs)
    {
        Step[] steps = [LosesResponses with { Site = Sites[site - 1] }, Create, Ask(2, site, Verb.Set, "b") with { AtMs = atMs }];
        Assert.Contains(StoriesWithLostResponse(steps), story => story.Contains("ann asks m2", StringComparison.Ordinal));
    }

    [Fact]
    public void A_change_without_a_scope_does_not_overtake_a_create_without_a_response_after_a_restart()
    {
        Step[] steps = [LosesResponses with { Site = "Site1" }, Create, new Crash(1_500, "Site1", 1, 500), Ask(3, 1, Verb.Set, "b")];
        Assert.Contains(StoriesWithLostResponse(steps), story => story.Contains("ann asks m3", StringComparison.Ordinal));
    }

    [Fact]
    public void A_create_without_a_response_is_not_ruled_out_by_a_clock_that_was_set_back()
    {
        var lost = LosesResponses with { Site = "Site1" };
        for (var at = 1_001; at < 1_040; at += 3) Passes([lost, Create, new ClockJump(at, "Site1", -150_000)]);
    }

    [Fact]
    public void A_create_in_doubt_is_still_told_when_it_is_deleted()
    {
        (_dialect, _item) = (Dialect.Plain, _item with { Usage = Usage.Lives });
        for (var seed = 0; seed < 4; seed++) Passes([LosesResponses, Create, Ask(12, 1, Verb.Delete)], seed);
    }

    [Fact]
    public void A_replica_of_two_creates_outlives_the_deletion_of_one()
    {
        _item = _item with { Usage = Usage.Lives };
        Passes([Cut(0, 1, 2), Cut(0, 2, 3, seconds: 5), Create, Ask(2, 2, Verb.Create), Cut(4, 1, 3), Ask(12, 1, Verb.Delete)]);
    }

    [Fact]
    public void A_create_in_a_container_that_is_deleted_elsewhere_is_a_conflict()
    {
        _item = _item with { Usage = Usage.Lives, Container = "room1" };
        Step[] room = [Create with { Item = "room1" }, Ask(4, 1, Verb.Delete) with { Item = "room1" }];
        var story = Passes([.. room, .. Alone(3, 2), Ask(5, 2, Verb.Create)]);
        Assert.Contains("was discarded: Site1 has deleted /v1/rooms/room1", story, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_crash_after_the_deletion_of_a_container_leaves_no_replicant_of_other_sites_in_it(int deletedAt)
    {
        _item = _item with { Container = "room1", Sites = Sites[1..] };
        Step[] steps = [Create with { Item = "room1" }, Ask(3, 2, Verb.Create), Ask(8, deletedAt, Verb.Delete) with { Item = "room1" }];
        for (var at = 8_020; at < 8_300; at += 40) Passes([.. steps, new Crash(at, "Site2", 1, 500)]);
    }

    [Fact]
    public void A_replicant_is_a_conflict_when_a_site_that_lacks_it_deletes_its_container()
    {
        _item = _item with { Container = "room1", Sites = Sites[1..] };
        var story = Passes([Create with { Item = "room1" }, Ask(3, 2, Verb.Create), Ask(8, 1, Verb.Delete) with { Item = "room1" }]);
        Assert.Contains("was discarded: Site1 has deleted /v1/rooms/room1", story, StringComparison.Ordinal);
    }

    [Fact]
    public void A_change_that_a_crash_has_left_unrecorded_is_a_conflict_when_another_groups_container_takes_it_along()
    {
        _item = _item with { Container = "room1", Sites = Sites[1..] };
        Step[] steps = [Create with { Item = "room1" }, Ask(3, 2, Verb.Create), Ask(8, 1, Verb.Delete) with { Item = "room1" }];
        Step[] cuts = [Cut(6, 1, 2, seconds: 5), Cut(6, 2, 3, seconds: 5)];
        for (var after = 0; after < 40; after += 3)
            Passes([.. steps, .. cuts, new CrashAtWrite(8_900, "Site2", after, 500), Ask(9, 2, Verb.Set)]);
    }

    [Fact]
    public void A_new_number_that_a_lost_request_below_the_item_names_reaches_all_sites()
    {
        var scale = Ask(5, 1, Verb.Set, "replicas") with { Value = "1", Form = Form.MergePatch };
        for (var seed = 0; seed < 8; seed++) Passes([Create, scale, new Trouble(5_010 + (6 * seed), "Site1", Mishap.Drops, 200)], seed);
    }

    [Fact]
    public void An_action_is_not_in_doubt_while_its_service_may_still_execute_it()
    {
        for (var seed = 0; seed < 8; seed++)
            Passes([Create, new Trouble(5_060, "Site2", Mishap.Drops, 200), Ask(5, 1, Verb.Act, "increment")], seed);
    }

    [Fact]
    public void A_PUT_at_a_site_that_has_not_noticed_its_loss_spreads_nothing_unrecorded()
    {
        // Site3 has the create and none of Site1's reports, and Site1 hears it first.
        Step[] cuts = [Cut(0, 1, 3, seconds: 8), Cut(1, 2, 3) with { AtMs = 1_150 }, Cut(3, 1, 2)];
        Step[] before = [Ask(1, 2, Verb.Create), Ask(4, 1, Verb.Set, "b"), Lose(5), Ask(6, 2, Verb.Act, "increment")];
        Passes([.. cuts, .. before, Ask(20, 1, Verb.Set, "c") with { Form = Form.Put }, Ask(24, 1, Verb.Read)]);
    }

    [Fact]
    public void An_edit_at_a_site_that_has_refused_a_change_does_not_take_it_back()
    {
        _item = _item with { Usage = Usage.Unwanted, IsSequential = true };
        Passes([Create, Ask(3, 1, Verb.Set, Stores.Unwanted), Ask(5, 3, Verb.Set)]);
    }

    [Fact]
    public void A_site_that_has_lost_its_disk_keeps_what_only_its_replica_has() =>
        Assert.Contains("its replica differed", Passes([Create, .. Alone(4, 1), Ask(5, 1, Verb.Set), Lose(6)]), StringComparison.Ordinal);

    [Fact]
    public void A_site_that_has_lost_its_disk_does_not_go_back_to_the_first_state_that_it_hears_of()
    {
        var story = Passes([Create, Cut(4, 3, 2), Cut(4, 3, 1, seconds: 4), Ask(5, 2, Verb.Set), Cut(6, 1, 2), Lose(7), Cut(15, 1, 2)]);

        // The repair that ends each world is the agent's own write.
        Assert.DoesNotContain($"to {MergeHistory.Agent}", story.Split("the trial of")[0], StringComparison.Ordinal);
    }

    [Fact]
    public void A_site_that_has_lost_its_disk_neither_repeats_nor_undoes_an_action()
    {
        for (var at = 5_040; at < 5_180; at += 20) Passes([Create, Ask(5, 2, Verb.Act, "increment"), Lose(5) with { AtMs = at }]);
    }

    [Fact]
    public void A_site_that_has_lost_its_disk_keeps_its_action_when_it_first_hears_a_site_that_lacks_it()
    {
        Step[] cuts = [Cut(3, 1, 2, seconds: 5), Cut(3, 2, 3, seconds: 12), Cut(6, 1, 3, seconds: 9)];
        Passes([Create, .. cuts, Ask(4, 1, Verb.Act, "increment"), Lose(7), Ask(25, 2, Verb.Read)]);
    }

    [Fact]
    public void A_value_that_has_lost_stays_a_conflict_when_its_field_is_changed_after_a_deletion_has_arrived()
    {
        Step[] cuts = [Cut(3, 3, 1, seconds: 10), Cut(3, 3, 2, seconds: 10), Cut(3, 1, 2, seconds: 3)];
        Step[] changes = [Create, Ask(4, 1, Verb.Set), Ask(5, 2, Verb.Set), Ask(8, 3, Verb.Delete), Ask(12, 1, Verb.Set)];
        for (var after = 0; after < 4; after++)
            Passes([.. cuts, .. changes, new CrashAtWrite(11_900, "Site1", after, 100), Ask(25, 2, Verb.Read)]);
    }

    [Fact]
    public void What_a_create_in_doubt_has_made_is_not_changed_at_its_site_alone()
    {
        // Site3 executes the create and the first change at once, and crashes before it has stored that.
        Step[] steps = [new Trouble(900, "Site3", Mishap.IsBusy, 2_000), Create, Ask(2, 1, Verb.Set), Ask(14, 3, Verb.Set, "b")];
        var stories = Enumerable.Range(0, 10).Select(after => Passes([.. steps, new CrashAtWrite(2_900, "Site3", after, 500)])).ToList();
        Assert.Contains(stories, story => story.Contains("is not created at Site3 yet", StringComparison.Ordinal));
    }

    [Fact]
    public void A_create_in_flight_that_was_deleted_elsewhere_does_not_come_back_after_a_deletion_at_its_site() =>
        Passes([LosesResponses, Create, Ask(2, 1, Verb.Delete), Ask(3, 2, Verb.Delete), Ask(12, 1, Verb.Read)]);

    [Fact]
    public void An_element_that_only_a_lost_disk_has_removed_comes_back_in_its_place()
    {
        Step[] steps = [Create, Ask(2, 2, Verb.Set, "env[b]"), .. Alone(3, 1), Ask(4, 1, Verb.Remove, "env[a]"), Lose(6)];
        Passes(steps);
    }

    [Theory]
    [InlineData(30)]
    [InlineData(16)]
    public void Values_that_repair_one_site_undo_no_action_that_another_site_has_run_meanwhile(int firstTwoApartSeconds)
    {
        // Site1 leaves out the first increment, so Site3 insists on its count while Site2 is cut off.
        var increment = Ask(5, 2, Verb.Act, "increment");
        Step[] loss = [Lose(4) with { DownMs = 3_000 }, Cut(6, 1, 2, firstTwoApartSeconds), Cut(6, 2, 3, seconds: 14)];
        Step[] steps = [Create, increment, .. loss, Ask(12, 3, Verb.Set), increment with { AtMs = 18_000, Number = 18 }];

        // Site3 is cut off just after Site2 has got that count.
        Step[] later = [increment with { AtMs = 22_000, Number = 22 }, Ask(30, 3, Verb.Read)];
        for (var at = 21_000; at < 21_100; at += 20) Passes([.. steps, .. Alone(21, 3).Select(cut => cut with { AtMs = at }), .. later]);
    }

    [Fact]
    public void A_change_within_an_element_that_only_a_lost_disk_knew_ends_equal()
    {
        var change = Ask(12, 1, Verb.Set, "env[b]") with { Form = Form.Put };
        Step[] steps = [Create, Cut(3, 1, 2, seconds: 5), Cut(3, 1, 3), Ask(4, 1, Verb.Set, "env[b]"), Lose(6)];
        Passes([.. steps, change, Ask(20, 2, Verb.Set)]);
    }

    [Fact]
    public void A_create_that_has_lost_stays_a_conflict_when_the_winner_has_gone_with_its_container()
    {
        _item = new("item1", Usage.Lives, [.. Sites[..2]]) { Container = "room1" };
        var room = Create with { Item = "room1" };
        Step[] creates = [room, .. Alone(3, 1), Ask(4, 2, Verb.Create), Ask(5, 1, Verb.Create)];
        Passes([.. creates, Ask(6, 1, Verb.Delete) with { Item = "room1" }, Cut(12, 2, 3)]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_replaced_change_between_undescribed_actions_still_comes_before_them(bool isPut)
    {
        (_dialect, _item) = (Dialect.Plain, _item with { Usage = Usage.Stock });
        var restock = Ask(5, 1, Verb.Set, "stock") with { Value = "1", Form = isPut ? Form.Put : Form.MergePatch };
        Step[] sales = [Ask(4, 1, Verb.Act, "sell"), restock, Ask(6, 1, Verb.Act, "sell"), Ask(7, 1, Verb.Act, "sell")];
        var story = Passes([Create, .. Alone(3, 1), .. sales, restock with { AtMs = 8_000, Number = 8 }]);
        Assert.Matches("Site2 +its store answers 200 to ann, m7", story);
    }

    private static AskOfItem Ask(int at, int site, Verb verb, string what = "a") =>
        new(at * 1_000, at, "item1", Sites[site - 1], "ann", verb, what) { Form = Form.MergePatch };

    private static Cut Cut(int at, int site, int other, int seconds = 99) =>
        new(at * 1_000, Sites[site - 1], Sites[other - 1], BothWays: true, seconds * 1_000, 0);

    private static Step[] Alone(int at, int site) => [Cut(at, site, (site % 3) + 1), Cut(at, site, ((site + 1) % 3) + 1)];

    private static LoseData Lose(int at) => new(at * 1_000, "Site1", DataLoss.Everything, 500);

    // A service that misbehaves does so only for some requests.
    private string[] StoriesWithLostResponse(Step[] steps)
    {
        string[] stories = [.. Enumerable.Range(0, 6).Select(seed => Passes(steps, seed))
            .Where(story => story.Contains("drops the connection at POST", StringComparison.Ordinal))];
        Assert.NotEmpty(stories);
        return stories;
    }

    // Returns the story.
    private string Passes(Step[] steps, int seed = 2)
    {
        var scenario = Scenario.Of(seed, new Wishes { Merges = true, Sites = Sites.Length }) with
        {
            Merges = new(_dialect, [_item, new("room1", Usage.Container, Sites)], HasDetour: false),
            Steps = [.. steps],
            Loss = 0,
            JitterMs = 0,
        };
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail(Report.Whole(scenario, outcome));
        return string.Join('\n', outcome.Story.About(outcome.Concerned));
    }
}

using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Stories.ItemStory;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Replicas that have had all their changes are not reported as different.</summary>
public sealed class FalseAlarmTests
{
    // From --mixed 1: 920111 at 11123407, 9700005 at c6db33ff, 9810036 at e42d1f10, and 1175512683 at d74e561b.
    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public void A_services_count_of_writes_is_no_difference_when_a_restart_comes_between_a_doubt_and_its_done(string symbol)
    {
        var world = new ItemStory(3, Dialect.Plain, new Item("item1", Usage.SameFields, Sites(1, 2, 3)) { Operator = symbol });
        Step[] doubt = [Ask(1, 1, Verb.Create), new CrashAtWrite(5_900, "Site2", 0, 500), Ask(6, 1, Verb.Set, "env[a]")];
        var story = (world with { IsMixed = true }).Passes([.. doubt, new Crash(16_000, "Site2", 1, 500), Ask(18, 1, Verb.Read)]);
        Assert.Matches("(?s)in doubt at Site2.*Site2 +the agent starts.*Site2 +a person says operations/[0-9a-f]+/done : 200", story);
    }

    // From --merges 1: 49048 at cd6f7aa1.
    [Fact]
    public void A_site_that_is_cut_off_does_not_call_itself_wrong_after_an_action_of_a_site_that_has_lost_its_baseline()
    {
        var world = new ItemStory(3, Dialect.Cloud, new Item("item1", Usage.Stock, Sites(1, 2, 3)));
        Step[] steps = [Ask(1, 3, Verb.Create), Cut(3, 1, 2), Cut(3, 1, 3), Ask(5, 3, Verb.Act, "double"), Ask(80, 2, Verb.Read)];
        for (var at = 1_100; at < 1_300; at += 50)
        {
            var story = world.Passes([.. steps, new Crash(at, "Site3", 1, 2_500), Cut(5, 2, 3) with { AtMs = 5_300 }]);
            Assert.Matches("(?s)Site2 +its store answers 200 to ann, m5.*everything is healed", story);
            Assert.DoesNotMatch("is wrong at", story.Split("everything is healed")[0]);
        }
    }

    // From --merges 1: 125 at d0ce1c20, when shrunk. A site that takes itself for wrong does not reassert, and so stayed apart.
    [Fact]
    public void A_site_that_is_cut_off_does_not_call_itself_wrong_when_a_crash_has_lost_the_baseline_of_its_own_change()
    {
        var world = new ItemStory(3, Dialect.Cloud, new Item("item1", Usage.Limits, Sites(1, 2, 3)));
        Step[] steps = [Ask(1, 1, Verb.Create), Cut(3, 1, 2), Cut(3, 1, 3), Ask(4, 3, Verb.Set, "min") with { Value = "6" }];
        Step[] alone = [Ask(5, 1, Verb.Set, "max") with { Value = "4" }, Ask(10, 1, Verb.Set, "a"), Ask(20, 1, Verb.Read)];
        for (var at = 5_040; at < 5_120; at += 20)
        {
            var story = world.Passes([.. steps, .. alone, new Crash(at, "Site1", 1, 2_500)]);
            Assert.DoesNotMatch("is wrong at", story.Split("everything is healed")[0]);
        }
    }

    // From --merges 1: 125 at d0ce1c20.
    [Theory]
    [InlineData(0)]
    [InlineData(7_200_000)]
    public void A_finding_ends_with_its_difference_although_the_site_that_was_right_is_busy_just_then(int clockAheadMs)
    {
        var world = new ItemStory(3, Dialect.Cloud, new Item("item1", Usage.Unwanted, Sites(1, 2, 3)));
        Step[] refusal = [Ask(1, 2, Verb.Create), Ask(3, 2, Verb.Set, Stores.Unwanted), Ask(5, 2, Verb.Act, "increment")];
        foreach (var busyMs in (int[])[300, 1_200, 3_000])
        {
            Step[] removal = [new Trouble(15_000, "Site1", Mishap.Hangs, busyMs), Ask(15, 2, Verb.Remove, Stores.Unwanted)];
            var outcome = world.Run([new ClockJump(0, "Site3", clockAheadMs), .. refusal, .. removal, Ask(19, 2, Verb.Read)]);
            Assert.Matches("is wrong at Site3", Telling.StoryOf(outcome));
            Assert.Empty(outcome.Violations);
            Assert.DoesNotContain(Allowance.ToldApart, outcome.Allowed);
        }
    }
}

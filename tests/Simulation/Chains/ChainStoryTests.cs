using System.Collections.Immutable;
using Cheops.Tests.Simulation.Fleets;
using Cheops.Tests.Simulation.Stories;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>
/// Written worlds of a chain, in which each rule surely meets its case. The author is Site1, Site3 is the canary, and the others are of
/// the last wave. Site4 is in the north, and has no store number.
/// </summary>
public sealed class ChainStoryTests
{
    private const string Office = "Site1", Spare = "Site2", Canary = "Site3", Shop = "Site4";
    private const string Web = Goods.Workload, Price = "price1", Own = ChainScenario.Own;

    [Fact]
    public void A_replaced_box_gets_its_own_value_and_a_site_without_the_label_gets_nothing()
    {
        var story = StoryOf(
            "none", Override(100, "", "kind=shop", "${labels.store}-$${x}"), Stock(500, 1, Price),
            new LoseDisk(15_000, Canary, DataLoss.Everything, WithService: true, 1_000));
        Assert.Matches($"(?s)loses data.*{Wrote(Canary, Price)}.*own-no3-\\${{x}}", story);
        Assert.Contains("needs the label store, which Site4 lacks", story, StringComparison.Ordinal);
        Assert.DoesNotMatch(Wrote(Shop, Price), story);
    }

    [Fact]
    public void A_site_that_gets_the_label_needs_no_new_edition() => Assert.Matches(
        $"(?s)which Site4 lacks.*{Wrote(Shop, Price)}[^\n]*own-no4",
        StoryOf("none", Override(100, "", "kind=shop", "${labels.store}"), Stock(500, 1, Price), new NumberShop(20_000, Shop)));

    [Fact]
    public void A_tie_fails_a_site_until_more_labels_decide_it()
    {
        var story = StoryOf(
            "none", Stock(500, 1, Price), Override(600, "", "kind=shop", "all"), Override(700, "", ChainScenario.Northern, "north"),
            Override(15_000, "", "kind=shop,region=north", "both"), Override(15_100, Canary, "", "${site}"));
        Assert.Matches($"(?s)disagree on spec.store.*{Wrote(Shop, Price)}[^\n]*own-both", story);
        Assert.Matches($"{Wrote(Canary, Price)}.*own-Site3", story);
    }

    [Fact]
    public void A_site_that_takes_the_fleet_gives_up_its_own_values() => Assert.Matches(
        $"(?s){Wrote(Spare, Price)}[^\n]*own-Site2.*Site2 +edition 2 has price1=write2",
        StoryOf(
            "none", Stock(500, 1, Price), Override(600, "", "", "${site}"), new TakeFleet(15_000, Spare), Stock(17_000, 2, Price)));

    // The spare cannot write the common values, since its service refuses one of them.
    [Fact]
    public void A_new_author_that_still_has_its_own_value_takes_no_write_of_it() => Assert.Matches(
        "ann gets 409 .*may still have the overrides",
        StoryOf(
            "none", Stock(500, 1, Price), Override(600, "", "", "${site}"), Stock(12_000, 2, Price) with { RefusedAt = Spare },
            new TakeFleet(25_000, Spare), Stock(28_000, 3, Price)));

    [Fact]
    public void A_canary_that_crashes_during_its_soak_halts_the_edition()
    {
        var story = StoryOf("auto", Stock(500, 1, Web) with { Crashes = true }, LastsUntil(80_000));
        Assert.Contains("the fleet prices is halted", story, StringComparison.Ordinal);
        Assert.DoesNotMatch(Wrote(Shop, Web), story);
    }

    [Fact]
    public void A_shop_says_when_its_pods_crash_after_the_roll_out() => Assert.Matches(
        "(?s)edition 1 of the fleet prices is stable.*Site4 +warns: this site is no longer ready",
        StoryOf("4s", Stock(500, 1, Web), new CrashPods(30_000, Shop, 25_000), LastsUntil(60_000)));

    [Theory]
    [InlineData("pause", "{}")]
    [InlineData("pin", """{"sites":["Site4"]}""")]
    [InlineData("set", """{"window":"12:00-13:00"}""")]
    public void A_shop_that_is_held_begins_no_edition(string verb, string body)
    {
        var story = StoryOf("none", Stock(500, 1, Price), new FleetCommand(12_000, Spare, verb, body), Stock(14_000, 2, Price));
        Assert.Matches($"(?s){Wrote(Shop, Price)}.*edition 2 has", story);
        Assert.DoesNotMatch($"{Wrote(Shop, Price)}.*write2", story);
    }

    [Fact]
    public void Sites_work_in_turn() => Assert.Matches(
        @"(?s)admitted \[Site3\].*admitted \[Site2\].*admitted \[Site4\].*is stable",
        StoryOf("none", FleetCommand.Set(200, Office, "atOnce", "1"), Stock(500, 1, Web), LastsUntil(20_000)));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_sleeper_ends_a_deleted_fleet_and_follows_the_new_one_of_its_name(bool removes)
    {
        var story = StoryOf(
            "none", Stock(500, 1, Price), new Stop(12_000, Shop, 20_000), FleetCommand.Delete(14_000, Office, removes),
            Stock(18_000, 2, "price2") with { Founds = true }, LastsUntil(35_000));
        Assert.Matches(Wrote(Shop, "price2"), story);
        Assert.Equal(removes, story.Contains("Site4    its cluster answers 200 to the agent: DELETE price1", StringComparison.Ordinal));
    }

    [Fact]
    public void The_last_wave_gets_editions_under_steady_writes() => Assert.Matches(
        $"(?s){Wrote(Shop, Web)}.*write16",
        StoryOf("4s", [.. Enumerable.Range(1, 16).Select(number => Stock(3_000 * number, number, Web))]).Split("is healed")[0]);

    [Fact]
    public void A_refusal_holds_back_its_release_and_nothing_else()
    {
        var story = StoryOf(
            "none", Stock(500, 1, "chart1"), Stock(700, 2, "chart2"), Stock(900, 3, Price),
            Stock(15_000, 4, "chart1") with { RefusedAt = Shop }, Stock(15_300, 5, "chart2"), Stock(15_600, 6, Price));
        Assert.Matches($"{Wrote(Shop, Price)}.*write6", story);
        Assert.DoesNotMatch($"{Wrote(Shop, "chart2")}.*write5", story);
    }

    [Fact]
    public void A_sleeper_runs_the_newest_hook_before_the_later_write()
    {
        var story = StoryOf(
            "none", Stock(500, 1, Price), new Stop(12_000, Shop, 35_000), Stock(13_000, 2, Price) with { Migrates = true },
            Stock(28_000, 3, Price) with { Migrates = true }, LastsUntil(48_000));
        Assert.Matches($"(?s){Wrote(Shop, "migrate3")}.*{Wrote(Shop, Price)}[^\n]*write3", story);
        Assert.DoesNotMatch(Wrote(Shop, "migrate2"), story);
    }

    // From --chains 1: seed 22. The spare goes on from the edition that was signed while the hook ran.
    [Fact]
    public void A_former_author_does_not_run_its_hook_again_when_a_take_lacks_its_deletion() => Assert.DoesNotMatch(
        Wrote(Office, "migrate2"),
        StoryOf(
            "none", Stock(500, 1, Price), Stock(12_500, 2, Price) with { Migrates = true }, new TakeFleet(16_000, Spare),
            LastsUntil(25_000)));

    [Fact]
    public void A_failed_hook_holds_all_later_writes_back()
    {
        var story = StoryOf(
            "none", Stock(500, 1, Price), Stock(13_000, 2, Price) with { Migrates = true, HookFailsAt = Shop }, LastsUntil(30_000));
        Assert.Matches("Site4 +warns: .*migrate2: the run has failed", story);
        Assert.DoesNotMatch($"{Wrote(Shop, Price)}.*write2", story);
    }

    [Fact]
    public void An_edition_that_deletes_an_overridden_item_waits_for_a_person() => Assert.Matches(
        "(?s)halt Targets.*a person says fleets/prices/proceed.*to the agent: DELETE price1",
        StoryOf(
            "none", Stock(500, 1, Price), Stock(700, 2, "price2"), Stock(900, 3, "price3"), Override(1_000, "", "", "${site}"),
            new Unstock(15_000, Office, Price), new Proceed(25_000, Office)));

    private static Stock Stock(int atMs, int number, string item) => new(atMs, number, Office, item);

    // Everything is healed after the last step.
    private static CheckShop LastsUntil(int atMs) => new(atMs, Office);

    private static FleetCommand Override(int atMs, string site, string labels, string text) =>
        FleetCommand.Override(atMs, Office, new(Price, site, labels, Own + text));

    private static string Wrote(string site, string item) => $"{site} +its cluster answers 20. to the agent: [A-Z]+ {item} ";

    // What happens before a person mends anything.
    private static string StoryOf(string soak, params Step[] steps)
    {
        var waves = ImmutableSortedDictionary<string, int>.Empty
            .Add(Office, FleetScenario.LastWave).Add(Spare, FleetScenario.LastWave).Add(Canary, 1).Add(Shop, FleetScenario.LastWave);
        var plan = new FleetScenario(waves) { Chain = new([Shop], [Shop]) };
        return Telling.Passes(FleetScenario.With(1, 4, plan, [FleetCommand.Found(0, Office, soak), .. steps])).Split("a person mends")[0];
    }
}

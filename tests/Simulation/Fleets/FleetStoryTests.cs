using System.Collections.Immutable;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Written worlds of a fleet. Site1 is the author, Site2 the second admin site, and Site3 the shop.</summary>
public sealed class FleetStoryTests
{
    private const string Office = "Site1", Spare = "Site2", Shop = "Site3";
    private const string Forgotten = "without a record";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restored_shop_says_that_it_may_keep_what_was_deleted_meanwhile(bool choosesIds) => Tells(
        Shop, Forgotten, choosesIds,
        new TakeBackup(0, Shop), Create(0, 1, "item1"), new LoseDisk(8_000, Shop, DataLoss.Everything, WithService: false, 8_000),
        Delete(9_000, 2, "item1"));

    // No receipt of the author shows that the shop has reported before.
    [Fact]
    public void A_restored_shop_says_so_while_the_author_is_cut_off()
    {
        var cuts = new[] { Spare, Shop, "Site4" }.Select(other => new Cut(15_000, Office, other, BothWays: true, 99_000, 0));
        var loss = new LoseDisk(8_000, Shop, DataLoss.Everything, WithService: false, 8_000);
        Step[] steps = [new TakeBackup(0, Shop), Create(0, 1, "item1"), loss, .. cuts, new CheckShop(50_000, Shop)];
        var story = Passes(choosesIds: false, steps).Story.About(ImmutableHashSet<string>.Empty);
        Assert.Contains(
            story.TakeWhile(line => !line.Contains("everything is healed", StringComparison.Ordinal)),
            line => line.Contains($" {Shop}    warns: ", StringComparison.Ordinal) && line.Contains(Forgotten, StringComparison.Ordinal));
    }

    [Fact]
    public void A_restored_author_says_that_it_may_keep_what_it_has_never_published() => Tells(
        Office, Forgotten, choosesIds: false,
        new TakeBackup(0, Office), Create(0, 1, "item1"), Create(8_000, 2, "item2"),
        new LoseDisk(8_500, Office, DataLoss.Everything, WithService: false, 1_000));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_shop_that_is_put_back_without_its_service_says_so(bool isNoticed) => Tells(
        Shop, Forgotten, choosesIds: false,
        Create(0, 1, "item1"), new TakeImage(8_000, Shop), Create(9_000, 2, "item2"),
        new PutBack(17_000, Shop, WithService: false, isNoticed, 8_000), Delete(18_000, 3, "item2"));

    [Fact]
    public void An_author_that_is_put_back_unnoticed_without_its_service_says_so() => Tells(
        Office, Forgotten, choosesIds: false,
        Create(0, 1, "item1"), new TakeImage(8_000, Office), Create(9_000, 2, "item2"), Create(17_000, 3, "item3"),
        new PutBack(17_500, Office, WithService: false, IsNoticed: false, 1_000));

    [Fact]
    public void An_author_that_is_put_back_to_before_it_founded_the_fleet_says_so() => Tells(
        Office, Forgotten, choosesIds: false,
        new TakeImage(0, Office), Create(100, 1, "item1"), Create(9_000, 2, "item2"),
        new PutBack(9_500, Office, WithService: false, IsNoticed: false, 1_000));

    [Fact]
    public void The_author_hears_a_restored_shop_whose_clock_is_behind() => Passes(
        choosesIds: false,
        new TakeBackup(0, Shop), Create(0, 1, "item1"), new ClockJump(8_000, Shop, -3_600_000),
        new LoseDisk(8_000, Shop, DataLoss.Everything, WithService: true, 1_000));

    // The take halts the roll-out, and no edition is stable, so the shop has none to follow.
    [Fact]
    public void A_restored_shop_that_waits_for_its_wave_is_no_longer_called_ready()
    {
        var waves = ImmutableSortedDictionary<string, int>.Empty.Add(Shop, 1).Add("Site4", 10).Add("Site5", 2);
        Step[] steps =
        [
            new TakeBackup(8_000, "Site5"), Create(9_086, 1, "item1"), new TakeImage(15_872, Office),
            new PutBack(18_950, Office, WithService: false, IsNoticed: true, 8_366), new TakeFleet(35_548, Spare),
            new LoseDisk(37_106, "Site5", DataLoss.Everything, WithService: false, 5_365),
        ];
        Assert.Contains("Site5    logs: this site has edition 1", Stories.Telling.Passes(FleetScenario.With(1, 5, new(waves), steps)),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_shop_that_is_put_back_to_before_its_repair_reports_that_it_differs() => Passes(
        choosesIds: false,
        Create(0, 1, "item1"), new DriftAtShop(8_000, 1, Shop, "item1", Slip.Changed), new CheckShop(8_100, Shop),
        new TakeImage(12_000, Shop),
        new RepairShop(13_000, Office, Shop), new PutBack(18_000, Shop, WithService: true, IsNoticed: false, 1_000));

    [Fact]
    public void An_author_that_starts_from_a_copy_asks_for_the_reports_again() => Passes(
        choosesIds: false,
        Create(0, 1, "item1"), new TakeImage(9_000, Office), new DriftAtShop(10_000, 1, Shop, "item1", Slip.Changed),
        new CheckShop(10_100, Shop), new PutBack(15_000, Office, WithService: true, IsNoticed: true, 1_000));

    [Fact]
    public void A_write_that_a_take_lacks_is_a_conflict_which_can_be_restored() => Tells(
        Office, "lacks 1 write", choosesIds: true,
        [
            Create(0, 1, "item1"),
            .. new[] { Spare, Shop, "Site4" }.Select(other => new Cut(8_000, Office, other, BothWays: true, 20_000, 0)),
            Create(9_000, 2, "item2"), new TakeFleet(14_000, Spare), Create(26_000, 3, "item3") with { Site = Spare },
        ]);

    [Fact]
    public void The_later_of_two_founders_is_not_ready_while_it_waits_for_its_wave() => Tells(
        Spare, "lacks 1 write", choosesIds: false,
        new LabelSite(0, Office, Spare, FleetScenario.LastWave), Create(3_060, 1, "item1") with { IsBad = true },
        Create(3_370, 2, "item2") with { Site = Spare });

    // Seed 1040 at 521ef33a.
    [Fact]
    public void The_later_of_two_founders_deletes_only_its_own_resource_of_a_name() => Tells(
        Office, "has taken over", choosesIds: true,
        Create(8_079, 1, "item1") with { Site = Spare }, Create(8_505, 2, "item1"), Delete(8_998, 3, "item1"));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_write_that_a_crash_interrupts_before_its_execution_leaves_the_resource_its_user(bool choosesIds)
    {
        var story = Passes(
            choosesIds, Create(0, 1, "item1"), new DropWrite(8_000, Office, 2),
            Create(8_100, 2, "item1") with { Verb = FleetVerb.Change, User = "bob" },
            new Crash(8_300, Office, 0, 1_000), new JoinFleet(25_000, "Site4", 1)).Story.About(ImmutableHashSet<string>.Empty);
        Assert.Contains(story, line => line.Contains("its till answers 504 to bob", StringComparison.Ordinal));
    }

    // From --fleets 1: 710073 and 710119 at 571aecb1. The write's token is not stored. The crash meets each of its files in turn.
    [Fact]
    public void A_create_that_a_crash_interrupts_after_its_execution_enters_the_next_edition_once()
    {
        for (var written = 1; written <= 5; written++)
        {
            var crash = new CrashAtFile(14_000, Office, written, 3_000);
            Assert.Contains(
                Passes(choosesIds: true, Create(0, 1, "item1"), crash, Create(14_100, 2, "item2")).Story.About(new HashSet<string>()),
                line => line.Contains("edition 2 has item1=write1 item2=write2", StringComparison.Ordinal));
        }
    }

    // From --fleets 1: 780260 at 2ab4e82a. The author takes the write before it hears of the edition that its image lacks.
    [Fact]
    public void An_author_that_is_put_back_and_loses_a_write_of_its_first_second_says_that_it_has_forgotten()
    {
        var change = Create(23_750, 3, "item2") with { Verb = FleetVerb.Change };
        var outcome = World.Run(ScenarioOf(
            choosesIds: false, Create(0, 1, "item1"), new TakeImage(9_000, Office), Create(12_000, 2, "item2"),
            new PutBack(20_000, Office, WithService: false, IsNoticed: true, 3_700), change,
            change with { AtMs = 23_850, Number = 4, Verb = FleetVerb.Delete }));
        Assert.NotEmpty(outcome.Violations);
        Assert.Matches($"{Office} +warns: .*{Forgotten}", string.Join('\n', outcome.Story.About(ImmutableHashSet<string>.Empty)));
    }

    [Fact]
    public void Nobody_is_told_of_a_create_that_an_unnoticed_image_of_the_agent_alone_takes_before_its_edition()
    {
        var outcome = World.Run(ScenarioOf(
            choosesIds: false, Create(0, 1, "item1"), new TakeImage(9_000, Office), Create(10_000, 2, "item2"),
            new PutBack(10_500, Office, WithService: false, IsNoticed: false, 1_000)));
        Assert.Equal((FleetRestJudge.Truth, "item2"), (Assert.Single(outcome.Violations).Promise, Assert.Single(outcome.Concerned)));
    }

    // The shop refuses the value, and then comes to the item anew: by a repair of drift, or with an empty disk.
    [Theory]
    [InlineData(true, "")]
    [InlineData(false, "")]
    [InlineData(true, "drift")]
    [InlineData(false, "drift")]
    [InlineData(false, "restore")]
    public void A_refused_value_does_not_arrive_with_another_users_note(bool choosesIds, string then)
    {
        var refused = Create(8_000, 2, "item1") with { Verb = FleetVerb.Change, User = FleetScenario.Limited, Number = 3 };
        Step[] loss = then switch
        {
            "drift" => [new DriftAtShop(14_000, 1, Shop, "item1", Slip.Deleted), new CheckShop(15_000, Shop)],
            "restore" => [new LoseDisk(24_000, Shop, DataLoss.Everything, WithService: true, 1_000)],
            _ => [],
        };
        Step[] steps = [new TakeBackup(0, Shop), Create(0, 1, "item1"), refused, new NoteOnItem(16_000, 4, "item1"), .. loss];
        var scenario = ScenarioOf(choosesIds, [.. steps, new Proceed(30_000, Office), new CheckShop(60_000, Shop)]);
        var story = Stories.Telling.Passes(scenario with { Fleet = scenario.Fleet! with { Strict = [Shop] }, RepairsDrift = true });
        Assert.Contains("ann gets 200 for note4", story, StringComparison.Ordinal);
    }

    // The spare takes the fleet while it is cut off, and lacks the edition with item2.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_shop_is_ready_once_a_person_has_deleted_what_a_lost_edition_had_brought(bool repairsDrift)
    {
        var cuts = new[] { Office, Shop, "Site4" }.Select(other => new Cut(9_000, other, Spare, BothWays: true, 45_000, 0));
        Step[] steps =
        [
            Create(0, 1, "item1"), Create(8_000, 2, "item2"), .. cuts, new TakeFleet(14_000, Spare), Create(60_000, 3, "item3"),
            new DriftAtShop(75_000, 1, Shop, "item2", Slip.Deleted), new CheckShop(76_000, Shop),
        ];
        var story = Stories.Telling.Passes(ScenarioOf(choosesIds: false, steps) with { RepairsDrift = repairsDrift });
        Assert.Contains("item2 is no longer in the fleet", story, StringComparison.Ordinal);
        Assert.Contains($"{Shop}    logs: this site has edition 2", story.Split("item2 is Deleted")[1], StringComparison.Ordinal);
    }

    // The image is taken while the service executes bob's write.
    [Fact]
    public void An_author_that_is_put_back_into_a_write_gives_its_user_no_later_value() => Tells(
        Office, "the data directory was copied during the write", choosesIds: false,
        Create(0, 1, "item1"), Change(8_000, 2, "item1") with { User = FleetScenario.Limited }, new TakeImage(8_045, Office),
        Change(8_400, 3, "item1"), new PutBack(20_000, Office, WithService: false, IsNoticed: true, 1_000));

    [Fact]
    public void A_restored_deletion_destroys_no_later_write()
    {
        var scenario = ScenarioOf(
            choosesIds: false, Create(0, 1, "item1"), Delete(8_000, 2, "item1"), new TakeFleet(8_100, Spare), new TakeFleet(30_000, Office),
            Change(45_000, 3, "item1"));
        Assert.Contains("the resource differs from the deleted one", Stories.Telling.Passes(scenario), StringComparison.Ordinal);
    }

    private static Scenario ScenarioOf(bool choosesIds, params Step[] steps) =>
        FleetScenario.With(1, 4, new(ImmutableSortedDictionary<string, int>.Empty.Add(Shop, 1)) { ChoosesIds = choosesIds }, steps);

    private static WriteFleet Create(int atMs, int number, string item) => new(atMs, number, Office, "ann", FleetVerb.Create, item);

    private static WriteFleet Change(int atMs, int number, string item) => Create(atMs, number, item) with { Verb = FleetVerb.Change };

    private static WriteFleet Delete(int atMs, int number, string item) => Create(atMs, number, item) with { Verb = FleetVerb.Delete };

    private static void Tells(string site, string warning, bool choosesIds, params Step[] steps) => Assert.Contains(
        Passes(choosesIds, steps).Story.About(ImmutableHashSet<string>.Empty),
        line => line.Contains($" {site}    warns: ", StringComparison.Ordinal) && line.Contains(warning, StringComparison.Ordinal));

    private static Outcome Passes(bool choosesIds, params Step[] steps)
    {
        var scenario = ScenarioOf(choosesIds, steps);
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail(Report.Whole(scenario, outcome));
        return outcome;
    }
}

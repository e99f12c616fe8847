using System.Collections.Immutable;
using Cheops.Tests.Simulation.Stories;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>Written worlds of recovery. Site3 is struck, and all heals after the last step.</summary>
public sealed class RecoveryStoryTests
{
    private const string First = "account1", Second = "account2";

    private static readonly ImmutableArray<string> Sites = ["Site1", "Site2", "Site3"];

    // A change with a scope readmits Site3, and one of the first account has its replica copied. The action enters meanwhile.
    [Theory]
    [Trait("Tier", "full")]
    [InlineData("&")]
    [InlineData("&&")]
    public void An_action_beside_the_copy_of_a_lost_replica_is_skipped_at_no_site_in_silence(string symbol)
    {
        var change = new Post(16_000, 0, First, "Site2", Booking.Set, "a") { NamesSites = true };
        var rejoin = new Rejoin(3_000, "Site3", IsEmpty: true, 1_000);
        Step[] before = [Open(First), Open(Second), rejoin, change with { AtMs = 12_000, Account = Second }];
        for (var atMs = 16_060; atMs < 16_200; atMs += 15)
        {
            var story = Passes(symbol, [.. before, change, new Post(atMs, 0, First, "Site1", Booking.Add)]);
            Assert.DoesNotContain("Site2=skipped", story, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_deletion_that_a_site_has_missed_is_told_when_it_loses_its_disk_and_gets_a_snapshot(bool countsIds)
    {
        var filling = Enumerable.Range(0, 30).Select(index => new Post(1_000 + (200 * index), 0, Second, "Site1", Booking.Set, "a"));
        Step[] missed = [new Trouble(25_000, "Site3", Mishap.Refuses, 3_000), new Post(26_000, 0, First, "Site1", Booking.Close)];
        var loss = new LoseDisk(27_000, "Site3", DataLoss.Everything, WithService: false, 2_000);
        var story = Passes("&", [Open(First), Open(Second), .. filling, .. missed, loss], countsIds, reclaimsLogs: true);
        Assert.Contains("takes a snapshot", story, StringComparison.Ordinal);
    }

    [Fact]
    public void A_replica_from_an_image_is_known_by_its_natural_key_however_much_has_changed_since()
    {
        var changes = Account.Fields.Select(field => new Post(4_000, 0, First, "Site1", Booking.Set, field));
        var putBack = new PutBack(6_000, "Site3", WithService: true, IsNoticed: true, 1_000);
        var story = Passes("&~", [Open(First), new TakeImage(3_000, "Site3"), .. changes, putBack], countsIds: true);
        Assert.DoesNotContain("replicants/mend", story, StringComparison.Ordinal);
    }

    // From --recovery 1: 700015, 700071 and 700120 at 571aecb1. The agent's image is older than the create, and its service is not.
    [Theory]
    [InlineData("&", true)]
    [InlineData("&", false)]
    [InlineData("%", true)]
    public void A_replica_that_an_image_does_not_know_and_that_lacks_a_change_gets_no_duplicate(string symbol, bool isNoticed)
    {
        var putBack = new PutBack(7_000, "Site3", WithService: false, isNoticed, 4_000);
        Step[] unknown = [Open(Second), new TakeImage(3_000, "Site3"), Open(First) with { AtMs = 5_000 }, putBack];
        var change = new Post(7_500, 0, First, "Site1", Booking.Add);
        Passes(symbol, [.. unknown, change, new Post(30_000, 0, First, "Site2", Booking.Set, "a") { NamesSites = true }], countsIds: true);
    }

    // The other group fills the log, so the change that waits for Site3 is written forward. The group's next entry lies behind it.
    [Fact]
    public void A_change_that_waits_while_the_log_is_reclaimed_outlives_a_restart_of_the_other_sites()
    {
        var filling = Enumerable.Range(0, 80).Select(index => new Post(8_000 + (200 * index), 0, Second, "Site1", Booking.Set, "a"));
        Step[] away = [new Cut(2_000, "Site3", "Site1", BothWays: true, 999_000, 0), new Cut(2_000, "Site3", "Site2", true, 999_000, 0)];
        Step[] restarts = [new Crash(34_000, "Site1", 0, 1_000), new Crash(34_000, "Site2", 0, 1_000)];
        var add = new Post(7_000, 0, First, "Site1", Booking.Add);
        Step[] steps = [Open(First), Open(Second), .. away, add, .. filling, add with { AtMs = 30_000 }, .. restarts];
        Passes("&", [.. steps, add with { AtMs = 45_000 }], reclaimsLogs: true, sitesOfSecond: ["Site1", "Site2"]);
    }

    // From --recovery 1: 700003 at 571aecb1. The emptied service gives the second account the id that the first one had there.
    [Fact]
    public void A_change_that_reaches_another_resource_under_a_reused_id_is_told()
    {
        var loss = new LoseDisk(4_000, "Site3", DataLoss.Everything, WithService: true, 3_000);
        var change = new Post(5_000, 0, First, "Site1", Booking.Set, "a");
        var outcomes = Enumerable.Range(0, 4).Select(step => World.Run(
            ScenarioOf([Open(First), loss, change, Open(Second) with { AtMs = 7_000 + (200 * step) }], "&", "&~", countsIds: true)));
        AssertWrongAndTold(outcomes, "is wrong at Site3");
    }

    // From --recovery 1: 700048 at 571aecb1. The times vary where the change meets the copy.
    [Fact]
    [Trait("Tier", "full")]
    public void A_replica_that_misses_a_change_beside_its_automatic_copy_is_told()
    {
        var change = new Post(41_000, 0, First, "Site1", Booking.Set, "a");
        var read = new Post(4_000, 0, First, "Site3", Booking.Read, "a");
        Step[] missing = [Open(First), new Drift(3_000, First, "Site3", Deletes: true), read];
        var outcomes = Enumerable.Range(0, 16).Select(step => change with { AtMs = change.AtMs + (20 * step) })
            .Select(late => World.Run(ScenarioOf([.. missing, late], "&&", "&&") with { RepairsDrift = true }));
        AssertWrongAndTold(outcomes, "cannot repair");
    }

    // From --recovery 1: 790119 at 2ab4e82a. The service drops only some connections, so the seeds vary.
    [Fact]
    public void A_create_that_only_an_images_lost_part_knew_stays_at_its_site_and_is_not_acknowledged()
    {
        var putBack = new PutBack(6_500, "Site3", WithService: false, IsNoticed: true, 3_000);
        var open = Open(First) with { AtMs = 5_000, Site = "Site3" };
        Step[] steps = [new TakeImage(2_000, "Site3"), new Trouble(4_000, "Site3", Mishap.DropsAfterwards, 3_000), open, putBack];
        var wrong = Enumerable.Range(0, 8).Select(seed => World.Run(ScenarioOf(steps, "&~", "&~", countsIds: true) with { Seed = seed }))
            .Where(outcome => !outcome.Violations.IsEmpty).ToList();
        Assert.NotEmpty(wrong);
        Assert.All(wrong, outcome => Assert.DoesNotContain("gets 201", Telling.StoryOf(outcome), StringComparison.Ordinal));
    }

    // From --recovery 1: 833057 at db3b48668. The deletion overtakes an action that the restored site may have executed.
    [Fact]
    public void A_change_that_is_given_up_after_the_deletion_leaves_no_alert()
    {
        var putBack = new PutBack(14_447, "Site3", WithService: false, IsNoticed: true, 7);
        Step[] before = [Open(Second), new TakeImage(5_853, "Site3"), new Post(11_581, 0, Second, "Site3", Booking.Set, "a"), putBack];
        Step[] racing = [new Post(16_037, 0, Second, "Site3", Booking.Add), new Post(16_239, 0, Second, "Site2", Booking.Close)];
        var story = Passes("%", [.. before, .. racing], sitesOfSecond: ["Site2", "Site3"]);
        Assert.Contains("is given up", story, StringComparison.Ordinal);
    }

    // From --recovery 1: 833111 at db3b48668. No earlier action shows what this one alters. The times vary where the drift meets it.
    [Fact]
    public void Drift_that_passes_for_the_work_of_a_first_action_is_told_to_its_client()
    {
        var add = new Post(5_000, 0, First, "Site1", Booking.Add);
        var outcomes = Enumerable.Range(0, 8).Select(step => new Drift(5_005 + (5 * step), First, "Site1", Deletes: false))
            .Select(drift => World.Run(ScenarioOf([Open(First), add, drift], "&", "&") with { RepairsDrift = true }));
        var wrong = outcomes.Where(outcome => !outcome.Violations.IsEmpty).ToList();
        Assert.NotEmpty(wrong);
        Assert.All(wrong, one => Assert.Contains("differs from Site1 in spec.fixed", Telling.StoryOf(one), StringComparison.Ordinal));
    }

    private static void AssertWrongAndTold(IEnumerable<Outcome> outcomes, string warning)
    {
        var all = outcomes.ToList();
        var wrong = all.Where(outcome => !outcome.Violations.IsEmpty).ToList();
        Assert.True(wrong.Count > 0, Telling.StoryOf(all[^1]));
        Assert.All(wrong, outcome => Assert.Matches($"warns: .*{warning}", Telling.StoryOf(outcome)));
    }

    private static Post Open(string account) => new(0, 0, account, "Site1", Booking.Open);

    private static string Passes(
        string symbol, Step[] steps, bool countsIds = false, bool reclaimsLogs = false, ImmutableArray<string>? sitesOfSecond = null) =>
        Telling.Passes(ScenarioOf(steps, symbol, symbol, countsIds, sitesOfSecond) with { ReclaimsLogs = reclaimsLogs });

    private static Scenario ScenarioOf(
        Step[] steps, string ofFirst, string ofSecond, bool countsIds = false, ImmutableArray<string>? sitesOfSecond = null) => new()
        {
            Seed = 2,
            Sites = Sites,
            Things = ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty,
            Ledgers = new([new(First, ofFirst, Sites), new(Second, ofSecond, sitesOfSecond ?? Sites)], "Site3", countsIds),
            Steps = [.. steps.Select((step, index) => step is Post post ? post with { Number = 1_001 + index } : step)],
        };
}

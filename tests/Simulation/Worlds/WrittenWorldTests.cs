using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>Written worlds of <c>&amp;</c> and <c>%</c>, for what seeds seldom draw. All heals after the last step.</summary>
public sealed class WrittenWorldTests
{
    private static readonly Wishes Calm = new()
    {
        Sites = 4,
        Changes = false,
        Neighbours = false,
        Herds = false,
        RealIds = false,
        Offers = false,
        Strong = false,
        Rights = false,
        Cascades = false,
        Slow = false,
    };

    [Fact]
    public void A_list_lacks_no_replicant_when_the_site_that_was_to_show_it_fails_between_two_pages()
    {
        // The seed decides on each site's own herds, and so on the site with which the list begins.
        var list = new ListHerds(4_000, 2, "Site4", ["Site4", "Site1", "Site2", "Site3"], 1);
        Step[] steps = [new AskOfHerd(0, 1, "herd1", HerdAct.Make, 4, "Site1"), list];
        for (var seed = 0; seed < 12; seed++)
        {
            var scenario = Scenario.Of(seed, Calm with { Herds = true });
            scenario = scenario with { Herds = scenario.Herds.Clear().Add("herd1", ["Site1", "Site4"]) };
            Passes(scenario, [.. steps, new Trouble(4_060, "Site4", Mishap.FailsAfterwards, 2_000), list with { AtMs = 7_000 }]);
        }
    }

    [Fact]
    public void A_site_that_joins_again_does_not_show_as_applied_what_has_moved_and_changed_without_it()
    {
        for (var seed = 0; seed < 6; seed++)
        {
            var scenario = Scenario.Of(seed, Calm with { Changes = true });
            var create = new Ask(0, 1, "Site1", Deed.Create, "name1", SaysScope: true, AbortsAfterMs: 0);
            Step[] away = [new LoseSite(2_000, "Site4", 12_000), new ChangeSites(6_000, "Site1", "name1", "Site2", DeletesReplica: true)];
            var change = create with { AtMs = 20_000, Number = 2, Deed = Deed.Put, SaysScope = false };
            Passes(scenario with { Things = scenario.Things.SetItem("name1", scenario.Sites) }, [create, .. away, change]);
        }
    }

    [Fact]
    public void A_site_that_joins_again_has_no_replica_of_what_has_moved_while_its_own_log_still_had_changes_open()
    {
        var create = new Ask(4_194, 1, "Site4", Deed.Create, "mark10", SaysScope: false, AbortsAfterMs: 0);
        var change = create with { AtMs = 20_494, Number = 2, Site = "Site2", Deed = Deed.Put };
        Step[] away = [new LoseSite(11_272, "Site4", 29_913), change, new ChangeSites(23_755, "Site4", "mark10", "Site1", true)];

        // With these seeds the site comes back with its old data.
        foreach (var seed in (int[])[3, 9, 23, 28, 32, 123444397])
        {
            var scenario = Scenario.Of(seed, Calm with { Changes = true, RealIds = true });
            scenario = scenario with { Things = scenario.Things.SetItem("mark10", ["Site2", "Site3", "Site4"]) };
            Passes(scenario, [new Trouble(1_312, "Site2", Mishap.Hangs, 11_879), create, .. away]);
        }
    }

    [Fact]
    public void A_restored_site_does_not_show_as_applied_an_upload_that_a_person_has_confirmed()
    {
        // With this seed Site1 and its service are put back to a backup from before the upload.
        var scenario = Scenario.Of(123444268, Calm with { Sites = 3, RealIds = true });
        var create = new Ask(2_349, 1, "Site2", Deed.Create, "number4", SaysScope: true, AbortsAfterMs: 0);
        var upload = create with { AtMs = 13_217, Number = 2, Site = "Site1", Deed = Deed.Upload };
        Step[] troubles = [new Stop(8_303, "Site1", 1_117), new Trouble(13_000, "Site1", Mishap.FailsAfterwards, 2_000)];
        scenario = scenario with { Things = scenario.Things.SetItem("number4", scenario.Sites) };
        Passes(scenario, [create, .. troubles, upload, create with { AtMs = 13_600, Number = 3, Deed = Deed.ReadThere }]);
    }

    private static void Passes(Scenario scenario, Step[] steps)
    {
        scenario = scenario with { Steps = [.. steps], Loss = 0, LeaderLostPerMille = 0 };
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail(Report.Whole(scenario, outcome));
    }
}

using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Joined lists at a site whose index is older than its service.</summary>
public sealed class StaleListTests
{
    // From --rights 1: 47486 at cd6f7aa1. The seeds differ in how much of its log the site loses.
    [Fact]
    public void A_paginated_list_lacks_no_replicant_at_a_site_that_has_lost_the_record_of_its_removal()
    {
        Step[] removal = [new AskOfHerd(0, 1, "herd1", HerdAct.Make, 6, "Site2"), new OperateHerd(2_000, "herd1", [], "Site1", "Site2")];
        for (var seed = 0; seed < 8; seed++)
        {
            var scenario = Scenario.Of(seed, Telling.Calm with { Herds = true });
            var lists = Enumerable.Range(0, 6).Select(at => new ListHerds(8_020 + (200 * at), at, "Site1", scenario.Sites, Limit: 1));
            scenario = scenario with { Herds = scenario.Herds.Clear().Add("herd1", scenario.Sites) };
            var loss = new LoseData(4_000, "Site1", DataLoss.EndOfLog, 4_000);
            Assert.Matches("Site1 +its farm answers 204", Telling.Passes(scenario, [.. removal, loss, .. lists]));
        }
    }
}

using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Coverage;

public sealed class EncountersTests
{
    private static readonly Encounter Crashed = new(Operator.Strong, Fault.Crash);

    [Fact]
    public void A_fault_counts_only_when_its_service_is_judged_after_it()
    {
        var encounters = new Encounters();
        encounters.OnJudged("shop");
        encounters.OnFault(Fault.Crash, [new("shop", "/a", Operator.Strong), new("farm", "/b", Operator.Divided)]);
        Assert.Empty(encounters.Judged);
        encounters.OnJudged("shop");
        Assert.Equal([Crashed], encounters.Judged);
    }

    [Theory]
    [InlineData(500, "Site1", false)]
    [InlineData(5_000, "Site3", false)]
    [InlineData(5_000, "Site1", true)]
    public void A_fault_counts_only_at_a_site_that_has_a_replica_by_then(int atMs, string site, bool counts)
    {
        var scenario = Scenario.Of(1, new Wishes { Mixed = true, Sites = 3 });
        Item item = new("item1", Usage.SameFields, ["Site1", "Site2"]) { Operator = "&&" };
        var create = new AskOfItem(3_000, 1, "item1", "Site1", "ann", Verb.Create);
        var outcome = World.Run(scenario with
        {
            Merges = new(Dialect.Cluster, [item], HasDetour: false) { IsMixed = true },
            Steps = [new Crash(atMs, site, 0, 100), create, new Stop(7_000, "Site3", 1)],
        });
        Assert.Equal<Violation>([], outcome.Violations.ToArray());
        Assert.Equal(counts, outcome.Met.Contains(Crashed));
    }

    [Fact]
    public void The_table_counts_worlds_and_names_its_empty_cells()
    {
        var table = new CoverageTable();
        table.Add([Crashed, new(Operator.Fleet, Fault.LostDisk)]);
        table.Add([Crashed]);
        Assert.Contains("| crash | 0 | 2 | 0 | 0 | 0 |\n", table.ToMarkdown(), StringComparison.Ordinal);
        Assert.Contains("| lost disk | 0 | 0 | 0 | 0 | 1 |\n", table.ToMarkdown(), StringComparison.Ordinal);
        Assert.DoesNotContain(Crashed, table.Empty);
        Assert.Contains(new(Operator.Ordered, Fault.Crash), table.Empty);
    }
}

using System.Collections.Immutable;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Worlds with rights in which the agents are right, and a judge could take them for wrong.</summary>
public sealed class RefusedUserTests
{
    // From --rights 1: 47423 at cd6f7aa1.
    [Fact]
    public void A_strong_read_that_a_site_passes_on_names_that_site_before_its_user()
    {
        var guards = GuardsOf(["Site2", "Site3"], "&&") with { IsAsserted = true, Prefixing = ["Site2", "Site3"] };
        var create = new AskOfSafe(1_000, 1, "safe1", "Site2", Vaults.Root, "POST", NamesSites: true);
        var stories = guards.Safes["safe1"].Select(lagging =>
        {
            var change = create with { AtMs = 4_000, Number = 2, Site = lagging == "Site2" ? "Site3" : "Site2", Method = "PATCH" };
            var read = create with { AtMs = 6_000, Number = 3, Site = "Site1", Method = "GET" };
            Step[] steps = [create, new Trouble(3_900, lagging, Mishap.Refuses, 8_000), change, read, Later(read)];
            return Telling.Passes(Scenario.Of(1, Telling.Calm with { Rights = true }) with { Guards = guards }, steps);
        }).ToList();
        Assert.Matches("answers 200 to cheops:Site[23]:cheops:Site1:root", string.Concat(stories));

        static AskOfSafe Later(AskOfSafe ask) => ask with { AtMs = 11_000, Number = 4 };
    }

    // From --rights 1: 47223 at cd6f7aa1. The seed gives the user the role at Site2 that may PATCH, and not read.
    [Fact]
    public void Changes_that_are_each_in_doubt_at_a_site_without_a_replica_end_when_a_person_has_skipped_them()
    {
        var create = new AskOfSafe(1_000, 1, "safe1", "Site1", Vaults.Root, "POST", NamesSites: true);
        var changes = Enumerable.Range(2, 3).Select(at => new AskOfSafe(at * 1_000, at, "safe1", "Site1", "gate", "PATCH", false));
        Step[] steps = [create, new LoseSafe(1_900, "Site2", "safe1"), .. changes, new Crash(6_000, "Site2", 1, 500)];
        var scenario = Scenario.Of(47223, Telling.Calm with { Rights = true }) with { Guards = GuardsOf(["Site1", "Site2", "Site3"], "&") };
        var story = Telling.Passes(scenario, [.. steps, create with { AtMs = 9_000, Number = 9, Method = "GET" }]);
        Assert.Equal(3, story.Split("a person finds PATCH on safe1 failed and says skip: 200").Length - 1);
    }

    // From 760024 at 571aecb1, in which Site2 gives the user no role. The agents retry the first change while the second is refused.
    [Fact]
    public void A_refused_change_does_not_wait_for_an_earlier_one_that_is_retried_behind_it()
    {
        var create = new AskOfSafe(0, 1, "safe1", "Site4", Vaults.Root, "POST", NamesSites: true);
        var patch = create with { AtMs = 5_000, Number = 2, User = "ann", Method = "PATCH" };
        var scenario = Scenario.Of(760024, Telling.Calm with { Rights = true, Sites = 4 }) with
        {
            Guards = GuardsOf(["Site2", "Site3", "Site4"], "%") with { IsAsserted = true },
        };
        var end = create with { AtMs = 70_000, Number = 4, Method = "GET" };
        var story = Telling.Passes(scenario, [create, patch, patch with { AtMs = 7_000, Number = 3, Method = "PUT" }, end]);
        Assert.Contains("a person finds PUT on safe1 failed", story, StringComparison.Ordinal);
    }

    // The seed gives the user no role at Site2, as above. That site then loses its safe, or its whole machine.
    [Theory]
    [InlineData("&", false)]
    [InlineData("&", true)]
    [InlineData("&~", false)]
    [InlineData("&~", true)]
    public void No_repair_and_no_restore_brings_a_value_that_a_site_has_skipped(string symbol, bool isRestored)
    {
        var create = new AskOfSafe(1_000, 1, "safe1", "Site4", Vaults.Root, "POST", NamesSites: true);
        var patch = create with { AtMs = 5_000, Number = 2, User = "ann", Method = "PATCH", NamesSites = false };
        var scenario = Scenario.Of(760024, Telling.Calm with { Rights = true, Sites = 4 }) with
        {
            Guards = GuardsOf(["Site2", "Site3", "Site4"], symbol) with { HasSiteCredential = true },
            RepairsDrift = true,
        };
        Step loss = isRestored
            ? new LoseDisk(55_000, "Site2", DataLoss.Everything, WithService: true, 1_000)
            : new LoseSafe(55_000, "Site2", "safe1");
        Step[] steps =
        [
            new TakeBackup(500, "Site2"), create, patch, new SkipRefused(50_000, "Site2"), loss, new CheckSafes(70_000, "Site2"),
            new CheckSafes(150_000, "Site3"),
        ];
        Assert.Matches("a person says operations/.*/skip .*: 200", Telling.Passes(scenario, steps));
    }

    // From --changes 0 --rights 1: 1019. The site keeps its equal safe as its own, and then loses that.
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public void No_repair_brings_the_value_of_a_change_that_was_refused_as_a_tie(string symbol)
    {
        var scenario = Scenario.Of(1019, Telling.Calm with { Rights = true }) with
        {
            Guards = GuardsOf(["Site2", "Site1"], symbol) with { IsAsserted = true },
            RepairsDrift = true,
        };
        Step[] steps =
        [
            new OwnSafe("Site1", "safe1"), new OwnSafe("Site2", "safe1"), new AskOfSafe(1_000, 1, "safe1", "Site1", "ann", "PUT", true),
            new LoseSafe(10_000, "Site2", "safe1"), new CheckSafes(11_000, "Site2"), new CheckSafes(90_000, "Site1"),
        ];
        Assert.Contains("Site2    its vault answers 403 to ann", Telling.Passes(scenario, steps), StringComparison.Ordinal);
    }

    private static Guards GuardsOf(ImmutableArray<string> sites, string symbol) =>
        new(ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty.Add("safe1", sites), false, false, [], "", [])
        {
            Operators = ImmutableDictionary<string, string>.Empty.Add("safe1", symbol),
        };
}

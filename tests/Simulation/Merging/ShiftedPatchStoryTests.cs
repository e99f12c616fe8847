using System.Collections.Immutable;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>A known fault: after a restart, the deciding site does not check whether a waiting patch's positions have shifted.</summary>
public sealed class ShiftedPatchStoryTests
{
    [Fact]
    [Trait("Tier", "full")]
    public void The_sites_differ_and_an_alert_says_so()
    {
        var create = new AskOfItem(1_000, 1, "item1", "Site1", "ann", Verb.Create);
        var add = create with { AtMs = 3_000, Number = 2, Verb = Verb.Set, What = "env[x]", Form = Form.JsonPatch };
        var shift = add with { AtMs = 6_000, Number = 4, Verb = Verb.Remove, What = "env[x]" };
        var patch = add with { AtMs = 6_020, Number = 5, Site = "Site2" };
        Step[] before = [create, add, add with { AtMs = 4_000, Number = 3, What = "env[y]" }, shift];
        var scenario = Scenario.Of(1, new Wishes { Mixed = true, Sites = 3 }) with { Loss = 0, LeaderLostPerMille = 0 };
        Item item = new("item1", Usage.SameFields, scenario.Sites) { Operator = "&" };
        var differing = Enumerable.Range(0, 8).Select(step => World.Run(scenario with
        {
            Merges = new(Dialect.Cluster, [item], HasDetour: false) { IsMixed = true },
            Steps = [.. before, patch, new Crash(6_060 + (10 * step), "Site2", 0, 500)],
        })).Where(outcome => !outcome.Violations.IsEmpty).ToList();

        Assert.NotEmpty(differing);
        Assert.All(differing, outcome => Assert.Contains(outcome.Story.About(ImmutableHashSet<string>.Empty), line =>
            line.Contains("warns: store /v1/items/item1", StringComparison.Ordinal)
            && line.Contains("spec.env", StringComparison.Ordinal)));
    }
}

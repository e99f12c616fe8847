using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Worlds with all operators at once. <c>scripts/simulate --mixed 1</c> looks for other seeds.</summary>
public sealed class MixedWorldTests
{
    private const int Seeds = 60;
    private const int SeedsOfFirstTier = 12;

    [Fact]
    public void Some_mixed_worlds_break_no_promise() => AllPass(1, SeedsOfFirstTier);

    [Fact]
    [Trait("Tier", "full")]
    public void Many_mixed_worlds_break_no_promise() => AllPass(1 + SeedsOfFirstTier, Seeds - SeedsOfFirstTier);

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public void An_action_that_no_profile_describes_keeps_its_place_beside_an_undecided_change(string actingSite)
    {
        var create = new AskOfItem(1_000, 1, "item1", "Site1", "ann", Verb.Create);
        var put = create with { AtMs = 6_000, Number = 2, Verb = Verb.Set, What = "a", Form = Form.Put };
        var act = create with { AtMs = 6_000, Number = 3, Verb = Verb.Act, What = "increment", Site = actingSite };
        for (var seed = 0; seed < 6; seed++)
        {
            var scenario = Scenario.Of(seed, new Wishes { Mixed = true, Sites = 3 }) with { Steps = [create, put, act], Loss = 0 };
            Item item = new("item1", Usage.SameFields, scenario.Sites) { Operator = "&" };
            Passes(scenario with { Merges = new(Dialect.Plain, [item], HasDetour: false) { IsMixed = true } }, "");
        }
    }

    private static void AllPass(int first, int count) =>
        Parallel.For(first, first + count, new() { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
            Passes(Scenario.Of(seed, new Wishes { Mixed = true }), $"--mixed 1 --seed {seed}"));

    private static void Passes(Scenario scenario, string remark)
    {
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail($"{remark}\n{Report.Whole(scenario, outcome)}");
    }
}

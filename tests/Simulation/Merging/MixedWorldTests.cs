using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Worlds with all operators at once. <c>scripts/simulate --mixed 1</c> looks for other seeds.</summary>
public sealed class MixedWorldTests
{
    private const int Seeds = 60;
    private const int SeedsOfFirstTier = 12;

    private static readonly AskOfItem Create = new(1_000, 1, "item1", "Site1", "ann", Verb.Create);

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
        var put = Create with { AtMs = 6_000, Number = 2, Verb = Verb.Set, What = "a", Form = Form.Put };
        var act = Create with { AtMs = 6_000, Number = 3, Verb = Verb.Act, What = "increment", Site = actingSite };
        for (var seed = 0; seed < 6; seed++)
        {
            var scenario = Scenario.Of(seed, new Wishes { Mixed = true, Sites = 3 }) with { Steps = [Create, put, act], Loss = 0 };
            Item item = new("item1", Usage.SameFields, scenario.Sites) { Operator = "&" };
            Passes(scenario with { Merges = new(Dialect.Plain, [item], HasDetour: false) { IsMixed = true } }, "");
        }
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public void A_change_without_a_scope_right_behind_its_create_reaches_all_sites(string symbol)
    {
        for (var at = 1_010; at < 1_200; at += 20) Passes(symbol, Dialect.Cluster, Create, Set(2, at, "Site1", "a"));
    }

    [Fact]
    public void A_change_without_a_scope_waits_while_the_site_that_has_created_its_resource_is_cut_off()
    {
        Step[] steps = [Create, Set(2, 3_000, "Site1", "a"), new Crash(3_500, "Site1", 1, 500), Set(3, 4_500, "Site1", "b")];
        for (var at = 1_010; at < 1_200; at += 20) Passes("&", Dialect.Cluster, [.. steps, CutOff(at, "Site2"), CutOff(at, "Site3")]);

        static Cut CutOff(int at, string from) => new(at, "Site1", from, BothWays: true, 4_000, 0);
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public void A_replicant_does_not_become_one_copy_beside_a_change_with_only(string commanded)
    {
        var only = Set(2, 6_000, "Site1", Stores.Own) with { OnlyAt = "Site1" };
        for (var at = 6_000; at < 6_100; at += 10) Passes("&", Dialect.Cluster, Create, only, new SetMode(at, "item1", commanded, "&&"));
    }

    [Fact]
    public void A_change_of_operator_waits_for_an_action_that_no_profile_describes()
    {
        var act = Set(2, 6_000, "Site1", "increment") with { Verb = Verb.Act };
        Passes("&", Dialect.Plain, Create, new Trouble(5_900, "Site2", Mishap.Fails, 600), act, new SetMode(9_000, "item1", "Site1", "&~"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public void A_change_with_only_does_not_own_what_an_action_that_no_profile_describes_does_meanwhile(string symbol)
    {
        var act = Set(2, 6_000, "Site2", "increment") with { Verb = Verb.Act };
        var (only, again) = (Set(3, 0, "Site1", Stores.Own) with { OnlyAt = "Site1" }, act with { AtMs = 9_000, Number = 4 });
        for (var at = 6_000; at < 6_160; at += 10) Passes(symbol, Dialect.Plain, Create, act, only with { AtMs = at }, again);
    }

    [Fact]
    public void A_site_with_a_change_in_doubt_holds_up_no_change_at_another_site()
    {
        var act = Set(2, 6_000, "Site1", "increment") with { Verb = Verb.Act };
        Step[] steps = [Create, new Trouble(5_900, "Site2", Mishap.Fails, 600), act, Set(3, 9_000, "Site2", "a")];
        var story = Passes("&", Dialect.Cluster, [.. steps, Set(4, 12_000, "Site1", "b"), Set(5, 40_000, "Site3", "b")]);
        Assert.Matches(@"\b15\.\d+ s +Site1 +ann gets 200 for m4", story);
    }

    [Fact]
    public void A_read_of_one_copy_waits_for_an_action_that_no_profile_describes()
    {
        var act = Set(2, 6_000, "Site1", "increment") with { Verb = Verb.Act };
        var (trouble, afterRead) = (new Trouble(5_900, "Site2", Mishap.Fails, 600), Set(3, 15_000, "Site2", "a") with { Form = Form.Put });
        Passes("&&", Dialect.Plain, Create, trouble, act, afterRead, Set(4, 30_000, "Site1", "b"));
    }

    [Fact]
    public void An_action_that_may_have_run_is_not_repeated_after_the_doubt_about_another()
    {
        var act = Set(2, 6_000, "Site2", "increment") with { Verb = Verb.Act };
        var trouble = new Trouble(5_000, "Site1", Mishap.FailsAfterwards, 3_000);

        // The earlier action must arrive second, as it does on the slower line.
        foreach (var (seed, at) in Enumerable.Range(1, 6).SelectMany(seed => (IEnumerable<(int, int)>)[(seed, 5_998), (seed, 6_002)]))
            Passes(seed, "&~", Dialect.Cloud, Create, trouble, act, act with { AtMs = at, Number = 3, Site = "Site3" });
    }

    [Fact]
    public void A_value_that_is_replaced_while_a_site_fits_it_is_not_written_as_the_later_user()
    {
        Step[] concurrent = [Create, Set(2, 6_000, "Site2", "b"), Set(3, 6_000, "Site1", "a")];
        for (var at = 6_010; at < 6_130; at += 10)
            Passes("&~", Dialect.Cluster, [.. concurrent, Set(4, at, "Site1", "a") with { User = "bob" }]);
    }

    private static AskOfItem Set(int number, int atMs, string site, string what) =>
        new(atMs, number, "item1", site, "ann", Verb.Set, what) { Form = Form.MergePatch };

    // Returns the story.
    private static string Passes(string symbol, Dialect dialect, params Step[] steps) => Passes(1, symbol, dialect, steps);

    private static string Passes(int seed, string symbol, Dialect dialect, params Step[] steps)
    {
        var scenario = Scenario.Of(seed, new Wishes { Mixed = true, Sites = 3 });
        Item item = new("item1", Usage.SameFields, scenario.Sites) { Operator = symbol };
        var merges = new MergeScenario(dialect, [item], HasDetour: false) { IsMixed = true };
        return Passes(scenario with { Steps = [.. steps.OrderBy(step => step.AtMs)], Loss = 0, Merges = merges }, "");
    }

    private static void AllPass(int first, int count) =>
        Parallel.For(first, first + count, new() { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
            Passes(Scenario.Of(seed, new Wishes { Mixed = true }), $"--mixed 1 --seed {seed}"));

    private static string Passes(Scenario scenario, string remark)
    {
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail($"{remark}\n{Report.Whole(scenario, outcome)}");
        return string.Join('\n', outcome.Story.About(outcome.Concerned));
    }
}

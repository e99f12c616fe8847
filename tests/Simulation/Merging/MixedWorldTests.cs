using System.Text.RegularExpressions;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Worlds with all operators at once. <c>scripts/simulate --mixed 1</c> looks for other seeds.</summary>
public sealed class MixedWorldTests
{
    private static readonly AskOfItem Create = new(1_000, 1, "item1", "Site1", "ann", Verb.Create);

    public static TheoryData<int> FirstTier => FixedWorlds.Mixed.FirstTier;

    public static TheoryData<int> FullTier => FixedWorlds.Mixed.FullTier;

    public static TheoryData<int> LongTier => FixedWorlds.Mixed.LongTier(60);

    [Theory]
    [MemberData(nameof(FirstTier))]
    public void Some_mixed_worlds_break_no_promise(int seed) => FixedWorlds.Mixed.Passes(seed);

    [Theory]
    [Trait("Tier", "full")]
    [MemberData(nameof(FullTier))]
    public void Many_mixed_worlds_break_no_promise(int seed) => FixedWorlds.Mixed.Passes(seed);

    [Theory]
    [Trait("Tier", "long")]
    [MemberData(nameof(LongTier))]
    public void Further_mixed_worlds_break_no_promise(int seed) => FixedWorlds.Mixed.Passes(seed);

    [Theory]
    [InlineData(8300033, "a patch that followed a failed read did not renew the common value of an own field")]
    public void Mixed_worlds_that_failed_once_do_not_fail_again(int seed, string once) =>
        Passes(Scenario.Of(seed, new Wishes { Mixed = true }), $"--mixed 1 --seed {seed}: once, {once}");

    [Theory]
    [Trait("Tier", "full")]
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
    [Trait("Tier", "full")]
    [InlineData("&")]
    [InlineData("&&")]
    public void A_change_without_a_scope_right_behind_its_create_reaches_all_sites(string symbol)
    {
        for (var at = 1_010; at < 1_200; at += 20) Passes(symbol, Dialect.Cluster, Create, Set(2, at, "Site1", "a"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public void A_change_without_a_scope_waits_while_the_site_that_has_created_its_resource_is_cut_off()
    {
        Step[] steps = [Create, Set(2, 3_000, "Site1", "a"), new Crash(3_500, "Site1", 1, 500), Set(3, 4_500, "Site1", "b")];
        for (var at = 1_010; at < 1_200; at += 20) Passes("&", Dialect.Cluster, [.. steps, CutOff(at, "Site2"), CutOff(at, "Site3")]);

        static Cut CutOff(int at, string from) => new(at, "Site1", from, BothWays: true, 4_000, 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_change_without_a_scope_waits_for_a_create_that_a_crash_has_left_undecided(bool isCutOff)
    {
        Step[] cuts = isCutOff ? [CutOff("Site2"), CutOff("Site3")] : [];
        var act = Set(2, 5_000, "Site1", "increment") with { Verb = Verb.Act };
        Passes("&", Dialect.Cluster, [Create, new CrashAtWrite(1_001, "Site1", 0, 1_000), act, .. cuts]);

        static Cut CutOff(string from) => new(1_800, "Site1", from, BothWays: true, 12_000, 0);
    }

    [Theory]
    [Trait("Tier", "full")]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public void A_replicant_does_not_become_one_copy_beside_a_change_with_only(string commanded)
    {
        var only = Set(2, 6_000, "Site1", Stores.Own) with { OnlyAt = "Site1" };
        for (var at = 6_000; at < 6_100; at += 10) Passes("&", Dialect.Cluster, Create, only, new SetMode(at, "item1", commanded, "&&"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public void A_replicant_does_not_become_one_copy_at_a_site_that_has_not_heard_of_a_replica_with_own_fields()
    {
        var only = Set(2, 6_000, "Site2", Stores.Own) with { OnlyAt = "Site2" };
        Step[] steps = [Create, new Trouble(1_030, "Site2", Mishap.IsBusy, 1_500), CutOff("Site1"), CutOff("Site3"), only];
        for (var at = 10_000; at < 12_000; at += 100) Passes("&~", Dialect.Cluster, [.. steps, new SetMode(at, "item1", "Site1", "&&")]);

        static Cut CutOff(string from) => new(2_000, "Site2", from, BothWays: true, 8_000, 0);
    }

    [Fact]
    public void A_change_of_operator_waits_for_an_action_that_no_profile_describes()
    {
        var act = Set(2, 6_000, "Site1", "increment") with { Verb = Verb.Act };
        Passes("&", Dialect.Plain, Create, new Trouble(5_900, "Site2", Mishap.Fails, 600), act, new SetMode(9_000, "item1", "Site1", "&~"));
    }

    [Theory]
    [Trait("Tier", "full")]
    [InlineData("&")]
    [InlineData("&~")]
    public void A_change_with_only_does_not_own_what_an_action_that_no_profile_describes_does_meanwhile(string symbol)
    {
        var act = Set(2, 6_000, "Site2", "increment") with { Verb = Verb.Act };
        var (only, again) = (Set(3, 0, "Site1", Stores.Own) with { OnlyAt = "Site1" }, act with { AtMs = 9_000, Number = 4 });
        for (var at = 6_000; at < 6_160; at += 10) Passes(symbol, Dialect.Plain, Create, act, only with { AtMs = at }, again);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public void A_change_with_only_that_has_no_response_is_its_sites_own(string symbol)
    {
        var only = Set(2, 6_000, "Site2", Stores.Own) with { OnlyAt = "Site2" };
        var sentBack = Set(3, 16_000, "Site2", "a") with { Form = Form.Put };
        Mishap[] mishaps = [Mishap.FailsAfterwards, Mishap.Drops, Mishap.DropsAfterwards, Mishap.Hangs];
        Step[] faults =
        [
            .. mishaps.SelectMany(mishap => Enumerable.Range(0, 4).Select(at => new Trouble(6_005 + (15 * at), "Site2", mishap, 200))),
            .. Enumerable.Range(0, 3).Select(after => new CrashAtWrite(5_900, "Site2", 2 * after, 500)),
        ];
        var stories = faults.Select(fault => Passes(symbol, Dialect.Cluster, Create, fault, only, sentBack))
            .Select(outcome => string.Join('\n', outcome.Story.About(outcome.Concerned))).ToList();
        foreach (var status in (string[])["0", "5.."])
        {
            Assert.Contains(stories, story =>
                story.Contains("answers 200 to ann, m2", StringComparison.Ordinal) && Regex.IsMatch(story, $"ann gets {status} for m2"));
        }
    }

    private static AskOfItem Set(int number, int atMs, string site, string what) =>
        new(atMs, number, "item1", site, "ann", Verb.Set, what) { Form = Form.MergePatch };

    private static Outcome Passes(string symbol, Dialect dialect, params Step[] steps)
    {
        var scenario = Scenario.Of(1, new Wishes { Mixed = true, Sites = 3 });
        Item item = new("item1", Usage.SameFields, scenario.Sites) { Operator = symbol };
        var merges = new MergeScenario(dialect, [item], HasDetour: false) { IsMixed = true };
        return Passes(scenario with { Steps = [.. steps.OrderBy(step => step.AtMs)], Loss = 0, Merges = merges }, "");
    }

    private static Outcome Passes(Scenario scenario, string remark)
    {
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail($"{remark}\n{Report.Whole(scenario, outcome)}");
        return outcome;
    }
}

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

    private static void AllPass(int first, int count) =>
        Parallel.For(first, first + count, new() { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            var scenario = Scenario.Of(seed, new Wishes { Mixed = true });
            var outcome = World.Run(scenario);
            if (!outcome.Violations.IsEmpty) Assert.Fail($"--mixed 1 --seed {seed}\n{Report.Whole(scenario, outcome)}");
        });
}

using Xunit.Abstractions;

namespace Cheops.Tests.Simulation.Coverage;

/// <summary>Runs after all other tests, which have run the worlds by then.</summary>
[CollectionDefinition(nameof(CoverageTests), DisableParallelization = true)]
public sealed class AfterAllWorlds;

[Collection(nameof(CoverageTests))]
public sealed class CoverageTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Tier", "full")]
    public void Every_operator_meets_every_fault_in_a_world_that_passes()
    {
        var table = FixedWorlds.Cover().Table;
        output.WriteLine(table.ToMarkdown());
        Assert.Empty(table.Empty);
    }
}

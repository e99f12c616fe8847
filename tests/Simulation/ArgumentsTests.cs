using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation;

/// <summary>The command line of <c>scripts/simulate</c>.</summary>
public sealed class ArgumentsTests
{
    [Fact]
    public void Options_that_fit_together_are_read()
    {
        var wishes = new Wishes { Mixed = true, Restores = true, Sites = 4, Slow = false };
        Assert.Equal(new Arguments(7, 2, wishes, false), Read("--seed 7 --seeds 2 --mixed 1 --restores 1 --sites 4 --slow 0 --no-shrink"));
        Assert.Equal(new Arguments(1, 100, new() { Changes = false, Strong = true }, true), Read("--changes 0 --strong 1"));
        Assert.Equal(new Arguments(1, 100, new() { Fleets = true, Sick = true }, true), Read("--sick 1 --fleets 1"));
    }

    [Theory]
    [InlineData("--fleets 1 --recovery 1", "--recovery")]
    [InlineData("--rights 1 --merges 1", "--rights")]
    [InlineData("--sick 1 --recovery 1", "--recovery")]
    [InlineData("--restores 1", "--mixed")]
    [InlineData("--strong 1 --changes 1", "--strong")]
    [InlineData("--fleets 2", "--fleets")]
    [InlineData("--seeds 0", "--seeds")]
    [InlineData("--seeds", "--seeds")]
    [InlineData("--bogus 1", "--bogus")]
    public void An_option_that_would_have_no_effect_is_refused_by_name(string line, string named) =>
        Assert.Contains(named, Assert.Throws<FormatException>(() => Read(line)).Message, StringComparison.Ordinal);

    private static Arguments Read(string line) => Arguments.Read(line.Split(' '), seed: 1);
}

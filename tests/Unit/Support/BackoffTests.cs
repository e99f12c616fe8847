using Cheops.Agent.Support;

namespace Cheops.Tests.Unit.Support;

/// <summary>The pauses between retries.</summary>
public sealed class BackoffTests
{
    [Theory]
    [InlineData(0, 100)]
    [InlineData(30, 100)]
    [InlineData(100, 200)]
    [InlineData(400, 800)]
    [InlineData(800, 1000)]
    [InlineData(1000, 1000)]
    [InlineData(int.MaxValue, 1000)]
    public void A_pause_is_twice_the_previous_one_within_its_bounds(int previousMs, int nextMs) =>
        Assert.Equal(nextMs, new Backoff(100, 1000).After(previousMs));

    [Theory]
    [InlineData(0)]
    [InlineData(250)]
    [InlineData(9000)]
    public void A_constant_pause_does_not_depend_on_the_previous_one(int previousMs) =>
        Assert.Equal(250, Backoff.Constant(250).After(previousMs));

    [Fact]
    public void The_default_backoff_never_pauses() => Assert.Equal(0, default(Backoff).After(500));
}

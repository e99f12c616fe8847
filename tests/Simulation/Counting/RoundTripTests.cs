namespace Cheops.Tests.Simulation.Counting;

public sealed class RoundTripTests
{
    [Fact]
    public void Real_agents_take_no_more_round_trips_than_the_manual_says()
    {
        using var counts = new StringWriter();
        Assert.True(new RoundTrips(counts).Judge(), counts.ToString());
    }
}

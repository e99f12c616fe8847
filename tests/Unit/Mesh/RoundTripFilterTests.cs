using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Mesh;

public sealed class RoundTripFilterTests
{
    [Fact]
    public void The_shortest_round_trip_outlasts_a_starved_agent_and_follows_a_line_that_has_become_long()
    {
        var (filter, nowUs) = (new RoundTripFilter(), 0L);
        void Add(long sampleUs) => filter.Add(sampleUs, nowUs += Bounds.HeartbeatMs * 1_000L);

        Add(300);
        for (var left = 8; left > 0; left--) Add(80_000);
        Assert.Equal((300, 80_000), (filter.ShortestUs, filter.MedianUs));

        Add(80_000);
        Assert.Equal(80_000, filter.ShortestUs);
    }
}

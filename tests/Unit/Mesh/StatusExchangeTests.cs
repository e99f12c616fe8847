using System.Collections.Immutable;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Mesh;

public sealed class StatusExchangeTests
{
    [Theory]
    [InlineData(3, 300)]
    [InlineData(20, 30)]
    [InlineData(64, 10)]
    public void Jitter_on_one_link_is_told_the_more_rarely_the_more_links_a_site_has(int links, int expected)
    {
        var (exchange, whole) = (new StatusExchange(), 0);
        var steady = Enumerable.Range(0, links).ToImmutableDictionary(site => $"Site{site}", _ => 1_000L);
        for (var (beat, us) = (0, 1_000L); beat < 300; beat++)
        {
            var frame = new Frame { Kind = FrameKind.Heartbeat };
            var status = new HeartbeatStatus { RoundTrips = steady.SetItem("Site0", us) };
            if (exchange.Write(ref frame, status, isUp: true, isMetered: false).Length > HeartbeatStatus.BriefWithFleetsSize)
                (whole, us) = (whole + 1, us == 1_000 ? 9_000 : 1_000);

            // The peer confirms that it holds this status.
            exchange.Keep(frame with { Stream = (frame.Stream << 32) | 1 }, new(), hearsUs: true);
        }

        Assert.Equal(expected, whole);
    }
}

using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Mesh;

public sealed class DialWatchTests
{
    private static readonly LinkView Up = new(IsUp: true, TimeSpan.Zero, IdleS: 40), Down = Up with { IsUp = false };

    private readonly DialWatch _watch = new();
    private int _reads;

    // The seconds until the next step, without the slack of tests.
    private double Until(DialStep step, LinkView link, bool isHeard = true)
    {
        for (var ms = Bounds.LinkTickMs; ms < 1_000_000; ms += Bounds.LinkTickMs)
        {
            if (_watch.Next(link, _reads, isHeard) is not DialStep.Wait and var next)
            {
                Assert.Equal(step, next);
                return (ms - (step == DialStep.Renew ? Timeouts.LinkSlackMs : 0)) / 1000.0;
            }
        }

        return double.NaN;
    }

    [Fact]
    public void An_idle_connection_is_pinged_and_stays_while_it_responds()
    {
        for (; _reads < 3; _reads++) Assert.Equal(40, Until(DialStep.Ping, Up));
        Assert.Equal(40, Until(DialStep.Ping, Up));
        Assert.InRange(Until(DialStep.Renew, Up), 5, 5.5);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(1, 10)]
    public void A_connection_that_stays_silent_after_its_link_was_down_is_renewed_though_the_link_is_back(int delayS, int patienceS)
    {
        var delay = TimeSpan.FromSeconds(delayS);
        Assert.Equal(DialStep.Wait, _watch.Next(Up, ++_reads, isHeard: true));
        Assert.Equal(0.25, Until(DialStep.Ping, Down with { Delay = delay }));
        Assert.InRange(Until(DialStep.Renew, Up with { Delay = delay }), patienceS, patienceS + 0.5);
    }

    [Fact]
    public void A_connection_at_which_no_agent_listens_is_renewed_ever_more_rarely()
    {
        foreach (var seconds in (int[])[2, 4, 8])
        {
            _watch.Begin();
            Assert.InRange(Until(DialStep.Renew, Down with { IdleS = 120 }, isHeard: false), seconds, seconds + 0.5);
        }
    }
}

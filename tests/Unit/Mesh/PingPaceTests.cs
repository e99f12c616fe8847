using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Tests.Unit.Mesh;

public sealed class PingPaceTests
{
    private static readonly MeshOptions Options =
        new() { Site = "Z", Peers = [new("A", "127.0.0.1", 1), new("B", "127.0.0.1", 2)], Directory = "" };

    private static readonly SiteStatus Metered = new() { Name = "A", State = SiteState.Up, Heartbeat = TimeSpan.FromSeconds(30) };
    private static readonly SiteStatus Lost = Metered with { State = SiteState.Down, IsSilent = true };
    private static readonly SiteStatus Plain = new() { Name = "B", State = SiteState.Up };

    private readonly PingPace _pace = new();
    private int _now;
    private int _restarts;

    private Pings? After(int seconds, params SiteStatus[] links)
    {
        Pings? pings = null;
        for (; seconds > 0; seconds--)
        {
            pings = _pace.Next(Options, links, TimeSpan.FromSeconds(++_now), out var restarts);
            if (restarts) _restarts++;
        }

        return pings;
    }

    [Fact]
    public void Pings_follow_the_other_end_and_are_quick_for_a_while_after_a_loss()
    {
        Assert.Equal(new Pings(5, 1), After(5, Plain));
        Assert.Equal(new Pings(40, 1), After(5, Metered, Plain));
        Assert.Equal(new Pings(5, 1), After(48, Lost, Plain));
        Assert.Equal(new Pings(40, 1), After(10, Lost, Plain));
        Assert.Equal(0, _restarts);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void A_server_whose_only_link_is_stuck_is_restarted_once(bool isSilent, int restarts)
    {
        After(5, Metered);
        Assert.Equal(new Pings(40, 1), After(20, Lost with { IsSilent = isSilent }));
        Assert.Equal(restarts, _restarts);
    }

    [Fact]
    public void A_slow_line_gets_patience_and_a_stall_does_not()
    {
        var slow = Plain with { Delay = TimeSpan.FromMilliseconds(600) };
        After(5, Plain);
        Assert.Equal(new Pings(5, 1), After(2, slow));
        Assert.Equal(new Pings(5, 6), After(2, slow));
        Assert.Equal(new Pings(5, 6), After(60, Plain));
        Assert.Equal(new Pings(5, 1), After(8, slow with { State = SiteState.Down, IsSilent = true }));
    }
}

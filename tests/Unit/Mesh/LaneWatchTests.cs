using Cheops.Agent.Mesh.Nats;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>A link is reported when its site is heard and its lanes do not deliver, and at no other time.</summary>
public sealed class LaneWatchTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly LaneWatch _watch;
    private bool? _delivers = false;
    private int _probes;
    private int _reports;

    public LaneWatchTests() => _watch = new LaneWatch(
        () =>
        {
            _probes++;
            return Task.FromResult(_delivers);
        },
        () => _reports++,
        _time);

    private (int Probes, int Reports) Hear(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            _watch.Heard();
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        return (_probes, _reports);
    }

    [Fact]
    public void A_link_is_dead_after_three_lost_probes_ten_seconds_apart()
    {
        Assert.Equal((2, 0), Hear(20));
        Assert.Equal((3, 1), Hear(1));
    }

    [Fact]
    public void A_link_that_delivers_is_probed_again_only_after_a_miss()
    {
        _delivers = true;
        Assert.Equal((1, 0), Hear(100));
        _watch.Missed();
        Assert.Equal((2, 0), Hear(100));
    }

    [Fact]
    public void A_probe_without_a_result_does_not_count()
    {
        _delivers = null;
        Assert.Equal((10, 0), Hear(100));
    }

    [Fact]
    public void A_delivery_ends_the_count()
    {
        Hear(20);
        _delivers = true;
        Hear(10);
        _delivers = false;
        _watch.Missed();
        Assert.Equal((5, 0), Hear(20));
    }

    [Fact]
    public void A_lane_that_comes_late_after_each_cut_is_not_dead()
    {
        for (var cut = 0; cut < 5; cut++)
        {
            _watch.Note(isUp: true);
            Hear(1);
            _watch.Note(isUp: false);
            _time.Advance(LaneWatch.Interval);
        }

        Assert.Equal((5, 0), (_probes, _reports));
        _watch.Note(isUp: true);
        Assert.Equal((8, 1), Hear(21));
    }

    [Fact]
    public void A_restart_that_did_not_help_is_repeated_after_an_hour_and_one_that_did_when_needed()
    {
        Assert.Equal(1, Hear(3620).Reports);
        Assert.Equal(2, Hear(10).Reports);
        _delivers = true;
        Hear(10);
        _delivers = false;
        _watch.Missed();
        Assert.Equal(3, Hear(30).Reports);
    }
}

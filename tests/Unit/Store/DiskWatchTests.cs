using Cheops.Proto;
using Cheops.Store;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Store;

public sealed class DiskWatchTests : IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly DiskWrites _writes = new();
    private readonly List<DiskState> _told = [];
    private readonly DiskWatch _watch;

    public DiskWatchTests()
    {
        _watch = new(_writes, _time);
        _watch.Changed += () => _told.Add(_watch.State);
    }

    public void Dispose() => _watch.Dispose();

    [Fact]
    public void A_write_that_waits_for_five_seconds_stalls_the_disk_until_it_ends()
    {
        var stalled = _watch.Stalled;
        using (_writes.BeginSync())
        {
            Pass(5);
            Assert.Empty(_told);
            Pass(0.25);
            Assert.True(stalled.IsCancellationRequested);
            Pass(60);
        }

        Pass(0.25);
        Assert.Equal([DiskState.Stalled, DiskState.Working], _told);
        Assert.False(_watch.Stalled.IsCancellationRequested);
    }

    [Fact]
    public void A_slow_disk_and_a_long_queue_that_moves_are_not_stalled()
    {
        using var large = _writes.BeginSync();
        for (var left = 20; left > 0; left--)
        {
            using (_writes.BeginSync()) Pass(3);
        }

        Assert.Empty(_told);
    }

    [Fact]
    public void A_disk_is_slow_from_a_wait_of_a_second_until_a_quick_sync()
    {
        List<bool> told = [];
        _watch.SlownessChanged += told.Add;
        using (_writes.BeginSync()) Pass(0.75);
        Pass(1);
        Assert.Empty(told);

        using (_writes.BeginSync()) Pass(1.5);
        using (_writes.BeginSync()) Pass(0.5);
        _writes.Begin().Dispose();
        Pass(60);
        Assert.Equal([true], told);

        _writes.BeginSync().Dispose();
        Pass(0.25);
        Assert.Equal([true, false], told);
    }

    [Fact]
    public void Writes_that_the_cache_takes_do_not_hide_a_sync_that_hangs()
    {
        using var hanging = _writes.BeginSync();
        for (var left = 24; left > 0; left--)
        {
            using (_writes.Begin()) Pass(0.25);
        }

        Assert.Equal([DiskState.Stalled], _told);
    }

    [Fact]
    public void A_disk_whose_every_sync_takes_too_long_stays_stalled()
    {
        for (var left = 5; left > 0; left--)
        {
            using (_writes.BeginSync()) Pass(8);
        }

        Assert.Equal([DiskState.Stalled], _told);
    }

    [Fact]
    public void An_agent_that_was_paused_does_not_blame_its_disk()
    {
        using var write = _writes.BeginSync();
        Pass(1);
        _time.Advance(TimeSpan.FromMinutes(1));
        Pass(1);
        Assert.Empty(_told);
    }

    [Fact]
    public void A_disk_that_has_room_for_moments_stays_full()
    {
        var state = DiskState.Full;
        _watch.Add(() => state);
        for (var turn = 0; turn < 10; turn++)
        {
            state = turn % 2 == 0 ? DiskState.Full : DiskState.Working;
            Pass(2);
        }

        Assert.Equal([DiskState.Full], _told);
        Pass(2);
        Assert.Equal([DiskState.Full, DiskState.Working], _told);
    }

    [Theory]
    [InlineData(DiskState.Working)]
    [InlineData(DiskState.Failed)]
    public void A_failed_sync_counts_until_one_succeeds_unless_a_store_has_ended(DiskState ofStore)
    {
        _watch.Add(() => ofStore);
        _writes.BeginSync().Fail();
        Pass(60);
        Assert.Equal([DiskState.Failed], _told);

        _writes.BeginSync().Dispose();
        Pass(1);
        Assert.Equal(ofStore, _watch.State);
    }

    [Theory]
    [InlineData(DiskState.Working, false)]
    [InlineData(DiskState.Failed, true)]
    public void A_store_that_fails_ends_the_waits_of_that_moment(DiskState ofStore, bool isEnded)
    {
        var before = _watch.Stalled;
        _watch.Add(() => ofStore);
        _writes.BeginSync().Fail();
        Pass(0.25);
        var after = _watch.Stalled;
        _writes.BeginSync().Fail();
        Pass(60);
        Assert.Equal((isEnded, false), (before.IsCancellationRequested, after.IsCancellationRequested));
    }

    [Fact]
    public void Nothing_is_looked_at_while_nothing_is_written()
    {
        var looks = 0;
        _watch.Add(() => ++looks > 0 ? DiskState.Working : DiskState.Failed);
        _writes.BeginSync().Dispose();
        Pass(60);
        Assert.Equal(2, looks);
    }

    private void Pass(double seconds)
    {
        for (; seconds > 0; seconds -= 0.25) _time.Advance(TimeSpan.FromSeconds(0.25));
    }
}

using Cheops.Agent.Replication.Writes.Context;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication;

public sealed class WriteLoadTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Queue<IDisposable> _places = [];
    private readonly WriteLoad _load;

    public WriteLoadTests() => _load = new(_time);

    [Fact]
    public void Writes_below_the_bound_may_wait_for_any_time()
    {
        Assert.Equal(WriteLoad.WritesWaitingMax - 1, Offer(WriteLoad.WritesWaitingMax - 1));
        Pass(60_000);
        Assert.Equal(1, Offer(1));
    }

    [Fact]
    public void A_burst_passes_and_a_queue_that_stands_is_held_at_the_bound()
    {
        Assert.Equal(1_000, Offer(1_000));
        Pass(WriteLoad.BurstMaxMs);
        Assert.Equal(0, Offer(1));

        End(1_000 - WriteLoad.WritesWaitingMax + 10);
        Assert.Equal(10, Offer(1_000));
    }

    [Fact]
    public void After_an_overload_a_burst_passes_again()
    {
        Offer(1_000);
        Pass(WriteLoad.BurstMaxMs);
        Assert.Equal(0, Offer(1));
        End(1_000);
        Pass(WriteLoad.BurstMaxMs);

        Assert.Equal(1_000, Offer(1_000));
    }

    [Fact]
    public void Writes_that_wait_for_one_group_leave_every_other_its_share()
    {
        Offer(1_000);
        Pass(60_000);

        Assert.Equal([0, WriteLoad.GroupShare, WriteLoad.GroupShare], [Offer(100, group: 1), Offer(100, group: 2), Offer(100, group: 3)]);
    }

    [Fact]
    public void A_large_write_counts_as_several()
    {
        const int Size = 4 * WriteLoad.SmallBodySizeMax;
        Assert.Equal(WriteLoad.WritesWaitingMax / 4, Offer(WriteLoad.WritesWaitingMax / 4, size: Size));
        Pass(WriteLoad.BurstMaxMs);
        Assert.Equal(0, Offer(1));

        End(2);
        Assert.Equal([1, 4], [Offer(1, size: Size), Offer(100)]);
    }

    [Fact]
    public void A_burst_is_bounded_in_bytes()
    {
        const int Size = 128 * 1024;
        Assert.Equal(WriteLoad.BurstSizeMax / Size, Offer(1_000, size: Size));
        Assert.Equal(WriteLoad.GroupShare, Offer(1_000, group: 2, Size));
    }

    [Fact]
    public void A_write_leaves_once()
    {
        Offer(1_000);
        Pass(WriteLoad.BurstMaxMs);
        for (var again = 0; again < 1_000; again++) _places.Peek().Dispose();

        Assert.Equal(0, Offer(1));
    }

    private void Pass(int ms) => _time.Advance(TimeSpan.FromMilliseconds(ms));

    private int Offer(int writes, int group = 1, int size = 256)
    {
        var taken = 0;
        for (; taken < writes && _load.TryEnter(group, size) is { } place; taken++) _places.Enqueue(place);
        return taken;
    }

    private void End(int writes)
    {
        for (var left = writes; left > 0; left--) _places.Dequeue().Dispose();
    }
}

using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>How much is in flight on a link.</summary>
public sealed class SendWindowTests
{
    // A peer that has a hundred thousand single bytes before it hears no heartbeat for seconds.
    [Theory]
    [InlineData(1)]
    [InlineData(SendWindow.StreamChunkSizeMin)]
    public void Is_bounded_in_messages_as_well_as_in_bytes(int size)
    {
        var count = Fill(new SendWindow(), size);
        Assert.InRange(count, 1, (Bounds.LinkWindowStartSize / Bounds.FrameCost) + 1);
        Assert.InRange(count * size, 1, Bounds.LinkWindowStartSize + SendWindow.StreamChunkSizeMin);
    }

    [Fact]
    public void Has_all_its_room_again_once_everything_has_arrived()
    {
        var window = new SendWindow();
        var last = (ulong)Fill(window, 7);
        Assert.True(window.HasRoom(TrafficClass.Small, 0));
        Assert.False(window.OnAcknowledged(LinkLane.Control, last, 0, 1000));
        Assert.True(window.OnAcknowledged(LinkLane.Bulk, last, 0, 1000));
        Assert.False(window.OnAcknowledged(LinkLane.Bulk, last, 0, 1000));
        Assert.Equal(0, window.InFlight);
    }

    [Fact]
    public void Starts_small_again_after_a_long_pause()
    {
        var window = new SendWindow();
        window.OnAcknowledged(LinkLane.Bulk, (ulong)Fill(window, 2000), 0, 1000);
        window.Age(1_000_000);
        Assert.True(window.Size > Bounds.LinkWindowStartSize);
        window.Age(2000L * SendWindow.LineMeasureKeptMs);
        Assert.Equal(Bounds.LinkWindowStartSize, window.Size);
    }

    private static int Fill(SendWindow window, int size)
    {
        var count = 0;
        while (window.HasRoom(TrafficClass.Bulk, 0))
            window.OnSent(LinkLane.Bulk, (ulong)++count, TrafficClass.Bulk, SendWindow.CostOf(size), 0);
        return count;
    }
}

using Cheops.Agent.Hosting.Lifecycle;

namespace Cheops.Tests.Unit.Hosting;

public sealed class MetronomeTests
{
    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(5), Never = Timeout.InfiniteTimeSpan, Long = TimeSpan.FromMinutes(1);

    private readonly Metronome _metronome = new(Beat, "beats of a test");

    [Fact]
    public async Task Timers_repeat_on_one_thread_until_they_are_disposed_of()
    {
        using var fired = new SemaphoreSlim(0);
        var threads = new List<string?>();
        void Note(object? state)
        {
            threads.Add(Thread.CurrentThread.Name);
            fired.Release();
        }

        await using (_metronome.CreateTimer(Note, null, Beat, Beat))
        await using (_metronome.CreateTimer(Note, null, Beat, 2 * Beat))
        {
            for (var left = 10; left > 0; left--) Assert.True(await fired.WaitAsync(Long));
        }

        var count = threads.Count;
        await Task.Delay(5 * Beat, _metronome).WaitAsync(Long);
        Assert.Equal(Enumerable.Repeat("beats of a test", count), threads);
    }

    [Fact]
    public async Task Other_timers_go_on_without_a_callback_that_blocks()
    {
        using SemaphoreSlim entered = new(0), released = new(0);
        await using var blocking = _metronome.CreateTimer(Block, null, Beat, Beat);
        Assert.True(await entered.WaitAsync(Long));
        _metronome.LeaveBlockedThread();
        _metronome.LeaveBlockedThread();

        await Task.Delay(10 * Beat, _metronome).WaitAsync(Long / 2);
        Assert.Equal(0, entered.CurrentCount);
        blocking.Change(Never, Never);
        released.Release();

        void Block(object? state)
        {
            entered.Release();
            released.Wait(Long);
        }
    }

    [Fact]
    public async Task An_earlier_timer_wakes_the_thread_and_a_stopped_one_does_not_fire()
    {
        var firings = 0;
        using var late = _metronome.CreateTimer(_ => firings++, null, TimeSpan.FromHours(1), Never);
        await Task.Delay(Beat, _metronome).WaitAsync(Long);
        await Task.Delay(Beat, _metronome).WaitAsync(Long);
        Assert.Equal(0, firings);

        late.Change(Beat, Never);
        await Task.Delay(3 * Beat, _metronome).WaitAsync(Long);
        late.Change(Never, Beat);
        await Task.Delay(3 * Beat, _metronome).WaitAsync(Long);
        Assert.Equal(1, firings);
    }

    [Fact]
    public async Task Disposing_waits_for_a_callback_that_runs()
    {
        using SemaphoreSlim entered = new(0), released = new(0);
        var timer = _metronome.CreateTimer(_ => _ = entered.Release() == 0 && released.Wait(Long), null, Beat, Never);
        Assert.True(await entered.WaitAsync(Long));

        var disposing = timer.DisposeAsync().AsTask();
        Assert.False(disposing.IsCompleted);
        released.Release();
        await disposing.WaitAsync(Long);
    }
}

using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Proto;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Turns at one service.</summary>
[InSimulatedTime]
public sealed class ServiceLimiterTests
{
    private static readonly ServiceReply Answered = new(ReplyKind.Responded, new BufferedResponse(200, default, default), "");
    private static readonly ServiceReply NotReached = new(ReplyKind.Unreachable, null, "it is down");

    private readonly FakeTimeProvider _time = SimulatedTime.NewClock();
    private readonly ServiceLimiter _line;

    public ServiceLimiterTests() => _line = new ServiceLimiter(_time, CancellationToken.None);

    [Fact]
    public async Task What_clients_wait_for_does_not_stand_behind_what_follows()
    {
        var following = Enumerable.Range(0, Bounds.OperationsInFlightMax + 2).Select(_ => _line.AcquireFollowingAsync()).ToArray();
        Assert.Equal(Bounds.OperationsInFlightMax, following.Count(one => one.IsCompleted));
        Assert.NotNull(await _line.AcquireDecidingAsync());

        // In the order in which they asked.
        (await following[0]).Dispose();
        Assert.Equal((true, false), (following[^2].IsCompleted, following[^1].IsCompleted));
    }

    [Fact]
    public async Task A_drain_begins_no_attempt_and_waits_for_those_under_way_and_then_for_their_records()
    {
        var limiters = new ServiceLimiters(_time, CancellationToken.None);
        var (permit, unrecorded) = (await limiters.Of("one").AcquireFollowingAsync(), limiters.KeepUntilRecorded());

        var drain = limiters.DrainAsync(TimeSpan.FromSeconds(20));
        Task[] later = [limiters.Of("one").AcquireFollowingAsync(), limiters.Of("two").AcquireFollowingAsync()];
        await PassAsync(2 * ServiceLimiters.RecordingTimeMaxMs);
        permit.Dispose();
        await PassAsync(ServiceLimiters.RecordingTimeMaxMs / 2);
        Assert.False(drain.IsCompleted);
        unrecorded.Dispose();
        await PassAsync(200);

        Assert.True(drain.IsCompleted);
        Assert.DoesNotContain(later, static one => one.IsCompleted);
    }

    [Fact]
    public async Task A_drain_ends_although_a_service_never_responds()
    {
        var limiters = new ServiceLimiters(_time, CancellationToken.None);
        using var permit = await limiters.Of("one").AcquireFollowingAsync();
        using var unrecorded = limiters.KeepUntilRecorded();

        var drain = limiters.DrainAsync(TimeSpan.FromSeconds(1));
        await PassAsync(1_000, () => !drain.IsCompleted);
        await PassAsync(ServiceLimiters.RecordingTimeMaxMs, () => drain.IsCompleted);
        Assert.False(await drain);
    }

    // A watch uses up the time for draining, and an attempt of &~ holds nothing but its permit.
    [Fact]
    public async Task A_drain_waits_for_an_attempt_although_clients_have_left_it_no_time()
    {
        var limiters = new ServiceLimiters(_time, CancellationToken.None);
        var permit = await limiters.Of("one").AcquireFollowingAsync();

        var drain = limiters.DrainAsync(TimeSpan.Zero);
        await PassAsync(1_000, () => !drain.IsCompleted);
        permit.Dispose();
        await PassAsync(100, () => drain.IsCompleted);

        Assert.True(await drain);
    }

    [Fact]
    public async Task Who_has_no_turn_in_time_leaves_the_line()
    {
        var turns = new List<Permit?>();
        for (var i = 0; i < Bounds.OperationsInFlightMax; i++) turns.Add(await _line.AcquireDecidingAsync());
        var late = _line.AcquireDecidingAsync();
        _time.Advance(TimeSpan.FromMilliseconds(Bounds.PermitWaitMaxMs - 1));
        var next = _line.AcquireDecidingAsync();
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Null(await late);
        turns[0]!.Dispose();
        Assert.NotNull(await next);
        Assert.False(_line.AcquireDecidingAsync().IsCompleted);
    }

    [Fact]
    public async Task A_service_that_is_not_reached_is_tried_by_one_operation_at_a_time_after_growing_pauses()
    {
        // Of many that find it away at once, all say the same.
        var first = Enumerable.Range(0, 5).Select(_ => _line.AcquireFollowingAsync()).ToArray();
        foreach (var one in first)
        {
            _line.Report(NotReached);
            (await one).Dispose();
        }

        Assert.Equal("it is down", _line.WhyUnreachable);
        var waiting = Enumerable.Range(0, 20).Select(_ => _line.AcquireFollowingAsync()).ToArray();
        var tried = 0;
        foreach (var pause in (int[])[100, 200, 400, 800, 1_600, 3_200, 6_400, 12_800, 15_000, 15_000])
        {
            await PassAsync(pause - 1);
            Assert.Equal(tried, waiting.Count(one => one.IsCompleted));
            await PassAsync(1, () => waiting.Count(one => one.IsCompleted) > tried);
            Assert.Equal(++tried, waiting.Count(one => one.IsCompleted));
            _line.Report(NotReached);
            (await waiting[tried - 1]).Dispose();
        }

        // It is there again: all go on, and the first pause is short again.
        _line.Report(Answered);
        Assert.Null(_line.WhyUnreachable);
        Assert.All(waiting, one => Assert.True(one.IsCompleted));
        _line.Report(NotReached);
        var after = _line.AcquireFollowingAsync();
        await PassAsync(99);
        Assert.False(after.IsCompleted);
        await PassAsync(1, () => after.IsCompleted);
    }

    [Fact]
    public async Task A_try_that_takes_its_time_does_not_hold_up_the_others()
    {
        _line.Report(NotReached);
        var (slow, other) = (_line.AcquireFollowingAsync(), _line.AcquireFollowingAsync());
        await PassAsync(100, () => slow.IsCompleted);
        Assert.False(other.IsCompleted);
        await PassAsync(200, () => other.IsCompleted);
    }

    [Fact]
    public async Task What_a_client_waits_for_is_sent_to_a_service_that_was_not_reached_and_finds_it()
    {
        _line.Report(NotReached);
        var following = _line.AcquireFollowingAsync();
        Assert.NotNull(await _line.AcquireDecidingAsync());
        Assert.False(following.IsCompleted);
        _line.Report(Answered);
        Assert.True(following.IsCompleted);
    }

    [Fact]
    public async Task Very_many_that_are_tried_again_are_tried_one_after_the_other()
    {
        var pauses = Enumerable.Range(0, 10).Select(_ => _line.BackOffAsync(100)).ToArray();
        await PassAsync(100, () => pauses.Any(one => one.IsCompleted));
        for (var i = 1; i < pauses.Length; i++)
        {
            Assert.Equal(i, pauses.Count(one => one.IsCompleted));
            await PassAsync(ServiceLimiter.RetrySpacingMs, () => pauses.Count(one => one.IsCompleted) > i);
        }
    }

    private async Task PassAsync(int ms, Func<bool>? then = null)
    {
        await SimulatedTime.PassAsync(_time, ms, ms);
        Assert.True(then?.Invoke() ?? true, $"not after {ms} ms");
    }
}

using Cheops.Agent.Support;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Support;

/// <summary>Background work by key. The keys are letters, and the test ends each attempt itself.</summary>
[InSimulatedTime]
public sealed class WorkQueueTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly Dictionary<char, TaskCompletionSource<WorkResult>> _running = [];
    private readonly List<(char Key, Exception Error)> _errors = [];
    private WorkQueue<char> _queue;
    private string _started = "";

    public WorkQueueTests() => _queue = NewQueue(isConcurrent: true);

    private WorkQueue<char> NewQueue(bool isConcurrent) => new(AttemptAsync, new Backoff(100, 400), _time)
    {
        IsConcurrent = isConcurrent,
        OnError = (key, error) => _errors.Add((key, error)),
    };

    private Task<WorkResult> AttemptAsync(char key)
    {
        _started += key;
        return (_running[key] = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
    }

    /// <summary>Lets time pass, ticks, and returns the keys whose attempts the tick has started.</summary>
    private string Tick(int afterMs = 0, int limit = int.MaxValue)
    {
        _time.Advance(TimeSpan.FromMilliseconds(afterMs));
        var before = _started.Length;
        _queue.Tick(limit);
        return _started[before..];
    }

    private Task EndAsync(char key, WorkResult result)
    {
        _running[key].SetResult(result);
        return SimulatedTime.IdleAsync();
    }

    private Task FailAsync(char key, Exception error)
    {
        _running[key].SetException(error);
        return SimulatedTime.IdleAsync();
    }

    private void AssertDueAfter(int ms, char key) => Assert.Equal(("", $"{key}"), (Tick(ms - 1), Tick(1)));

    [Fact]
    public async Task A_key_is_attempted_at_the_next_tick_and_leaves_when_it_is_done()
    {
        _queue.Add('a');
        Assert.Equal(("", false), (_started, _queue.IsEmpty));
        Assert.Equal("a", Tick());
        await EndAsync('a', WorkResult.Done);
        Assert.Equal((true, ""), (_queue.IsEmpty, Tick(1000)));
    }

    [Fact]
    public async Task A_key_has_one_attempt_at_a_time_and_a_caller_joins_it()
    {
        _queue.Add('a');
        Tick();
        var joined = _queue.RunNowAsync('a');
        Tick(1000);
        Assert.Equal(("a", true, false), (_started, _queue.IsRunning('a'), joined.IsCompleted));
        await EndAsync('a', WorkResult.Retry);
        Assert.Equal((false, false), (await joined, _queue.IsRunning('a')));
    }

    [Fact]
    public async Task A_caller_runs_a_key_without_its_pause_and_a_key_that_is_not_queued_counts_as_done()
    {
        _queue.Add('a', delayMs: 1000);
        Assert.True(await _queue.RunNowAsync('b'));
        var running = _queue.RunNowAsync('a');
        await EndAsync('a', WorkResult.Done);
        Assert.Equal((true, "a"), (await running, _started));
    }

    [Fact]
    public async Task The_pause_runs_from_the_end_of_an_attempt_and_doubles_up_to_its_bound()
    {
        _queue.Add('a');
        Tick();
        foreach (var pauseMs in (int[])[100, 200, 400, 400])
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            await EndAsync('a', WorkResult.Retry);
            AssertDueAfter(pauseMs, 'a');
        }
    }

    [Fact]
    public async Task A_polling_key_is_attempted_at_the_next_tick_without_a_pause()
    {
        _queue.Add('a', delayMs: 100);
        Tick(100);
        await EndAsync('a', WorkResult.Poll);
        Assert.Equal("a", Tick());
    }

    [Fact]
    public async Task A_key_that_is_added_again_while_it_waits_keeps_its_pause_and_is_attempted_once()
    {
        _queue.Add('a', delayMs: 300);
        Tick(100);
        _queue.Add('a');
        AssertDueAfter(200, 'a');
        await EndAsync('a', WorkResult.Done);
        Assert.True(_queue.IsEmpty);
    }

    [Fact]
    public async Task A_key_that_is_added_during_its_attempt_is_attempted_once_more()
    {
        _queue.Add('a');
        Tick();
        _queue.Add('a');
        await EndAsync('a', WorkResult.Done);
        Assert.Equal("a", Tick());
        await EndAsync('a', WorkResult.Done);
        Assert.True(_queue.IsEmpty);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hastened_key_is_due_at_once_and_its_backoff_starts_anew(bool isDuringAttempt)
    {
        _queue.Add('a', delayMs: 400);
        Tick(400);
        if (isDuringAttempt) _queue.Hasten('a');
        await EndAsync('a', WorkResult.Retry);
        if (!isDuringAttempt) _queue.Hasten('a');
        Assert.Equal("a", Tick());
        await EndAsync('a', WorkResult.Retry);
        AssertDueAfter(100, 'a');
    }

    [Fact]
    public void Hastening_queues_no_key()
    {
        _queue.Hasten('a');
        Assert.Equal((true, ""), (_queue.IsEmpty, Tick()));
    }

    [Fact]
    public void Sync_drops_the_other_keys_adds_the_new_ones_and_keeps_the_pauses_of_the_known_ones()
    {
        _queue.Sync("ab", delayMs: 100);
        Tick(50);
        _queue.Sync("bc", delayMs: 100);
        AssertDueAfter(50, 'b');
        AssertDueAfter(50, 'c');
        Assert.Equal("", Tick(1000));
    }

    [Fact]
    public async Task Sync_neither_drops_nor_repeats_a_running_attempt()
    {
        _queue.Sync("a");
        Tick();
        _queue.Sync("");
        _queue.Sync("a");
        Assert.Equal((true, ""), (_queue.IsRunning('a'), Tick()));
        await EndAsync('a', WorkResult.Done);
        Assert.True(_queue.IsEmpty);
    }

    [Fact]
    public void A_tick_starts_no_more_than_its_limit_of_the_due_keys_oldest_first()
    {
        _queue.Add('z', delayMs: 100);
        foreach (var key in "cab") _queue.Add(key);
        Assert.Equal(("ca", "b"), (Tick(limit: 2), Tick(limit: 2)));
    }

    [Fact]
    public async Task A_key_that_fails_goes_to_the_back_and_starves_no_other()
    {
        _queue.Sync("abc");
        for (var round = 0; round < 5; round++) await EndAsync(Tick(1000, limit: 1).Single(), WorkResult.Retry);
        Assert.Equal("abcab", _started);
    }

    [Fact]
    public void A_concurrent_queue_overlaps_the_attempts_of_different_keys()
    {
        _queue.Sync("ab");
        Assert.Equal("ab", Tick());
        _queue.Add('c');
        Assert.Equal("c", Tick());
    }

    [Fact]
    public async Task A_serial_queue_starts_an_attempt_when_the_one_before_has_ended()
    {
        _queue = NewQueue(isConcurrent: false);
        _queue.Sync("ab");
        Assert.Equal("a", Tick());
        _queue.Add('c');
        Assert.Equal("", Tick());
        await EndAsync('a', WorkResult.Done);
        Assert.Equal(("ab", ""), (_started, Tick()));
        await EndAsync('b', WorkResult.Done);
        Assert.Equal("c", Tick());
    }

    [Fact]
    public async Task An_io_error_a_time_out_or_a_cancellation_is_reported_and_retried_with_backoff()
    {
        Exception[] errors = [new IOException(), new TimeoutException(), new OperationCanceledException(), new ObjectDisposedException("")];
        _queue.Add('a');
        Tick();
        foreach (var (error, pauseMs) in errors.Zip([100, 200, 400, 400]))
        {
            await FailAsync('a', error);
            AssertDueAfter(pauseMs, 'a');
        }

        Assert.Equal(errors.Select(error => ('a', error)), _errors);
    }

    [Fact]
    public async Task Any_other_error_reaches_the_caller_and_the_key_is_retried()
    {
        _queue.Add('a');
        var running = _queue.RunNowAsync('a');
        await FailAsync('a', new InvalidOperationException());
        await Assert.ThrowsAsync<InvalidOperationException>(() => running);
        AssertDueAfter(100, 'a');
    }

    [Fact]
    public async Task An_error_of_any_kind_does_not_stop_the_later_keys_of_a_serial_queue()
    {
        _queue = NewQueue(isConcurrent: false);
        _queue.Sync("abc");
        Tick();
        await FailAsync('a', new IOException());
        await FailAsync('b', new InvalidOperationException());
        Assert.Equal("abc", _started);
    }

    [Fact]
    public async Task A_bug_is_reported_apart_from_errors_and_its_key_is_retried()
    {
        var bugs = new List<Exception>();
        _queue = new(AttemptAsync, new Backoff(100, 400), _time) { OnError = (key, error) => _errors.Add((key, error)), OnBug = bugs.Add };
        _queue.Add('a');
        Tick();
        await FailAsync('a', new InvalidOperationException());

        Assert.IsType<InvalidOperationException>(Assert.Single(bugs));
        Assert.Empty(_errors);
        Assert.Equal("a", Tick(afterMs: 100));
    }
}

using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Replication.Checking;

public sealed class ReconcileQueueTests
{
    private static readonly ReplicantKey Tea = KeyOf("tea");

    private readonly FakeTimeProvider _time = new();
    private readonly ReconcileQueue _queue;

    public ReconcileQueueTests() => _queue = new(_time);

    [Fact]
    public void A_replicant_has_one_step_at_a_time_and_gets_one_that_came_meanwhile()
    {
        _queue.Add(ReconcileStep.Observe, Tea, 0);
        _queue.Add(ReconcileStep.Compare, Tea, 0);
        var first = Assert.Single(_queue.TakeDue());
        _queue.Add(ReconcileStep.Observe, Tea, 0);
        Assert.Empty(_queue.TakeDue());

        _queue.End(first, WorkResult.Done, givesUp: true);
        Assert.Equal(first, Assert.Single(_queue.TakeDue()));
        _queue.End(first, WorkResult.Done, givesUp: true);
        Assert.Equal(ReconcileStep.Compare, Assert.Single(_queue.TakeDue()).Step);
    }

    [Fact]
    public void A_verification_runs_beside_the_repair_that_waits_for_it()
    {
        _queue.Sync(ReconcileStep.Repair, [Tea]);
        Assert.Single(_queue.TakeDue());
        _queue.Sync(ReconcileStep.VerifyLapsed, [Tea]);
        _queue.Add(ReconcileStep.Observe, Tea, 0);

        var verification = Assert.Single(_queue.TakeDue());
        _queue.End(verification, WorkResult.Done, givesUp: false);

        Assert.Equal(ReconcileStep.VerifyLapsed, verification.Step);
        Assert.Empty(_queue.TakeDue());
    }

    [Theory]
    [InlineData(0, 5)]
    [InlineData(ReconcileRules.PutOffMaxMs, 14)]
    [InlineData(int.MaxValue, 104)]
    public void Further_changes_put_a_comparison_off_only_for_so_long(int putsOffForMs, int seconds)
    {
        var passed = 0;
        for (; _queue.TakeDue().Count == 0; passed++)
        {
            if (passed < 100) _queue.Add(ReconcileStep.Compare, Tea, ReconcileRules.SuspicionMs, putsOffForMs);
            _time.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(seconds, passed);
    }

    [Fact]
    public void A_standing_step_keeps_its_backoff_until_it_is_hastened_or_not_wanted()
    {
        Assert.Equal([10, 20, 40], new[] { SecondsUntilRetry(), SecondsUntilRetry(), SecondsUntilRetry() });
        _queue.Hasten(ReconcileStep.RetryRefused, Tea);
        Assert.Equal([0, 10], new[] { SecondsUntilRetry(), SecondsUntilRetry() });

        _queue.Sync(ReconcileStep.RetryRefused, []);
        Assert.Empty(_queue.KeysOf(ReconcileStep.RetryRefused));
    }

    [Fact]
    public void A_check_that_is_always_postponed_is_left_to_the_sweep()
    {
        _queue.Add(ReconcileStep.Compare, Tea, 0);
        var attempts = 0;
        for (; _queue.TakeDue() is [var due]; attempts++)
        {
            _queue.End(due, WorkResult.Retry, givesUp: true);
            _queue.BeginTick();
            _time.Advance(TimeSpan.FromMinutes(1));
        }

        Assert.Equal(7, attempts);
    }

    [Fact]
    public void The_queue_and_the_checks_of_one_heartbeat_are_bounded()
    {
        for (var at = 0; at <= ReconcileQueue.WaitingMax; at++) _queue.Add(ReconcileStep.Observe, KeyOf($"item{at}"), 0);
        Assert.Equal(ReconcileQueue.WaitingMax, _queue.KeysOf(ReconcileStep.Observe).Count);

        var due = _queue.TakeDue();
        Assert.Equal(ReconcileRules.ScheduleOf(ReconcileStep.Observe).PerTickMax, due.Count);
        due.ForEach(one => _queue.End(one, WorkResult.Done, givesUp: true));
        Assert.Empty(_queue.TakeDue());
        _queue.BeginTick();
        Assert.Equal(due.Count, _queue.TakeDue().Count);
    }

    private static ReplicantKey KeyOf(string name) => new("shop", "/items", name);

    private int SecondsUntilRetry()
    {
        for (var passed = 0; ; passed++)
        {
            _queue.Sync(ReconcileStep.RetryRefused, [Tea]);
            if (_queue.TakeDue() is [var due])
            {
                _queue.End(due, WorkResult.Retry, givesUp: false);
                return passed;
            }

            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }
}

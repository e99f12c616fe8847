using System.Collections.Concurrent;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What a site has carried out is told, whatever the clock does.</summary>
[InSimulatedTime]
public sealed class AppliedReportsTests
{
    [Fact]
    public async Task What_is_added_is_proposed_also_when_the_time_of_gathering_is_over_at_once()
    {
        var proposed = new ConcurrentQueue<OperationId>();
        var reports = new AppliedReports("Site1", ProposeAsync, new HastyTime());
        for (var number = 1; number <= 3; number++) await reports.AddAsync(new OperationId((UInt128)number), new ServiceResult(200, "", ""));
        Assert.Equal([1, 2, 3], proposed.Select(id => (int)id.Value));

        Task ProposeAsync(AppliedManyEntry entry)
        {
            foreach (var (id, _) in entry.Applied) proposed.Enqueue(id);
            return Task.CompletedTask;
        }
    }

    [Fact]
    public async Task Few_are_told_one_entry_after_the_other_and_many_are_gathered()
    {
        var proposed = new List<int>();
        var recorded = new TaskCompletionSource();
        var reports = new AppliedReports("Site1", ProposeAsync, SimulatedTime.NewClock());
        var first = AddAsync(1);
        await SimulatedTime.SettleAsync(() => proposed.Count == 1, "the first is proposed");
        var next = AddAsync(Bounds.AppliedAtOnceMax + 1);
        recorded.SetResult();
        await Task.WhenAll(first, next);
        Assert.Equal([1, Bounds.AppliedAtOnceMax + 1], proposed);

        // The clock stands still, so the moment in which more may come is never over.
        _ = AddAsync(1);
        await SimulatedTime.IdleAsync();
        Assert.Equal(2, proposed.Count);

        Task AddAsync(int count) => Task.WhenAll(Enumerable.Range(1, count).Select(number => reports.AddAsync(new OperationId((UInt128)number), new ServiceResult(200, "", ""))));

        Task ProposeAsync(AppliedManyEntry entry)
        {
            lock (proposed) proposed.Add(entry.Applied.Length);
            return recorded.Task;
        }
    }

    // Its timers are due before whoever sets one goes on, as on a machine that stands still for a while.
    private sealed class HastyTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            callback(state);
            return new Fired();
        }

        private sealed class Fired : ITimer
        {
            public bool Change(TimeSpan dueTime, TimeSpan period) => true;

            public void Dispose()
            {
            }

            public ValueTask DisposeAsync() => default;
        }
    }
}

using System.Collections.Concurrent;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What a site has carried out is reported without a pause.</summary>
[InSimulatedTime]
public sealed class AppliedReportsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Results_leave_at_once_until_the_window_is_full_and_then_share_an_entry(int window)
    {
        var (proposed, recorded) = (new ConcurrentQueue<int[]>(), new TaskCompletionSource());
        var reports = new AppliedReports("Site1", ProposeAsync, () => window);
        var added = new List<Task>();
        for (var number = 0; number < window + Bounds.AppliedManyMax + 1; number++)
        {
            added.Add(reports.AddAsync(new OperationId((UInt128)number), new ServiceResult(200, "", "")));
            if (number < window) await SimulatedTime.SettleAsync(() => proposed.Count == number + 1, "it is proposed");
        }

        await SimulatedTime.IdleAsync();
        Assert.Equal(window, proposed.Count);
        Assert.DoesNotContain(added, task => task.IsCompleted);

        recorded.SetResult();
        await Task.WhenAll(added);
        Assert.Equal([.. Enumerable.Repeat(1, window), Bounds.AppliedManyMax, 1], proposed.Select(ids => ids.Length));
        Assert.Equal(Enumerable.Range(0, added.Count), proposed.SelectMany(ids => ids));

        Task ProposeAsync(AppliedManyEntry entry)
        {
            proposed.Enqueue([.. entry.Applied.Select(applied => (int)applied.Id.Value)]);
            return recorded.Task;
        }
    }
}

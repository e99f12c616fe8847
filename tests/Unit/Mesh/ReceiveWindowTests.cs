using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Mesh;

public sealed class ReceiveWindowTests
{
    [Fact]
    public void Streams_share_the_budget_never_lose_credit_and_give_all_back()
    {
        const int Count = 20;
        var budget = new WindowBudget();
        var (windows, read) = (new ReceiveWindow[Count], new long[Count]);
        for (var i = 0; i < Count; i++)
        {
            windows[i] = new ReceiveWindow(budget);
            windows[i].Advance();
            for (var turn = 0; turn < 10 * (i + 1); turn++) ReadQuarter(turn % (i + 1));
        }

        var sizes = windows.Select((window, i) => window.Limit - read[i] - Bounds.StreamWindowStartSize).ToArray();
        Assert.InRange(sizes.Sum(), WindowBudget.StreamWindowBudget, WindowBudget.StreamWindowBudget + WindowBudget.StreamAdvanceBudget);
        Assert.InRange(sizes.Max(), 0, 2 * sizes.Min());
        foreach (ref var window in windows.AsSpan()) window.Release();
        Assert.Equal(WindowBudget.StreamAdvanceSizeMax, budget.TakeAdvance());
        Assert.Equal(WindowBudget.StreamWindowBudget / 3, budget.Resize(0, long.MaxValue, 0));

        void ReadQuarter(int i)
        {
            var limit = windows[i].Limit;
            read[i] += (limit - read[i]) / 4;
            Assert.True(windows[i].Renew(read[i], 100_000, 0));
            Assert.True(windows[i].Limit > limit);
        }
    }
}

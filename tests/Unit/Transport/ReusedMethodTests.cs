using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Unit.Transport;

public sealed class ReusedMethodTests
{
    [AsyncMethodBuilder(typeof(ReusedMethodBuilder<>))]
    private static async ValueTask<int> SumAsync(params Task<int>[] parts)
    {
        var sum = 0;
        foreach (var part in parts) sum += await part;
        return sum;
    }

    [AsyncMethodBuilder(typeof(ReusedMethodBuilder))]
    private static async ValueTask FailAsync(Task before)
    {
        await before;
        throw new InvalidOperationException("as told");
    }

    [Fact]
    public async Task Results_and_errors_come_whether_or_not_it_waited()
    {
        Assert.Equal(3, await SumAsync(Task.FromResult(1), Task.FromResult(2)));
        var late = new TaskCompletionSource<int>();
        var sum = SumAsync(late.Task, Task.FromResult(2), late.Task);
        Assert.False(sum.IsCompleted);
        late.SetResult(5);
        Assert.Equal(12, await sum);
        Assert.Equal(
            "as told", (await Assert.ThrowsAsync<InvalidOperationException>(async () => await FailAsync(Task.CompletedTask))).Message);
        var failing = FailAsync(Task.Delay(1));
        Assert.Equal("as told", (await Assert.ThrowsAsync<InvalidOperationException>(async () => await failing)).Message);
    }

    [Fact]
    public async Task Many_that_wait_at_once_have_each_their_own()
    {
        for (var round = 0; round < 20; round++)
        {
            var parts = Enumerable.Range(0, 300).Select(_ => new TaskCompletionSource<int>(
                round % 2 == 0 ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None)).ToArray();
            var sums = parts.Select((part, i) => SumAsync(part.Task, Task.FromResult(1000 * i)).AsTask()).ToArray();
            for (var i = parts.Length - 1; i >= 0; i--) parts[i].SetResult(i);
            Assert.Equal(parts.Select((_, i) => 1001 * i), await Task.WhenAll(sums));
        }
    }

    [Fact]
    public async Task A_result_is_given_once()
    {
        var late = new TaskCompletionSource<int>();
        var sum = SumAsync(late.Task);
        late.SetResult(1);
        Assert.Equal(1, await sum);
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await sum);
    }

    [Fact]
    [SuppressMessage("Reliability", "CA2012", Justification = "Each is consumed once, after all of them wait.")]
    public void Waiting_allocates_nothing_once_as_many_have_waited()
    {
        var gates = Enumerable.Range(0, 50).Select(_ => new Gate()).ToArray();
        var waits = new ValueTask<int>[gates.Length];
        var sum = 0;
        Assert.Equal(0, Allocations.LeastOf(() =>
        {
            for (var round = 0; round < 10; round++)
            {
                for (var i = 0; i < gates.Length; i++) waits[i] = PassAsync(gates[i]);
                for (var i = 0; i < gates.Length; i++) gates[i].Open();
                foreach (var wait in waits) sum += wait.GetAwaiter().GetResult();
            }
        }));
        Assert.Equal(0, sum % (7 * 10 * gates.Length));
    }

    [AsyncMethodBuilder(typeof(ReusedMethodBuilder<>))]
    private static async ValueTask<int> PassAsync(Gate gate)
    {
        await gate;
        return 7;
    }

    // Waited for by one at a time, again and again.
    private sealed class Gate : ICriticalNotifyCompletion
    {
        private Action? _goOn;

        public bool IsCompleted => false;

        public Gate GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => _goOn = continuation;

        public void UnsafeOnCompleted(Action continuation) => _goOn = continuation;

        public void Open() => _goOn!();
    }
}

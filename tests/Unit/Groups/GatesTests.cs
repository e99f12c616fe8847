using Cheops.Raft;

namespace Cheops.Tests.Unit.Groups;

[InSimulatedTime]
public sealed class GatesTests
{
    [Fact]
    public async Task A_waiter_that_gives_up_passes_its_turn_on()
    {
        using var gate = new SemaphoreSlim(1, 1);
        using var impatient = new CancellationTokenSource();
        using var patient = new CancellationTokenSource();
        await gate.EnterAsync(patient.Token);
        var (first, second) = (gate.EnterAsync(impatient.Token), gate.EnterAsync(patient.Token));
        impatient.Cancel();
        await SimulatedTime.SettleAsync(() => first.IsCanceled && !second.IsCompleted, "only the first has given up");
        gate.Release();
        await SimulatedTime.SettleAsync(() => second.IsCompletedSuccessfully && gate.CurrentCount == 0, "the second holds it");
    }

    [Fact]
    public void A_waiter_that_is_cancelled_already_does_not_enter()
    {
        using var gate = new SemaphoreSlim(1, 1);
        Assert.True(gate.EnterAsync(new CancellationToken(canceled: true)).IsCanceled);
        Assert.Equal(1, gate.CurrentCount);
    }
}

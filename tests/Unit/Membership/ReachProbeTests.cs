using System.Net.Sockets;
using Cheops.Agent.Membership;
using Cheops.Agent.Mesh.Nats;
using Cheops.Agent.Support;

namespace Cheops.Tests.Unit.Membership;

/// <summary>A member tries the address of a site that asks whether it is reached.</summary>
[InSimulatedTime]
public sealed class ReachProbeTests
{
    private const int Always = int.MaxValue;

    [Theory]
    [InlineData(SocketError.ConnectionRefused, Timeouts.ServerRestartMaxMs / 2, true)]
    [InlineData(SocketError.ConnectionReset, Timeouts.ServerRestartMaxMs / 2, true)]
    [InlineData(SocketError.ConnectionRefused, Always, false)]
    [InlineData(SocketError.NetworkUnreachable, 1, false)]
    public async Task A_server_that_restarts_is_found_and_no_other_failure_is_tried_again(SocketError error, int forMs, bool isThere)
    {
        var time = SimulatedTime.NewClock();
        var begun = time.GetTimestamp();
        var probe = Reach.IsThereAsync(ConnectAsync, time, CancellationToken.None);
        await SimulatedTime.PassAsync(time, Timeouts.ServerRestartMaxMs + 1_000, stepMs: 50);
        Assert.True(probe.IsCompleted);
        Assert.Equal(isThere, await probe);

        Task ConnectAsync() => time.GetElapsedTime(begun).TotalMilliseconds < forMs
            ? Task.FromException(new LeafException(LeafFailure.NotReached, "no connection", new SocketException((int)error)))
            : Task.CompletedTask;
    }
}

using Cheops.Proto;
using NATS.Client.Core;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// A nats-server before 2.9.17 can lose a subscription that is made during a reload, and says nothing. So a moment after each connect, the
/// connection sends an empty message to each of its own subscriptions. If one does not arrive, it reconnects, which makes them all again.
/// </summary>
/// <param name="connection">The connection.</param>
/// <param name="subscriptions">All that it has. One may be replaced in this array.</param>
/// <param name="time">The clock.</param>
/// <param name="stopping">Ends the checks.</param>
internal sealed class SubscriptionCheck(
    NatsConnection connection, NatsSubscription[] subscriptions, TimeProvider time, CancellationToken stopping)
{
    // Longer than a reload takes.
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(Bounds.LinkSendTimeMaxMs);

    // A server that never delivers these messages, such as for its permissions, must not cost the connection for ever.
    private const int ReconnectsMax = 3;

    private int _connects;
    private int _reconnects;

    /// <summary>Checks after the connect that was, and after each later one.</summary>
    public void Start()
    {
        connection.ConnectionOpened += (sender, opened) =>
        {
            _ = CheckAsync();
            return ValueTask.CompletedTask;
        };
        _ = CheckAsync();
    }

    private async Task CheckAsync()
    {
        var connect = Interlocked.Increment(ref _connects);
        try
        {
            await Task.Delay(Delay, time, stopping);
            if (!IsStill(connect)) return;
            var areThere = await AreThereAsync().WaitAsync(WaitMax, time, stopping);
            if (areThere) _reconnects = 0;
            else if (IsStill(connect) && ++_reconnects <= ReconnectsMax) await connection.ReconnectAsync();
        }
        catch (Exception e)
            when (e is NatsException or TimeoutException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            // The connection has ended, or will be lost: the next one is checked by itself.
        }
    }

    private bool IsStill(int connect) => Volatile.Read(ref _connects) == connect && connection.ConnectionState == NatsConnectionState.Open;

    private async Task<bool> AreThereAsync()
    {
        foreach (var subscription in subscriptions)
        {
            subscription.HasReceived = false;
            await MessageCopy.PublishAsync(connection, subscription.Subject.Replace('*', '0'), ReadOnlyMemory<byte>.Empty, null, stopping);
        }

        // The server answers in order: the messages come before the answer to the ping.
        await connection.PingAsync(stopping);
        return subscriptions.All(subscription => subscription.HasReceived);
    }
}

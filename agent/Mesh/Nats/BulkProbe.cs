using Cheops.Agent.Support;
using Cheops.Proto;
using NATS.Client.Core;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Waits for a link's bulk lane. Heartbeats tell of the control lane alone, and nats-server dials each lane by itself: the bulk lane may
/// come a moment after its site is up, and a frame sent before that would end all streams of the link.
/// </summary>
/// <remarks>
/// A nats-server before 2.9.22 can miss a subscription that is made while it connects the lane. It passes on the next one, so a site whose
/// lane stays away is asked to subscribe again.
/// </remarks>
/// <param name="inbox">Where the other site takes bulk.</param>
/// <param name="replyTo">Where the local server tells that nobody has got a probe.</param>
/// <param name="sendControl">Sends a message on the control lane.</param>
/// <param name="time">The clock.</param>
internal sealed class BulkProbe(
    string inbox, string replyTo, Func<ReadOnlyMemory<byte>, CancellationToken, ValueTask> sendControl, TimeProvider time)
{
    /// <summary>How long a body waits for the bulk lane of a site that is up: nats-server dials again after a second or two.</summary>
    private const int BulkLaneWaitMaxMs = 3_000;

    // No frames: a version that does not know them passes them over.
    private static readonly byte[] Probe = [0];
    private static readonly byte[] SubscribeAgain = [0, 1];
    private static readonly TimeSpan AskAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Trusted = TimeSpan.FromMilliseconds(Bounds.HeartbeatMs);

    /// <summary>How long a body waits for the lane on a fast line, and the pause between two looks.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(BulkLaneWaitMaxMs + Timeouts.LinkSlackMs),
        Pause = TimeSpan.FromMilliseconds(50);

    private volatile bool _isMissed = true;
    private long _usedAt;

    /// <summary>How much longer than on a fast line it may take to connect a lane.</summary>
    public TimeSpan SetupTime { get; set; }

    /// <summary>Whether a message of the control lane asks this site to subscribe to the bulk lane again.</summary>
    public static bool AsksToSubscribe(ReadOnlySpan<byte> message) => message.SequenceEqual(SubscribeAgain);

    /// <summary>Nobody has got something that was sent over the link.</summary>
    public void Missed() => _isMissed = true;

    /// <summary>Completes when the lane is there, or was waited for in vain; at once while it is in use. One call at a time.</summary>
    public async ValueTask WaitAsync(NatsConnection connection, CancellationToken cancellation)
    {
        var now = time.GetTimestamp();
        if (_isMissed || time.GetElapsedTime(_usedAt, now) > Trusted)
        {
            try
            {
                using var bound = new CancellationTokenSource(WaitMax + SetupTime, time);
                await ProbeAsync(connection, bound.Token).WaitAsync(WaitMax + SetupTime, time, cancellation);
            }
            catch (Exception e)
                when (e is NatsException or TimeoutException or OperationCanceledException or ObjectDisposedException or IOException)
            {
                // What becomes of the frame itself tells the link.
            }
        }

        _usedAt = now;
    }

    /// <summary>
    /// Sends a probe and a ping. The local server answers in order, so what it makes of the probe has come when this completes.
    /// </summary>
    public static async Task SendAsync(NatsConnection connection, string inbox, string replyTo, CancellationToken cancellation)
    {
        await MessageCopy.PublishAsync(connection, inbox, Probe, replyTo, cancellation);
        await connection.PingAsync(cancellation);
    }

    private async Task ProbeAsync(NatsConnection connection, CancellationToken cancellation)
    {
        var (begun, hasAsked) = (time.GetTimestamp(), false);
        while (true)
        {
            _isMissed = false;
            await SendAsync(connection, inbox, replyTo, cancellation);
            if (!_isMissed) return;
            if (!hasAsked && time.GetElapsedTime(begun) > AskAfter + SetupTime)
            {
                // If the lane comes by itself meanwhile, no body must meet the moment between the two subscriptions.
                hasAsked = true;
                await sendControl(SubscribeAgain, cancellation);
                await Task.Delay(SetupTime * 2 / Bounds.LinkSetupRoundTrips, time, cancellation);
            }

            await Task.Delay(Pause, time, cancellation);
        }
    }
}

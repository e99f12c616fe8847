using Cheops.Agent.Replication.Model;
using Cheops.Proto;

namespace Cheops.Agent.Replication;

/// <summary>The one timer of replication. Once a heartbeat it ticks the work queues, and then the protocols.</summary>
internal sealed class Housekeeping(ReplicationContext context, IReplicationProtocol[] protocols, params Action[] ticks)
{
    /// <summary>Runs until the agent shuts down.</summary>
    public async Task RunAsync()
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(Bounds.HeartbeatMs), context.Time);
        while (true)
        {
            try
            {
                if (!await timer.WaitForNextTickAsync(context.Closing)) return;
                foreach (var tick in ticks) tick();
                foreach (var protocol in protocols) await protocol.TickAsync();
            }
            catch (OperationCanceledException) when (context.Closing.IsCancellationRequested)
            {
                return;
            }
#pragma warning disable CA1031 // Without this timer nothing is retried, transferred or made durable any more.
            catch (Exception e)
#pragma warning restore CA1031
            {
                var isForeseen = e is IOException or TimeoutException or OperationCanceledException;
                context.Events.Publish(new HousekeepingFailed(isForeseen ? e.Message : Quotes.TraceOf(e)));
            }
        }
    }
}

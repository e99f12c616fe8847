using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>
/// Looks for the work of an abandoned request that a service executes after its time in <see cref="RequestsInFlight"/>. Nothing can stop
/// such a request, so a person must hear of it: by a finding on its replica, or by an incident if it has made a resource.
/// </summary>
/// <remarks>The sweep's rounds find what comes still later, but only in a replica.</remarks>
internal sealed class OverdueRequest(ReplicationContext context, OperationId id, ReplicantKey key)
{
    private static readonly int[] PausesMs = [10_000, 5_000, 10_000, 20_000, 40_000, 80_000];

    /// <summary>For a create that a read has ruled out: finds the path of what it may have made, if that is no replica.</summary>
    public Func<Task<string?>>? FindStray { get; set; }

    /// <summary>Completes after the last look.</summary>
    public async Task LookAsync()
    {
        string? earlier = null;
        foreach (var pauseMs in PausesMs)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), context.Time, context.Closing);
            if (key.MetaId.Length > 0) context.Events.Publish(new RequestOverdue(key));

            // The client's retry makes a resource too, which is a replica a moment later.
            var stray = FindStray is { } find ? await find() : null;
            if (stray is not null && stray == earlier)
            {
                context.Events.Publish(new DataDamaged(
                    $"{key.Service} at {context.Site} has {stray}, which is not replicated. The service may have executed operation "
                    + $"{id} over {RequestsInFlight.AbandonedTimeMaxMs / 1000} s after its response was lost. "
                    + "Delete the resource there, or write it again with its scope"));
                return;
            }

            earlier = stray;
        }
    }
}

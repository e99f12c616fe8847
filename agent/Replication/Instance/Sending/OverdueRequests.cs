using System.Collections.Concurrent;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>
/// Looks for the work of abandoned requests that a service executes after their time in <see cref="RequestsInFlight"/>. Nothing can stop
/// such a request, so a person must hear of it: by a finding on its replica, or by an incident if it has made a resource.
/// </summary>
/// <remarks>The sweep's rounds find what comes still later, or after a restart, but only in a replica.</remarks>
internal sealed class OverdueRequests(ReplicationContext context)
{
    /// <summary>Most requests that are looked for.</summary>
    private const int WatchedMax = 256;

    private static readonly int[] PausesMs = [10_000, 5_000, 10_000, 20_000, 40_000, 80_000];

    // Each value searches for what a create has made, and is null for any other request.
    private readonly ConcurrentDictionary<OperationId, Func<Task<string?>>?> _watched = new();

    /// <summary>Begins to look for a request that has just been abandoned.</summary>
    public void Watch(Operation operation)
    {
        if (_watched.Count < WatchedMax && _watched.TryAdd(operation.Id, null))
            _ = LookAsync(operation.Id, operation.Replicant).IgnoringErrors();
    }

    /// <summary>Notes that a read has ruled out a create. Nothing follows unless its request was abandoned.</summary>
    /// <param name="create">The create.</param>
    /// <param name="findStray">Gives the path of a resource that it may have made, and that is no replica; null for none.</param>
    public void NoteRuledOut(OperationId create, Func<Task<string?>> findStray) => _watched.TryUpdate(create, findStray, null);

    private async Task LookAsync(OperationId id, ReplicantKey key)
    {
        try
        {
            string? earlier = null;
            foreach (var pauseMs in PausesMs)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(pauseMs), context.Time, context.Closing);
                if (key.MetaId.Length > 0) context.Events.Publish(new RequestOverdue(key));

                // The client's retry makes a resource too, which is a replica a moment later.
                var stray = _watched[id] is { } find ? await find() : null;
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
        finally
        {
            _watched.TryRemove(id, out _);
        }
    }
}

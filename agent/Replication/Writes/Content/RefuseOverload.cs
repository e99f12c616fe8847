using System.Collections.Concurrent;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Content;

/// <summary>Refuses a replicated write while more arrive for its service than this site carries.</summary>
/// <remarks>The body is read by now, so the client keeps its connection, and a create that is this site's own has left.</remarks>
internal sealed class RefuseOverload(ReplicationContext context) : IWriteStep
{
    private readonly ConcurrentDictionary<string, WriteLoad> _loads = new(StringComparer.Ordinal);

    /// <summary>The load of a write's service.</summary>
    public WriteLoad LoadOf(WriteContext write) =>
        _loads.GetOrAdd(write.Request.Exchange.Origin.Service, static (_, time) => new(time), context.Time);

    // The upload of a large body would have been in vain.
    public bool AppliesTo(WriteContext write) => write.Operation.BodyHash.IsEmpty && write.EarlyResponse is null;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(LoadOf(write).Admits()
        ? null
        : ReplicationProblems.Overloaded(context.Site, write.Request.Exchange.Origin.Service, WriteLoad.WritesWaitingMax));
}

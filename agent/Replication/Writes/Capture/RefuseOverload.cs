using System.Collections.Concurrent;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Refuses a write before its body is read, while more arrive for its service than this site carries.</summary>
internal sealed class RefuseOverload(ReplicationContext context) : IWriteStep
{
    private readonly ConcurrentDictionary<string, WriteLoad> _loads = new(StringComparer.Ordinal);

    /// <summary>The load of a write's service.</summary>
    public WriteLoad LoadOf(WriteContext write) =>
        _loads.GetOrAdd(write.Request.Exchange.Origin.Service, static (_, time) => new(time), context.Time);

    // The deletion of a collection is taken or refused as a whole. A create without a scope may yet turn out to be this site's own.
    public bool AppliesTo(WriteContext write) => write.Source != SiteSource.CollectionMember;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(LoadOf(write).Admits()
        ? null
        : ReplicationProblems.Overloaded(context.Site, write.Request.Exchange.Origin.Service, WriteLoad.WritesWaitingMax));
}

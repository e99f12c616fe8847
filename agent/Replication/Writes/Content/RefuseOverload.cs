using System.Collections.Concurrent;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Content;

/// <summary>Refuses a replicated write while more arrive for its service than this site carries.</summary>
/// <remarks>The body is read by now, so the client keeps its connection, and a create that is this site's own has left.</remarks>
internal sealed class RefuseOverload(ReplicationContext context) : IWriteStep
{
    private readonly ConcurrentDictionary<string, WriteLoad> _loads = new(StringComparer.Ordinal);

    // The upload of a large body would have been in vain.
    public bool AppliesTo(WriteContext write) => write.Operation.BodyHash.IsEmpty && write.EarlyResponse is null;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var service = write.Request.Exchange.Origin.Service;
        var load = _loads.GetOrAdd(service, static (_, time) => new(time), context.Time);
        return new(write.TryEnter(load, GroupOf(write))
            ? null
            : ReplicationProblems.Overloaded(context.Site, service, WriteLoad.WritesWaitingMax));
    }

    // A group's id would cost a SHA-256. Groups with the same hash code only have one share together.
    private static int GroupOf(WriteContext write)
    {
        var hash = default(HashCode);
        hash.Add(write.Policy.Protocol);
        foreach (var site in write.Sites) hash.Add(site);
        return hash.ToHashCode();
    }
}

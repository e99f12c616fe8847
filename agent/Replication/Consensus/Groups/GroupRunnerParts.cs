using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>What all Raft groups of a site share.</summary>
/// <param name="Shared">What every protocol is built on.</param>
/// <param name="Groups">All groups. One may have to know how far another is, from which a replicant has come.</param>
internal sealed record GroupRunnerParts(ProtocolParts Shared, ReplicaGroups Groups)
{
    public GroupNotes Notes { get; } = new(Shared.Table);

    public KeyCalls Keys => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    public RequestsInFlight InFlight => Shared.Instance.Client.InFlight;

    public string Site => Shared.Context.Site;

    public TimeProvider Time => Shared.Context.Time;

    public ReplicationEvents Events => Shared.Context.Events;

    public CancellationToken Closing => Shared.Context.Closing;

    public ResourceIndex Index => Shared.Index;

    public Journal Journal => Shared.Journal;

    public BlobStore Blobs => Shared.Blobs;

    public ServiceLimiters Limiters => Shared.Instance.Limiters;
}

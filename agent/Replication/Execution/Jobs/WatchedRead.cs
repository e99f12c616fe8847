using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>What one read has shown of a replica. <see cref="ObservedState.Gone"/> is any 404 here, which may only hide it.</summary>
internal sealed record WatchedRead(ObservedState State)
{
    /// <summary>Null unless the replica is present, and its fields can be watched.</summary>
    public ReplicaFields? Fields { get; init; }

    /// <summary>Null for a response to a change, and for a HEAD.</summary>
    public ContentRead? Read { get; init; }

    /// <summary>The content of a response to a change that stands for a read; else null.</summary>
    public ResourceContent? Echo { get; init; }

    /// <summary>The service's reply; the default where none was asked for.</summary>
    public ServiceReply Reply { get; init; }

    /// <summary>Whether the replica is data, or too large for a document.</summary>
    public bool IsBulky { get; init; }
}

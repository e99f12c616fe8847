using Cheops.Agent.Applications;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>Names what one list shows.</summary>
/// <param name="Service">The service.</param>
/// <param name="Path">The collection's path, with the meta-ids of its parents.</param>
/// <param name="Reader">A digest of the user and the tenant as which the agent reads; 0 for neither.</param>
internal sealed record CollectionKey(string Service, string Path, long Reader);

/// <summary>A collection that has replicas at this site.</summary>
internal sealed class ReplicaCollection(CollectionKey key, ReplicantRecord sample, ShownReplicas shown)
{
    public CollectionKey Key => key;

    public ShownReplicas Shown => shown;

    /// <summary>Null where the service has no watches.</summary>
    public IMetadataWatch? Metadata { get; init; }

    /// <summary>Whether it had replicas when the agent started. The sweep's first round reads those.</summary>
    public bool IsFromStart { get; init; }

    /// <summary>One of its replicants, which supplies the kind, the user and the tenant.</summary>
    public ReplicantRecord Sample { get; set; } = sample;

    /// <summary>The agent's own read of the sample, once a list or a watch has needed it.</summary>
    public DecodedOperation? Reader { get; set; }

    /// <summary>Its replicas at the last census.</summary>
    public int Count { get; set; } = 1;

    /// <summary>The number of the last census that has found it.</summary>
    public int Census { get; set; }

    public bool IsWatched { get; set; }

    /// <summary>When the last whole list of it has begun; 0 before the first.</summary>
    public long ListedUnixMs { get; set; }

    /// <summary>The periodic lists in a row that have failed, or have told nothing.</summary>
    public int Failures { get; set; }

    /// <summary>The rounds that it still sits out for that.</summary>
    public int SkippedRounds { get; set; }

    /// <summary>Whether periodic lists show its changes. One failure may be chance.</summary>
    public bool IsListed => ListedUnixMs > 0 && Failures < 2;
}

using System.Collections.Immutable;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Execution;

/// <summary>What an <see cref="IReplicationProtocol"/> is built on. All protocols of a site share these.</summary>
internal sealed record ProtocolParts
{
    public required ReplicationContext Context { get; init; }

    public required IReplicantTable Table { get; init; }

    public required ResourceIndex Index { get; init; }

    public required BlobStore Blobs { get; init; }

    public required Keyring Keyring { get; init; }

    public required LocalInstance Instance { get; init; }

    public required OperationExecutor Executor { get; init; }

    /// <summary>Says which runs, and which changes of other groups, a following site waits for.</summary>
    public required RunGate Runs { get; init; }

    /// <summary>The sites that were removed from the mesh for good, and whose names no other site has.</summary>
    public Func<IEnumerable<string>> GoneSites { get; init; } = static () => [];

    public required Journal Journal { get; init; }

    /// <summary>Runs the preflight of an optimistic operation at some sites. The result is why one would refuse it, or null.</summary>
    public Func<Operation, ImmutableArray<string>, Task<string?>> FindObjection { get; init; } =
        static (_, _) => Task.FromResult<string?>(null);

    public required SilentSites Silent { get; init; }

    /// <summary>Set when this site has started with a copy of its data. It is called once no group doubts the copy any more.</summary>
    public Action? AcceptCopy { get; init; }

    /// <inheritdoc cref="PeerVersions.Of"/>
    public Func<string, byte> EntryVersionOf { get; init; } = static _ => GroupEntry.Newest;
}

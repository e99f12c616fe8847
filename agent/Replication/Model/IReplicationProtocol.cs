using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// Puts the operations of each set of sites into one order, has the executor run them at this site, and records their results in the
/// index. Everything above it reaches the ordering through this interface and <see cref="ISiteGroup"/> alone.
/// </summary>
internal interface IReplicationProtocol : IAsyncDisposable
{
    /// <summary>The groups that are ready, in the same order in every process.</summary>
    IEnumerable<ISiteGroup> Groups { get; }

    /// <summary>The services that the protocol offers to other sites' agents.</summary>
    IEnumerable<IAgentService> Services { get; }

    IGroupAdministration Administration { get; }

    /// <summary>The traits of each of its groups.</summary>
    GroupTraits Traits => GroupTraits.Default;

    /// <summary>Whether its groups have the replicants of an operator.</summary>
    bool Serves(byte replicationOperator) => replicationOperator != Operation.Mergeable;

    /// <summary>Finds a group, also one that is not ready yet.</summary>
    ISiteGroup? Find(GroupId id);

    /// <summary>The group of a set of sites that includes this one. It is founded if there is none.</summary>
    /// <param name="sites">The sites, in ordinal order.</param>
    /// <param name="cancellation">Ends the wait.</param>
    /// <exception cref="GroupException">The group could not be founded.</exception>
    Task<ISiteGroup> OpenAsync(ImmutableArray<string> sites, CancellationToken cancellation);

    /// <summary>Recovers the stored groups, and resumes their unfinished operations.</summary>
    Task StartAsync();

    /// <summary>Does the protocol's background work. It is called once a heartbeat, and never twice at a time.</summary>
    Task TickAsync();

    /// <summary>Makes the index durable.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    Task CheckpointAsync();

    /// <summary>Stores anew what a former sealing key opens.</summary>
    /// <exception cref="IOException">Some of that stays.</exception>
    Task EncryptAnewAsync() => Task.CompletedTask;

    /// <summary>Names the keys of all that it has stored and still needs. No crash may bring back a need for another.</summary>
    /// <returns>False when it cannot tell now.</returns>
    /// <exception cref="IOException">Its log cannot be read or written.</exception>
    Task<bool> FindNeededKeysAsync(NeededKeys needed) => Task.FromResult(true);

    /// <summary>Waits, within a bound, until it is known whether a path names a replicant. After a start the index may lag.</summary>
    /// <returns>Null when the request may go on; else the reason, for a person.</returns>
    Task<string?> WaitForRecoveryAsync(string service, ReadOnlyMemory<byte> path, bool isRead);
}

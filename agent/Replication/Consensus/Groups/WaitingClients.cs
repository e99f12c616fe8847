using System.Collections.Concurrent;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>What a client brings to its operation, and what it takes from it. The group's log has neither.</summary>
/// <param name="options">The options of the operation's requests to this site's service.</param>
/// <param name="objection">The reply to the questions that left beside the proposal (<see cref="Objections"/>); null for none.</param>
internal sealed class WaitingClient(CallOptions options, Task<string?>? objection)
{
    public CallOptions Options => options;

    public Task<string?>? Objection => objection;

    /// <summary>The response of this site's service; null while there is none.</summary>
    public BufferedResponse? Response { get; set; }

    /// <summary>Whether it gets its error now, while this site goes on trying.</summary>
    public bool IsReleased { get; set; }
}

/// <summary>The clients that wait at this site.</summary>
/// <remarks>An operation comes back from the log as bytes, so its id is all that leads to its client.</remarks>
internal sealed class WaitingClients
{
    private readonly ConcurrentDictionary<OperationId, WaitingClient> _byOperation = new();

    public void Add(OperationId id, WaitingClient client) => _byOperation[id] = client;

    public void Remove(OperationId id) => _byOperation.TryRemove(id, out _);

    /// <summary>The client that waits for an operation; null for none.</summary>
    public WaitingClient? Of(OperationId id) => _byOperation.GetValueOrDefault(id);
}

using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Content;

/// <summary>Refuses a replicated write while more arrive for its service than this site carries.</summary>
/// <remarks>The step comes after the body is read, so a write without a scope is not refused if it is this site's own.</remarks>
internal sealed class RefuseOverload(ReplicationContext context) : IWriteStep
{
    private readonly ConcurrentDictionary<string, WriteLoad> _loads = new(StringComparer.Ordinal);

    // Large data pass from file to file, and their upload would have been in vain. A document is parsed, and costs by its size.
    public bool AppliesTo(WriteContext write) => write is { PlaceInLoad: null, EarlyResponse: null, Operation: var operation }
        && (operation.BodyHash.IsEmpty || (operation.BodySize <= Bounds.OperationResponseSizeMax && operation.IsJson()));

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.PlaceInLoad = LoadOf(write.Request).TryEnter(GroupOf(write.Policy, write.Sites), (int)write.Operation.BodySize);
        return new(write.PlaceInLoad is null ? ProblemOf(write.Request) : null);
    }

    /// <summary>Counts or refuses a write by its head, before it waits for a thread behind those that are taken.</summary>
    /// <remarks>
    /// A write whose scope does not name its sites is left to the step, since its refusal would tell a stranger that the path is a
    /// replicant's. This runs on a socket thread, and must not block.
    /// </remarks>
    public (Problem? Refusal, IDisposable? Place) JudgeHead(
        in PlannedRequest request, AllPlan plan, OperatorPolicy policy, ImmutableArray<string> sites)
    {
        var isSmall = request.Exchange.Request is { Framing: BodyFraming.None }
            or { Framing: BodyFraming.Length, ContentLength: <= Bounds.BodyMemorySizeMax };
        if (!isSmall || request is not { NamesSites: true, Mode: not ScopeMode.Only }) return default;
        var place = LoadOf(request).TryEnter(GroupOf(policy, sites), (int)Math.Max(request.Exchange.Request.ContentLength, 0));
        return (place is null && RequestShape.Of(request, plan.Replicant).Shape is { Kind: not null } ? ProblemOf(request) : null, place);
    }

    private WriteLoad LoadOf(in PlannedRequest request) => _loads.GetOrAdd(request.Service, static (_, time) => new(time), context.Time);

    private Problem ProblemOf(in PlannedRequest request) =>
        ReplicationProblems.Overloaded(context.Site, request.Service, LoadOf(request).Waiting);

    // A group's id would cost a SHA-256. Groups with the same hash code only have one share together.
    private static int GroupOf(OperatorPolicy policy, ImmutableArray<string> sites)
    {
        var hash = default(HashCode);
        hash.Add(policy.Protocol);
        foreach (var site in sites) hash.Add(site);
        return hash.ToHashCode();
    }
}

using System.Collections.Concurrent;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>
/// The changes that have no response, and that this site's services may still execute (<see cref="RequestsInFlight.AbandonedTimeMaxMs"/>).
/// <see cref="InstanceClient"/> holds back every request of the same operation or replicant until then. So no read is taken for the
/// outcome too early, and no later change is overtaken.
/// </summary>
/// <remarks>
/// At a start, each protocol notes the replicants for which it has work left. <c>UnorderedChanges</c> journals the changes that no protocol
/// knows of.
/// </remarks>
internal sealed class RequestsInFlight(ReplicationContext context)
{
    /// <summary>
    /// How long a service may still execute a request after its connection has broken, a gateway has given up, or the agent has ended.
    /// Until then the request's replica is neither read nor changed.
    /// </summary>
    internal const int AbandonedTimeMaxMs = 5_000;

    /// <summary>Most abandoned requests that are looked for after that time.</summary>
    private const int OverdueMax = 256;

    private static readonly TimeSpan Lifetime = TimeSpan.FromMilliseconds(AbandonedTimeMaxMs);

    // The values are the timestamps at which the requests were abandoned. An entry may not be evicted, so only time bounds their number.
    private readonly ExpiringMap<OperationId, long> _operations = new(int.MaxValue, Lifetime, context.Time);
    private readonly ExpiringMap<ReplicantKey, long> _replicants = new(int.MaxValue, Lifetime, context.Time);
    private readonly ConcurrentDictionary<OperationId, OverdueRequest> _overdue = new();

    // The earlier run of the agent has ended before this one could open the data directory.
    private readonly long _startedAt = context.Time.GetTimestamp();
    private volatile bool _isEarlierRunUnknown;

    /// <summary>Notes how a request has ended. One that never reached the service is not in flight.</summary>
    public void Note(Operation operation, InstanceRequest request, ServiceReply reply)
    {
        if (request.Method is "GET" or "HEAD" || request.IsDryRun || !reply.IsAbandoned()) return;

        var now = context.Time.GetTimestamp();
        _operations.Set(operation.Id, now);
        if (operation.Replicant.MetaId.Length > 0) _replicants.Set(operation.Replicant, now);

        // The sweep finds the late work of any other request.
        if (TryWatch(operation) || operation.Kind != OperationKind.Create) return;
        context.Events.Publish(new DataDamaged(
            $"over {OverdueMax} requests at {context.Site} have lost their responses. If {operation.Replicant.Service} has executed "
            + "creates among them late, it has resources that are not replicated. Compare its lists with another site's"));
    }

    /// <summary>Notes that a read has ruled out a create. Nothing follows unless its request was abandoned.</summary>
    /// <param name="create">The create.</param>
    /// <param name="isOfEarlierRun">Whether the agent's earlier run may have abandoned it.</param>
    /// <param name="findStray">See <see cref="OverdueRequest.FindStray"/>.</param>
    public void NoteRuledOut(Operation create, bool isOfEarlierRun, Func<Task<string?>> findStray)
    {
        if (isOfEarlierRun) TryWatch(create);
        _overdue.GetValueOrDefault(create.Id)?.FindStray ??= findStray;
    }

    /// <summary>Notes that the agent's earlier run may have sent a change of a replicant.</summary>
    public void NoteEarlierRun(ReplicantKey key)
    {
        if (key.MetaId.Length > 0 && RemainingOf(_startedAt) > TimeSpan.Zero && !_replicants.TryGet(key, out _))
            _replicants.Set(key, _startedAt);
    }

    /// <summary>Notes that the agent's earlier run may have sent a change of any replicant.</summary>
    public void NoteEarlierRunOfAny() => _isEarlierRunUnknown = true;

    /// <summary>Completes when no service can still execute a request of the agent's earlier run.</summary>
    public Task EarlierRunOverAsync() => WaitAsync(_startedAt, context.Closing);

    /// <summary>Completes when the requests are over that are in flight now, for an operation or its replicant.</summary>
    public Task OverAsync(Operation operation, CancellationToken cancellation)
    {
        var latest = _isEarlierRunUnknown ? _startedAt : long.MinValue;
        if (_operations.MayHaveAny && _operations.TryGet(operation.Id, out var own)) latest = Math.Max(latest, own);
        if (_replicants.MayHaveAny && _replicants.TryGet(operation.Replicant, out var other)) latest = Math.Max(latest, other);
        return latest == long.MinValue ? Task.CompletedTask : WaitAsync(latest, cancellation);
    }

    private bool TryWatch(Operation operation)
    {
        if (_overdue.Count < OverdueMax) _ = WatchAsync(operation.Id, new(context, operation.Id, operation.Replicant));
        return _overdue.ContainsKey(operation.Id) || context.Closing.IsCancellationRequested;
    }

    private async Task WatchAsync(OperationId id, OverdueRequest request)
    {
        if (!_overdue.TryAdd(id, request)) return;
        await request.LookAsync().IgnoringErrors();
        _overdue.TryRemove(id, out _);
    }

    private TimeSpan RemainingOf(long abandonedAt) => Lifetime - context.Time.GetElapsedTime(abandonedAt);

    private Task WaitAsync(long abandonedAt, CancellationToken cancellation) =>
        Math.Ceiling(RemainingOf(abandonedAt).TotalMilliseconds) is > 0 and var remainingMs
            ? Task.Delay(TimeSpan.FromMilliseconds(remainingMs), context.Time, cancellation)
            : Task.CompletedTask;
}

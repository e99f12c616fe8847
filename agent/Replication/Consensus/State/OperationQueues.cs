using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>Holds a group's open operations, in log order and in a queue for each replicant, and the last finished ones.</summary>
/// <remarks>
/// An operation is in its replicant's queue until it is finished at all sites. If it has failed at a site, it has diverged: it leaves
/// the queue, so that later operations pass, but stays open for a person.
/// </remarks>
internal sealed class OperationQueues
{
    private readonly Dictionary<OperationId, OperationState> _byId = [];
    private readonly Dictionary<ReplicantKey, List<OperationState>> _queues = [];
    private readonly SortedDictionary<(long Index, int Part), OperationState> _open = [];
    private readonly Dictionary<ReplicantKey, List<OperationState>> _diverged = [];
    private readonly Queue<OperationState> _finished = [];
    private readonly Dictionary<ReplicantKey, List<OperationState>> _finishedByKey = [];

    // The open operations that have failed at a site at some time. They are asked for at each heartbeat, also beside a long backlog.
    private readonly SortedDictionary<(long Index, int Part), OperationState> _failed = [];

    public IEnumerable<OperationState> Open => _open.Values;

    public int OpenCount => _open.Count;

    /// <summary>The index of the oldest open operation; null for none.</summary>
    public long? OldestOpen => _open.Count == 0 ? null : _open.First().Key.Index;

    public IEnumerable<OperationState> RecentlyFinished => _finished;

    public IEnumerable<OperationState> Diverged => _diverged.Values.SelectMany(static operations => operations);

    /// <summary>The open operations that have failed at a site, finished or not, in log order.</summary>
    public IEnumerable<OperationState> Failed => _failed.Values.Where(static operation => operation.IsDiverged);

    /// <summary>False if <see cref="Failed"/> is surely empty.</summary>
    public bool MayHaveFailed => _failed.Count > 0;

    /// <summary>The first operation of each queue.</summary>
    public IEnumerable<OperationState> Heads => _queues.Values.Select(static queue => queue[0]);

    /// <summary>The replicants with open operations. A create without a meta-id has one that no request can name.</summary>
    public List<ReplicantKey> OpenKeys() => [.. _queues.Keys, .. _diverged.Keys];

    public bool Contains(OperationId id) => _byId.ContainsKey(id);

    public bool TryFind(OperationId id, [NotNullWhen(true)] out OperationState? operation) => _byId.TryGetValue(id, out operation);

    public OperationState? OpenAt((long Index, int Part) place) => _open.GetValueOrDefault(place);

    public IReadOnlyList<OperationState> Of(ReplicantKey key) =>
        _queues.TryGetValue(key, out var queue) ? queue : Array.Empty<OperationState>();

    /// <summary>The queue that an operation belongs to, whether or not it is in it.</summary>
    public IReadOnlyList<OperationState> Of(OperationState operation) => Of(QueueKey(operation));

    /// <summary>Those of <see cref="Open"/> that are on a replicant, in log order.</summary>
    public IEnumerable<OperationState> OpenOf(ReplicantKey key)
    {
        // Each create without a meta-id has a queue of its own.
        if (key.MetaId.Length == 0) return Open.Where(operation => operation.Key == key);
        IEnumerable<OperationState> open = _diverged.TryGetValue(key, out var diverged)
            ? Of(key).Union(diverged.Where(operation => OpenAt(operation.Place) == operation))
            : Of(key);
        return open.OrderBy(static operation => operation.Place);
    }

    /// <summary>Those of <see cref="RecentlyFinished"/> that are on a replicant, in the same order.</summary>
    public IReadOnlyList<OperationState> FinishedOf(ReplicantKey key) =>
        _finishedByKey.TryGetValue(key, out var finished) ? finished : Array.Empty<OperationState>();

    /// <summary>Must follow every change of an open operation's steps that may be a failure.</summary>
    public void NoteIfFailed(OperationState operation)
    {
        if (operation.IsDiverged) _failed[operation.Place] = operation;
    }

    /// <summary>Opens and queues an operation that the entry at <paramref name="index"/> brings.</summary>
    public void Add(OperationState operation, long index)
    {
        _byId[operation.Id] = _open[operation.Place] = operation;
        NoteIfFailed(operation);
        var queue = QueueFor(operation);

        // The deletion that the end of a move brings has its place where the move began, since the replicant may be back by then.
        var at = operation.Index < index ? IndexOfFirstAfter(queue, operation.Index) : -1;
        if (at < 0) queue.Add(operation);
        else queue.Insert(at, operation);
    }

    /// <summary>Remembers an operation that was never open.</summary>
    public void AddFinished(OperationState operation)
    {
        _byId[operation.Id] = operation;
        Remember(operation);
    }

    /// <summary>Keeps a finished operation open because it has failed at a site.</summary>
    public void AddDiverged(OperationState operation)
    {
        if (!_diverged.TryGetValue(operation.Key, out var diverged)) _diverged[operation.Key] = diverged = [];
        if (!diverged.Contains(operation)) diverged.Add(operation);
    }

    /// <summary>Opens a diverged operation from a snapshot.</summary>
    public void ImportDiverged(OperationState operation)
    {
        _byId[operation.Id] = _open[operation.Place] = operation;
        NoteIfFailed(operation);
        AddDiverged(operation);
    }

    public OperationState[] DivergedBefore(ReplicantKey key, long index) =>
        _diverged.TryGetValue(key, out var diverged) ? [.. diverged.Where(operation => operation.Index < index)] : [];

    /// <summary>The operations of the same name that precede one, and are queued or have diverged.</summary>
    public IEnumerable<OperationState> Before(OperationState operation) =>
        Of(operation.Key).Where(earlier => earlier.Index < operation.Index).Union(DivergedBefore(operation.Key, operation.Index));

    /// <summary>The replicants that accepted creates of the same name make after an operation.</summary>
    public IEnumerable<OperationId> MadeAfter(OperationState operation) => Of(operation.Key)
        .Where(later => later.Index > operation.Index && later.IsAcceptedCreate).Select(static later => later.Makes)
        .Concat(operation.OutlivedBy);

    public void RemoveDiverged(ReplicantKey key, OperationState operation)
    {
        var diverged = _diverged[key];
        diverged.Remove(operation);
        if (diverged.Count == 0) _diverged.Remove(key);
    }

    /// <summary>Gives a create the meta-id that its outcome brings, and moves it to that replicant's queue.</summary>
    public void AssignMetaId(OperationState create, string metaId)
    {
        var waiting = _queues.Remove(QueueKey(create), out var alone) ? alone : [create];
        create.Key = create.Key with { MetaId = metaId };
        if (_queues.TryGetValue(create.Key, out var queue)) queue.AddRange(waiting);
        else _queues[create.Key] = waiting;
    }

    /// <summary>Appends an operation to its queue, unless it is in it.</summary>
    public void Requeue(OperationState operation)
    {
        var queue = QueueFor(operation);
        if (!queue.Contains(operation)) queue.Add(operation);
    }

    /// <summary>Takes an operation out of its queue.</summary>
    /// <returns>The first operation that is left in the queue; null for none.</returns>
    public OperationState? Dequeue(OperationState operation)
    {
        var key = QueueKey(operation);
        if (!_queues.TryGetValue(key, out var queue)) return null;
        queue.Remove(operation);
        if (queue.Count > 0) return queue[0];
        _queues.Remove(key);
        return null;
    }

    /// <summary>Moves an operation from the open ones to the finished ones.</summary>
    public void Close(OperationState operation)
    {
        _open.Remove(operation.Place);
        _failed.Remove(operation.Place);
        Remember(operation);
    }

    private void Remember(OperationState finished)
    {
        _finished.Enqueue(finished);
        if (!_finishedByKey.TryGetValue(finished.Key, out var ofKey)) _finishedByKey[finished.Key] = ofKey = new(1);
        ofKey.Add(finished);
        if (_finished.Count <= Bounds.OperationsFinishedKept) return;

        var oldest = _finished.Dequeue();
        _byId.Remove(oldest.Id);
        if (_finishedByKey[oldest.Key] is { Count: > 1 } several) several.RemoveAt(0);
        else _finishedByKey.Remove(oldest.Key);
    }

    private List<OperationState> QueueFor(OperationState operation)
    {
        var key = QueueKey(operation);
        if (!_queues.TryGetValue(key, out var queue)) _queues[key] = queue = [];
        return queue;
    }

    private static int IndexOfFirstAfter(List<OperationState> queue, long index) => queue.FindIndex(queued => queued.Index > index);

    // A create whose id the service chooses has a queue of its own, since no request can name its replicant yet.
    private static ReplicantKey QueueKey(OperationState operation) =>
        operation.Key.MetaId.Length > 0 ? operation.Key : operation.Key with { MetaId = operation.OwnQueue };
}

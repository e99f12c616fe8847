using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>Tracks which accepted operations this site has yet to execute, and which have ended here lately.</summary>
/// <remarks>
/// An operation that the service refuses may build on an earlier one of another replicant. The refusal counts only when that one is done.
/// </remarks>
internal sealed class LocalProgress(string self, OperationQueues queues)
{
    /// <summary>
    /// Most operations that a group remembers as lately executed here: one of them may explain a refusal that was in flight.
    /// </summary>
    private const int DoneLatelyKept = 256;

    private readonly Dictionary<string, SortedSet<(long Index, int Part)>> _pendingByService = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Service, bool AreDeletions), SortedSet<(long Index, int Part)>> _open = [];
    private readonly OpenPaths _paths = new();
    private readonly Queue<OperationState> _recentlyDone = [];

    /// <summary>The number of accepted operations that have ended at this site, with any result.</summary>
    public long DoneCount { get; private set; }

    /// <summary>Whether this site is done with the included services' accepted operations that precede an index.</summary>
    public bool IsCaughtUp(long before, Func<string, bool> includesService)
    {
        foreach (var (service, pending) in _pendingByService)
        {
            if (pending.Count > 0 && pending.Min.Index < before && includesService(service)) return false;
        }

        return true;
    }

    /// <summary>The included services' accepted operations that precede an index and are pending at this site.</summary>
    public IEnumerable<OperationState> PendingBefore(long before, Func<string, bool> includesService) => _pendingByService
        .Where(pending => includesService(pending.Key))
        .SelectMany(pending => pending.Value.TakeWhile(place => place.Index < before))
        .Select(queues.OpenAt)
        .OfType<OperationState>();

    /// <summary>A service's deletions, or its other operations, that precede an index and are open at this site, newest first.</summary>
    /// <remarks>Those that are undecided or in doubt are among them.</remarks>
    public IEnumerable<OperationState> OpenBefore(long before, string service, bool areDeletions) =>
        _open.GetValueOrDefault((service, areDeletions)) is { Count: > 0 } open && open.Min.Index < before
            ? OpenAt(open.GetViewBetween(open.Min, (before - 1, int.MaxValue)).Reverse())
            : [];

    /// <summary>The operations that precede an index, are open at this site, and are on a replicant above a key.</summary>
    public IEnumerable<OperationState> OpenAbove(ReplicantKey key, long before) =>
        OpenAt(_paths.Above(key, before)).Where(operation => key.IsBelow(operation.Key));

    /// <summary>The operations that precede an index, are open at this site, and are below a replicant.</summary>
    public IEnumerable<OperationState> OpenBelow(ReplicantKey key, long before) =>
        OpenAt(_paths.Below(key, before)).Where(operation => operation.Key.IsBelow(key));

    public IEnumerable<OperationState> DoneSince(long count) =>
        _recentlyDone.TakeLast((int)Math.Min(DoneCount - count, _recentlyDone.Count));

    public bool IsPending(OperationState operation) =>
        _pendingByService.GetValueOrDefault(operation.Key.Service)?.Contains(operation.Place) == true;

    /// <summary>Must follow every change of an operation's decision, or of its step at this site.</summary>
    public void Track(OperationState operation)
    {
        var service = operation.Key.Service;
        var sort = (service, operation.Kind == OperationKind.Delete);
        if (!_open.TryGetValue(sort, out var open)) _open[sort] = open = [];
        if (operation.IsOpenAt(self))
        {
            open.Add(operation.Place);
            _paths.Add(operation.Place, operation.Key);
        }
        else if (open.Remove(operation.Place))
        {
            _paths.Remove(operation.Place);
        }

        if (!_pendingByService.TryGetValue(service, out var pending)) _pendingByService[service] = pending = [];
        if (operation.Decision == Decision.Accepted && operation.StepAt(self) == SiteStep.Pending)
        {
            pending.Add(operation.Place);
            return;
        }

        if (!pending.Remove(operation.Place)) return;
        DoneCount++;
        _recentlyDone.Enqueue(operation);
        if (_recentlyDone.Count > DoneLatelyKept) _recentlyDone.Dequeue();
    }

    private IEnumerable<OperationState> OpenAt(IEnumerable<(long Index, int Part)> places) =>
        places.Select(queues.OpenAt).OfType<OperationState>().Where(operation => operation.IsOpenAt(self));
}

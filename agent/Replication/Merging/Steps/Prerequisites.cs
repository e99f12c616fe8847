using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>
/// Finds another replicant's earlier change that this site must carry out first. All its methods run under the group's lock.
/// </summary>
/// <remarks>
/// A change counts only if none that its replicant has left before it is a later one, and dots are in one order. So no two wait for each
/// other.
/// </remarks>
internal sealed class Prerequisites(StepParts parts)
{
    /// <summary>Creates in one collection that a site which catches up keeps in their order. More run side by side.</summary>
    private const int MergeOrderedCreatesMax = 1_000;

    // The slots with a worker, by their meta-ids and by their collections.
    private readonly Dictionary<string, List<RecordSlot>> _working = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HashSet<RecordSlot>> _byCollection = new(StringComparer.Ordinal);

    // The slots that have changes left, with a worker or in doubt, and those of them that have a deletion left.
    private readonly HashSet<RecordSlot> _unfinished = [];
    private readonly HashSet<RecordSlot> _deleting = [];

    /// <summary>Counts the steps that have passed a change.</summary>
    public long Passed { get; set; }

    private IEnumerable<RecordSlot> All => _working.Values.SelectMany(static slots => slots);

    /// <summary>Must follow every change of a slot.</summary>
    public void Track(RecordSlot slot)
    {
        var left = LeftIn(slot, Bounds.MergeBacklogMax);
        if (left.Count > 0) _unfinished.Add(slot);
        else _unfinished.Remove(slot);
        if (left.Exists(static change => change.Kind == ChangeKind.Deletion)) _deleting.Add(slot);
        else _deleting.Remove(slot);
    }

    public void Add(RecordSlot slot)
    {
        if (!_byCollection.TryGetValue(slot.Key.Collection, out var siblings)) _byCollection[slot.Key.Collection] = siblings = [];
        siblings.Add(slot);
        if (!_working.TryGetValue(slot.Key.MetaId, out var slots)) _working[slot.Key.MetaId] = slots = [];
        slots.Add(slot);
    }

    public void Remove(RecordSlot slot)
    {
        if (_byCollection[slot.Key.Collection] is var siblings && siblings.Remove(slot) && siblings.Count == 0)
            _byCollection.Remove(slot.Key.Collection);
        if (_working[slot.Key.MetaId] is var slots && slots.Remove(slot) && slots.Count == 0) _working.Remove(slot.Key.MetaId);
    }

    /// <summary>The container, the resource that is referred to, or what keeps its order with a deletion.</summary>
    public RecordSlot? Before(RecordSlot slot, Change change)
    {
        if (change.Request is null) return null;

        var request = parts.Context.Decode(change.Request);

        // A change that is tried again has lost its place, and may hold up an earlier one of its slot.
        if (!slot.Record.ProgressOf(parts.Site).Passed.Covers(change.Dot)
            && AcrossDeletion(slot.Key, request, dot => dot.IsBefore(change.Dot)) is var (first, _))
        {
            return first;
        }

        if (_working.Count == 1 && _working[slot.Key.MetaId].Count == 1) return null;

        var own = new OperationDependencies(request);
        var named = own.NamedIds.SelectMany(id => _working.GetValueOrDefault(id) ?? []);
        return named.FirstOrDefault(IsNeeded) ?? PreviousCreate(slot, change)
            ?? Below().FirstOrDefault(other => !other.IsStalled && IsContent(other));

        // A change of a container may close it, as archiving does. It may as well be what a stalled content needs.
        IEnumerable<RecordSlot> Below() => _byCollection.Keys.Where(path => path.Contains(slot.Key.MetaId, StringComparison.Ordinal))
            .Where(path => path != slot.Key.Collection).SelectMany(path => _byCollection[path]);

        bool IsNeeded(RecordSlot other) => EarlierIn(other, slot, change) is { } earlier && own.Needs(other.Key, earlier.Request!.Resource);

        bool IsContent(RecordSlot other) =>
            other.Key.Collection != slot.Key.Collection && own.Holds(other.Key) && EarlierIn(other, slot, change) is not null;
    }

    /// <summary>Finds an earlier change that <see cref="DeletionOrder"/> puts before a request; null for none.</summary>
    /// <param name="key">The slot of the request.</param>
    /// <param name="request">The request.</param>
    /// <param name="isEarlier">Whether a change precedes the request.</param>
    public (RecordSlot Slot, OperationView Change)? AcrossDeletion(ReplicantKey key, DecodedOperation request, Func<Dot, bool> isEarlier)
    {
        var candidates =
            from other in request.Kind == OperationKind.Delete ? _unfinished : _deleting
            where other.Key != key && other.Key.Service == key.Service
            from earlier in LeftIn(other, Bounds.EarlierReadMax).TakeWhile(change => isEarlier(change.Dot))
            where earlier.Request is not null
            select (Slot: other, View: parts.Store.ViewOf(other, earlier), earlier.Request);
        var first = new DeletionOrder(request).PredecessorsAmong(candidates, static one => (one.View, one.Request)).FirstOrDefault();
        return first.Slot is null ? null : (first.Slot, first.View);
    }

    /// <summary>The changes of a service that this site has yet to carry out. The caller holds the group's lock.</summary>
    public IEnumerable<LeftChange> Left(string service)
    {
        foreach (var slot in _unfinished.Where(slot => slot.Key.Service == service))
        {
            var behind = 0L;
            foreach (var change in LeftIn(slot, Bounds.EarlierReadMax))
            {
                behind = Math.Max(behind, change.Dot.Number);
                if (change.Request is not null)
                    yield return new(parts.Store.ViewOf(slot, change), change.Request, new(change.Dot.Writer, change.Dot.Number), behind);
            }
        }
    }

    /// <summary>The earlier changes that other replicants are to carry out next. One of them may be the cause of a refusal.</summary>
    public List<Predecessor> PredecessorsOf(RecordSlot slot, Change change) =>
    [
        .. from other in All.Take(Bounds.NestedEarlierMax)
           let earlier = EarlierIn(other, slot, change)
           where earlier is not null
           select new Predecessor(parts.Store.ViewOf(other, earlier), () => new(earlier.Request!)),
    ];

    // A service that chooses ids lists resources in the order of their creates, as with comments.
    private RecordSlot? PreviousCreate(RecordSlot slot, Change change)
    {
        if (change is not { Kind: ChangeKind.Create, Request.Replicant.MetaId: "" }) return null;

        var (previous, latest, siblings) = ((RecordSlot?)null, Dot.None, _byCollection[slot.Key.Collection]);
        foreach (var other in siblings.Count > MergeOrderedCreatesMax ? [] : siblings)
        {
            if (EarlierIn(other, slot, change) is { Kind: ChangeKind.Create } earlier && latest.IsBefore(earlier.Dot))
                (previous, latest) = (other, earlier.Dot);
        }

        return previous;
    }

    // The first changes that this site has yet to carry out, in the order in which it will. A failed one is reported, and holds up none.
    private List<Change> LeftIn(RecordSlot slot, int countMax)
    {
        var progress = slot.Record.ProgressOf(parts.Site);
        var ahead = slot.Record.Ahead(progress.Passed, countMax);
        return progress.Unapplied.IsEmpty
            ? ahead
            : [.. With(UnappliedState.Retried), .. With(UnappliedState.InDoubt), .. ahead, .. With(UnappliedState.Deferred)];

        IEnumerable<Change> With(UnappliedState kind) =>
            progress.Unapplied.Where(one => one.Kind == kind).Select(one => slot.Record.Find(one.Change)).OfType<Change>();
    }

    private Change? EarlierIn(RecordSlot other, RecordSlot slot, Change change) =>
        other != slot && other.Record.Ahead(other.Record.ProgressOf(parts.Site).Passed, 1) is [{ Request: not null } first]
        && first.Dot.IsBefore(change.Dot)
            ? first
            : null;
}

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

    // Those collections by each segment of their paths, one of which is the id of what they are in.
    private readonly Dictionary<string, HashSet<string>> _collectionsBySegment = new(StringComparer.Ordinal);

    // The slots that have changes left, with a worker or in doubt, by the first of those. Some have a deletion left, and some a create.
    private readonly OrderedSlots _unfinished = new(static slot => slot.Key.Service);
    private readonly OrderedSlots _deleting = new(static slot => slot.Key.Service);
    private readonly OrderedSlots _creating = new(static slot => slot.Key.Collection);

    /// <summary>Counts the steps that have passed a change.</summary>
    public long Passed { get; set; }

    private IEnumerable<RecordSlot> All => _working.Values.SelectMany(static slots => slots);

    /// <summary>Must follow every change of a slot.</summary>
    public void Track(RecordSlot slot)
    {
        var left = LeftIn(slot, Bounds.MergeBacklogMax);
        var first = left.FirstOrDefault()?.Dot;
        _unfinished.Set(slot, first);
        _deleting.Set(slot, left.Exists(static change => change.Kind == ChangeKind.Deletion) ? first : null);
        _creating.Set(slot, first is not null && NextIn(slot) is { Kind: ChangeKind.Create } create ? create.Dot : null);
    }

    /// <summary>The place of a slot's first change that is left in the order of all changes; 0 when it has none.</summary>
    public long RankOf(RecordSlot slot) => _unfinished.DotOf(slot)?.Number ?? 0;

    public void Add(RecordSlot slot)
    {
        var collection = slot.Key.Collection;
        if (!_byCollection.TryGetValue(collection, out var siblings))
        {
            _byCollection[collection] = siblings = [];
            foreach (var segment in collection.Split('/'))
            {
                if (!_collectionsBySegment.TryGetValue(segment, out var named)) _collectionsBySegment[segment] = named = [];
                named.Add(collection);
            }
        }

        siblings.Add(slot);
        if (!_working.TryGetValue(slot.Key.MetaId, out var slots)) _working[slot.Key.MetaId] = slots = [];
        slots.Add(slot);
    }

    public void Remove(RecordSlot slot)
    {
        var collection = slot.Key.Collection;
        if (_byCollection[collection] is var siblings && siblings.Remove(slot) && siblings.Count == 0)
        {
            _byCollection.Remove(collection);
            foreach (var segment in collection.Split('/'))
            {
                if (_collectionsBySegment.TryGetValue(segment, out var named) && named.Remove(collection) && named.Count == 0)
                    _collectionsBySegment.Remove(segment);
            }
        }

        if (_working[slot.Key.MetaId] is var slots && slots.Remove(slot) && slots.Count == 0) _working.Remove(slot.Key.MetaId);
    }

    /// <summary>
    /// One of very many earlier changes that may keep their order with a deletion; null when they are few enough for <see cref="Before"/>.
    /// </summary>
    /// <remarks>It is as far ahead as a look reaches. So a change in a long backlog looks again only near the front.</remarks>
    public RecordSlot? FarAhead(RecordSlot slot, Change change) => change.Request is { } request && HasPlace(slot, change)
        ? ConcernedBy(request).Before(slot.Key.Service, change.Dot).Where(other => other != slot).ElementAtOrDefault(Bounds.EarlierReadMax)
        : null;

    /// <summary>The container, the resource that is referred to, or what keeps its order with a deletion.</summary>
    public RecordSlot? Before(RecordSlot slot, Change change)
    {
        if (change.Request is null) return null;

        var request = parts.Context.Decode(change.Request);
        if (HasPlace(slot, change)
            && AcrossDeletion(slot.Key, request, dot => dot.IsBefore(change.Dot), change.Dot.Number) is var (first, _))
        {
            return first;
        }

        if (_working.Count == 1 && _working[slot.Key.MetaId].Count == 1) return null;

        var own = new OperationDependencies(request);
        var named = own.NamedIds.SelectMany(id => _working.GetValueOrDefault(id) ?? []);
        return named.FirstOrDefault(IsNeeded) ?? PreviousCreate(slot, change)
            ?? Below().FirstOrDefault(other => !other.IsStalled && IsContent(other));

        // A change of a container may close it, as archiving does. It may as well be what a stalled content needs.
        IEnumerable<RecordSlot> Below() => (_collectionsBySegment.GetValueOrDefault(slot.Key.MetaId.Split('/')[0]) ?? [])
            .Where(path => path != slot.Key.Collection).SelectMany(path => _byCollection[path]);

        bool IsNeeded(RecordSlot other) => EarlierIn(other, slot, change) is { } earlier && own.Needs(other.Key, earlier.Request!.Resource);

        bool IsContent(RecordSlot other) =>
            other.Key.Collection != slot.Key.Collection && own.Holds(other.Key) && EarlierIn(other, slot, change) is not null;
    }

    /// <summary>Finds an earlier change that <see cref="DeletionOrder"/> puts before a request; null for none.</summary>
    /// <param name="key">The slot of the request.</param>
    /// <param name="request">The request.</param>
    /// <param name="isEarlier">Whether a change precedes the request.</param>
    /// <param name="highest">No such change has a higher number.</param>
    public (RecordSlot Slot, OperationView Change)? AcrossDeletion(
        ReplicantKey key, DecodedOperation request, Func<Dot, bool> isEarlier, long highest)
    {
        var candidates =
            from other in ConcernedBy(request).In(key.Service).TakeWhile(other => RankOf(other) <= highest)
            where other.Key != key
            from earlier in LeftIn(other, Bounds.EarlierReadMax).TakeWhile(change => isEarlier(change.Dot))
            where earlier.Request is not null
            select (Slot: other, View: parts.Store.ViewOf(other, earlier), earlier.Request);
        var first = new DeletionOrder(request).PredecessorsAmong(candidates, static one => (one.View, one.Request)).FirstOrDefault();
        return first.Slot is null ? null : (first.Slot, first.View);
    }

    /// <summary>The changes of a service that this site has yet to carry out. The caller holds the group's lock.</summary>
    public IEnumerable<LeftChange> Left(string service)
    {
        foreach (var slot in _unfinished.In(service))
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

    private OrderedSlots ConcernedBy(Operation request) => request.Kind == OperationKind.Delete ? _unfinished : _deleting;

    // A change that is tried again has lost its place, and may hold up an earlier one of its slot.
    private bool HasPlace(RecordSlot slot, Change change) => !slot.Record.ProgressOf(parts.Site).Passed.Covers(change.Dot);

    // A service that chooses ids lists resources in the order of their creates, as with comments.
    private RecordSlot? PreviousCreate(RecordSlot slot, Change change) =>
        change is { Kind: ChangeKind.Create, Request.Replicant.MetaId: "" }
        && _byCollection[slot.Key.Collection].Count <= MergeOrderedCreatesMax
            ? _creating.Before(slot.Key.Collection, change.Dot).FirstOrDefault(other => other != slot && other.IsWorking)
            : null;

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

    private Change? NextIn(RecordSlot slot) =>
        slot.Record.Ahead(slot.Record.ProgressOf(parts.Site).Passed, 1) is [{ Request: not null } first] ? first : null;

    private Change? EarlierIn(RecordSlot other, RecordSlot slot, Change change) =>
        other != slot && NextIn(other) is { } first && first.Dot.IsBefore(change.Dot) ? first : null;
}

using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>
/// Finds another replicant's earlier change that this site must carry out first. All its methods run under the group's lock.
/// </summary>
/// <remarks>Only the first change that each replicant has left counts, and dots are in one order. So no two wait for each other.</remarks>
internal sealed class Prerequisites(StepParts parts)
{
    // The slots with a worker, by their meta-ids and by their collections.
    private readonly Dictionary<string, List<RecordSlot>> _working = new(StringComparer.Ordinal);
    private readonly Dictionary<string, HashSet<RecordSlot>> _byCollection = new(StringComparer.Ordinal);

    /// <summary>Counts the steps that have passed a change.</summary>
    public long Passed { get; set; }

    private IEnumerable<RecordSlot> All => _working.Values.SelectMany(static slots => slots);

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

    /// <summary>The container, the resource that is referred to, or for a deletion what might go with it.</summary>
    public RecordSlot? Before(RecordSlot slot, Change change)
    {
        if (change.Request is not { } request || (_working.Count == 1 && _working[slot.Key.MetaId].Count == 1)) return null;

        var own = DependenciesOf(request);
        var named = own.NamedIds.SelectMany(id => _working.GetValueOrDefault(id) ?? []);
        return named.FirstOrDefault(IsNeeded) ?? PreviousCreate(slot, change)
            ?? (change.Kind == ChangeKind.Deletion ? All.FirstOrDefault(other => MayLetGo(other) || IsContent(other))
                : Below().FirstOrDefault(other => !other.IsStalled && IsContent(other)));

        // A change of a container may close it, as archiving does. It may as well be what a stalled content needs.
        IEnumerable<RecordSlot> Below() => _byCollection.Keys.Where(path => path.Contains(slot.Key.MetaId, StringComparison.Ordinal))
            .Where(path => path != slot.Key.Collection).SelectMany(path => _byCollection[path]);

        bool IsNeeded(RecordSlot other) => EarlierIn(other, slot, change) is { } earlier && own.Needs(other.Key, earlier.Request!.Resource);

        // A service may delete what refers to the resource, and no request says that it ends such a reference.
        bool MayLetGo(RecordSlot other) => other.Key.Service == slot.Key.Service && other.Record.Base is not null
            && EarlierIn(other, slot, change) is { Request: { } earlier }
            && (!other.IsStalled || parts.Context.ResourceOf(earlier) is not { Guard: not null });

        bool IsContent(RecordSlot other) =>
            other.Key.Collection != slot.Key.Collection && own.Holds(other.Key) && EarlierIn(other, slot, change) is not null;
    }

    /// <summary>Whether a refusal may come of an earlier change that is still to be carried out here.</summary>
    public bool MayExplain(BufferedResponse refusal, RecordSlot slot, Change change)
    {
        var own = DependenciesOf(change.Request!);
        return All.Take(Bounds.NestedEarlierMax).Any(other => EarlierIn(other, slot, change) is { } earlier
            && (own.MayBeCausedBy(refusal, parts.Store.ViewOf(other, earlier)) || own.IsRelatedTo(DependenciesOf(earlier.Request!))));
    }

    // A service that chooses ids lists resources in the order of their creates, as with comments.
    private RecordSlot? PreviousCreate(RecordSlot slot, Change change)
    {
        if (change is not { Kind: ChangeKind.Create, Request.Replicant.MetaId: "" }) return null;

        var (previous, latest, siblings) = ((RecordSlot?)null, Dot.None, _byCollection[slot.Key.Collection]);
        foreach (var other in siblings.Count > Bounds.MergeOrderedCreatesMax ? [] : siblings)
        {
            if (EarlierIn(other, slot, change) is { Kind: ChangeKind.Create } earlier && latest.IsBefore(earlier.Dot))
                (previous, latest) = (other, earlier.Dot);
        }

        return previous;
    }

    private Change? EarlierIn(RecordSlot other, RecordSlot slot, Change change) =>
        other != slot && other.Record.Ahead(other.Record.ProgressOf(parts.Site).Passed, 1) is [{ Request: not null } first]
        && first.Dot.IsBefore(change.Dot)
            ? first
            : null;

    private OperationDependencies DependenciesOf(Operation request) => new(parts.Context.ProfileOf(request.Replicant), request);
}

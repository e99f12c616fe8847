using System.Collections.Immutable;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>A value with the change that has set it.</summary>
internal sealed record SetValue(Change Change, Field Field);

/// <summary>The document that some changes of a record come to. It starts from the latest create, and the highest stamp wins.</summary>
internal sealed class MergedDocument
{
    private readonly Dictionary<string, SetValue> _winners = new(StringComparer.Ordinal);
    private readonly List<Change> _changes = [];

    // Where one change has put a list and another an object: the newest value of either, whose kind counts.
    private readonly Dictionary<string, SetValue> _clashes = new(StringComparer.Ordinal);

    /// <param name="record">The record.</param>
    /// <param name="counts">Chooses the changes; null for all.</param>
    public MergedDocument(MergeRecord record, Func<Change, bool>? counts = null)
    {
        Base = record.Edits.LastOrDefault(change => change.Kind == ChangeKind.Create && counts?.Invoke(change) != false);
        foreach (var change in record.Edits)
        {
            if (change.Values.IsEmpty || counts?.Invoke(change) == false) continue;
            if (change.Kind == ChangeKind.Create ? !ReferenceEquals(change, Base) : !change.Creates.Any(record.IsLive)) continue;

            _changes.Add(change);
            foreach (var field in change.Values) _winners[field.Path] = new(change, field);
        }

        foreach (var order in _winners.Values.Where(static value => value.Field.Kind == FieldKind.Order))
            FindClash(FieldPointer.Parent(order.Field.Path), order);

        // A list's order may have lost with its create, while a later change within one of its elements counts.
        if (!record.Edits.Any(change => change.Kind == ChangeKind.Create && !ReferenceEquals(change, Base))) return;
        foreach (var change in _changes)
        {
            foreach (var field in change.Values.Where(field => field.Content is not null && _winners[field.Path].Change.Dot == change.Dot))
            {
                foreach (var list in FieldPointer.ListsAbove(field.Path).Where(list => !_winners.ContainsKey(list + FieldPointer.Order)))
                    FindClash(list, new(change, field));
            }
        }
    }

    public Change? Base { get; }

    /// <summary>The values that show.</summary>
    public IEnumerable<SetValue> Shown => _winners.Values.Where(value => Above(value) is null);

    /// <summary>The value that shows at a path; null for none.</summary>
    public SetValue? At(string path) => _winners.GetValueOrDefault(path) is { } value && Above(value) is null ? value : null;

    public bool Shows(Change change, Field field) => At(field.Path)?.Change.Dot == change.Dot;

    /// <summary>The value above a path that hides a value: a scalar, a removed element, or what has begun anew since.</summary>
    public SetValue? Above(SetValue value)
    {
        for (var path = FieldPointer.Parent(value.Field.Path); path.Length > 0; path = FieldPointer.Parent(path))
        {
            if (_clashes.GetValueOrDefault(path) is { } newest
                && FieldPointer.IsInMemberOf(newest.Field.Path, path) != FieldPointer.IsInMemberOf(value.Field.Path, path))
            {
                return newest;
            }

            if (_winners.GetValueOrDefault(path) is not { Field.Overrides: true } above) continue;

            // A create's null is a field that nobody has set yet.
            var isTerminal = above.Field.IsTerminal && !(above.Change.Kind == ChangeKind.Create && above.Field.Content == "null");

            // What a request gives as one value, such as a list of ids, a read may show with fields of its own.
            isTerminal &= !(above.Field.IsWriteOnly && value.Change.IsAfter(above.Change));
            if (above.Change.IsAfter(value.Change) || (isTerminal && Above(above) is null)) return above;
        }

        return null;
    }

    /// <summary>The fields that make a replica show the merged values at some paths.</summary>
    /// <param name="paths">The paths.</param>
    /// <param name="mayWrite">Whether a change's values may be written. The others are still to come, each as its own user.</param>
    public List<Field> ToWrite(IEnumerable<string> paths, Func<Change, bool> mayWrite)
    {
        var fields = new Dictionary<string, Field>(StringComparer.Ordinal);
        foreach (var path in paths)
        {
            if (At(path) is { } value && (value.Field.Kind == FieldKind.Order || mayWrite(value.Change))) fields[path] = value.Field;
        }

        foreach (var clash in _clashes.Keys)
        {
            if (fields.Keys.Any(path => FieldPointer.IsBelow(path, clash))) fields[clash] = new(clash, null);
        }

        // What begins anew gets back the newer values within it.
        if (fields.Values.Any(static field => field is { Overrides: true, IsTerminal: false }))
        {
            foreach (var value in Shown.Where(value => mayWrite(value.Change) && IsWithinWritten(value.Field.Path)).ToList())
                fields.TryAdd(value.Field.Path, value.Field);
        }

        return [.. fields.Values.Select(field => field.Kind == FieldKind.Order ? OrderAt(field) : field)];

        bool IsWithinWritten(string path) => FieldPointer.Parent(path) is { Length: > 0 } above
            && (fields.GetValueOrDefault(above) is { Overrides: true } || IsWithinWritten(above));
    }

    /// <summary>The places where new values would turn a list into an object, or back, and so uncover what has lost there.</summary>
    public IEnumerable<string> TurnedBy(ImmutableArray<Field> values) => _clashes.Keys.Where(clash => values.Any(value =>
        value is { Content: not null, Kind: not FieldKind.Empty } && FieldPointer.IsBelow(value.Path, clash)
        && FieldPointer.IsInMemberOf(value.Path, clash) != FieldPointer.IsInMemberOf(_clashes[clash].Field.Path, clash)));

    /// <summary>All fields of the document.</summary>
    public List<Field> Fields() => ToWrite(_winners.Keys, static _ => true);

    private void FindClash(string list, SetValue order)
    {
        var (newest, hasElements, hasMembers) = (order, order.Field.Kind != FieldKind.Order, false);
        foreach (var (path, value) in _winners)
        {
            if (!FieldPointer.IsBelow(path, list)) continue;

            var isMember = FieldPointer.IsInMemberOf(path, list);
            if (isMember && value.Change.IsAfter(newest.Change)) newest = value;
            hasMembers |= isMember && value.Field.Content is not null;
            hasElements |= !isMember && value.Field is { Kind: FieldKind.Element, Content: not null };
        }

        if (ReferenceEquals(newest, order) ? hasMembers : hasElements) _clashes[list] = newest;
    }

    // The newest order counts first, and the older ones place the elements that it does not know.
    private Field OrderAt(Field order)
    {
        var orders = new List<string>();
        foreach (var change in _changes)
        {
            if (change.Values.FirstOrDefault(field => field.Path == order.Path) is { Content: { } content })
                orders.Insert(0, JsonTree.TextOf(Field.Parse(content)));
        }

        return order with { Content = Field.Quote(string.Join('/', orders)) };
    }
}

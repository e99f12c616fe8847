using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>Tells the values that a user has written into a replica, and that no record has, from those that are only outdated.</summary>
/// <remarks>
/// A lost write of the very value that a snapshot had leaves the same replica as the snapshot, and so counts as outdated.
/// </remarks>
internal sealed class UnrecordedWrites(StepParts parts)
{
    private readonly RecordStore _store = parts.Store;

    /// <summary>What a replica has in the fields where it differs from the record. The caller holds the group's lock.</summary>
    public List<Field> Differences(RecordSlot slot, string resource, Document replica)
    {
        var shape = parts.Documents.ShapeOf(slot.Key, resource);
        var present = WritePlans.OfDocument(slot.Record, parts.Site, shape, replica, keepsActions: true).Values
            .Where(ValueDigests.IsReadable)
            .Select(value => replica.Fields[value.Path] ?? new Field(value.Path, null, value.Kind))
            .DistinctBy(static value => value.Path).ToList();

        // A missing element says it for its members, and the members of an element say more than its presence.
        var missing = present.Where(static value => value is { Kind: FieldKind.Element, Content: null }).Select(static value => value.Path)
            .ToHashSet(StringComparer.Ordinal);
        var filled = present.Where(static value => value.Content is not null).SelectMany(static value => Above(value.Path))
            .ToHashSet(StringComparer.Ordinal);
        return present.FindAll(value => !Above(value.Path).Any(missing.Contains) && !filled.Contains(value.Path));
    }

    /// <summary>Those of a replica's differences that no site can explain.</summary>
    /// <exception cref="IOException">A site cannot be asked now.</exception>
    public async Task<List<Field>> AmongAsync(RecordSlot slot, List<Field> differences)
    {
        var (recorded, replaced) = _store.Read(() => (ValueDigests.In(slot.Record), parts.Former.Of(slot.Key)));
        var unknown = differences.Select(static value => (Value: value, Digest: ValueDigests.Of(value)))
            .Where(one => !recorded.Contains(one.Digest) && replaced(one.Digest) != Replaced.SinceStart).ToList();

        // The replica had left such a value behind before this site's data were saved, so somebody has set it again.
        var open = unknown.FindAll(one => replaced(one.Digest) == Replaced.Never);
        var known = new HashSet<long>();
        foreach (var site in _store.Read(() => _store.Remaining).Remove(parts.Site))
        {
            if (parts.Context.Mesh.WhyNotAmong(slot.Key.Service, site, [parts.Site]) is not null) continue;

            known.UnionWith(await ValueCalls.AskAsync(
                parts.Context, site, _store.Id, slot.Key, [.. open.SelectMany(static one => DigestsOf(one.Value))]));
            open.RemoveAll(one => DigestsOf(one.Value).Any(known.Contains));
        }

        return [.. unknown.Select(static one => one.Value).Where(value => !DigestsOf(value).Any(known.Contains))];
    }

    /// <summary>The digests of the values that this site can explain to one that has lost data.</summary>
    /// <param name="slot">The replicant's slot.</param>
    /// <param name="resource">Its kind.</param>
    /// <param name="replica">This site's replica; null when it cannot be read.</param>
    public Predicate<long> Known(RecordSlot slot, string resource, Document? replica) => _store.Read<Predicate<long>>(() =>
    {
        var (known, replaced, merged) = (ValueDigests.In(slot.Record), parts.Former.Of(slot.Key), new MergedDocument(slot.Record));
        var isInDoubt = slot.Record.ProgressOf(parts.Site).Deviates(Deviation.Unverified | Deviation.Stale);

        // What this replica has past the record too is the service's own work, and so is any value there that no user has set.
        foreach (var value in replica is null || isInDoubt ? [] : Differences(slot, resource, replica))
            known.Add(merged.At(value.Path) is { Field.IsQuiet: false } ? ValueDigests.Of(value) : ValueDigests.OfAnyAt(value.Path));
        return digest => known.Contains(digest) || replaced(digest) != Replaced.Never;
    });

    private static long[] DigestsOf(Field value) => [ValueDigests.Of(value), ValueDigests.OfAnyAt(value.Path)];

    private static IEnumerable<string> Above(string path)
    {
        while ((path = FieldPointer.Parent(path)).Length > 0) yield return path;
    }
}

using System.Collections.Immutable;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>The acknowledged value of one field, as a hash.</summary>
/// <param name="Name">The field.</param>
/// <param name="Hash">Its hash; 0 for an absent field, and null where the log only says that the field has changed.</param>
/// <param name="Salt">The salt of that hash.</param>
internal sealed record LoggedValue(uint Name, uint? Hash, byte[] Salt);

/// <summary>
/// What a protocol's log says of a replica's fields. It tells right from wrong while the baseline is unsure, as after a crash or beside
/// concurrent actions.
/// </summary>
/// <param name="Values">The fields.</param>
/// <param name="HasAllChanges">
/// Whether these are all changes since the baseline was sure, so that the baseline holds for every other field. Otherwise the log may be
/// older than the baseline, and only what both say is certain.
/// </param>
internal sealed record LoggedFields(ImmutableArray<LoggedValue> Values, bool HasAllChanges)
{
    /// <summary>Most fields. More come from no one baseline.</summary>
    private const int ValuesMax = 2 * Baseline.FieldsMax;

    public static LoggedFields Unchanged { get; } = new([], HasAllChanges: true);

    /// <summary>The fields after a further operation; null when its effect is not known.</summary>
    public LoggedFields? After(OperationId operation, OperationEffect? effect)
    {
        if (effect is null) return null;

        var salt = OperationEffect.SaltOf(operation);
        var changed = effect.Fields.Where(static field => field.Role != EffectRole.Issued)
            .Select(field => new LoggedValue(field.Name, field.Role is EffectRole.Named or EffectRole.Altered ? field.After : null, salt))
            .ToList();
        var values = Values.RemoveAll(known => changed.Exists(one => one.Name == known.Name)).AddRange(changed);
        return values.Length <= ValuesMax ? this with { Values = values } : null;
    }

    /// <summary>A site's observation with what the log says: which fields have moved, and of which that is certain.</summary>
    /// <param name="observed">The observation, with the marks that the baseline gives.</param>
    /// <param name="now">The replica.</param>
    public SiteObservation Apply(SiteObservation observed, ReplicaFields now)
    {
        var unwatched = Values.Where(value => HasAllChanges && value.Hash is not (null or 0) && now.PathOf(value.Name) is not null
            && !observed.Watched.Any(one => one.Name == value.Name));
        var watched = observed.Watched.Concat(unwatched.Select(static value => (value.Name, Marks: WatchMarks.None)));
        return observed with { Watched = [.. Unfolded([.. watched.Select(one => (one.Name, MarksOf(one.Name, one.Marks, now)))], now)] };
    }

    // A parent cannot say which of its folded fields has moved, so the log alone speaks for those that it has. A field that is gone has no
    // path to its parent, and then each parent keeps its marks.
    private List<(uint Name, WatchMarks Marks)> Unfolded(List<(uint Name, WatchMarks Marks)> watched, ReplicaFields now)
    {
        var parents = watched.Where(one => now.IsParent(one.Name) && (one.Marks & WatchMarks.Unshared) == 0)
            .ToDictionary(static one => one.Name, static one => one.Marks);
        if (HasAllChanges || parents.Count == 0 || watched.Count + now.All.Count > SiteObservation.LeavesMax) return watched;
        if (Values.Any(value => value.Hash is not (null or 0) && now.PathOf(value.Name) is null)) return watched;

        var logged = Values.Where(static value => value.Hash is not null).ToLookup(static value => value.Name);
        var unfolded = watched.ConvertAll(one => parents.ContainsKey(one.Name) ? (one.Name, one.Marks & ~WatchMarks.Moved) : one);
        foreach (var leaf in now.All.Where(static leaf => !leaf.LooksOwn))
        {
            if (FieldNames.Covering(leaf.Path, parents.ContainsKey) is not { } parent) continue;
            unfolded.Add((leaf.Name, logged[leaf.Name].FirstOrDefault() is not { } value
                ? parents[parent]
                : WatchMarks.Certain | (leaf.HashWith(value.Salt) == value.Hash ? 0 : WatchMarks.Moved)));
        }

        return unfolded;
    }

    private WatchMarks MarksOf(uint name, WatchMarks marks, ReplicaFields now)
    {
        var isGuessed = (marks & WatchMarks.Guessed) != 0;
        if (Values.FirstOrDefault(value => value.Name == name) is not { } logged)
            return HasAllChanges && !isGuessed && !OverlapsChange(name, now) ? marks | WatchMarks.Certain : marks;

        // Where each service makes its own value, the log has only the deciding site's.
        if (logged.Hash is not { } hash || (marks & WatchMarks.Unshared) != 0 || now.IsExempt(name)) return marks;

        var hasMoved = now.HashesOf([name], logged.Salt)[name] != hash;
        var isCertain = HasAllChanges || isGuessed || hasMoved == ((marks & WatchMarks.Moved) != 0);
        return (marks & ~WatchMarks.Moved) | (hasMoved ? WatchMarks.Moved : 0) | (isCertain ? WatchMarks.Certain : 0);
    }

    // Two sites' baselines may fold their fields differently.
    private bool OverlapsChange(uint name, ReplicaFields now) => now.PathOf(name) is { } path && Values.Any(value =>
        now.PathOf(value.Name) is { } changed ? FieldPointer.Overlap(path, changed) : now[path] is null);
}

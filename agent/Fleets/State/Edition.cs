using System.Collections.Immutable;

namespace Cheops.Agent.Fleets.State;

/// <summary>A write that a start of an author's agent has made, by its place in the author's order.</summary>
internal sealed record WritePlace(long Start, long Place);

/// <summary>That a user has deleted the resource with an id.</summary>
internal sealed record Deletion(long Id, WritePlace At);

/// <summary>The whole state of a fleet at one place.</summary>
/// <param name="Entries">The resources. Two have one address only if a release has removed the earlier one.</param>
/// <param name="Deletions">The newest deletions, oldest first.</param>
/// <param name="Ancestry">For each start that has written, its last write that this edition builds on; oldest first.</param>
internal sealed record Edition(ImmutableArray<Entry> Entries, ImmutableArray<Deletion> Deletions, ImmutableArray<WritePlace> Ancestry)
{
    public const int EntriesMax = 4_096;
    public const int DeletionsMax = 10_000;
    public const int AncestryMax = 4_096;

    /// <summary>Bytes of a resource's document.</summary>
    public const int DocumentSizeMax = 4 * 1024 * 1024;

    /// <summary>Bytes of one resource's content, which has the document two or three times.</summary>
    public const int ContentSizeMax = 8 * 1024 * 1024;

    public static Edition Empty { get; } = new([], [], []);

    /// <summary>In the order of <see cref="Override.Sorted"/>.</summary>
    public ImmutableArray<Override> Overrides { get; init; } = [];

    /// <summary>Whether it was signed under <see cref="FleetSettings.GatesSites"/>.</summary>
    public bool IsGated { get; init; }

    /// <summary>Whether agents up to 0.3.0 cannot read it, and so apply nothing of it.</summary>
    public bool ExcludesEarlierAgents => IsGated || !Overrides.IsEmpty;

    /// <summary>Whether an edition of this one deletes so much of another that a person must agree.</summary>
    /// <remarks>Each upgrade of a release deletes hooks and old records, and a name that is created again is no loss.</remarks>
    public bool DeletesMostOf(Edition stable)
    {
        var (deleted, kept) = (Deletions.Select(static one => one.Id).ToHashSet(), Entries.Select(static one => one.Address).ToHashSet());
        var counted = stable.Entries.RemoveAll(static entry => entry.Is(EntryMarks.Record | EntryMarks.Hook | EntryMarks.Lasting));
        var lost = counted.Count(entry => deleted.Contains(entry.Id) && !kept.Contains(entry.Address));
        return lost >= 3 && 2 * lost > counted.Length;
    }

    /// <summary>The writes of this edition that a later one does not build on. A deletion has the later one's entry.</summary>
    public IEnumerable<(Entry Entry, WritePlace At, bool IsDeletion)> LostIn(Edition later)
    {
        var isLost = later.Lacks();
        var (contents, ids) = (later.Entries.Select(static one => one.Content).ToHashSet(), later.Entries.ToLookup(static one => one.Id));
        foreach (var entry in Entries.Where(one => !one.Is(EntryMarks.Brought) && !contents.Contains(one.Content)))
        {
            if (new WritePlace(entry.Start, entry.Changed) is var at && isLost(at)) yield return (entry, at, false);
        }

        foreach (var deletion in Deletions.Where(one => isLost(one.At)))
        {
            foreach (var entry in ids[deletion.Id]) yield return (entry, deletion.At, true);
        }
    }

    /// <summary>The deletions of this edition that a later one does not build on, and has no resource for.</summary>
    public IEnumerable<Deletion> DeletionsMootIn(Edition later)
    {
        var (isLost, ids) = (later.Lacks(), later.Entries.Select(static one => one.Id).ToHashSet());
        return Deletions.Where(one => isLost(one.At) && !ids.Contains(one.Id));
    }

    /// <summary>The overrides that this edition has set or removed, and a later one does not build on.</summary>
    public IEnumerable<OverrideKey> OverridesLostIn(Edition later)
    {
        var (isLost, isUnknownHere) = (later.Lacks(), Lacks());
        var (own, theirs) = (Overrides.ToDictionary(static one => one.Key), later.Overrides.ToDictionary(static one => one.Key));
        var set = Overrides.Where(one => isLost(one.At) && !one.Says(theirs.GetValueOrDefault(one.Key)));
        var removed = later.Overrides.Where(one => !own.ContainsKey(one.Key) && !isUnknownHere(one.At));
        return Ancestry.Any(isLost.Invoke) ? set.Concat(removed).Select(static one => one.Key) : [];
    }

    private Predicate<WritePlace> Lacks()
    {
        var known = Ancestry.ToDictionary(static one => one.Start, static one => one.Place);
        var forgotten = Ancestry.Length < AncestryMax ? 0 : Ancestry[0].Place;
        return write => write.Place > known.GetValueOrDefault(write.Start, forgotten);
    }
}

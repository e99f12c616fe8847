namespace Cheops.Agent.Fleets.State;

/// <summary>
/// What the refusals of one pass keep from a site: each refused resource, what depends on it, and the rest of its release.
/// </summary>
/// <param name="releaseOf">The release that an entry belongs to; empty for none.</param>
/// <param name="holdingOf">What the site has of the resource with an id.</param>
internal sealed class HeldBack(Func<Entry, string> releaseOf, Func<long, Holding?> holdingOf)
{
    private readonly List<Entry> _entries = [];
    private readonly HashSet<long> _refused = [];
    private readonly HashSet<string> _releases = new(StringComparer.Ordinal);

    public bool IsEmpty => _entries.Count == 0;

    /// <summary>How many resources wait for the refused ones.</summary>
    public int Waiting => _entries.DistinctBy(static entry => entry.Address).Count(entry => !_refused.Contains(entry.Id));

    public void Refuse(Entry entry)
    {
        _refused.Add(entry.Id);
        Add(entry);
    }

    /// <summary>Whether a step must wait. It then holds others back too.</summary>
    public bool Holds(FollowStep step)
    {
        // A run that has begun is awaited whatever else is refused.
        if (IsEmpty || step.Kind == FollowStepKind.Release
            || (step.Kind == FollowStepKind.AwaitRun && holdingOf(step.Entry.Id) is { Exists: true }))
        {
            return false;
        }

        var entry = step.Entry;
        var isHeld = _entries.Exists(other => other.Address == entry.Address || (step.Kind == FollowStepKind.Delete
                ? holdingOf(other.Id) is { Exists: true } held && Needs(held.Entry, entry)
                : Needs(entry, other)))
            || (_releases.Count > 0 && _releases.Contains(releaseOf(entry)));
        if (isHeld) Add(entry);
        return isHeld;
    }

    /// <summary>Whether a step that is held back keeps all later ones back. Only its release waits for the hook of a release.</summary>
    public bool Stops(FollowStep step) =>
        step.Kind == FollowStepKind.AwaitRun && (_refused.Contains(step.Entry.Id) || releaseOf(step.Entry).Length == 0);

    private static bool Needs(Entry entry, Entry other) => Entry.NameOf(other.Address) is var name
        && (entry.IsBelow(other.Address) || entry.Needs.Contains(name) || entry.Containers.Contains(name));

    private void Add(Entry entry)
    {
        _entries.Add(entry);
        if (releaseOf(entry) is { Length: > 0 } release) _releases.Add(release);
    }
}

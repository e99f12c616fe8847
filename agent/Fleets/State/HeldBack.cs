namespace Cheops.Agent.Fleets.State;

/// <summary>
/// What the refusals of one pass keep from a site: each refused resource, what depends on it, and the rest of its release.
/// </summary>
/// <param name="releaseOf">The release that an entry belongs to; empty for none.</param>
/// <param name="holdingOf">What the site has of the resource with an id.</param>
internal sealed class HeldBack(Func<Entry, string> releaseOf, Func<long, Holding?> holdingOf)
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly HashSet<long> _names = [];
    private readonly HashSet<long> _refused = [];
    private readonly HashSet<string> _releases = new(StringComparer.Ordinal);

    public bool IsEmpty => _entries.Count == 0;

    /// <summary>How many resources wait for the refused ones.</summary>
    public int Waiting => _entries.Values.Count(entry => !_refused.Contains(entry.Id));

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
        var isHeld = _entries.ContainsKey(entry.Address) || (step.Kind == FollowStepKind.Delete ? IsStillNeeded(entry) : Depends(entry))
            || (_releases.Count > 0 && _releases.Contains(releaseOf(entry)));
        if (isHeld) Add(entry);
        return isHeld;
    }

    /// <summary>Whether a step that is held back keeps all later ones back. Only its release waits for the hook of a release.</summary>
    public bool Stops(FollowStep step) =>
        step.Kind == FollowStepKind.AwaitRun && (_refused.Contains(step.Entry.Id) || releaseOf(step.Entry).Length == 0);

    private bool Depends(Entry entry) => entry.Needs.Concat(entry.Containers).Any(_names.Contains) || _entries.Keys.Any(entry.IsBelow);

    // The site keeps the former state of what is held back.
    private bool IsStillNeeded(Entry deleted) => Entry.NameOf(deleted.Address) is var name
        && _entries.Values.Any(one => holdingOf(one.Id) is { Exists: true } held && held.Entry.DependsOn(deleted.Address, name));

    private void Add(Entry entry)
    {
        _entries.TryAdd(entry.Address, entry);
        _names.Add(Entry.NameOf(entry.Address));
        if (releaseOf(entry) is { Length: > 0 } release) _releases.Add(release);
    }
}

namespace Cheops.Agent.Fleets.State;

/// <summary>What a <see cref="FollowStep"/> does.</summary>
internal enum FollowStepKind
{
    /// <summary>Creates or changes the resource.</summary>
    Write,

    /// <summary>Takes what the site has at the entry's address, under an earlier id, for the entry's resource.</summary>
    Inherit,

    /// <summary>Waits for a run to finish.</summary>
    AwaitRun,

    /// <summary>Deletes a hook that its release has deleted, and remembers that it has run.</summary>
    Remove,

    /// <summary>Deletes the resource.</summary>
    Delete,

    /// <summary>Leaves the resource to the site.</summary>
    Release,
}

/// <summary>One step towards an edition. <paramref name="Former"/> is the holding that is inherited.</summary>
internal sealed record FollowStep(FollowStepKind Kind, Entry Entry, Holding? Former = null);

/// <summary>The steps that bring a site from its holdings to an edition, and what the site has beyond it.</summary>
/// <remarks>
/// A follower waits for a Job only where the author has seen it finished before a later write. A hook's Job waits up to 2 minutes for
/// earlier resources to roll out. A deletion goes before its turn only to free a name, and only if no resource that stays depends on it or
/// lacks an earlier change. No profile need name every reference, and an edition has no earlier states that the site could repeat.
/// A resource that was deleted and created again is updated instead, if its deletion might cascade to a resource that stays.
/// </remarks>
internal sealed class FollowPlan
{
    private readonly Dictionary<long, Holding> _held;
    private readonly HashSet<long> _deleted;
    private readonly List<Holding> _others;
    private readonly EarlierChanges _earlier;
    private readonly Dictionary<long, Entry> _missing = [];

    /// <param name="edition">The edition.</param>
    /// <param name="holdings">What the site has. None of them is only begun.</param>
    /// <param name="isAuthor">Whether the site is the author, which runs no hooks and waits for nothing.</param>
    /// <param name="followed">The last write of the edition that the site has last applied as a whole; null where that is unknown.</param>
    /// <param name="precedes">Whether a hook must run before a workload is changed, in whichever order they were written.</param>
    public FollowPlan(
        Edition edition, IEnumerable<Holding> holdings, bool isAuthor, WritePlace? followed = null, Func<Entry, Entry,
            bool>? precedes = null)
    {
        _earlier = new(edition, followed);
        _held = holdings.ToDictionary(static holding => holding.Id);
        _deleted = [.. edition.Deletions.Select(static deletion => deletion.Id)];
        var ids = edition.Entries.Select(static entry => entry.Id).ToHashSet();
        _others = [.. _held.Values.Where(holding => !ids.Contains(holding.Id)).OrderByDescending(static one => one.Entry.Created)];

        var entries = edition.Entries.RemoveAll(entry => isAuthor && !_held.ContainsKey(entry.Id) && IsPassing(entry));
        foreach (var entry in entries.Where(one => !_held.ContainsKey(one.Id) && !IsPassing(one) && !one.Is(EntryMarks.Run)))
            _missing[Entry.NameOf(entry.Address)] = entry;

        var placed = entries.SelectMany(entry => StepsOf(entry, isAuthor)).ToList();
        foreach (var (_, step) in (precedes is null ? placed : AfterMigrations(placed, entries, precedes)).OrderBy(static one => one.Place))
        {
            if (step.Kind == FollowStepKind.Write) AddWrite(step.Entry);
            else Steps.Add(step);
        }

        foreach (var other in _others)
        {
            if (_deleted.Contains(other.Id) || !other.Exists) Steps.Add(EndOf(other));
            else Beyond.Add(other);
        }
    }

    public List<FollowStep> Steps { get; } = [];

    /// <summary>The resources that the edition merely lacks, newest first. Only a person's repair ends them.</summary>
    public List<Holding> Beyond { get; } = [];

    public static FollowStep EndOf(Holding holding) =>
        new(holding.Exists && !holding.Entry.Is(EntryMarks.Lasting) ? FollowStepKind.Delete : FollowStepKind.Release, holding.Entry);

    /// <summary>
    /// A resource that no user has deleted, and that the service might delete with another; null for none. The author had changed it before
    /// that deletion, so the deletion must not go before its turn.
    /// </summary>
    public Entry? EndangeredBy(Entry deleted, IEnumerable<Holding> holdings)
    {
        var others = holdings.Where(held => held.Exists && held.Id != deleted.Id).Select(static held => held.Entry).ToList();
        for (var open = new Queue<Entry>([deleted]); open.TryDequeue(out var gone);)
        {
            var name = Entry.NameOf(gone.Address);
            foreach (var dependent in gone.Is(EntryMarks.Cascades) ? others.FindAll(one => one.DependsOn(gone.Address, name)) : [])
            {
                if (!_deleted.Contains(dependent.Id)) return dependent;
                others.Remove(dependent);
                open.Enqueue(dependent);
            }
        }

        return null;
    }

    /// <inheritdoc cref="EarlierChanges.Before"/>
    public IEnumerable<Entry> OvertakenBy(Entry deleted, IEnumerable<Holding> holdings) =>
        _earlier.Before(deleted, holdings.Where(static held => held.Exists).Select(static held => held.Entry));

    private static bool IsPassing(Entry entry) => entry.Removed != 0 || (entry.Is(EntryMarks.Hook) && entry.Is(EntryMarks.Run));

    private IEnumerable<Placed> StepsOf(Entry entry, bool isAuthor)
    {
        // A run that the site has passed stays so when a take goes on from an edition that lacks its deletion.
        var held = _held.GetValueOrDefault(entry.Id);
        if (held is { State: HoldingState.Passed } && (entry.Removed != 0 || entry.Is(EntryMarks.Run))) yield break;

        if (held is null) yield return new(entry.Created, new(FollowStepKind.Write, entry));
        else if (held.IsStale || held.Entry.Content != entry.Content || held.Entry.Marks != entry.Marks || !held.IsAt(entry))
            yield return new(entry.Changed, new(FollowStepKind.Write, entry));

        // A hook that a release deletes has finished.
        var awaitedAt = entry.Ended != 0 ? entry.Ended : entry.Removed;
        if (!isAuthor && entry.Is(EntryMarks.Run) && awaitedAt != 0 && held?.State != HoldingState.Settled)
            yield return new(awaitedAt, new(FollowStepKind.AwaitRun, entry));
        if (entry.Removed != 0) yield return new(entry.Removed, new(FollowStepKind.Remove, entry));
    }

    // An edition has only the newest migration. A site that has skipped the one before a workload's change needs the newest in its place.
    private List<Placed> AfterMigrations(List<Placed> steps, IEnumerable<Entry> entries, Func<Entry, Entry, bool> precedes)
    {
        var hooks = entries.Where(one => one.Is(EntryMarks.Hook) && one.Is(EntryMarks.Run)
            && _held.GetValueOrDefault(one.Id)?.State is not (HoldingState.Settled or HoldingState.Passed)).ToList();
        var (kept, delayed) = (new List<Placed>(), new List<Placed>());
        foreach (var one in steps)
        {
            var entry = one.Step.Entry;
            var isChange = one.Step.Kind == FollowStepKind.Write && entry.Is(EntryMarks.RollsOut)
                && _held.GetValueOrDefault(entry.Id) is { Exists: true } held && held.Entry.Content != entry.Content;
            if (isChange && hooks.FindLast(hook => hook.Created > one.Place && precedes(hook, entry)) is { } last)
            {
                var place = Math.Max(last.Created, last.Ended);
                delayed.AddRange(new(place, new(FollowStepKind.AwaitRun, last)), one with { Place = place });
            }
            else
            {
                kept.Add(one);
            }
        }

        return [.. kept, .. delayed];
    }

    // What an entry needs may have a later place. Each entry leaves the missing ones first, so a cycle ends.
    private void AddWrite(Entry first)
    {
        var isMissing = !_held.ContainsKey(first.Id) && !IsPassing(first) && !first.Is(EntryMarks.Run);
        if (isMissing && !_missing.Remove(Entry.NameOf(first.Address))) return;

        var path = new Stack<Entry>([first]);
        while (path.TryPeek(out var entry))
        {
            var needed = entry.Containers.Concat(entry.Needs).FirstOrDefault(_missing.ContainsKey);
            if (_missing.Remove(needed, out var need))
            {
                path.Push(need);
                continue;
            }

            if (!_held.ContainsKey(entry.Id)) MakeRoomFor(entry);
            Steps.Add(new(FollowStepKind.Write, path.Pop()));
        }
    }

    private void MakeRoomFor(Entry entry)
    {
        if (_others.Find(other => other.Exists && other.Entry.Address == entry.Address) is not { } former) return;
        _others.Remove(former);
        var isReplaced = _deleted.Contains(former.Id) && !former.Entry.Is(EntryMarks.Lasting)
            && EndangeredBy(former.Entry, _held.Values) is null && !IsOutOfTurn(former.Entry, entry);
        Steps.Add(isReplaced ? EndOf(former) : new(FollowStepKind.Inherit, entry, former));
    }

    // A new resource is created in its last state, which may already refer to the successor by the name that both have.
    private bool IsOutOfTurn(Entry deleted, Entry successor)
    {
        if (!deleted.Is(EntryMarks.Cascades)) return false;
        var written = Steps.Where(static step => step.Kind == FollowStepKind.Write).Select(static step => step.Entry).ToList();
        return written.Exists(one => one.Changed > successor.Created)
            || OvertakenBy(deleted, _held.Values).ExceptBy(written.Select(static one => one.Id), static one => one.Id).Any();
    }

    private sealed record Placed(long Place, FollowStep Step);
}

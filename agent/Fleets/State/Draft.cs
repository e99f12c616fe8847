using Cheops.Agent.Applications;

namespace Cheops.Agent.Fleets.State;

/// <summary>A release whose last command has not ended well. No edition is signed while there is one.</summary>
internal sealed record ReleaseHold(Entry Record, ReleaseState State);

/// <summary>An author's newest edition with the changes since. For one thread.</summary>
/// <remarks>
/// A hook belongs to the release that is pending when it is written, and to that revision. A hook that Helm deletes meanwhile stays in the
/// draft. Followers delete it at the same place. At an edition, Jobs and deleted hooks of earlier revisions count as deleted. So do those
/// of a release that is uninstalled. A sync hook that has succeeded stays in the same way, until a later one of its name has succeeded.
/// </remarks>
internal sealed class Draft
{
    private readonly Dictionary<long, Entry> _entries = [];
    private readonly Dictionary<string, long> _ids = new(StringComparer.Ordinal);
    private readonly List<Deletion> _deletions;
    private readonly List<WritePlace> _ancestry;
    private readonly Dictionary<OverrideKey, Override> _overrides;

    // Not read from the records: Helm may prune a failed one before it writes the next.
    private readonly List<ReleaseHold> _holds = [];

    public Draft(Edition newest)
    {
        (_deletions, _ancestry) = ([.. newest.Deletions], [.. newest.Ancestry]);
        _overrides = newest.Overrides.ToDictionary(static one => one.Key);
        foreach (var entry in newest.Entries) Put(entry);
    }

    /// <summary>The place of the last change.</summary>
    public long Place => _ancestry.Count == 0 ? 0 : _ancestry[^1].Place;

    public int Count => _entries.Count;

    public IReadOnlyList<ReleaseHold> Holds => _holds;

    public IReadOnlyDictionary<OverrideKey, Override> Overrides => _overrides;

    /// <summary>Whether a release is being uninstalled, and none installed. A hook that is written now is the uninstall's.</summary>
    public bool IsUninstalling => _holds.Exists(static hold => hold.State == ReleaseState.Uninstalling) && !IsInstalling;

    private bool IsInstalling => _holds.Exists(static hold => hold.State == ReleaseState.Pending);

    /// <summary>The entry that the last change has created; null if that change has created none.</summary>
    public Entry? JustCreated => _entries.Values.FirstOrDefault(one => one.Created == Place && !one.Is(EntryMarks.Brought));

    /// <summary>The runs that have not been seen finished.</summary>
    public IEnumerable<Entry> Running => _entries.Values.Where(static one => one is { Ended: 0, Removed: 0 } && one.Is(EntryMarks.Run));

    /// <summary>The entry of the resource that exists at an address; null for none.</summary>
    public Entry? Find(string address) => _ids.TryGetValue(address, out var id) ? _entries[id] : null;

    /// <summary>Whether a write at an address may add an entry. A hook that is created again can stay beside its successor.</summary>
    public bool IsGrownBy(string address, bool isCreate) => Find(address) is not { } known || (isCreate && known.Is(EntryMarks.Hook));

    /// <summary>Whether it has a resource that exists at the author.</summary>
    public bool Has(long id) => _entries.GetValueOrDefault(id) is { Removed: 0 };

    /// <summary>The entry of a hook that its release has deleted; null for any other id.</summary>
    public Entry? FindRemoved(long id) => _entries.GetValueOrDefault(id) is { Removed: not 0 } hook ? hook : null;

    /// <summary>The resources below an address, or that refer to it, newest first. A service may delete them along with it.</summary>
    /// <remarks>Those that have it as their container are left out, since they end with it anyway.</remarks>
    public List<Entry> DependentsOf(string address)
    {
        var name = Entry.NameOf(address);
        var dependents = _entries.Values.Where(one => one.Removed == 0 && one.DependsOn(address, name));
        return [.. dependents.OrderByDescending(static one => one.Created)];
    }

    public Edition ToEdition() => new([.. _entries.Values.OrderBy(static entry => entry.Created)], [.. _deletions], [.. _ancestry])
    {
        Overrides = Override.Sorted(_overrides.Values),
    };

    /// <summary>Whether setting an override, or removing one without a value, would make a difference.</summary>
    public bool IsChangedBy(Override change) =>
        change.Value.Length == 0 ? _overrides.ContainsKey(change.Key) : !change.Says(_overrides.GetValueOrDefault(change.Key));

    /// <summary>Whether a change would make a difference. One that does not is never recorded, and begins no edition.</summary>
    public bool IsChangedBy(DraftChange change) => change.Kind switch
    {
        DraftChangeKind.Overrides => change.Overrides.Any(IsChangedBy),
        DraftChangeKind.Drop => _entries.ContainsKey(change.Entry.Id),
        DraftChangeKind.Delete => Find(change.Entry.Address) is not null || Within(change.Entry.Address).Count > 0,
        DraftChangeKind.End => Find(change.Entry.Address) is { Ended: 0 },
        _ => Find(change.Entry.Address) is not { } known || IsChangedByWrite(change, known),
    };

    private bool IsChangedByWrite(DraftChange change, Entry known)
    {
        var entry = change.Entry;
        if (entry.Is(EntryMarks.Brought)) return false;
        if (known.IsSyncHook) return change.Kind == DraftChangeKind.Create || known.Content != entry.Content;
        if (entry.Is(EntryMarks.Hook) && (change.Kind == DraftChangeKind.Create || HoldOfHook(entry)?.Record.Revision != known.Revision))
            return HoldOfHook(entry) is not null || known.Content != entry.Content;

        // A test of a release rewrites its record.
        if (entry.Is(EntryMarks.Record) && change.Release == ReleaseState.Deployed && _holds.Count == 0) return false;
        return known.Content != entry.Content || known.Is(EntryMarks.Brought);
    }

    public void Apply(DraftChange change)
    {
        var known = Find(change.Entry.Address);
        if (change.Kind == DraftChangeKind.Delete) Delete(change.Entry.Address, change.At);
        else if (change.Kind == DraftChangeKind.Overrides) SetOverrides(change);
        else if (change.Kind == DraftChangeKind.Drop) Drop(change);
        else if (change.Kind != DraftChangeKind.End) Write(change, known);
        else if (known is not null) End(known, change);

        _ancestry.RemoveAll(one => one.Start == change.At.Start);
        _ancestry.Add(change.At);
        _ancestry.RemoveRange(0, Math.Max(0, _ancestry.Count - Edition.AncestryMax));
        _deletions.RemoveRange(0, Math.Max(0, _deletions.Count - Edition.DeletionsMax));
    }

    private void SetOverrides(DraftChange change)
    {
        foreach (var one in change.Overrides)
        {
            if (one.Value.Length == 0) _overrides.Remove(one.Key);
            else _overrides[one.Key] = one with { At = change.At };
        }
    }

    private void Drop(DraftChange change)
    {
        if (_entries.TryGetValue(change.Entry.Id, out var hook)) Forget(hook, change.At);
    }

    private void End(Entry run, DraftChange change)
    {
        var isKept = run.IsSyncHook && change.Release == ReleaseState.Deployed;
        Put(run with { Ended = change.At.Place, Revision = isKept ? 1 : run.Revision });
        if (!isKept) return;

        // Of hooks that run side by side, the newest may end first.
        var namesakes = _entries.Values.Where(one => one.Release == run.Release).OrderBy(static one => one.Created).ToList();
        foreach (var earlier in namesakes[..namesakes.FindLastIndex(static one => one.Revision == 1)].Where(static one => one.Ended != 0))
            Forget(earlier, change.At);
    }

    // A hook of Helm that no release is pending for comes from a tool that renders charts itself, as Argo CD does.
    private Entry AsHook(Entry entry, Entry? known) =>
        known is { IsSyncHook: true }
            ? entry with { Marks = entry.Marks | EntryMarks.Hook, Release = known.Release, Revision = known.Revision }
        : entry.Is(EntryMarks.Hook) && HoldOfHook(entry)?.Record is { } record
            ? entry with { Release = record.Release, Revision = record.Revision }
        : entry.IsSyncHook && known is null && !IsInstalling ? entry with { Marks = entry.Marks | EntryMarks.Hook }
        : entry with { Marks = entry.Marks & ~EntryMarks.Hook, Release = entry.IsSyncHook ? "" : entry.Release };

    private void Write(DraftChange change, Entry? known)
    {
        var (entry, (start, place)) = (change.Entry, change.At);

        // An author that has taken the fleet lacks the runs of hooks, so the next one replaces a resource that it never had.
        if (known is not null && change.Kind == DraftChangeKind.Create && known.Is(EntryMarks.Hook))
        {
            Remove(known, change.At);
            known = null;
        }

        entry = AsHook(entry, known);

        // A follower is to show a revision only when it has the rest.
        var created = known is null || entry.Is(EntryMarks.Record) ? place : known.Created;
        var id = known?.Id ?? unchecked(start + place);
        Put(entry = entry with { Id = id, Created = created, Changed = place, Start = start, Ended = known?.Ended ?? 0 });
        if (entry.Is(EntryMarks.Record)) NoteRecord(entry, change.Release, change.At);
    }

    private void NoteRecord(Entry record, ReleaseState state, WritePlace at)
    {
        var hold = _holds.Find(one => one.Record.Release == record.Release);
        if (state == ReleaseState.Superseded || (record.Revision < hold?.Record.Revision && state != ReleaseState.Pending)) return;
        if (hold is not null) _holds.Remove(hold);
        if (state is ReleaseState.Deployed or ReleaseState.Uninstalled) EndHooks(record, isOver: state == ReleaseState.Uninstalled, at);
        else _holds.Add(new(record, state));
    }

    private void Delete(string address, WritePlace at)
    {
        var known = Find(address);
        var name = Entry.NameOf(address);
        foreach (var inner in Within(address)) Forget(inner, at);
        if (known is not null) Remove(known, at);

        foreach (var hold in _holds.FindAll(one => one.Record.Containers.Contains(name)
            || (one.State == ReleaseState.Uninstalling && one.Record.Address == address)))
        {
            _holds.Remove(hold);
            EndHooks(hold.Record, isOver: true, at);
        }
    }

    // A follower must run a hook although its release has deleted it.
    private void Remove(Entry entry, WritePlace at)
    {
        var isOfPending = entry.Is(EntryMarks.Hook) && _holds.Exists(
            hold => hold.State == ReleaseState.Pending && (hold.Record.Release, hold.Record.Revision) == (entry.Release, entry.Revision));
        _ids.Remove(entry.Address);
        if (isOfPending || entry is { IsSyncHook: true, Revision: 1 }) _entries[entry.Id] = entry with { Removed = at.Place };
        else Forget(entry, at);
    }

    // No site may begin the run of another revision than the newest.
    private void EndHooks(Entry record, bool isOver, WritePlace at)
    {
        var ended = _entries.Values.Where(one => one.Is(EntryMarks.Hook) && one.Release == record.Release
            && (isOver || one.Revision != record.Revision) && (one.Is(EntryMarks.Run) || one.Removed != 0));
        foreach (var hook in ended.OrderBy(static one => one.Created).ToList()) Forget(hook, at);
    }

    // A hook names no release. Of several that are pending, the last one in its container is taken.
    private ReleaseHold? HoldOfHook(Entry hook) =>
        _holds.FindLast(hold => hold.State == ReleaseState.Pending && hold.Record.Containers.Any(hook.Containers.Contains))
        ?? _holds.FindLast(static hold => hold.State == ReleaseState.Pending);

    private List<Entry> Within(string container)
    {
        var name = Entry.NameOf(container);
        return [.. _entries.Values.Where(entry => entry.Containers.Contains(name)).OrderBy(static entry => entry.Created)];
    }

    private void Forget(Entry entry, WritePlace at)
    {
        _entries.Remove(entry.Id);
        if (entry.Removed == 0) _ids.Remove(entry.Address);
        _deletions.Add(new(entry.Id, at));
    }

    private void Put(Entry entry)
    {
        _entries[entry.Id] = entry;
        if (entry.Removed == 0) _ids[entry.Address] = entry.Id;
    }
}

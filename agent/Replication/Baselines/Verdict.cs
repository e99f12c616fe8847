using System.Collections.Immutable;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>Compares the looks of a replicant's sites in the watched fields, and says which sites are wrong.</summary>
internal sealed class Verdict
{
    private readonly List<SiteLook> _present;
    private readonly List<SiteLook> _readable;
    private readonly Dictionary<string, ReplicaFields> _fields = [];
    private readonly Dictionary<string, HashSet<uint>> _moved = [];
    private readonly HashSet<uint> _unshared = [];
    private readonly List<Leaf> _differing;

    /// <param name="looks">The looks of the sites whose replicas are present or gone, in the order of the sites.</param>
    public Verdict(IReadOnlyList<SiteLook> looks)
    {
        _present = [.. looks.Where(static look => look.State == LookState.Present)];
        _readable = _present.FindAll(static look => !look.Has(LookMarks.Bulky));
        IsWritten = _readable.Exists(static look => look.Has(LookMarks.Written));
        var exempt = new HashSet<uint>();
        foreach (var look in _readable)
        {
            (_fields[look.Site], _moved[look.Site]) = (new(look.Leaves), look.Names(WatchMarks.Moved));
            Watched.UnionWith(
                look.Watched.Where(one => !IsWritten || (one.Marks & WatchMarks.Guessed) == 0).Select(static one => one.Name));
            _unshared.UnionWith(look.Names(WatchMarks.Unshared));
            exempt.UnionWith(look.Exempt);
        }

        _differing = [.. _readable.SelectMany(static look => look.Leaves).DistinctBy(static leaf => leaf.Path)
            .Where(leaf => leaf.IsAmong(Watched.Contains) && !exempt.Contains(leaf.Name))
            .Where(leaf => _readable.Exists(look => Differ(look, _readable[0], leaf)))
            .OrderBy(static leaf => leaf.Path, StringComparer.Ordinal)];
        ImmutableArray<string> gone = [.. looks.Where(static look => look.State == LookState.Gone).Select(static look => look.Site)];
        if (_present.Count == 0 || (gone.IsEmpty && _differing.Count == 0)) Right = [.. _present.Select(static look => look.Site)];
        else Finding = Judge(gone, looks.FirstOrDefault(IsTouched));
    }

    /// <summary>Null when the replicas are equal, or are all gone.</summary>
    public Finding? Finding { get; }

    /// <summary>The sites whose replicas are right; empty when that is not known.</summary>
    public ImmutableArray<string> Right { get; private set; } = [];

    /// <summary>The names that were compared.</summary>
    public HashSet<uint> Watched { get; } = [];

    /// <summary>Whether some site knows which fields users have written. Otherwise all that look like users' were compared.</summary>
    public bool IsWritten { get; }

    /// <summary>The paths that differ.</summary>
    public IEnumerable<string> Paths => _differing.Select(static leaf => leaf.Path);

    /// <summary>Those of them in which one site's value is the right one for another.</summary>
    public IEnumerable<string> SharedPaths => _differing.Where(leaf => !leaf.IsAmong(_unshared.Contains)).Select(static leaf => leaf.Path);

    /// <summary>The watched names of which one site's value is the right one for another.</summary>
    public IEnumerable<uint> SharedNames => Watched.Except(_unshared);

    /// <summary>A site's baseline after a verdict without a finding. It takes the present values, and what other sites watch.</summary>
    /// <remarks>
    /// A field that has moved at all sites is the service's, unless the last operation has named it. One that sites do not compare is
    /// never renewed: the sites that come to their verdicts later would be the only ones at which it has moved.
    /// </remarks>
    public Baseline Renew(Baseline baseline, ReplicaFields now)
    {
        var moved = baseline.MovedIn(now);
        var kept = baseline.Without(field => !Watched.Contains(field.Name) || now.IsExempt(field.Name)
            || (moved.Contains(field.Name) && IsGivenUp(field, now)));
        var renewals =
            from name in Watched.Union(moved)
            let known = kept.Find(name)
            let path = now.PathOf(name)
            where path is not null
                && (known is not null ? moved.Contains(name) : now.AreAllUsers || !_moved.Values.Any(one => one.Contains(name)))
            let marks = ((known?.Marks ?? (IsWritten ? 0 : WatchMarks.Guessed)) & ~WatchMarks.Lacking)
                | (_unshared.Contains(name) ? WatchMarks.Unshared : 0)
            select new Renewal(name, path, marks);
        var renewed = kept.With(now, renewals);
        return IsWritten
            ? renewed with { Fields = [.. renewed.Fields.Select(static one => one with { Marks = one.Marks & ~WatchMarks.Guessed })] }
            : renewed;
    }

    private bool IsGivenUp(WatchedField moved, ReplicaFields now) => now.PathOf(moved.Name) is null || _unshared.Contains(moved.Name)
        || (!now.AreAllUsers && !moved.Has(WatchMarks.Latest) && HasMovedEverywhere(moved.Name));

    private bool HasMovedEverywhere(uint name) => _readable.Count > 1 && _readable.TrueForAll(look =>
        look.Has(LookMarks.Trusted) && (_moved[look.Site].Contains(name) || look.Watched.All(one => one.Name != name)));

    // A write that has left its site's replica as it was explains nothing.
    private static bool IsTouched(SiteLook look) =>
        look.Has(LookMarks.Touched) && (look.State == LookState.Gone || look.HasMoved || !look.Has(LookMarks.Trusted));

    private Finding Judge(ImmutableArray<string> gone, SiteLook? touched)
    {
        var right = _present.FindAll(static look => look.Has(LookMarks.Leads));
        if (right.Count != 1) right = _present.FindAll(IsRight);

        // A baseline that may be out of date still serves against sites that are known to be wrong.
        if (right.Count == 0 && _present.Exists(IsKnownWrong)) right = _present.FindAll(look => !IsKnownWrong(look) && !HasMoved(look));
        var hasCulprit = touched is null && right.Count > 0 && right.TrueForAll(look => !Differ(look, right[0]));
        var other = hasCulprit ? right[0] : _present.Find(look => look.Site != touched?.Site) ?? _present[0];
        if (hasCulprit) Right = [.. _present.Where(look => !Differ(look, other)).Select(static look => look.Site)];
        ImmutableArray<string> differing = [.. _present.Where(look => Differ(look, other)).Select(static look => look.Site)];
        return new(gone, differing, ReplicaFields.Display(Paths), hasCulprit) { ChangedAt = touched?.Site ?? "", Other = other.Site };
    }

    // What has moved at all sites alike takes nothing from a site. The only replica that is left has no other to show that.
    private bool IsRight(SiteLook look) => _differing.Count > 0
        ? look.Has(LookMarks.Trusted) && !HasMoved(look)
        : !look.Has(LookMarks.Incomplete) && (_readable.Count > 1 || !look.HasMoved);

    private bool IsKnownWrong(SiteLook look) => look.Has(LookMarks.Incomplete) || (look.Has(LookMarks.Trusted) && HasMoved(look));

    private bool HasMoved(SiteLook look) => _differing.Exists(leaf => HasMoved(look, leaf));

    private bool HasMoved(SiteLook look, Leaf leaf) => _moved.TryGetValue(look.Site, out var moved) && leaf.IsAmong(moved.Contains);

    private bool Differ(SiteLook one, SiteLook other) =>
        _fields.ContainsKey(one.Site) && _fields.ContainsKey(other.Site) && _differing.Exists(leaf => Differ(one, other, leaf));

    // Where each service has its own value, a site can only say whether that has changed.
    private bool Differ(SiteLook one, SiteLook other, Leaf leaf) =>
        _fields[one.Site][leaf.Path]?.Content != _fields[other.Site][leaf.Path]?.Content
        && (!leaf.IsAmong(_unshared.Contains)
            || (HasMoved(one, leaf) != HasMoved(other, leaf) && Watches(one, leaf) && Watches(other, leaf)));

    private static bool Watches(SiteLook look, Leaf leaf) => leaf.IsAmong(name => look.Watched.Any(one => one.Name == name));
}

using System.Collections.Immutable;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>Compares the observations of a replicant's sites in the watched fields, and says which sites are wrong.</summary>
internal sealed class Verdict
{
    private readonly List<SiteObservation> _present;
    private readonly List<SiteObservation> _readable;
    private readonly Dictionary<string, ReplicaFields> _fields = [];
    private readonly Dictionary<string, HashSet<uint>> _moved = [];
    private readonly HashSet<uint> _unshared = [];
    private readonly List<Leaf> _differing;

    /// <param name="all">The observations of the sites whose replicas are present or gone, in the order of the sites.</param>
    /// <param name="isBesideChanges">
    /// Whether changes are under way. Only a field counts then that has certainly moved at one site, and certainly not at another.
    /// </param>
    public Verdict(IReadOnlyList<SiteObservation> all, bool isBesideChanges = false)
    {
        _present = [.. all.Where(static site => site.State == ObservedState.Present)];
        _readable = _present.FindAll(static site => !site.Has(ObservationMarks.Bulky));
        IsWritten = _readable.Exists(static site => site.Has(ObservationMarks.Written));
        var exempt = new HashSet<uint>();
        foreach (var site in _readable)
        {
            (_fields[site.Site], _moved[site.Site]) = (new(site.Leaves), site.Names(WatchMarks.Moved));
            Watched.UnionWith(
                site.Watched.Where(one => !IsWritten || (one.Marks & WatchMarks.Guessed) == 0).Select(static one => one.Name));
            _unshared.UnionWith(site.Names(WatchMarks.Unshared));
            exempt.UnionWith(site.Exempt);
            exempt.UnionWith(
                site.Names(WatchMarks.Exact).Where(name => isBesideChanges || !_readable.TrueForAll(one => Watches(one, name))));
        }

        _differing = [.. _readable.SelectMany(static site => site.Leaves).DistinctBy(static leaf => leaf.Path)
            .Where(leaf => leaf.IsAmong(Watched.Contains) && !exempt.Contains(leaf.Name))
            .Where(leaf => _readable.Exists(site => Differ(site, _readable[0], leaf)))
            .Where(leaf => !isBesideChanges || HasMovedAtSome(leaf))
            .OrderBy(static leaf => leaf.Path, StringComparer.Ordinal)];
        ImmutableArray<string> gone = [.. all.Where(static site => site.State == ObservedState.Gone).Select(static site => site.Site)];
        if (!gone.IsEmpty || !DiffersOnlyInParts) _differing.RemoveAll(static leaf => ExactValues.IsDigest(leaf.Path));
        if (_present.Count == 0 || (gone.IsEmpty && _differing.Count == 0)) Right = [.. _present.Select(static site => site.Site)];
        else Finding = Judge(gone, all.FirstOrDefault(IsTouched));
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

    /// <summary>Those of them that users wrote, and that only a person has repaired: the service itself may have altered them.</summary>
    public IEnumerable<string> ExactPaths =>
        Paths.Where(static path => ExactValues.IsExact(path) && !ExactValues.IsDigest(path)).Select(ExactValues.FieldOf);

    /// <summary>Whether all that differs are parts which only actions change. Nothing tells which site is right then.</summary>
    public bool DiffersOnlyInParts => _differing.Count > 0 && _differing.TrueForAll(static leaf => ExactValues.IsDigest(leaf.Path));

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

    private bool HasMovedEverywhere(uint name) => _readable.Count > 1 && _readable.TrueForAll(site =>
        site.Has(ObservationMarks.Trusted) && (_moved[site.Site].Contains(name) || site.Watched.All(one => one.Name != name)));

    // A write that has left its site's replica as it was explains nothing.
    private static bool IsTouched(SiteObservation site) =>
        site.Has(ObservationMarks.Touched) && (site.State == ObservedState.Gone || site.HasMoved || !site.Has(ObservationMarks.Trusted));

    private Finding Judge(ImmutableArray<string> gone, SiteObservation? touched)
    {
        var right = _present.FindAll(static site => site.Has(ObservationMarks.Leads));
        if (right.Count != 1) right = _present.FindAll(IsRight);

        // A baseline that may be out of date still serves against sites that are known to be wrong.
        if (right.Count == 0 && _present.Exists(IsKnownWrong)) right = _present.FindAll(site => !IsKnownWrong(site) && !HasMoved(site));
        var hasCulprit = touched is null && !DiffersOnlyInParts && right.Count > 0 && right.TrueForAll(site => !Differ(site, right[0]));
        var other = hasCulprit ? right[0] : _present.Find(site => site.Site != touched?.Site) ?? _present[0];
        if (hasCulprit) Right = [.. _present.Where(site => !Differ(site, other)).Select(static site => site.Site)];
        ImmutableArray<string> differing = [.. _present.Where(site => Differ(site, other)).Select(static site => site.Site)];
        return new(gone, differing, ReplicaFields.Display(Paths), hasCulprit) { ChangedAt = touched?.Site ?? "", Other = other.Site };
    }

    // What has moved at all sites alike takes nothing from a site. The only replica that is left has no other to show that.
    private bool IsRight(SiteObservation site) => _differing.Count > 0
        ? _differing.TrueForAll(leaf => IsCertain(site, leaf)) && !HasMoved(site)
        : !site.Has(ObservationMarks.Incomplete) && (_readable.Count > 1 || !site.HasMoved);

    private bool IsKnownWrong(SiteObservation site) =>
        site.Has(ObservationMarks.Incomplete) || _differing.Exists(leaf => IsCertain(site, leaf) && HasMoved(site, leaf));

    private bool HasMovedAtSome(Leaf leaf) =>
        _readable.Where(site => IsCertain(site, leaf)).Select(site => HasMoved(site, leaf)).Distinct().Count() > 1;

    // Whether a site knows the acknowledged value: by its baseline, or while that is unsure by the log.
    private static bool IsCertain(SiteObservation site, Leaf leaf) => site.Has(ObservationMarks.Trusted)
        || leaf.IsAmong(name => site.Watched.Any(one => one.Name == name && (one.Marks & WatchMarks.Certain) != 0));

    private bool HasMoved(SiteObservation site) => _differing.Exists(leaf => HasMoved(site, leaf));

    private bool HasMoved(SiteObservation site, Leaf leaf) => _moved.TryGetValue(site.Site, out var moved) && leaf.IsAmong(moved.Contains);

    private bool Differ(SiteObservation one, SiteObservation other) =>
        _fields.ContainsKey(one.Site) && _fields.ContainsKey(other.Site) && _differing.Exists(leaf => Differ(one, other, leaf));

    // Where each service has its own value, a site can only say whether that has changed.
    private bool Differ(SiteObservation one, SiteObservation other, Leaf leaf) =>
        _fields[one.Site][leaf.Path]?.Content != _fields[other.Site][leaf.Path]?.Content
        && (!leaf.IsAmong(_unshared.Contains) || ExactValues.IsDigest(leaf.Path)
            || (HasMoved(one, leaf) != HasMoved(other, leaf) && Watches(one, leaf) && Watches(other, leaf)));

    private static bool Watches(SiteObservation site, Leaf leaf) => leaf.IsAmong(name => Watches(site, name));

    private static bool Watches(SiteObservation site, uint name) => site.Watched.Any(one => one.Name == name);
}

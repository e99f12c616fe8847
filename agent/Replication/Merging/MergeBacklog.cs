using System.Collections.Immutable;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Shows a group's changes as operations, for responses, the API and the reconciler.</summary>
internal sealed class MergeBacklog
{
    private readonly RecordStore _store;

    // The changes that some site may have left, and the operations that have finished lately.
    private readonly Dictionary<OperationId, OpenChange> _open = [];
    private readonly Queue<OperationView> _finished = new();
    private readonly HashSet<RecordSlot> _withUnapplied = [];

    /// <summary>Where a change is.</summary>
    internal sealed record Place(RecordSlot Slot, Change Change);

    // It does not hold the change itself, whose record may rest on the shelf for as long as a site is down.
    private sealed record OpenChange(RecordSlot Slot, Dot Dot)
    {
        public Place Place => new(Slot, Slot.Record.Find(Dot)!);

        /// <summary>The operation that was last made of it, with the slot's version and the sites at that time.</summary>
        public (OperationView View, int Version, ImmutableArray<string> Remaining) Shown { get; set; }
    }

    public MergeBacklog(RecordStore store)
    {
        _store = store;
        store.FactChanged += OnFactChanged;
    }

    /// <summary>The actions and deletions in the records. Other changes take the place of older ones, and these only add up.</summary>
    public int Accumulated { get; private set; }

    public int OpenCount => _open.Count;

    /// <summary>The slots with a change that some site may have left. The caller holds the group's lock.</summary>
    public IEnumerable<RecordSlot> OpenSlots() => _open.Values.Select(static open => open.Slot).Distinct();

    /// <summary>The changes that some site may have left. The caller holds the group's lock.</summary>
    public IEnumerable<Dot> OpenDots() => _open.Values.Select(static open => open.Dot);

    public Place? Locate(OperationId id)
    {
        lock (_store.Gate) return _open.GetValueOrDefault(id)?.Place ?? UnappliedOf(id);
    }

    public OperationView? Find(OperationId id) => _store.Read(() => Locate(id) is { } place
        ? ViewOf(place)
        : _finished.LastOrDefault(view => view.Id == id));

    public ReplicantBacklog Of(ReplicantKey key)
    {
        lock (_store.Gate)
        {
            if (_store.Find(key) is not { Record: var record } slot) return new([], []);

            var views = new List<OperationView>();
            foreach (var site in _store.Remaining)
            {
                foreach (var change in record.Ahead(record.ProgressOf(site).Passed, Bounds.MergeBacklogMax)) Add(change);
            }

            foreach (var place in _withUnapplied.Contains(slot) ? WithUnapplied([slot]) : []) Add(place.Change);
            views.Sort(static (one, other) => one.Position.CompareTo(other.Position));
            return new([.. views.Where(static view => !view.IsFinished)], []) { Failed = [.. views.Where(static view => view.IsDiverged)] };

            void Add(Change change)
            {
                if (!views.Exists(view => view.Position == change.Dot.Number && view.Id == change.Id))
                    views.Add(_store.ViewOf(slot, change));
            }
        }
    }

    public ImmutableArray<OperationView> Open(Func<OperationView, bool> filter)
    {
        lock (_store.Gate)
        {
            var unsettled = _store.WithIntent.Where(static slot => slot is { IsWorking: true, Waiting: not null })
                .Select(slot => new OperationView(slot.Intent!.Request, 0, _store.Site, _store.Sites));
            var unapplied = WithUnapplied(_withUnapplied).Select(place => (place.Change.Dot, View: ViewOf(place)));
            return InOrder(_open.Values.Select(open => (open.Dot, View: ViewOf(open))).Concat(unapplied)).AddRange(unsettled)
                .RemoveAll(view => view is { IsFinished: true, IsDiverged: false } || !filter(view));
        }
    }

    public List<ReplicantKey> OpenKeys()
    {
        lock (_store.Gate)
        {
            var keys = new List<ReplicantKey>(_open.Count + _withUnapplied.Count + _store.WithIntent.Count);
            foreach (var open in _open.Values) keys.Add(open.Slot.Key);
            foreach (var slot in _withUnapplied) keys.Add(slot.Key);
            foreach (var slot in _store.WithIntent) keys.Add(slot.Intent!.Request.Replicant);
            return keys;
        }
    }

    public ImmutableArray<OperationView> Diverged()
    {
        lock (_store.Gate) return ViewsOf(WithUnapplied(_withUnapplied)).RemoveAll(static view => !view.IsDiverged);
    }

    public ImmutableArray<OperationView> History()
    {
        lock (_store.Gate) return [.. _finished, .. Open(static _ => true)];
    }

    public void AddFinished(OperationView view)
    {
        lock (_store.Gate)
        {
            _finished.Enqueue(view);
            if (_finished.Count > Bounds.OperationsFinishedKept) _finished.Dequeue();
        }
    }

    private static IEnumerable<Place> WithUnapplied(IEnumerable<RecordSlot> slots) => slots.SelectMany(static slot => slot.Record.Progresses
        .SelectMany(static progress => progress.Unapplied)
        .Select(unapplied => slot.Record.Find(unapplied.Change)).OfType<Change>().Select(change => new Place(slot, change)));

    private OperationView ViewOf(Place place) => _store.ViewOf(place.Slot, place.Change);

    private OperationView ViewOf(OpenChange open)
    {
        if (open.Shown is ({ } view, var version, var sites) && version == open.Slot.Version && sites == _store.Remaining) return view;
        using var loan = _store.Shelf.Borrow(open.Slot);
        return (open.Shown = (ViewOf(open.Place), open.Slot.Version, _store.Remaining)).View;
    }

    private Place? UnappliedOf(OperationId id) => WithUnapplied(_withUnapplied).FirstOrDefault(place => place.Change.Id == id);

    private ImmutableArray<OperationView> ViewsOf(IEnumerable<Place> places) =>
        InOrder(places.Select(place => (place.Change.Dot, ViewOf(place))));

    private static ImmutableArray<OperationView> InOrder(IEnumerable<(Dot Dot, OperationView View)> changes)
    {
        var views = changes.DistinctBy(static change => change.Dot).Select(static change => change.View).ToList();
        views.Sort(static (one, other) => one.Position.CompareTo(other.Position));
        return [.. views];
    }

    private void OnFactChanged(RecordSlot slot, Fact? former, Fact? now)
    {
        if (now is SiteProgress { Unapplied.IsEmpty: false }) _withUnapplied.Add(slot);
        if (former is SiteProgress { Unapplied.IsEmpty: false } && slot.Record.Progresses.All(static one => one.Unapplied.IsEmpty))
            _withUnapplied.Remove(slot);
        if ((former ?? now) is not Change change) return;

        if (change.Kind is ChangeKind.Action or ChangeKind.Deletion) Accumulated += (now is null ? 0 : 1) - (former is null ? 0 : 1);
        if (now is Change { Request: not null } open)
        {
            _open[open.Id] = new(slot, open.Dot);
        }
        else if (_open.Remove(change.Id))
        {
            // A change that was replaced or deleted is left out where it was still to come.
            var view = _store.ViewOf(slot, change);
            foreach (var site in view.Sites)
            {
                if (view.IsOpenAt(site) || view.StepAt(site) == SiteStep.Failed)
                    view = view.With(site, SiteStep.Skipped, new(0, "", "a later change has replaced it"));
            }

            AddFinished(view);
        }
    }
}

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
    private readonly Dictionary<OperationId, Place> _open = [];
    private readonly Queue<OperationView> _finished = new();
    private readonly HashSet<RecordSlot> _withUnapplied = [];

    /// <summary>Where a change is.</summary>
    internal sealed record Place(RecordSlot Slot, Change Change);

    public MergeBacklog(RecordStore store)
    {
        _store = store;
        store.FactChanged += OnFactChanged;
    }

    /// <summary>The actions and deletions in the records. Other changes take the place of older ones, and these only add up.</summary>
    public int Accumulated { get; private set; }

    public int OpenCount => _open.Count;

    public Place? Locate(OperationId id) => _store.Read(() =>
        _open.GetValueOrDefault(id) ?? WithUnapplied(_withUnapplied).FirstOrDefault(place => place.Change.Id == id));

    public OperationView? Find(OperationId id) => _store.Read(() => Locate(id) is { } place
        ? ViewOf(place)
        : _finished.LastOrDefault(view => view.Id == id));

    public ReplicantBacklog Of(ReplicantKey key)
    {
        lock (_store.Gate)
        {
            if (_store.Find(key) is not { Record: var record } slot) return new([], []);

            var ahead = _store.Remaining.SelectMany(site => record.Ahead(record.ProgressOf(site).Passed, Bounds.MergeBacklogMax));
            var views = ViewsOf(ahead.Select(change => new Place(slot, change)).Concat(WithUnapplied([slot])));
            return new(views.RemoveAll(static view => view.IsFinished), []) { Failed = views.RemoveAll(static view => !view.IsDiverged) };
        }
    }

    public ImmutableArray<OperationView> Open(Func<OperationView, bool> filter)
    {
        lock (_store.Gate)
        {
            var unsettled = _store.Slots.Where(static slot => slot is { Intent: not null, IsWorking: true, Waiting: not null })
                .Select(slot => new OperationView(slot.Intent!.Request, 0, _store.Site, _store.Sites));
            return ViewsOf(_open.Values.Concat(WithUnapplied(_withUnapplied))).AddRange(unsettled)
                .RemoveAll(view => view is { IsFinished: true, IsDiverged: false } || !filter(view));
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

    private ImmutableArray<OperationView> ViewsOf(IEnumerable<Place> places)
    {
        var views = places.DistinctBy(static place => place.Change.Dot).Select(ViewOf).ToList();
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
            _open[open.Id] = new(slot, open);
        }
        else if (_open.Remove(change.Id))
        {
            // A change that was replaced or deleted is left out where it was still to come.
            var view = _store.ViewOf(slot, change);
            foreach (var site in view.Sites.Where(site => view.IsOpenAt(site) || view.StepAt(site) == SiteStep.Failed))
                view = view.With(site, SiteStep.Skipped, new(0, "", "a later change has replaced it"));
            AddFinished(view);
        }
    }
}

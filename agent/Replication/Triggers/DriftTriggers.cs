using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Settings;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>
/// Watches and lists, composed. They publish <see cref="ReplicaChangeSeen"/> for each replica that may have changed, and decide nothing.
/// What they miss, the sweep finds. They ask no other site.
/// </summary>
internal sealed class DriftTriggers
{
    /// <summary>Within how long a watch has a changed replica read.</summary>
    private static readonly TimeSpan WatchDelay = TimeSpan.FromSeconds(5);

    /// <summary>A small remainder is read once in this time, at one replica a heartbeat.</summary>
    private static readonly TimeSpan RemainderRound = TimeSpan.FromMilliseconds(Coverage.RemainderMax * Bounds.HeartbeatMs);

    private readonly ReplicationContext _context;
    private readonly ResourceIndex _index;
    private readonly Func<string, DriftMode> _modeOf;
    private readonly PendingTriggers _pending;
    private readonly ReplicaCensus _census;
    private readonly CollectionWatches _watches;
    private readonly ListRounds _rounds;
    private int _remainderTurn;

    public DriftTriggers(
        ReplicationContext context, ResourceIndex index, LocalInstance instance, ReplicaViewer viewer, Func<string, DriftMode> modeOf)
    {
        _context = context;
        _index = index;
        _modeOf = modeOf;
        _pending = new(context);
        var collections = new ReplicaCollections(context, index, viewer);
        _census = new(context, index, collections, _pending, IsChecked);
        var metadata = new MetadataChanges(collections, instance.Client.OwnWrites, _pending, _census);
        var elements = new ListedElements(collections, index.Notes, viewer);
        var lists = new CollectionLists(context, instance.Reader, collections, _census, _pending, elements, metadata);
        _watches = new(new(context, instance.Reader, collections, _census, lists, metadata));
        _rounds = new(context, collections, _census, lists);
    }

    public void Tick()
    {
        if (!_index.Any || _index.Expected.IsRecovering || _context.Mesh.Sites.Named(_context.Site) is not { } self) return;
        if (!self.Services.Keys.Concat(self.Troubles.Keys).Any(IsChecked)) return;

        // Sorted, since the order of an immutable dictionary differs between processes, and a simulated seed must not.
        var services = self.Services.Keys.Where(name => IsChecked(name) && !self.Troubles.ContainsKey(name))
            .Order(StringComparer.Ordinal).ToList();
        _census.Tick();
        _watches.Tick();
        _rounds.Tick(services);
        _remainderTurn = (_remainderTurn + 1) % Coverage.RemainderMax;
        foreach (var service in services)
        {
            if (_census.CoverageOf(service) is { HasSmallRemainder: true, Remainder: var keys } && _remainderTurn < keys.Count)
                _pending.Raise(keys[_remainderTurn]);
        }

        _pending.Tick();
    }

    /// <summary>Within how long each replica of a service is checked, by whatever shows its changes first.</summary>
    /// <param name="service">The service.</param>
    /// <param name="swept">Its replicants, as far as the sweep has counted them.</param>
    /// <param name="readsPerMinute">The sweep's pace.</param>
    public TimeSpan RoundOf(string service, int swept, int readsPerMinute)
    {
        var coverage = _census.CoverageOf(service) ?? new();
        var bySweep = TimeSpan.FromMinutes(Math.Ceiling((double)Math.Max(swept, coverage.Replicas) / readsPerMinute));
        if (coverage.Replicas == 0 || (coverage.Remainder.Count > 0 && !coverage.HasSmallRemainder)) return bySweep;
        TimeSpan[] slowest =
        [
            WatchDelay, coverage.Listed > 0 ? _rounds.RoundOf(service) : default, coverage.Remainder.Count > 0 ? RemainderRound : default,
        ];
        return TimeSpan.FromTicks(Math.Min(bySweep.Ticks, slowest.Max().Ticks));
    }

    private bool IsChecked(string service) => _modeOf(service) != DriftMode.Off;
}

using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Tells an observation whether an operation has crossed it. Neither waits for the other.</summary>
internal sealed class ReplicaActivity
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ReplicantKey, List<Visit>> _visits = [];

    /// <summary>A change of a replica, or an observation of it, while it lasts.</summary>
    public sealed class Visit(ReplicaActivity activity, ReplicantKey key, bool isChange) : IDisposable
    {
        public bool IsChange => isChange;

        /// <summary>Whether a change was under way at some time since the observation began.</summary>
        public bool IsCrossed { get; set; }

        public void Dispose() => activity.End(key, this);
    }

    public Visit Change(ReplicantKey key) => Begin(key, isChange: true);

    public Visit Observe(ReplicantKey key) => Begin(key, isChange: false);

    private Visit Begin(ReplicantKey key, bool isChange)
    {
        var visit = new Visit(this, key, isChange);
        lock (_gate)
        {
            if (!_visits.TryGetValue(key, out var others)) _visits[key] = others = [];
            foreach (var other in others)
                (other.IsCrossed, visit.IsCrossed) = (other.IsCrossed || isChange, visit.IsCrossed || other.IsChange);
            others.Add(visit);
        }

        return visit;
    }

    private void End(ReplicantKey key, Visit visit)
    {
        lock (_gate)
        {
            if (_visits.TryGetValue(key, out var all) && all.Remove(visit) && all.Count == 0) _visits.Remove(key);
        }
    }
}

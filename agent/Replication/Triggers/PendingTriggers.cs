using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>Publishes the replicas that may have changed, no faster than a service should be read.</summary>
/// <remarks>A replica that changes all the time gets growing pauses, and goes behind the others.</remarks>
internal sealed class PendingTriggers(ReplicationContext context)
{
    /// <summary>Most triggers that are published in one heartbeat.</summary>
    public const int TickMax = 20;

    /// <summary>Most triggers that wait. The sweep finds the changes beyond them.</summary>
    private const int WaitingMax = 4_096;

    /// <summary>A replica that stays unchanged for this long beyond its pause begins again without one.</summary>
    private const int QuietMs = 5_000;

    private static readonly Backoff Pauses = new(1_000, Bounds.SamplePauseMs);

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<ReplicantKey, Pause> _waiting = [];
    private readonly ExpiringMap<ReplicantKey, Pause> _published =
        new(WaitingMax, TimeSpan.FromMilliseconds(Pauses.MaxMs + QuietMs), context.Time);

    private sealed record Pause(long Since, int Ms);

    public void Raise(ReplicantKey key)
    {
        var pause = _published.Find(key) is { } last && ElapsedMs(last) < last.Ms + QuietMs ? last : new(context.Time.GetTimestamp(), 0);
        lock (_gate)
        {
            if (_waiting.Count < WaitingMax) _waiting.TryAdd(key, pause);
        }
    }

    public void Tick()
    {
        ReplicantKey[] due;
        lock (_gate)
        {
            if (_waiting.Count == 0) return;
            var ready = _waiting.Keys.Where(key => ElapsedMs(_waiting[key]) >= _waiting[key].Ms);
            due = [.. ready.OrderBy(key => _waiting[key].Ms).Take(TickMax)];
            foreach (var key in due)
            {
                _published.Set(key, new(context.Time.GetTimestamp(), Pauses.After(_waiting[key].Ms)));
                _waiting.Remove(key);
            }
        }

        foreach (var key in due) context.Events.Publish(new ReplicaChangeSeen(key));
    }

    private double ElapsedMs(Pause pause) => context.Time.GetElapsedTime(pause.Since).TotalMilliseconds;
}

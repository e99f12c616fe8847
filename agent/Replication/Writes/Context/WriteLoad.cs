using System.Runtime.InteropServices;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>Counts a service's replicated writes from their arrival to their decision, and says when further ones are refused.</summary>
/// <remarks>
/// A burst passes. A queue that stands does not: each write in it costs memory and collections, and soon time-outs, so a longer queue
/// would make the site carry less. Safe from any thread.
/// </remarks>
internal sealed class WriteLoad(TimeProvider time)
{
    /// <summary>The writes that may always wait.</summary>
    public const int WritesWaitingMax = 2 * Bounds.OperationsInFlightMax;

    /// <summary>The writes that each group may always have, so that those which wait for a group that is cut off stop no other.</summary>
    public const int GroupShare = 16;

    /// <summary>How long more may wait before writes are refused, and how long after a refusal a queue still counts as standing.</summary>
    public const int BurstMaxMs = 1_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, int> _waitingByGroup = [];
    private int _waiting;
    private long _fullSince;
    private long? _refusedAt;

    /// <summary>Counts a write until its place is disposed; null when it is refused.</summary>
    /// <param name="group">Tells the write's group from others.</param>
    public IDisposable? TryEnter(int group)
    {
        lock (_gate)
        {
            ref var ofGroup = ref CollectionsMarshal.GetValueRefOrAddDefault(_waitingByGroup, group, out _);
            if (ofGroup >= GroupShare && IsStanding())
            {
                _refusedAt = time.GetTimestamp();
                return null;
            }

            ofGroup++;
            if (++_waiting == WritesWaitingMax) _fullSince = time.GetTimestamp();
            return new Place(this, group);
        }
    }

    private void Leave(int group)
    {
        lock (_gate)
        {
            _waiting--;
            if (--_waitingByGroup[group] == 0) _waitingByGroup.Remove(group);
        }
    }

    private bool IsStanding() => _waiting >= WritesWaitingMax && (!IsRecent(_fullSince) || (_refusedAt is { } at && IsRecent(at)));

    private bool IsRecent(long timestamp) => time.GetElapsedTime(timestamp).TotalMilliseconds < BurstMaxMs;

    private sealed class Place(WriteLoad load, int group) : IDisposable
    {
        private WriteLoad? _load = load;

        public void Dispose() => Interlocked.Exchange(ref _load, null)?.Leave(group);
    }
}

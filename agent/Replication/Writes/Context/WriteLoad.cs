using System.Runtime.InteropServices;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>Counts a service's replicated writes from their arrival to their decision, and says when further ones are refused.</summary>
/// <remarks>
/// A burst passes. A queue that stands does not: each write in it costs memory and collections, and soon time-outs, so a longer queue
/// would make the site carry less. Safe from any thread.
/// A write whose scope names its sites is counted or refused by its head, on the socket's thread. It would otherwise wait for the pool
/// behind the writes that were taken. Any other write is judged in the phase <c>Content</c>, and so is one that had to wait for its
/// client's body.
/// </remarks>
internal sealed class WriteLoad(TimeProvider time)
{
    /// <summary>The small writes that may always wait.</summary>
    public const int WritesWaitingMax = 2 * Bounds.OperationsInFlightMax;

    /// <summary>A write with a body up to this size counts as one. A larger body counts in proportion.</summary>
    public const int SmallBodySizeMax = 32 * 1024;

    /// <summary>The bytes of bodies that may wait even in a burst. Their copies and trees take many times as much memory.</summary>
    public const int BurstSizeMax = 16 * 1024 * 1024;

    /// <summary>The writes that each group may always have, so that those which wait for a group that is cut off stop no other.</summary>
    public const int GroupShare = 16;

    /// <summary>How long more may wait before writes are refused, and how long after a refusal a queue still counts as standing.</summary>
    public const int BurstMaxMs = 1_000;

    private const long WeightMax = (long)WritesWaitingMax * SmallBodySizeMax;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, int> _waitingByGroup = [];
    private long _weight;
    private long _size;
    private long _fullSince;
    private long? _refusedAt;

    /// <summary>The writes that wait.</summary>
    public int Waiting { get; private set; }

    /// <summary>Counts a write until its place is disposed; null when it is refused.</summary>
    /// <param name="group">Tells the write's group from others.</param>
    /// <param name="size">The bytes of its body.</param>
    public IDisposable? TryEnter(int group, int size)
    {
        lock (_gate)
        {
            ref var ofGroup = ref CollectionsMarshal.GetValueRefOrAddDefault(_waitingByGroup, group, out _);
            if (ofGroup >= GroupShare && (IsStanding() || _size + size > BurstSizeMax))
            {
                _refusedAt = time.GetTimestamp();
                return null;
            }

            var wasFull = _weight >= WeightMax;
            ofGroup++;
            Count(1, size);
            if (!wasFull && _weight >= WeightMax) _fullSince = time.GetTimestamp();
            return new Place(this, group, size);
        }
    }

    private void Leave(int group, int size)
    {
        lock (_gate)
        {
            Count(-1, size);
            if (--_waitingByGroup[group] == 0) _waitingByGroup.Remove(group);
        }
    }

    private void Count(int step, int size)
    {
        Waiting += step;
        _size += step * size;
        _weight += step * Math.Max(size, SmallBodySizeMax);
    }

    private bool IsStanding() => _weight >= WeightMax && (!IsRecent(_fullSince) || (_refusedAt is { } at && IsRecent(at)));

    private bool IsRecent(long timestamp) => time.GetElapsedTime(timestamp).TotalMilliseconds < BurstMaxMs;

    private sealed class Place(WriteLoad load, int group, int size) : IDisposable
    {
        private WriteLoad? _load = load;

        public void Dispose() => Interlocked.Exchange(ref _load, null)?.Leave(group, size);
    }
}

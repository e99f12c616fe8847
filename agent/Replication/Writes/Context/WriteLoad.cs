using Cheops.Proto;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>Counts a service's replicated writes that wait for their decision here, and says when further ones are refused.</summary>
/// <remarks>
/// A burst passes. A queue that stands does not: each write in it costs memory and collections, and soon time-outs, so a longer queue
/// would make the site carry less. Safe from any thread.
/// </remarks>
internal sealed class WriteLoad(TimeProvider time)
{
    /// <summary>The writes that may always wait.</summary>
    public const int WritesWaitingMax = 2 * Bounds.OperationsInFlightMax;

    /// <summary>How long more may wait before writes are refused, and how long after a refusal a queue still counts as standing.</summary>
    public const int BurstMaxMs = 1_000;

    private readonly Lock _gate = new();
    private int _waiting;
    private long _fullSince;
    private long? _refusedAt;

    /// <summary>Whether a new write is taken.</summary>
    public bool Admits()
    {
        lock (_gate)
        {
            if (_waiting < WritesWaitingMax || (IsRecent(_fullSince) && !(_refusedAt is { } at && IsRecent(at)))) return true;
            _refusedAt = time.GetTimestamp();
            return false;
        }
    }

    public void Begin()
    {
        lock (_gate)
        {
            if (++_waiting == WritesWaitingMax) _fullSince = time.GetTimestamp();
        }
    }

    public void End()
    {
        lock (_gate) _waiting--;
    }

    private bool IsRecent(long timestamp) => time.GetElapsedTime(timestamp).TotalMilliseconds < BurstMaxMs;
}

using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Sending;

/// <summary>Tells whether a service keeps failing: several changes have failed or hang, and it has executed no write since.</summary>
/// <remarks>
/// A service with a full disk still responds to reads, so those end no streak. The retries of one change count once, since a single
/// request may be what the service cannot bear.
/// </remarks>
internal sealed class FailureStreak(TimeProvider time)
{
    /// <summary>How many changes must have failed or hang.</summary>
    internal const int ChangesMin = 3;

    /// <summary>How long a streak outlasts its last failure. The next client's change then tries the service.</summary>
    internal const int KeptMs = 30_000;

    /// <summary>A request counts as one failure each time it has waited so long for its response, unless its body is large.</summary>
    internal const int HangingMs = 5_000;

    private readonly Lock _gate = new();
    private readonly HashSet<OperationId> _failed = [];
    private readonly Dictionary<OperationId, long> _sentAt = [];
    private long _failedAt;
    private long _executedAt = long.MinValue;

    public bool IsFailing
    {
        get
        {
            lock (_gate)
            {
                var count = IsOlder(_failedAt, KeptMs) ? 0 : _failed.Count;
                foreach (var sentAt in _sentAt.Values)
                {
                    if (sentAt >= _executedAt) count += (int)(time.GetElapsedTime(sentAt).TotalMilliseconds / HangingMs);
                }

                return count >= ChangesMin;
            }
        }
    }

    /// <summary>Notes that a request for a change is sent: the write itself, or a read around it.</summary>
    public void NoteSent(OperationId change)
    {
        lock (_gate) _sentAt[change] = time.GetTimestamp();
    }

    /// <summary>Notes how that request has ended; <paramref name="reply"/> is null after an exception.</summary>
    public void NoteEnded(OperationId change, ServiceReply? reply, bool isWrite)
    {
        lock (_gate)
        {
            _sentAt.Remove(change);
            if (reply is { Kind: ReplyKind.Lost } or { Response.Status: >= 500 and not (501 or 505) })
            {
                if (IsOlder(_failedAt, KeptMs)) _failed.Clear();
                if (_failed.Count < ChangesMin) _failed.Add(change);
                _failedAt = time.GetTimestamp();
            }
            else if (isWrite && reply?.Response is { } response && ServiceStatus.IsSuccess(response.Status))
            {
                _failed.Clear();
                _executedAt = time.GetTimestamp();
            }
        }
    }

    private bool IsOlder(long timestamp, int ms) => time.GetElapsedTime(timestamp).TotalMilliseconds >= ms;
}

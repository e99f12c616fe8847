using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Calls;

/// <summary>
/// Until when a connection to a service may be taken for another request. Most services end a quiet connection after some seconds,
/// and a request that crosses that end is lost. Times are milliseconds of <see cref="Transport.Deadlines"/>.
/// </summary>
/// <param name="openedMs">When it was made.</param>
internal struct ConnectionLife(long openedMs)
{
    /// <summary>
    /// How long a connection to a service instance is used: a service whose name has moved is followed although it still answers
    /// where it was.
    /// </summary>
    internal const int PoolLifeTimeMaxMs = 30_000;

    /// <summary>
    /// How long a connection may have been unused to carry a request that cannot be sent twice; below what any common server keeps
    /// one, also when it does not say so.
    /// </summary>
    private const int PoolFreshTimeMaxMs = 1_000;

    // What a service says it counts from its own clock's moments, and the request is some time on its way.
    private const int MarginMs = 1_000;

    private readonly long _openedMs = openedMs;
    private long _quietSinceMs;
    private long _endsMs;

    /// <summary>The connection has nothing to carry from now on.</summary>
    /// <param name="nowMs">Now.</param>
    /// <param name="offer">What the service said of it in its last answer.</param>
    /// <param name="isOwn">Whether one client has signed in on it: then its age ends it not.</param>
    /// <returns>False when it is to be closed at once.</returns>
    public bool FallQuiet(long nowMs, KeepAliveOffer offer, bool isOwn)
    {
        _quietSinceMs = nowMs;
        _endsMs = isOwn ? nowMs + Bounds.IdleTimeMaxMs : Math.Min(nowMs + Bounds.PoolIdleTimeMaxMs, _openedMs + PoolLifeTimeMaxMs);
        if (offer.QuietMs is { } said) _endsMs = Math.Min(_endsMs, nowMs + (said > 2 * MarginMs ? said - MarginMs : said / 2));
        return offer.Requests != 0 && !IsOver(nowMs);
    }

    /// <summary>Whether it is of no use any more.</summary>
    public readonly bool IsOver(long nowMs) => nowMs >= _endsMs;

    /// <summary>Whether it was quiet for so short that no service has ended it, also one that does not say when it does.</summary>
    public readonly bool IsFresh(long nowMs) => nowMs - _quietSinceMs <= PoolFreshTimeMaxMs;
}

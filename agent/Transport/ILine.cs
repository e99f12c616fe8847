namespace Cheops.Agent.Transport;

/// <summary>A way to another site. Time-outs are meant for whoever is at its other end, and do not count the time that it takes.</summary>
/// <remarks>
/// A deadline's bound counts from the last progress, plus three round trips and twice the wait in the peer's queues. It does not pass while
/// a write waits for its turn.
/// </remarks>
internal interface ILine
{
    /// <summary>Whether a wait is to go on although its bound has passed: bytes have moved within it, or may still be under way.</summary>
    /// <param name="boundMs">The bound.</param>
    /// <param name="waitedMs">How long the wait has lasted.</param>
    bool NeedsTime(long boundMs, long waitedMs);
}

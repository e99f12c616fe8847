namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// Compares the calendar clocks at the two ends of a link. Each frame has the time of a steady clock, and a heartbeat's status says when
/// that clock began. So the comparison adds no bytes to a heartbeat that leaves the status out. Pure.
/// </summary>
internal sealed class WallClocks
{
    /// <summary>By how much a site's clock must be set or drift before its heartbeats tell that.</summary>
    private const int ClockNewsMinMs = 2_000;

    private long _toldMs;

    /// <summary>How far the peer's clock is ahead, in whole seconds; null when the peer does not tell its time.</summary>
    public TimeSpan? Offset { get; private set; }

    /// <summary>The value for <see cref="Proto.Links.HeartbeatStatus.ClockMs"/>.</summary>
    public long Own(DateTimeOffset now, long steadyUs)
    {
        var beganMs = now.ToUnixTimeMilliseconds() - (uint)(steadyUs / 1000);
        return Math.Abs(beganMs - _toldMs) < ClockNewsMinMs ? _toldMs : _toldMs = beganMs;
    }

    /// <summary>Takes a heartbeat.</summary>
    /// <param name="beganMs">When the peer's steady clock began; 0 when it does not say.</param>
    /// <param name="steadyMs">What that clock shows now.</param>
    /// <param name="now">The time here.</param>
    public void Compare(long beganMs, long steadyMs, DateTimeOffset now) =>
        Offset = beganMs == 0 ? null : TimeSpan.FromSeconds((beganMs + steadyMs - now.ToUnixTimeMilliseconds()) / 1000);
}

namespace Cheops.Agent.Mesh.Relaying;

/// <summary>Spreads pieces over time, so that no more than a rate goes. Pure: times are handed in, in microseconds.</summary>
/// <param name="megabytesPerSecond">The rate; so many bytes go in a microsecond.</param>
internal sealed class RelayPace(int megabytesPerSecond)
{
    private readonly Lock _gate = new();
    private long _freeAtUs;

    /// <summary>Takes the next turn for a piece.</summary>
    /// <returns>How long it has to wait, in microseconds.</returns>
    public long Take(int bytes, long nowUs)
    {
        lock (_gate)
        {
            var startsAtUs = Math.Max(nowUs, _freeAtUs);
            _freeAtUs = startsAtUs + (bytes / megabytesPerSecond);
            return startsAtUs - nowUs;
        }
    }
}

using Cheops.Proto;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// The round-trip time of a link: the median of the last heartbeats. A link that has stalled delivers several heartbeats at once, each
/// seconds late. They count as one sample, so a stall changes neither which sites are near nor how long an election takes.
/// </summary>
internal sealed class RoundTripFilter
{
    private const int Kept = 9;
    private const long BurstUs = Bounds.HeartbeatMs * 500L;

    private readonly long[] _samplesUs = new long[Kept];
    private long _count;
    private long _burstAtUs;

    /// <summary>The round-trip time in microseconds; -1 before the first sample.</summary>
    public long MedianUs { get; private set; } = -1;

    /// <summary>Takes a sample. Of those that arrive together, the shortest counts.</summary>
    public void Add(long sampleUs, long nowUs)
    {
        if (_count == 0 || nowUs - _burstAtUs >= BurstUs)
        {
            _burstAtUs = nowUs;
            _samplesUs[_count++ % Kept] = sampleUs;
        }

        ref var last = ref _samplesUs[(_count - 1) % Kept];
        last = Math.Min(last, sampleUs);

        Span<long> sorted = stackalloc long[(int)Math.Min(_count, Kept)];
        _samplesUs.AsSpan(0, sorted.Length).CopyTo(sorted);
        sorted.Sort();
        MedianUs = sorted[(sorted.Length - 1) / 2];
    }
}

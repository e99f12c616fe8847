using Cheops.Proto;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// The round-trip time of a link: the median of the last heartbeats. A link that has stalled delivers several heartbeats at once, each
/// seconds late. They count as one sample, so a stall changes neither which sites are near nor how long an election takes.
/// </summary>
internal sealed class RoundTripFilter
{
    /// <summary>The longest round trip that a link's time-outs grow with.</summary>
    private const int LinkDelayMaxMs = 5_000;

    /// <summary>For how long a slow round trip counts for them, once there are newer ones.</summary>
    private const int LinkDelayKeptMs = 15_000;

    private const int Kept = 9;
    private const long BurstUs = Bounds.HeartbeatMs * 500L;

    private readonly long[] _samplesUs = new long[Kept];
    private readonly long[] _takenUs = new long[Kept];
    private long _count;
    private long _burstAtUs;

    /// <summary>The round-trip time in microseconds; -1 before the first sample.</summary>
    public long MedianUs { get; private set; } = -1;

    /// <summary>The shortest of the last samples; -1 before the first.</summary>
    public long ShortestUs { get; private set; } = -1;

    /// <summary>
    /// How long a round trip may take now; 0 before the first sample. It follows the last sample up at once. A slow sample counts
    /// beyond the next one only if there are two: a queue fills again and again, and a stall is over.
    /// </summary>
    public long DelayUs { get; private set; }

    /// <summary>Takes a sample. Of those that arrive together, the shortest counts.</summary>
    public void Add(long sampleUs, long nowUs)
    {
        if (_count == 0 || nowUs - _burstAtUs >= BurstUs)
        {
            _takenUs[_count % Kept] = _burstAtUs = nowUs;
            _samplesUs[_count++ % Kept] = sampleUs;
        }

        ref var last = ref _samplesUs[(_count - 1) % Kept];
        last = Math.Min(last, sampleUs);

        Span<long> sorted = stackalloc long[(int)Math.Min(_count, Kept)];
        _samplesUs.AsSpan(0, sorted.Length).CopyTo(sorted);
        sorted.Sort();
        (MedianUs, ShortestUs) = (sorted[(sorted.Length - 1) / 2], sorted[0]);

        long longestUs = 0, secondUs = 0;
        for (var i = 0; i < sorted.Length; i++)
        {
            if (nowUs - _takenUs[i] > LinkDelayKeptMs * 1000L) continue;
            secondUs = Math.Max(secondUs, Math.Min(longestUs, _samplesUs[i]));
            longestUs = Math.Max(longestUs, _samplesUs[i]);
        }

        DelayUs = Math.Min(Math.Max(last, secondUs), LinkDelayMaxMs * 1000L);
    }
}

using Cheops.Proto;

namespace Cheops.Agent.Transport.Compression;

/// <summary>
/// Bounds the share of time that one link spends compressing. A line that carries more than can be compressed in that time gets the rest
/// plain, so the codec never sets its pace. Safe from any thread.
/// </summary>
internal sealed class CompressionBudget(TimeProvider time)
{
    private readonly Lock _gate = new();
    private long _repaidAt = time.GetTimestamp();

    public long Now => time.GetTimestamp();

    public bool IsSpent =>
        time.GetElapsedTime(Now, Volatile.Read(ref _repaidAt)).TotalMilliseconds > Bounds.CompressionBurstMs * Bounds.CompressionTimeShare;

    /// <summary>Counts the time since <paramref name="begun"/>.</summary>
    public void Spend(long begun)
    {
        lock (_gate) _repaidAt = Math.Max(_repaidAt, begun) + ((Now - begun) * Bounds.CompressionTimeShare);
    }
}

namespace Cheops.Agent.Transport.Compression;

/// <summary>
/// Bounds the share of time that one link spends compressing. A line that carries more than can be compressed in that time gets the rest
/// plain, so the codec never sets its pace. Safe from any thread.
/// </summary>
internal sealed class CompressionBudget(TimeProvider time)
{
    /// <summary>A link compresses for at most one part in so many of the time.</summary>
    private const int CompressionTimeShare = 5;

    /// <summary>For how long a link may compress beyond its share, after a pause.</summary>
    private const int CompressionBurstMs = 250;

    private readonly Lock _gate = new();
    private long _repaidAt = time.GetTimestamp();

    public long Now => time.GetTimestamp();

    public bool IsSpent =>
        time.GetElapsedTime(Now, Volatile.Read(ref _repaidAt)).TotalMilliseconds > CompressionBurstMs * CompressionTimeShare;

    /// <summary>Counts the time since <paramref name="begun"/>.</summary>
    public void Spend(long begun)
    {
        lock (_gate) _repaidAt = Math.Max(_repaidAt, begun) + ((Now - begun) * CompressionTimeShare);
    }
}

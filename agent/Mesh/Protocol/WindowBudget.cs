using Cheops.Proto;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// What all links of a site share: how far the windows of streams may grow beyond what each starts with, and how many
/// received bytes may wait to be read at all.
/// </summary>
internal sealed class WindowBudget
{
    /// <summary>Most credit that an opening gives for its response, beyond the first window.</summary>
    internal const int StreamAdvanceSizeMax = 1024 * 1024;

    /// <summary>What such credit may add up to at a site.</summary>
    internal const long StreamAdvanceBudget = 12L * 1024 * 1024;

    /// <summary>What the windows of all streams of a site may add up to, beyond what each starts with.</summary>
    internal const long StreamWindowBudget = 24L * 1024 * 1024;

    private long _advanced;
    private long _grown;
    private long _held;

    /// <summary>Bytes received that wait to be read.</summary>
    public long Held => Volatile.Read(ref _held);

    /// <summary>Takes credit for an opening: the less, the more is given out already.</summary>
    public long TakeAdvance()
    {
        var bytes = (StreamAdvanceBudget - Volatile.Read(ref _advanced)) * StreamAdvanceSizeMax / StreamAdvanceBudget;
        return bytes > 0 && TryAdd(ref _advanced, bytes, StreamAdvanceBudget) ? bytes : 0;
    }

    /// <summary>Returns a window's new growth: at most a third of what the others leave, so that all come to equal shares.</summary>
    public long Resize(long grown, long wanted, long least)
    {
        var next = Math.Max(least, Math.Min(wanted, (StreamWindowBudget - Volatile.Read(ref _grown) + grown) / 3));
        return TryAdd(ref _grown, next - grown, StreamWindowBudget) ? next : grown;
    }

    /// <summary>Gives back what a window has taken.</summary>
    public void Return(long advance, long grown)
    {
        if (advance > 0) Interlocked.Add(ref _advanced, -advance);
        if (grown > 0) Interlocked.Add(ref _grown, -grown);
    }

    /// <summary>Counts received bytes that wait, if the bound lets them.</summary>
    public bool TryHold(long bytes) => TryAdd(ref _held, bytes, Bounds.LinkReceivedHeldMax);

    /// <summary>Counts bytes as read or given up.</summary>
    public void Release(long bytes) => Interlocked.Add(ref _held, -bytes);

    private static bool TryAdd(ref long sum, long bytes, long max)
    {
        if (Interlocked.Add(ref sum, bytes) <= max) return true;
        Interlocked.Add(ref sum, -bytes);
        return false;
    }
}

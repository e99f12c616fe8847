namespace Cheops.Agent.Mesh;

/// <summary>What the links to one site have carried since this agent started.</summary>
public sealed class LinkCounts
{
    private long _sent;
    private long _received;
    private long _drops;

    /// <summary>Bytes of the frames that were sent.</summary>
    public long Sent => Volatile.Read(ref _sent);

    /// <summary>Bytes of the frames that arrived.</summary>
    public long Received => Volatile.Read(ref _received);

    /// <summary>How often a working link was lost, and with it what was under way.</summary>
    public long Drops => Volatile.Read(ref _drops);

    internal void AddSent(int bytes) => Interlocked.Add(ref _sent, bytes);

    internal void AddReceived(int bytes) => Interlocked.Add(ref _received, bytes);

    internal void AddDrop() => Interlocked.Increment(ref _drops);
}

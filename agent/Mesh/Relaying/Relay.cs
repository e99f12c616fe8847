using System.Buffers;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Mesh.Relaying;

/// <summary>
/// What this site does for two others that do not reach each other: it passes the bytes of their link, which it cannot read. A slow one
/// holds up nobody else: of each direction there is one piece here, and what the window of its stream lets in.
/// </summary>
internal sealed class Relay(RelayLimits limits, TimeProvider time)
{
    /// <summary>Bytes that are relayed in one turn.</summary>
    internal const int RelayPieceSize = 16 * 1024;

    private readonly RelayPace _pace = new(limits.MegabytesPerSecond);
    private readonly long _startedAt = time.GetTimestamp();
    private int _links;
    private long _bytes;

    /// <summary>The links that go through this site now, and the bytes that it has passed.</summary>
    public (int Links, long Bytes) Traffic => (Volatile.Read(ref _links), Volatile.Read(ref _bytes));

    /// <summary>Takes a place for one more link; false when none is left.</summary>
    public bool TryBegin()
    {
        if (Interlocked.Increment(ref _links) <= limits.Links) return true;
        Interlocked.Decrement(ref _links);
        return false;
    }

    /// <summary>Passes bytes both ways until one end is gone; then the other one goes too, and the place is free.</summary>
    public async Task RunAsync(ByteTransport one, ByteTransport other)
    {
        await Task.WhenAll(PassAsync(one, other), PassAsync(other, one));
        one.Dispose();
        other.Dispose();
        Interlocked.Decrement(ref _links);
    }

    private async Task PassAsync(ByteTransport from, ByteTransport to)
    {
        try
        {
            while (await PassPieceAsync(from, to))
            {
            }
        }
        catch (IOException)
        {
            // Both ends learn of it.
        }

        from.Abort();
        to.Abort();
    }

    private async Task<bool> PassPieceAsync(ByteTransport from, ByteTransport to)
    {
        // While nothing comes there is no room taken for it.
        await from.ReceiveAsync(Memory<byte>.Empty);
        var piece = ArrayPool<byte>.Shared.Rent(RelayPieceSize);
        try
        {
            var count = await from.ReceiveAsync(piece.AsMemory(0, RelayPieceSize));
            if (count == 0) return false;
            var waitUs = _pace.Take(count, (long)time.GetElapsedTime(_startedAt).TotalMicroseconds);
            if (waitUs >= 1000) await Task.Delay(TimeSpan.FromMicroseconds(waitUs), time);
            await to.SendAsync(piece.AsMemory(0, count));
            Interlocked.Add(ref _bytes, count);
            return true;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(piece);
        }
    }
}

using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Mesh.Relaying;

/// <summary>
/// Both lanes of a link over one stream of bytes: each message after its size and its lane (proto/Links/LAYOUT.md). What arrives is
/// taken at once, whatever becomes of it, so the streams below never wait for those above.
/// </summary>
/// <remarks>
/// Heartbeats wait behind bulk here, so they may take five times as long as on a direct link. The links that carry this one know sooner
/// whether the ends are reached.
/// </remarks>
/// <param name="bytes">What carries it, from end to end.</param>
/// <param name="ended">Told once that nothing comes any more.</param>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of.")]
internal sealed class RelayedTransport(ByteTransport bytes, Action ended) : ILinkTransport
{
    /// <summary>Largest message of a link through another site: as over NATS.</summary>
    private const int RelayedMessageSizeMax = 1024 * 1024;

    private const int HeadSize = 5;

    private readonly SemaphoreSlim _turn = new(1);

    /// <inheritdoc/>
    public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable) => _ = ReceiveAsync(receive);

    /// <summary>Breaks it off.</summary>
    public void Abort() => bytes.Abort();

    /// <inheritdoc/>
    public async ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation)
    {
        // Whoever waits too long here is freed by the link's liveness, which breaks the stream off.
        await _turn.WaitAsync(cancellation);
        var size = HeadSize + message.Length;
        var buffer = ArrayPool<byte>.Shared.Rent(size);
        try
        {
            BinaryPrimitives.WriteInt32LittleEndian(buffer, message.Length);
            buffer[4] = (byte)lane;
            message.CopyTo(buffer.AsMemory(HeadSize));
            await bytes.SendAsync(buffer.AsMemory(0, size));
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
            _turn.Release();
        }
    }

    private async Task ReceiveAsync(Action<LinkLane, ReadOnlyMemory<byte>> receive)
    {
        var head = new byte[HeadSize];
        var message = Array.Empty<byte>();
        try
        {
            while (await FillAsync(head))
            {
                var size = BinaryPrimitives.ReadInt32LittleEndian(head);
                if (size is < 0 or > RelayedMessageSizeMax || head[4] > (byte)LinkLane.Bulk) break;
                if (message.Length < size) message = new byte[size];
                if (!await FillAsync(message.AsMemory(0, size))) break;
                receive((LinkLane)head[4], message.AsMemory(0, size));
            }
        }
        catch (IOException)
        {
            // Broken off, here or there.
        }

        bytes.Dispose();
        ended();
    }

    private async ValueTask<bool> FillAsync(Memory<byte> buffer)
    {
        for (int count; !buffer.IsEmpty; buffer = buffer[count..])
        {
            if ((count = await bytes.ReceiveAsync(buffer)) == 0) return false;
        }

        return true;
    }
}

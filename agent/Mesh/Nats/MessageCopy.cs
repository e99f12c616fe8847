using System.Buffers;
using Cheops.Agent.Mesh.Protocol;
using NATS.Client.Core;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Publishes messages whose bytes belong to the caller again as soon as the call is back, whatever becomes of them then: they are copied
/// before, or never.
/// </summary>
/// <remarks>
/// The client copies a message at once while it is connected. When it has lost its connection just now, it first waits for another one,
/// also when nobody waits for the message any more, and would then send what the buffer is used for by that time.
/// </remarks>
internal sealed class MessageCopy : INatsSerialize<ReadOnlyMemory<byte>>
{
    private static readonly MessageCopy Instance = new();

    // Whether the call that this thread is in may still copy its message.
    [ThreadStatic]
    private static bool IsAwaited;

    /// <summary>Publishes a message.</summary>
    /// <exception cref="NotSentException">There is no connection.</exception>
    public static ValueTask PublishAsync(
        INatsConnection connection, string subject, ReadOnlyMemory<byte> message, string? replyTo, CancellationToken cancellation)
    {
        IsAwaited = true;
        try
        {
            var sending = connection.PublishAsync(
                subject, message, replyTo: replyTo, serializer: Instance, cancellationToken: cancellation);
            if (!IsAwaited) return sending;
            _ = ForgetAsync(sending);
            throw new NotSentException("the connection to the local nats-server has just been lost");
        }
        finally
        {
            IsAwaited = false;
        }
    }

    private static async Task ForgetAsync(ValueTask sending)
    {
        try
        {
            await sending;
        }
        catch (Exception e) when (e is NatsException or OperationCanceledException or ObjectDisposedException or IOException)
        {
            // It was refused below, or the connection is closed.
        }
    }

    /// <inheritdoc/>
    public void Serialize(IBufferWriter<byte> bufferWriter, ReadOnlyMemory<byte> value)
    {
        if (!IsAwaited) throw new NatsException("nobody waits for this message any more");
        IsAwaited = false;
        bufferWriter.Write(value.Span);
    }
}

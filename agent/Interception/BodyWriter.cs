using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Http;

namespace Cheops.Agent.Interception;

/// <summary>Writes a body's pieces as its framing wants them.</summary>
internal static class BodyWriter
{
    /// <summary>Writes one piece without sending it; false when with what was gathered before it is too much for that.</summary>
    public static bool TryGather(PipeWriter output, BodyFraming framing, ReadOnlyMemory<byte> piece)
    {
        if (output.UnflushedBytes + piece.Length > Bounds.JoinedSendSizeMax) return false;
        if (framing == BodyFraming.Chunked)
            output.Advance(HeadWriter.WriteChunkHead(output.GetSpan(HeadWriter.ChunkHeadSizeMax), piece.Length));
        output.Write(piece.Span);
        if (framing == BodyFraming.Chunked) output.Write("\r\n"u8);
        return true;
    }

    /// <summary>Writes one piece and sends it, with what was gathered before it.</summary>
    public static ValueTask<FlushResult> WriteAsync(PipeWriter output, BodyFraming framing, ReadOnlyMemory<byte> piece)
    {
        if (framing != BodyFraming.Chunked) return output.WriteAsync(piece);
        output.Advance(HeadWriter.WriteChunkHead(output.GetSpan(HeadWriter.ChunkHeadSizeMax), piece.Length));
        if (piece.Length > Bounds.JoinedSendSizeMax) return WriteLargeChunkAsync(output, piece);
        output.Write(piece.Span);
        output.Write("\r\n"u8);
        return output.FlushAsync();
    }

    [AsyncMethodBuilder(typeof(ReusedMethodBuilder<>))]
    private static async ValueTask<FlushResult> WriteLargeChunkAsync(PipeWriter output, ReadOnlyMemory<byte> piece)
    {
        await output.WriteAsync(piece);
        output.Write("\r\n"u8);
        return await output.FlushAsync();
    }

    /// <summary>Writes what ends a body, without sending it.</summary>
    public static void WriteEnd(PipeWriter output, BodyFraming framing, ReadOnlySpan<byte> trailers)
    {
        if (framing != BodyFraming.Chunked) return;
        output.Write("0\r\n"u8);
        output.Write(trailers);
        output.Write("\r\n"u8);
    }
}

using System.Globalization;
using Cheops.Proto.Http;

namespace Cheops.Proto.Http2;

/// <summary>Turns one message of HTTP/1.1, in pieces of any size, into the frames of a stream.</summary>
/// <remarks>The agent itself has written the message, from what it has checked, so nothing is checked again.</remarks>
internal struct OutgoingMessage()
{
    private ByteQueue _partialHead;
    private ChunkedDecoder _chunks = new(takesPadding: false) { IsOfGrpc = true };
    private bool _isChunked;

    // Bytes of the body, or of its chunk, that are still to come.
    private long _dataLeft;

    /// <summary>Whether the final head was written.</summary>
    public bool HasHead { get; private set; }

    /// <summary>Whether the whole message was written.</summary>
    public bool IsEnded { get; private set; }

    /// <summary>Whether the next bytes are data, which needs credit.</summary>
    public readonly bool NeedsWindow => _dataLeft > 0;

    /// <summary>Takes one step: a head, one DATA frame, or the framing between chunks.</summary>
    /// <param name="window">How many bytes of data may be sent.</param>
    /// <param name="dataSize">How many were.</param>
    /// <returns>How many bytes of the input were taken.</returns>
    public int Write(ReadOnlySpan<byte> input, Http2Stream stream, StreamTable streams, FrameWriter frames, int window, out int dataSize)
    {
        dataSize = 0;
        if (!HasHead) return TakeHead(input, stream, streams, frames);
        if (_dataLeft == 0) return TakeFraming(input, stream, frames);
        dataSize = (int)Math.Min(_dataLeft, Math.Min(Math.Min(input.Length, window), FrameHead.PayloadSizeMax));
        frames.WriteData(stream.Id, input[..dataSize]);
        _dataLeft -= dataSize;
        IsEnded = _dataLeft == 0 && !_isChunked;
        if (IsEnded) frames.WriteEnd(stream.Id);
        return dataSize;
    }

    /// <summary>Ends the response to a gRPC call with a status, wherever it stands. Trailers need no credit.</summary>
    public void EndWith(GrpcCode code, string message, Http2Stream stream, FrameWriter frames)
    {
        var block = default(ByteQueue);
        if (!HasHead)
        {
            HpackEncoder.Write(ref block, HpackEncoder.Status, "200"u8);
            HpackEncoder.Write(ref block, "content-type"u8, "application/grpc"u8);
        }

        var lines = new FieldLines();
        Grpc.AddStatus(lines, code, message);
        WriteFields(ref block, lines.Written, isOfGrpc: true);
        lines.Clear();
        frames.WriteHeaders(stream.Id, ref block, endsStream: true);
        HasHead = IsEnded = true;
    }

    /// <summary>Gives back what an unfinished message holds.</summary>
    public void Drop()
    {
        _partialHead.Clear();
        _chunks.Reset();
    }

    private int TakeHead(ReadOnlySpan<byte> input, Http2Stream stream, StreamTable streams, FrameWriter frames)
    {
        if (_partialHead.Length == 0 && input.IndexOf("\r\n\r\n"u8) is >= 0 and var whole)
        {
            WriteHead(input[..(whole + 2)], stream, streams, frames);
            return whole + 4;
        }

        var taken = input.IndexOf((byte)'\n') is >= 0 and var lineEnd ? lineEnd + 1 : input.Length;
        _partialHead.Write(input[..taken]);
        if (!_partialHead.Span.EndsWith("\r\n\r\n"u8)) return taken;
        WriteHead(_partialHead.Span[..^2], stream, streams, frames);
        _partialHead.Clear();
        return taken;
    }

    private void WriteHead(ReadOnlySpan<byte> head, Http2Stream stream, StreamTable streams, FrameWriter frames)
    {
        var firstEnd = head.IndexOf((byte)'\n');
        var first = head[..firstEnd];
        var lines = head[(firstEnd + 1)..];
        var block = default(ByteQueue);
        var status = stream.IsServed ? first.Slice("HTTP/1.1 ".Length, 3) : default;
        _isChunked = FieldLines.TryFind(lines, "transfer-encoding"u8, out _);

        // Only inside the mesh does the error of a gRPC call have a status of its own.
        var hasGrpcStatus = stream is { IsGrpc: true, IsServed: true } && FieldLines.TryFind(lines, "grpc-status"u8, out _);
        if (stream.IsServed) HpackEncoder.Write(ref block, HpackEncoder.Status, hasGrpcStatus ? "200"u8 : status);
        else WriteRequestLine(ref block, first, lines, stream.IsSecure);
        WriteFields(ref block, lines, stream.IsGrpc, keepsGrpcStatus: !(hasGrpcStatus && _isChunked));
        if (status is not [(byte)'1', ..])
        {
            var isBodiless = stream.IsHead || status.SequenceEqual("204"u8) || status.SequenceEqual("304"u8);
            if (!isBodiless && !_isChunked && FieldLines.TryFind(lines, "content-length"u8, out var digits))
                _dataLeft = long.Parse(digits, CultureInfo.InvariantCulture);
            (HasHead, IsEnded) = (true, isBodiless || (!_isChunked && _dataLeft == 0));
        }

        if (!stream.IsServed) streams.Begin(stream);
        frames.WriteHeaders(stream.Id, ref block, IsEnded);
    }

    private static void WriteRequestLine(ref ByteQueue block, ReadOnlySpan<byte> first, ReadOnlySpan<byte> lines, bool isSecure)
    {
        var space = first.IndexOf((byte)' ');
        HpackEncoder.Write(ref block, HpackEncoder.Method, first[..space]);
        HpackEncoder.Write(ref block, HpackEncoder.Scheme, isSecure ? "https"u8 : "http"u8);
        HpackEncoder.Write(ref block, HpackEncoder.Path, first[(space + 1)..first.LastIndexOf((byte)' ')]);
        if (FieldLines.TryFind(lines, "host"u8, out var host) && !host.IsEmpty) HpackEncoder.Write(ref block, HpackEncoder.Authority, host);
    }

    // A gRPC client would show a length as metadata, and a call may still end with an error in place of its body.
    private static void WriteFields(ref ByteQueue block, ReadOnlySpan<byte> lines, bool isOfGrpc, bool keepsGrpcStatus = true)
    {
        while (FieldLines.TryNext(ref lines, out var name, out var value))
        {
            var known = KnownFields.Resolve(name);
            var isDropped = HeaderBlock.IsOfConnection(known) || known == KnownField.Host || (isOfGrpc && known == KnownField.ContentLength)
                || (!keepsGrpcStatus && name.SequenceEqual("grpc-status"u8));
            if (!isDropped) HpackEncoder.Write(ref block, name, value);
        }
    }

    private int TakeFraming(ReadOnlySpan<byte> input, Http2Stream stream, FrameWriter frames)
    {
        switch (_chunks.Step(input, out var consumed, out var start, out var length, out var refusal))
        {
            case ChunkedStep.Refused:
                throw new InvalidOperationException($"the agent has written invalid chunks: {refusal.Describe()}");
            case ChunkedStep.Data:
                _dataLeft = length;
                return start;
            case ChunkedStep.Done when _chunks.Trailers.IsEmpty:
                frames.WriteEnd(stream.Id);
                IsEnded = true;
                break;
            case ChunkedStep.Done:
                var block = default(ByteQueue);
                WriteFields(ref block, _chunks.Trailers, stream.IsGrpc);
                frames.WriteHeaders(stream.Id, ref block, endsStream: true);
                IsEnded = true;
                break;
        }

        return consumed;
    }
}

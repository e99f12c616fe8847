using System.Globalization;
using Cheops.Proto.Http;

namespace Cheops.Proto.Http2;

/// <summary>What a stream has received, to be read as one message of HTTP/1.1.</summary>
/// <remarks>
/// Data is kept as it came and gets its chunks when it is read, so many small frames cost no more than one large one. Each method that
/// takes something returns why the message is malformed, or null.
/// </remarks>
internal struct IncomingMessage
{
    private const int ChunkOverheadMax = HeadWriter.ChunkHeadSizeMax + 2;

    // They are read in this order.
    private ByteQueue _text;
    private ByteQueue _data;
    private ByteQueue _tail;
    private bool _isChunked;
    private bool _isResponse;

    // What content-length still promises; -1 without one.
    private long _left;

    public bool HasHead { get; private set; }

    /// <summary>Whether the head's last lines wait for what comes next.</summary>
    public bool IsHeld { get; private set; }

    /// <summary>Whether the peer has ended its direction.</summary>
    public bool IsEnded { get; private set; }

    public readonly bool IsReadable => !IsHeld && _text.Length + ReadableData + _tail.Length > 0;

    /// <summary>How many bytes of DATA frames wait to be read.</summary>
    public readonly int Unread => _data.Length;

    // The last byte of a body with a length waits for the end of the stream: a service executes a request that looks complete.
    private readonly int ReadableData => _data.Length > 0 && _left == 0 && !_isChunked && !IsEnded ? _data.Length - 1 : _data.Length;

    public string? BeginRequest(HeaderBlock block, bool isEnd)
    {
        if (block.WhyNoRequest() is { } reason) return reason;
        block.WriteRequest(ref _text);
        (HasHead, _left) = (true, block.ContentLength);
        var method = block.Method;
        var expectsBody = method.SequenceEqual("POST"u8) || method.SequenceEqual("PUT"u8) || method.SequenceEqual("PATCH"u8);
        var mayHaveTrailers = !isEnd && (block.IsGrpc || block.AnnouncesTrailers);
        if (_left >= 0 && !mayHaveTrailers) EndHead(_left);
        else if (isEnd) EndHead(expectsBody ? 0 : null);
        else if (expectsBody || block.IsTooLarge || method.SequenceEqual("CONNECT"u8)) BeginChunks();

        // Some clients end a GET with an empty DATA frame, and services refuse a GET that has chunks.
        else IsHeld = true;
        return isEnd ? End() : null;
    }

    /// <summary>Takes the head of a service's response to a gRPC call. An error in it gives the status inside the mesh.</summary>
    public string? BeginResponse(HeaderBlock block, bool isEnd)
    {
        if ((block.Malformed ?? (block.Status < 200 ? ":status is missing or invalid" : null)) is { } reason) return reason;
        _text.Write("HTTP/1.1 000 \r\n"u8);
        SetStatus(block.Status);
        block.WriteFields(ref _text);
        (HasHead, _isResponse, _left) = (true, true, block.ContentLength);
        if (isEnd || block.Status is 204 or 304)
        {
            NoteGrpcStatus(block.GrpcStatus);
            EndHead(_left = 0);
        }
        else if (block.Status == 200)
        {
            // Some servers send their headers and then at once the trailers of an error, where others send one frame.
            IsHeld = true;
        }
        else
        {
            BeginChunks();
        }

        return isEnd ? End() : null;
    }

    /// <summary>Lets a head that is held be read: a body may follow.</summary>
    public void ReleaseHead()
    {
        if (IsHeld) BeginChunks();
    }

    public string? AddData(ReadOnlySpan<byte> data)
    {
        if (!HasHead) return "DATA comes before HEADERS";
        if (data.IsEmpty) return null;
        if (_left >= 0 && (_left -= data.Length) < 0) return "the body is longer than content-length";
        ReleaseHead();
        _data.Write(data);
        return null;
    }

    /// <summary>Ends the message with trailers. HTTP/1.1 has no place for them after a body with a length.</summary>
    public string? End(HeaderBlock trailers)
    {
        if (trailers.WhyNoTrailers() is { } reason) return reason;
        if (_left > 0) return End();
        if (IsHeld) NoteGrpcStatus(trailers.GrpcStatus);
        ReleaseHead();
        if (!_isChunked && trailers.HasFields) return "trailers follow a body with content-length, and no 'trailer' header announces them";
        IsEnded = true;
        if (!_isChunked) return null;
        _tail.Write("0\r\n"u8);
        if (!trailers.GrpcStatus.IsEmpty) _tail.WriteLine("grpc-status"u8, trailers.GrpcStatus);
        trailers.WriteFields(ref _tail);
        _tail.Write("\r\n"u8);
        return null;
    }

    public string? End()
    {
        if (_left > 0) return "the body is shorter than content-length";

        // A response keeps its two frames: one alone must have a status.
        if (IsHeld && _isResponse) BeginChunks();
        else if (IsHeld) EndHead(null);
        if (_isChunked) _tail.Write("0\r\n\r\n"u8);
        IsEnded = true;
        return null;
    }

    /// <summary>Reads what is there.</summary>
    /// <param name="dataSize">How many bytes of DATA frames that has taken.</param>
    public int Read(Span<byte> to, out int dataSize)
    {
        var written = _text.Read(to);
        var room = to.Length - written;
        if (!_isChunked)
        {
            dataSize = _data.Read(to.Slice(written, Math.Min(room, ReadableData)));
            return written + dataSize;
        }

        dataSize = Math.Clamp(room - ChunkOverheadMax, 0, _data.Length);
        if (dataSize > 0)
        {
            written += WriteChunk(to[written..], dataSize);
        }
        else if (written == 0 && _data.Length > 0)
        {
            // No chunk fits, and the reader must get something.
            _text.Shorten(ChunkOverheadMax + 1 - WriteChunk(_text.Extend(ChunkOverheadMax + 1), dataSize = 1));
            written = _text.Read(to);
        }

        return _text.Length + _data.Length == 0 ? written + _tail.Read(to[written..]) : written;
    }

    /// <summary>Drops what was not read.</summary>
    public void Drop()
    {
        _text.Clear();
        _data.Clear();
        _tail.Clear();
        IsHeld = false;
    }

    private int WriteChunk(Span<byte> to, int size)
    {
        var at = HeadWriter.WriteChunkHead(to, size);
        at += _data.Read(to.Slice(at, size));
        "\r\n"u8.CopyTo(to[at..]);
        return at + 2;
    }

    private void NoteGrpcStatus(ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty) return;
        SetStatus(Grpc.StatusOf(Grpc.CodeOf(value)));
        _text.WriteLine("grpc-status"u8, value);
    }

    private readonly void SetStatus(int status) =>
        status.TryFormat(_text.Span["HTTP/1.1 ".Length..], out _, provider: CultureInfo.InvariantCulture);

    private void BeginChunks()
    {
        _isChunked = true;
        _text.Write("Transfer-Encoding: chunked\r\n"u8);
        EndHead(null);
    }

    private void EndHead(long? length)
    {
        Span<byte> digits = stackalloc byte[20];
        if (length is { } known && known.TryFormat(digits, out var count, provider: CultureInfo.InvariantCulture))
            _text.WriteLine("Content-Length"u8, digits[..count]);
        _text.Write("\r\n"u8);
        IsHeld = false;
    }
}

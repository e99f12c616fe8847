using System.Buffers.Binary;
using System.Text;

namespace Cheops.Proto.Http2;

/// <summary>Gathers the frames of one connection until they are taken to be sent.</summary>
internal sealed class FrameWriter
{
    /// <summary>From so many gathered bytes on, streams wait. One more frame still fits into a large buffer.</summary>
    private const int RoomSize = Bounds.LargeBufferSize - FrameHead.PayloadSizeMax - 1024;

    private ByteQueue _output;
    private bool _hasWrittenBlock;

    // Where the last frame begins, if it is DATA; else -1.
    private int _dataAt = -1;

    public int Length => _output.Length;

    public bool HasRoom => _output.Length < RoomSize;

    /// <summary>Whether a reply to PING or SETTINGS is among the gathered frames.</summary>
    public bool HasReply { get; private set; }

    /// <inheritdoc cref="ByteQueue.Detach"/>
    public ArraySegment<byte> Take()
    {
        (_dataAt, HasReply) = (-1, false);
        return _output.Detach();
    }

    public void WritePreface() => _output.Write(Http2Session.Preface);

    public void WriteSettings(params ReadOnlySpan<(Setting Name, int Value)> settings)
    {
        var payload = Begin(FrameType.Settings, 0, 0, 6 * settings.Length);
        foreach (var (name, value) in settings)
        {
            BinaryPrimitives.WriteUInt16BigEndian(payload, (ushort)name);
            BinaryPrimitives.WriteInt32BigEndian(payload[2..], value);
            payload = payload[6..];
        }
    }

    public void WriteReply(FrameType type, ReadOnlySpan<byte> payload)
    {
        payload.CopyTo(Begin(type, FrameHead.Ack, 0, payload.Length));
        HasReply = true;
    }

    public void WriteWindowUpdate(int streamId, int increment) =>
        BinaryPrimitives.WriteInt32BigEndian(Begin(FrameType.WindowUpdate, 0, streamId, 4), increment);

    public void WriteReset(int streamId, Http2Error error) =>
        BinaryPrimitives.WriteUInt32BigEndian(Begin(FrameType.Reset, 0, streamId, 4), (uint)error);

    public void WriteGoAway(int lastStreamId, Http2Error error, string reason)
    {
        var payload = Begin(FrameType.GoAway, 0, 0, 8 + reason.Length);
        BinaryPrimitives.WriteInt32BigEndian(payload, lastStreamId);
        BinaryPrimitives.WriteUInt32BigEndian(payload[4..], (uint)error);
        Encoding.ASCII.GetBytes(reason, payload[8..]);
    }

    public void WriteData(int streamId, ReadOnlySpan<byte> data)
    {
        var at = _output.Length;
        data.CopyTo(Begin(FrameType.Data, 0, streamId, data.Length));
        _dataAt = at;
    }

    /// <summary>Ends a stream: with its last DATA frame, if that is still here.</summary>
    public void WriteEnd(int streamId)
    {
        if (_dataAt >= 0 && FrameHead.Read(_output.Span[_dataAt..]) is var last && last.StreamId == streamId)
            (last with { Flags = FrameHead.EndStream }).Write(_output.Span[_dataAt..]);
        else
            Begin(FrameType.Data, FrameHead.EndStream, streamId, 0);
    }

    /// <summary>Writes a header block, and empties it.</summary>
    public void WriteHeaders(int streamId, ref ByteQueue block, bool endsStream)
    {
        for (var type = FrameType.Headers; type == FrameType.Headers || block.Length > 0; type = FrameType.Continuation)
        {
            var prefix = _hasWrittenBlock ? 0 : 1;
            var size = Math.Min(block.Length, FrameHead.PayloadSizeMax - prefix);
            var flags = (size == block.Length ? FrameHead.EndHeaders : 0)
                | (endsStream && type == FrameType.Headers ? FrameHead.EndStream : 0);
            var payload = Begin(type, (byte)flags, streamId, prefix + size);
            if (!_hasWrittenBlock) payload[0] = HpackEncoder.NoTable;
            _hasWrittenBlock = true;
            block.Read(payload[prefix..]);
        }
    }

    private Span<byte> Begin(FrameType type, byte flags, int streamId, int length)
    {
        _dataAt = -1;
        var frame = _output.Extend(FrameHead.Size + length);
        new FrameHead(length, type, flags, streamId).Write(frame);
        return frame[FrameHead.Size..];
    }
}

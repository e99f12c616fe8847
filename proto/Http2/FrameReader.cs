using System.Buffers.Binary;
using static Cheops.Proto.Http2.ConnectionErrorException;

namespace Cheops.Proto.Http2;

/// <summary>
/// Cuts what a peer sends into frames, checks what can be checked of a frame alone (RFC 9113 4 and 6), and puts header blocks together.
/// What a frame means for its stream is <see cref="StreamEvents"/>' part.
/// </summary>
internal sealed class FrameReader(StreamEvents events, bool isServer)
{
    /// <summary>Most bytes of a header block. One that is only too large for a head is still read, and its request gets a 431.</summary>
    internal const int BlockSizeMax = 2 * Bounds.HeadSizeMax;

    /// <summary>Most frames of a header block.</summary>
    internal const int BlockFramesMax = 128;

    private bool _hasPreface;
    private ByteQueue _block;
    private FrameHead _opening;
    private int _blockFrames;
    private bool _dependsOnItself;

    /// <summary>Whether the peer's first SETTINGS have come.</summary>
    public bool HasSettings { get; private set; }

    /// <summary>The stream whose header block has begun and not ended; 0 for none.</summary>
    public int BlockStreamId => _opening.StreamId;

    /// <summary>Reads all whole frames.</summary>
    /// <returns>How many bytes they took.</returns>
    /// <exception cref="ConnectionErrorException">The connection cannot go on.</exception>
    public int Read(ReadOnlySpan<byte> input)
    {
        var rest = input;
        if (isServer && !_hasPreface)
        {
            var preface = Http2Session.Preface;
            Require(preface.StartsWith(rest[..Math.Min(rest.Length, preface.Length)]), "the connection does not begin as HTTP/2 does");
            if (rest.Length < preface.Length) return 0;
            rest = rest[preface.Length..];
            _hasPreface = true;
        }

        while (rest.Length >= FrameHead.Size)
        {
            var frame = FrameHead.Read(rest);
            Require(HasSettings || (frame.Type == FrameType.Settings && !frame.Has(FrameHead.Ack)), "the first frame is not SETTINGS");
            RequireSize(frame.Length <= FrameHead.PayloadSizeMax);
            if (rest.Length < FrameHead.Size + frame.Length) break;
            ReadFrame(frame, rest.Slice(FrameHead.Size, frame.Length));
            rest = rest[(FrameHead.Size + frame.Length)..];
        }

        return input.Length - rest.Length;
    }

    /// <summary>Gives back what an unfinished header block holds.</summary>
    public void End() => _block.Clear();

    private void ReadFrame(FrameHead frame, ReadOnlySpan<byte> payload)
    {
        Require(
            frame.Type == FrameType.Continuation ? frame.StreamId == BlockStreamId : BlockStreamId == 0,
            "a header block's frames do not follow each other");
        var isOfConnection = frame.Type is FrameType.Settings or FrameType.Ping or FrameType.GoAway;
        Require(frame.Type is FrameType.WindowUpdate or > FrameType.Continuation || isOfConnection == (frame.StreamId == 0),
            "a frame's stream id does not fit its type");
        if (isOfConnection) ReadOfConnection(frame, payload);
        else ReadOfStream(frame, payload);
    }

    private void ReadOfStream(FrameHead frame, ReadOnlySpan<byte> payload)
    {
        switch (frame.Type)
        {
            case FrameType.Data:
                events.OnData(frame, Unpadded(frame, payload));
                break;
            case FrameType.Headers:
                ReadHeaders(frame, Unpadded(frame, payload));
                break;
            case FrameType.Continuation:
                ContinueBlock(frame, payload);
                break;
            case FrameType.Priority:
                RequireSize(payload.Length == 5);
                Require(FrameHead.ReadNumber(payload) != frame.StreamId, "a stream depends on itself");
                events.OnUseless("PRIORITY frames");
                break;
            case FrameType.Reset:
                RequireSize(payload.Length == 4);
                events.OnReset(frame.StreamId, (Http2Error)BinaryPrimitives.ReadUInt32BigEndian(payload));
                break;
            case FrameType.WindowUpdate:
                RequireSize(payload.Length == 4);
                events.OnWindowUpdate(frame.StreamId, FrameHead.ReadNumber(payload));
                break;
            default:
                Require(frame.Type != FrameType.PushPromise, "server push is off");
                events.OnUseless("frames of unknown types");
                break;
        }
    }

    private void ReadOfConnection(FrameHead frame, ReadOnlySpan<byte> payload)
    {
        if (frame.Type == FrameType.GoAway)
        {
            RequireSize(payload.Length >= 8);
            events.OnGoAway(FrameHead.ReadNumber(payload), (Http2Error)BinaryPrimitives.ReadUInt32BigEndian(payload[4..]));
            return;
        }

        var isAck = frame.Has(FrameHead.Ack);
        RequireSize(frame.Type == FrameType.Ping ? payload.Length == 8 : isAck ? payload.IsEmpty : payload.Length % 6 == 0);
        if (isAck) events.OnUseless("acknowledgements");
        else if (frame.Type == FrameType.Ping) events.OnPing(payload);
        else ReadSettings(payload);
    }

    private void ReadSettings(ReadOnlySpan<byte> payload)
    {
        int? window = null, streams = null;
        for (; !payload.IsEmpty; payload = payload[6..])
        {
            var value = BinaryPrimitives.ReadUInt32BigEndian(payload[2..]);
            switch ((Setting)BinaryPrimitives.ReadUInt16BigEndian(payload))
            {
                case Setting.EnablePush:
                    Require(value <= (isServer ? 1 : 0), "SETTINGS_ENABLE_PUSH has an invalid value");
                    break;
                case Setting.MaxFrameSize:
                    Require(value is >= FrameHead.PayloadSizeMax and < 1 << 24, "SETTINGS_MAX_FRAME_SIZE has an invalid value");
                    break;
                case Setting.InitialWindowSize:
                    ThrowIf(value > int.MaxValue, Http2Error.FlowControlError, "SETTINGS_INITIAL_WINDOW_SIZE is too large");
                    window = (int)value;
                    break;
                case Setting.MaxConcurrentStreams:
                    streams = (int)Math.Min(value, int.MaxValue);
                    break;
            }
        }

        HasSettings = true;
        events.OnSettings(window, streams);
    }

    private void ReadHeaders(FrameHead frame, ReadOnlySpan<byte> fragment)
    {
        _dependsOnItself = false;
        if (frame.Has(FrameHead.HasPriority))
        {
            RequireSize(fragment.Length >= 5);
            _dependsOnItself = FrameHead.ReadNumber(fragment) == frame.StreamId;
            fragment = fragment[5..];
        }

        if (frame.Has(FrameHead.EndHeaders))
        {
            events.OnHeaders(frame, fragment, _dependsOnItself);
            return;
        }

        (_opening, _blockFrames) = (frame, 1);
        _block.Write(fragment);
    }

    private void ContinueBlock(FrameHead frame, ReadOnlySpan<byte> fragment)
    {
        ThrowIf(
            ++_blockFrames > BlockFramesMax || _block.Length + fragment.Length > BlockSizeMax, Http2Error.EnhanceYourCalm,
            "a header block has too many bytes or CONTINUATION frames");
        _block.Write(fragment);
        if (!frame.Has(FrameHead.EndHeaders)) return;
        events.OnHeaders(_opening, _block.Span, _dependsOnItself);
        _block.Clear();
        _opening = default;
    }

    private static ReadOnlySpan<byte> Unpadded(FrameHead frame, ReadOnlySpan<byte> payload)
    {
        if (!frame.Has(FrameHead.Padded)) return payload;
        RequireSize(!payload.IsEmpty);
        Require(payload[0] < payload.Length, "a frame's padding is longer than the frame");
        return payload[1..^payload[0]];
    }

    private static void Require(bool condition, string message) => ThrowIf(!condition, Http2Error.ProtocolError, message);

    private static void RequireSize(bool condition) => ThrowIf(!condition, Http2Error.FrameSizeError, "a frame has an invalid size");
}

using System.Buffers.Binary;

namespace Cheops.Proto.Http2;

/// <summary>The types of frames (RFC 9113 6).</summary>
internal enum FrameType : byte
{
    Data, Headers, Priority, Reset, Settings, PushPromise, Ping, GoAway, WindowUpdate, Continuation,
}

/// <summary>The settings that the agent sends or heeds (RFC 9113 6.5.2).</summary>
internal enum Setting : ushort
{
    EnablePush = 2, MaxConcurrentStreams, InitialWindowSize, MaxFrameSize, MaxHeaderListSize,
}

/// <summary>Why a stream or a connection ends (RFC 9113 7).</summary>
public enum Http2Error : uint
{
    /// <summary>Nothing is wrong.</summary>
    NoError = 0,
    /// <summary>The peer has broken the protocol.</summary>
    ProtocolError = 1,
    /// <summary>The sender has failed.</summary>
    InternalError = 2,
    /// <summary>A window was exceeded.</summary>
    FlowControlError = 3,
    /// <summary>A frame came after its stream's end.</summary>
    StreamClosed = 5,
    /// <summary>A frame has an invalid size.</summary>
    FrameSizeError = 6,
    /// <summary>Nothing of the stream was processed.</summary>
    RefusedStream = 7,
    /// <summary>The stream is no longer needed.</summary>
    Cancel = 8,
    /// <summary>A header block cannot be decoded.</summary>
    CompressionError = 9,
    /// <summary>The peer floods the connection.</summary>
    EnhanceYourCalm = 11,
    /// <summary>The request must be sent by HTTP/1.1.</summary>
    Http11Required = 13,
}

/// <summary>The nine bytes before each frame's payload (RFC 9113 4.1).</summary>
internal readonly record struct FrameHead(int Length, FrameType Type, byte Flags, int StreamId)
{
    public const int Size = 9;

    /// <summary>The largest payload that is read or written: the least that every peer must take.</summary>
    public const int PayloadSizeMax = 16_384;

    public const byte EndStream = 0x1, Ack = 0x1, EndHeaders = 0x4, Padded = 0x8, HasPriority = 0x20;

    public bool Has(byte flag) => (Flags & flag) != 0;

    public static FrameHead Read(ReadOnlySpan<byte> bytes) =>
        new((int)(BinaryPrimitives.ReadUInt32BigEndian(bytes) >> 8), (FrameType)bytes[3], bytes[4], ReadNumber(bytes[5..]));

    /// <summary>Reads a stream's id or a window's increment, whose first bit is reserved.</summary>
    public static int ReadNumber(ReadOnlySpan<byte> bytes) => BinaryPrimitives.ReadInt32BigEndian(bytes) & int.MaxValue;

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt32BigEndian(to, ((uint)Length << 8) | (byte)Type);
        to[4] = Flags;
        BinaryPrimitives.WriteInt32BigEndian(to[5..], StreamId);
    }
}

/// <summary>The peer has done something that ends the whole connection (RFC 9113 5.4.1).</summary>
internal sealed class ConnectionErrorException(Http2Error error, string message) : Exception(message)
{
    public Http2Error Error => error;

    public static void ThrowIf(bool condition, Http2Error error, string message)
    {
        if (condition) throw new ConnectionErrorException(error, message);
    }
}

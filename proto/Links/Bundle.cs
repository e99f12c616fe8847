using System.Buffers.Binary;

namespace Cheops.Proto.Links;

/// <summary>Several frames of one lane in one message: a mark, then each frame after its size.</summary>
public static class Bundle
{
    /// <summary>The first byte.</summary>
    public const byte Magic = 0xCB;

    /// <summary>Bytes before the first size.</summary>
    public const int HeadSize = 1;

    /// <summary>Bytes of a size.</summary>
    public const int PrefixSize = 4;

    /// <summary>Returns the room for one more frame in a bundle that has <paramref name="length"/> bytes so far.</summary>
    public static Span<byte> Append(Span<byte> bundle, int length, int frameSize)
    {
        bundle[0] = Magic;
        BinaryPrimitives.WriteInt32LittleEndian(bundle[length..], frameSize);
        return bundle.Slice(length + PrefixSize, frameSize);
    }

    /// <summary>Takes the next frame off what follows the mark; false at the end, or where the rest is malformed.</summary>
    public static bool TryTake(ref ReadOnlyMemory<byte> rest, out ReadOnlyMemory<byte> frame)
    {
        frame = default;
        if (!BinaryPrimitives.TryReadUInt32LittleEndian(rest.Span, out var size) || size > rest.Length - PrefixSize) return false;
        frame = rest.Slice(PrefixSize, (int)size);
        rest = rest[(PrefixSize + (int)size)..];
        return true;
    }
}

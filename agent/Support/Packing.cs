using System.Buffers.Binary;
using System.IO.Compression;
using System.Numerics;
using Cheops.Proto;

namespace Cheops.Agent.Support;

/// <summary>Compresses with Brotli. Its window spans all the bytes, so that distant repetitions cost nothing.</summary>
internal static class Packing
{
    /// <summary>The lowest quality that finds repetitions anywhere in the window, for bytes that a client waits for.</summary>
    public const int Fast = 2;

    private const int Thorough = 5;

    public static byte[] Pack(ReadOnlySpan<byte> bytes, int quality = Thorough)
    {
        var packed = new byte[sizeof(int) + BrotliEncoder.GetMaxCompressedLength(bytes.Length)];
        BinaryPrimitives.WriteInt32LittleEndian(packed, bytes.Length);
        var window = Math.Clamp(BitOperations.Log2((uint)bytes.Length + 16) + 1, 10, 24);
        return BrotliEncoder.TryCompress(bytes, packed.AsSpan(sizeof(int)), out var size, quality, window)
            ? packed[..(sizeof(int) + size)]
            : throw new IOException("the bytes cannot be compressed");
    }

    /// <summary>Null when the bytes are malformed, or stand for more than a bound.</summary>
    public static ReadOnlyMemory<byte>? Unpack(ReadOnlySpan<byte> packed, int sizeMax)
    {
        if (!BinaryPrimitives.TryReadInt32LittleEndian(packed, out var size) || size < 0 || size > sizeMax) return Absent.Bytes;
        var bytes = new byte[size];
        return BrotliDecoder.TryDecompress(packed[sizeof(int)..], bytes, out var written) && written == size ? bytes : Absent.Bytes;
    }
}

using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.Intrinsics.Arm;
using System.Runtime.Intrinsics.X86;

namespace Cheops.Proto.Operations;

/// <summary>The Castagnoli checksum (RFC 3720, appendix B.4).</summary>
public static class Crc32C
{
    // The instruction is optional on arm64. Without it the framework takes one byte after the other.
    private static readonly uint[]? Slices = Sse42.IsSupported || Crc32.IsSupported ? null : MakeSlices();

    /// <summary>The checksum of some bytes.</summary>
    public static uint Of(ReadOnlySpan<byte> bytes) => Append(0, bytes);

    /// <summary>The checksum of what has the checksum <paramref name="checksum"/> followed by some bytes.</summary>
    public static uint Append(uint checksum, ReadOnlySpan<byte> bytes) => Append(checksum, bytes, Slices);

    /// <summary>The same by the tables of <see cref="MakeSlices"/>, or with null by the framework.</summary>
    public static uint Append(uint checksum, ReadOnlySpan<byte> bytes, uint[]? slices)
    {
        var crc = ~checksum;
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            var word = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
            crc = slices is null ? BitOperations.Crc32C(crc, word) : OfWord(word ^ crc, slices);
        }

        foreach (var b in bytes) crc = BitOperations.Crc32C(crc, b);
        return ~crc;
    }

    /// <summary>What each value of each byte of a word adds to the checksum ("slicing by 8").</summary>
    public static uint[] MakeSlices()
    {
        var slices = new uint[sizeof(ulong) * 256];
        for (var at = 0; at < slices.Length; at++) slices[at] = BitOperations.Crc32C(0, (ulong)(byte)at << (8 * (at / 256)));
        return slices;
    }

    private static uint OfWord(ulong word, uint[] slices) =>
        slices[0x700 + (byte)(word >> 56)] ^ slices[0x600 + (byte)(word >> 48)] ^ slices[0x500 + (byte)(word >> 40)]
        ^ slices[0x400 + (byte)(word >> 32)] ^ slices[0x300 + (byte)(word >> 24)] ^ slices[0x200 + (byte)(word >> 16)]
        ^ slices[0x100 + (byte)(word >> 8)] ^ slices[(byte)word];
}

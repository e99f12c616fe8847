using System.Buffers.Binary;

namespace Cheops.Proto;

/// <summary>Ids as text. The framework's formatting of 128 bits is many times slower.</summary>
public static class HexText
{
    /// <summary>The 32 digits of a number, in lower case.</summary>
    public static string Of(UInt128 value)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, value);
        return Convert.ToHexStringLower(bytes);
    }
}

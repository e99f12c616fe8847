namespace Cheops.Proto.Http2;

/// <summary>Decodes the Huffman code of HPACK (RFC 7541 5.2).</summary>
/// <remarks>The code is canonical: codes of one length count up in the order of their symbols. So the lengths define it.</remarks>
internal static class Huffman
{
    private const int EndOfString = 256, LengthMin = 5, LengthMax = 30;

    // The symbols in the order of their codes.
    private static readonly ushort[] Symbols = new ushort[EndOfString + 1];

    // For each length: the end of its codes, as the first 30 bits of what follows; and what turns a code into its place in Symbols.
    private static readonly uint[] Ends = new uint[LengthMax + 1];
    private static readonly int[] Offsets = Arrange();

    // RFC 7541 Appendix B.
    private static ReadOnlySpan<byte> Lengths =>
    [
        13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
        6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
        13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
        15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
        20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
        22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
        26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
        20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
        30,
    ];

    /// <summary>The most bytes that so many coded ones can hold.</summary>
    public static int DecodedSizeMax(int size) => size * 8 / LengthMin;

    /// <summary>Decodes a string.</summary>
    /// <returns>Its length; -1 when it has the symbol EOS, or ends in anything but up to seven bits that are set.</returns>
    public static int Decode(ReadOnlySpan<byte> coded, Span<byte> to)
    {
        var (ends, offsets, symbols) = (Ends, Offsets, Symbols);

        // The next bits stand at the left.
        ulong bits = 0;
        int count = 0, written = 0;
        for (var at = 0; ;)
        {
            for (; count <= 56 && at < coded.Length; count += 8) bits |= (ulong)coded[at++] << (56 - count);
            if (count == 0) return written;
            var next = (uint)(bits >> (64 - LengthMax));
            var length = LengthMin;
            while (next >= ends[length]) length++;
            if (length > count) return count < 8 && bits == ulong.MaxValue << (64 - count) ? written : -1;
            var symbol = symbols[(int)(next >> (LengthMax - length)) + offsets[length]];
            if (symbol == EndOfString) return -1;
            to[written++] = (byte)symbol;
            bits <<= length;
            count -= length;
        }
    }

    private static int[] Arrange()
    {
        var offsets = new int[LengthMax + 1];
        for (int length = LengthMin, code = 0, place = 0; length <= LengthMax; length++)
        {
            code <<= 1;
            offsets[length] = place - code;
            for (var symbol = 0; symbol <= EndOfString; symbol++)
            {
                if (Lengths[symbol] != length) continue;
                Symbols[place++] = (ushort)symbol;
                code++;
            }

            Ends[length] = (uint)code << (LengthMax - length);
        }

        return offsets;
    }
}

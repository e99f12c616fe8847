namespace Cheops.Proto.Http2;

/// <summary>Takes the fields of a header block.</summary>
internal interface IFieldSink
{
    /// <summary>The next field. Its bytes are valid only during the call.</summary>
    void Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value);
}

/// <summary>Decodes the header blocks of one peer (RFC 7541). It keeps no field, so a block that names many costs no memory.</summary>
internal sealed class HpackDecoder
{
    // Five bytes of seven bits hold every valid length and index.
    private const int ShiftMax = 28;

    private readonly HpackTable _table = new();

    /// <exception cref="ConnectionErrorException">The block is invalid, and the table can no longer be trusted.</exception>
    public void Decode(ReadOnlySpan<byte> block, IFieldSink sink)
    {
        var scratch = BufferPool.RentTight(Huffman.DecodedSizeMax(block.Length));
        try
        {
            while (!block.IsEmpty && block[0] >> 5 == 1) _table.Resize(ReadInteger(ref block, 5));
            while (!block.IsEmpty) ReadField(ref block, scratch, sink);
        }
        finally
        {
            BufferPool.Return(scratch);
        }
    }

    private void ReadField(ref ReadOnlySpan<byte> block, byte[] scratch, IFieldSink sink)
    {
        var first = block[0];
        if (first >= 0x80)
        {
            var entry = _table.At(ReadInteger(ref block, 7));
            sink.Add(entry.Name, entry.Value);
            return;
        }

        Require(first >> 5 != 1, "the size of the header table changes after a header");
        var (isKept, used) = (first >= 0x40, 0);
        var index = ReadInteger(ref block, isKept ? 6 : 4);
        var name = index == 0 ? ReadString(ref block, scratch, ref used) : _table.At(index).Name;
        var value = ReadString(ref block, scratch, ref used);
        sink.Add(name, value);
        if (isKept) _table.Add(name, value);
    }

    private static ReadOnlySpan<byte> ReadString(scoped ref ReadOnlySpan<byte> block, byte[] scratch, scoped ref int used)
    {
        Require(!block.IsEmpty, "a header block ends within a header");
        var isCoded = block[0] >= 0x80;
        var length = ReadInteger(ref block, 7);
        Require(length <= block.Length, "a header block ends within a header");
        var text = block[..length];
        block = block[length..];
        if (!isCoded) return text;
        length = Huffman.Decode(text, scratch.AsSpan(used));
        Require(length >= 0, "a header has an invalid Huffman code");
        used += length;
        return scratch.AsSpan(used - length, length);
    }

    // RFC 7541 5.1.
    private static int ReadInteger(ref ReadOnlySpan<byte> block, int prefixBits)
    {
        var mask = (1 << prefixBits) - 1;
        long value = block[0] & mask;
        var at = 1;
        for (var (shift, goesOn) = (0, value == mask); goesOn; shift += 7)
        {
            Require(at < block.Length && shift <= ShiftMax, "a header block has a number that does not end");
            value += (long)(block[at] & 0x7F) << shift;
            goesOn = block[at++] >= 0x80;
        }

        block = block[at..];
        return (int)Math.Min(value, int.MaxValue);
    }

    private static void Require(bool condition, string message) =>
        ConnectionErrorException.ThrowIf(!condition, Http2Error.CompressionError, message);
}

namespace Cheops.Agent.Translation.Text;

/// <summary>
/// Reads the fields of one protobuf message, which may be truncated. It allocates nothing, and trusts no length beyond the bytes that it
/// has.
/// </summary>
internal ref struct ProtobufReader(ReadOnlySpan<byte> message)
{
    private ReadOnlySpan<byte> _rest = message;

    /// <summary>Bytes that are not read yet.</summary>
    public readonly int Left => _rest.Length;

    /// <summary>The value of the last varint field that was read.</summary>
    public ulong Varint { get; private set; }

    /// <summary>
    /// Reads the next field. <paramref name="bytes"/> is the content of a length-delimited field, and empty for others.
    /// <paramref name="isWhole"/> is false when that content is truncated.
    /// </summary>
    /// <returns>False at the end, and at invalid protobuf.</returns>
    public bool TryRead(out int number, out ReadOnlySpan<byte> bytes, out bool isWhole)
    {
        number = 0;
        bytes = default;
        isWhole = true;
        if (!TryVarint(out var tag) || tag >> 3 is 0 or > 0x1FFF_FFFF) return false;
        number = (int)(tag >> 3);
        switch (tag & 7)
        {
            case 0:
                if (!TryVarint(out var value)) return false;
                Varint = value;
                return true;
            case 1:
                return TrySkip(8);
            case 2 when TryVarint(out var length):
                isWhole = length <= (ulong)_rest.Length;
                bytes = isWhole ? _rest[..(int)length] : _rest;
                _rest = _rest[bytes.Length..];
                return true;
            case 5:
                return TrySkip(4);
            default:
                return false;
        }
    }

    private bool TrySkip(int size)
    {
        if (_rest.Length < size) return false;
        _rest = _rest[size..];
        return true;
    }

    // A varint has at most ten bytes and 64 bits.
    private bool TryVarint(out ulong value)
    {
        value = 0;
        for (var i = 0; i < 10 && i < _rest.Length; i++)
        {
            var b = _rest[i];
            value |= (ulong)(b & 0x7F) << (7 * i);
            if (b >= 0x80) continue;
            if (i == 9 && b > 1) return false;
            _rest = _rest[(i + 1)..];
            return true;
        }

        return false;
    }
}

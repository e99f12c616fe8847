using System.Text;

namespace Cheops.Proto.Http2;

/// <summary>Encodes fields (RFC 7541) as literals that are never indexed.</summary>
/// <remarks>
/// Calls of many clients share a connection to a service, so a table would let one guess at another's credentials (RFC 7541 7.1). And a
/// proxy must not index what its client has marked so.
/// </remarks>
internal static class HpackEncoder
{
    /// <summary>Indexes of names in the static table.</summary>
    public const int Authority = 1, Method = 2, Path = 4, Scheme = 6, Status = 8;

    /// <summary>Sets the size of the dynamic table to 0, so that no later setting of the peer needs a reply (RFC 7541 4.2).</summary>
    public const byte NoTable = 0x20;

    private const byte NeverIndexed = 0x10;

    // A first byte, and two lengths.
    private const int OverheadMax = 1 + 5 + 5;

    /// <summary>Adds a field whose name is in the static table.</summary>
    public static void Write(ref ByteQueue block, int nameIndex, ReadOnlySpan<byte> value)
    {
        var to = block.Extend(value.Length + OverheadMax);
        to[0] = (byte)(NeverIndexed | nameIndex);
        var at = 1 + WriteLength(to[1..], value.Length);
        value.CopyTo(to[at..]);
        block.Shorten(to.Length - at - value.Length);
    }

    /// <summary>Adds a field, with its name in lower case.</summary>
    public static void Write(ref ByteQueue block, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        var to = block.Extend(name.Length + value.Length + OverheadMax);
        to[0] = NeverIndexed;
        var at = 1 + WriteLength(to[1..], name.Length);
        Ascii.ToLower(name, to[at..], out _);
        at += name.Length;
        at += WriteLength(to[at..], value.Length);
        value.CopyTo(to[at..]);
        block.Shorten(to.Length - at - value.Length);
    }

    private static int WriteLength(Span<byte> to, int length)
    {
        to[0] = (byte)Math.Min(length, 0x7F);
        if (length < 0x7F) return 1;
        var at = 1;
        for (length -= 0x7F; length >= 0x80; length >>= 7) to[at++] = (byte)(length | 0x80);
        to[at] = (byte)length;
        return at + 1;
    }
}

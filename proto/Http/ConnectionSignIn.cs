using System.Text;

namespace Cheops.Proto.Http;

/// <summary>
/// Schemes that sign in a connection and not a request (NTLM, and Negotiate as RFC 4559 has it): whoever sends the next request on
/// that connection is taken for the same user.
/// </summary>
public static class ConnectionSignIn
{
    /// <summary>Whether the value of an <c>Authorization</c> field is of such a scheme.</summary>
    public static bool IsBy(ReadOnlySpan<byte> authorization)
    {
        if (authorization.IsEmpty || (authorization[0] | 0x20) != 'n') return false;
        var end = authorization.IndexOfAny((byte)' ', (byte)'\t');
        var scheme = end < 0 ? authorization : authorization[..end];
        return Ascii.EqualsIgnoreCase(scheme, "NTLM"u8) || Ascii.EqualsIgnoreCase(scheme, "Negotiate"u8)
            || Ascii.EqualsIgnoreCase(scheme, "Nego2"u8);
    }

    /// <summary>Whether a head that was written as text, its lines ending in CR LF, has such a field.</summary>
    public static bool IsIn(ReadOnlySpan<byte> head)
    {
        while (!head.IsEmpty)
        {
            var end = head.IndexOf("\r\n"u8);
            var line = end < 0 ? head : head[..end];
            if (line.Length > 14 && Ascii.EqualsIgnoreCase(line[..14], "Authorization:"u8) && IsBy(line[14..].Trim(" \t"u8))) return true;
            if (end <= 0) return false;
            head = head[(end + 2)..];
        }

        return false;
    }
}

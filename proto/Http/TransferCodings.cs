using System.Text;

namespace Cheops.Proto.Http;

/// <summary>Looks at what <c>Transfer-Encoding</c> says when it is not one <c>chunked</c> (RFC 9112 6.1).</summary>
internal static class TransferCodings
{
    /// <summary>
    /// Whether it says <c>chunked</c> and nothing else, however often. Applications that copy the fields of a server behind them say
    /// it once more than they do it, and nobody chunks twice: such an answer can be told, such a request smuggles.
    /// </summary>
    public static bool AreOnlyChunked(ReadOnlySpan<byte> value)
    {
        foreach (var coding in value.Split((byte)','))
        {
            if (!Ascii.EqualsIgnoreCase(value[coding].Trim(" \t"u8), "chunked"u8)) return false;
        }

        return true;
    }

    /// <summary>Why a value is refused that is not one <c>chunked</c>.</summary>
    /// <remarks>
    /// Registered codings, with <c>chunked</c> at most once and last, are merely not implemented; anything else (chunked twice,
    /// chunked not last, empty elements, rubbish) is how requests are smuggled.
    /// </remarks>
    public static HttpRefusal Refuse(ReadOnlySpan<byte> value, bool repeated)
    {
        if (repeated) return HttpRefusal.InvalidTransferEncoding;
        var codings = 0;
        for (var rest = value; !rest.IsEmpty;)
        {
            var comma = rest.IndexOf((byte)',');
            var coding = (comma < 0 ? rest : rest[..comma]).Trim(" \t"u8);
            rest = comma < 0 ? default : rest[(comma + 1)..];
            var isLast = comma < 0;
            if (IsRegistered(coding)) codings++;
            else if (!isLast || codings == 0 || !Ascii.EqualsIgnoreCase(coding, "chunked"u8)) return HttpRefusal.InvalidTransferEncoding;
            if (!isLast && rest.IsEmpty) return HttpRefusal.InvalidTransferEncoding;
        }

        return codings > 0 ? HttpRefusal.UnsupportedTransferCoding : HttpRefusal.InvalidTransferEncoding;
    }

    private static bool IsRegistered(ReadOnlySpan<byte> coding) =>
        Ascii.EqualsIgnoreCase(coding, "gzip"u8) || Ascii.EqualsIgnoreCase(coding, "x-gzip"u8)
        || Ascii.EqualsIgnoreCase(coding, "deflate"u8)
        || Ascii.EqualsIgnoreCase(coding, "compress"u8) || Ascii.EqualsIgnoreCase(coding, "x-compress"u8);
}

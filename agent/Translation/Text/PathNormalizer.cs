using System.Buffers;

namespace Cheops.Agent.Translation.Text;

/// <summary>
/// Gives every percent-encoded spelling of a path the same bytes, so that another spelling cannot evade a lookup. A forwarded request keeps
/// its own spelling.
/// </summary>
/// <remarks>
/// A character that may stand in a path segment (RFC 3986, <c>pchar</c>) is bare. Every other one is encoded with capital digits. An
/// encoded slash stays encoded. The segments <c>.</c>, <c>..</c> and empty ones stay, because the service interprets them. A percent sign
/// that begins no encoding stands for itself.
/// </remarks>
public static class PathNormalizer
{
    private static readonly SearchValues<byte> Bare =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~!$&'()*+,;=:@"u8);

    private static readonly SearchValues<byte> BareOrSlash =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~!$&'()*+,;=:@/"u8);

    /// <summary>The largest size of a normalized path, for an input of this length.</summary>
    public static int SizeMax(int length) => 3 * length;

    /// <summary>Whether a path has only bare characters and slashes, as nearly all have. Such a path is normal.</summary>
    public static bool IsPlain(ReadOnlySpan<byte> path) => !path.ContainsAnyExcept(BareOrSlash);

    /// <summary>Normalizes a path without query, and allocates nothing. A plain path is returned as it is.</summary>
    /// <remarks>The buffer needs <see cref="SizeMax"/> bytes, and is not touched for a plain path.</remarks>
    public static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> path, Span<byte> buffer)
    {
        if (IsPlain(path)) return path;
        var written = 0;
        for (var i = 0; i < path.Length; i++)
        {
            var b = path[i];
            if (b == '/')
            {
                buffer[written++] = b;
                continue;
            }

            if (PercentEncoding.TryDecode(path[i..], out var decoded))
            {
                b = decoded;
                i += 2;
            }

            written += Bare.Contains(b) ? One(b, buffer[written..]) : PercentEncoding.Encode(b, buffer[written..]);
        }

        return buffer[..written];
    }

    internal static bool IsBare(byte b) => Bare.Contains(b);

    private static int One(byte b, Span<byte> buffer)
    {
        buffer[0] = b;
        return 1;
    }
}

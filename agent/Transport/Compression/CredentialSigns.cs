using System.Text;

namespace Cheops.Agent.Transport.Compression;

/// <summary>
/// Looks through one body for credentials that no path has told of: a private key, or a JSON string under a name such as
/// <c>password</c>. Compressed beside text that somebody else chooses, they could be guessed from sizes.
/// </summary>
internal sealed class CredentialSigns
{
    // Longer than any sign, which may lie across two pieces.
    private const int TailSize = 32;

    // A name that ends sooner in a text may be cut. It is judged in the text that overlaps.
    private const int NameSizeMax = 24;

    private static readonly string[] Names =
    [
        "password", "passwd", "passphrase", "adminpass", "secret", "token", "credential", "credentials", "authorization",
        "apikey", "api_key", "privatekey", "private_key", "secretkey", "secret_key", "accesskey", "access_key",
    ];

    private static readonly string[] Cursors =
        ["pagetoken", "page_token", "nexttoken", "next_token", "continuationtoken", "continuation_token"];

    private readonly byte[] _seam = new byte[2 * TailSize];

    /// <summary>Whether the body's next piece has a sign, or completes one.</summary>
    public bool AreIn(ReadOnlySpan<byte> piece)
    {
        var taken = Math.Min(piece.Length, TailSize);
        piece[..taken].CopyTo(_seam.AsSpan(TailSize));
        var seam = _seam.AsSpan(0, TailSize + taken);
        var isFound = HasSign(seam) || HasSign(piece);
        (taken < TailSize ? seam : piece)[^TailSize..].CopyTo(_seam);
        return isFound;
    }

    // JSON within a JSON string has backslashes before its quotes.
    private static bool HasSign(ReadOnlySpan<byte> text)
    {
        if (text.IndexOf("PRIVATE KEY-----"u8) >= 0) return true;
        for (var at = NameSizeMax; at < text.Length && text[at..].IndexOf((byte)':') is >= 0 and var distance; at++)
        {
            at += distance;
            if (text[..at].TrimEnd((byte)' ') is not [.. var quoted, (byte)'"']) continue;
            if (text[(at + 1)..].TrimStart(" \\"u8) is not [(byte)'"', not (byte)'"', ..]) continue;
            var name = quoted.TrimEnd((byte)'\\');
            if (EndsWithAny(name, Names) && !EndsWithAny(name, Cursors)) return true;
        }

        return false;
    }

    private static bool EndsWithAny(ReadOnlySpan<byte> name, string[] endings)
    {
        foreach (var ending in endings)
        {
            if (name.Length >= ending.Length && (name[^1] | 0x20) == ending[^1] && Ascii.EqualsIgnoreCase(name[^ending.Length..], ending))
                return true;
        }

        return false;
    }
}

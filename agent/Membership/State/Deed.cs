using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Membership.State;

/// <summary>What a <see cref="Deed"/> states. A kind of a later version is passed on, and has no effect.</summary>
internal enum DeedKind : byte
{
    /// <summary>The signer has invited the key.</summary>
    Invited = 1,

    /// <summary>The signer has let the key in for another site, which signs the invitation. The detail is the invitation's id.</summary>
    Admitted,

    /// <summary>The signer has removed the key.</summary>
    Removed,

    /// <summary>The key, which is the signer's own, has left.</summary>
    Left,

    /// <summary>The signer is the successor of the key.</summary>
    Renewed,

    /// <summary>The signer has shut the key out as stolen. The details are the marks of the members that stay.</summary>
    Stolen,
}

/// <summary>
/// A statement about a key and its name, signed by a site's authority. Every site passes it on unchecked; <see cref="Honouring"/> decides
/// what it counts for. A deed that ends a key lists that key's deeds that still count, so that no claimed time has to be believed.
/// </summary>
internal sealed class Deed
{
    // An entry begins with its version, a succession with 0 and a certificate with 0x30: no signature fits two of them.
    private const byte Head = 0xFF;
    private const int KeySize = 32;
    private const int IdLength = 32;
    private const int SignatureSize = 64;
    private const int TimeOffset = 2 + (2 * KeySize);

    private readonly byte[] _written;
    private bool? _isSigned;

    private Deed(byte[] written) => (_written, Digest) = (written, SiteEntry.DigestOf(written));

    /// <summary>The content with its signature.</summary>
    public ReadOnlySpan<byte> Written => _written;

    /// <summary>What is signed.</summary>
    public ReadOnlySpan<byte> Content => _written.AsSpan(0, _written.Length - SignatureSize);

    /// <summary>Tells it from others.</summary>
    public long Digest { get; }

    /// <summary>What it states.</summary>
    public DeedKind Kind => (DeedKind)_written[1];

    /// <summary>The key that it is about (<see cref="SiteEntry.Key"/>).</summary>
    public string Key => Convert.ToHexStringLower(_written, 2, KeySize);

    /// <summary>The key that claims to have signed it.</summary>
    public string Signer => Convert.ToHexStringLower(_written, 2 + KeySize, KeySize);

    /// <summary>When, by the signer's word, in milliseconds since 1970. It is shown, and decides nothing.</summary>
    public long At => BinaryPrimitives.ReadInt64LittleEndian(_written.AsSpan(TimeOffset));

    /// <summary>The name that <see cref="Key"/> has.</summary>
    public string Site => new EntryReader(_written.AsMemory(TimeOffset + 8)).Text(Bounds.SiteNameLengthMax);

    /// <summary>The invitation's id for <see cref="DeedKind.Admitted"/>; for a key's end, the ids of its deeds that stay.</summary>
    public string[] Details
    {
        get
        {
            var reader = new EntryReader(_written.AsMemory(TimeOffset + 8));
            reader.Text(Bounds.SiteNameLengthMax);
            return reader.Texts(Bounds.DeedsListedMax, IdLength);
        }
    }

    /// <summary>Names the invitation for many sites with which a key has joined; null for any other deed.</summary>
    public string? SharedInvitation => Kind == DeedKind.Invited && Details is [var id, _] ? Signer + id : null;

    /// <summary>Names its content. Anybody can turn an ECDSA signature into another valid one, so the signature is left out.</summary>
    public string Id => IdOf(Content);

    /// <summary>A short name for some bytes, for which nobody finds other bytes.</summary>
    public static string IdOf(ReadOnlySpan<byte> bytes) => Convert.ToHexStringLower(SHA256.HashData(bytes), 0, IdLength / 2);

    /// <summary>Whether a text has the form of a key. That of an unsigned removal may be anything.</summary>
    public static bool IsKey(string text) => text.Length == 2 * KeySize && text.All(char.IsAsciiHexDigitLower);

    /// <summary>Makes one.</summary>
    public static Deed Make(DeedKind kind, string key, string site, long at, string[] details, string signer, Func<byte[], byte[]> sign)
    {
        var writer = new EntryWriter().Byte(Head).Byte((byte)kind).Append(Convert.FromHexString(key + signer));
        writer.Number(at).Text(site).Texts(details);
        return Read(writer.Append(sign(writer.Written.ToArray())).Written)
            ?? throw new ArgumentException("a deed that no site would read", nameof(site));
    }

    /// <summary>Reads one, without a look at its signature; null when it is none. Later versions add fields before the signature.</summary>
    public static Deed? Read(ReadOnlyMemory<byte> written)
    {
        if (written.Length < TimeOffset + 8 + SignatureSize || written.Span[0] != Head) return null;
        var reader = new EntryReader(written[(TimeOffset + 8)..^SignatureSize]);
        var site = reader.Text(Bounds.SiteNameLengthMax);
        reader.Texts(Bounds.DeedsListedMax, IdLength);
        return reader.Failed || !ScopeParser.IsName(site) ? null : new Deed(written.ToArray());
    }

    /// <summary>Whether the authority of an entry is <see cref="Signer"/>, and has signed it.</summary>
    public bool IsSignedBy(SiteEntry? signer) => signer is not null && signer.Key == Signer && (_isSigned ??= Verify(signer));

    private bool Verify(SiteEntry signer)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(signer.Facts.Authority.Span);
        using var key = certificate.GetECDsaPublicKey();
        return key is not null && key.VerifyData(Content, Written[^SignatureSize..], HashAlgorithmName.SHA256);
    }
}

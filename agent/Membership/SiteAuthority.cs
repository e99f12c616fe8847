using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Membership;

/// <summary>
/// A site's own authority. It signs what the site tells of itself, the certificate that the site shows, and one for each site that
/// dials it: nobody else's certificate opens this site, and this one's opens no other.
/// </summary>
internal sealed class SiteAuthority : IDisposable
{
    private const string ServerUse = "1.3.6.1.5.5.7.3.1";
    private const string ClientUse = "1.3.6.1.5.5.7.3.2";

    // An authority is as old as anybody's clock may be wrong, and has no end (RFC 5280 4.1.2.5).
    private static readonly DateTimeOffset Always = new(2000, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset Never = new(9999, 12, 31, 23, 59, 59, TimeSpan.Zero);

    private readonly ECDsa _key;
    private readonly X500DistinguishedName _name;

    private SiteAuthority(ECDsa key, X509Certificate2 certificate)
    {
        _key = key;
        _name = certificate.SubjectName;
        Certificate = certificate.RawData;
        Key = SiteEntry.KeyOf(certificate);
    }

    /// <summary>Its certificate, in DER.</summary>
    public ReadOnlyMemory<byte> Certificate { get; }

    /// <summary>The site's key (<see cref="SiteEntry.Key"/>).</summary>
    public string Key { get; }

    /// <summary>Its private key, in DER.</summary>
    public byte[] PrivateKey => _key.ExportPkcs8PrivateKey();

    /// <summary>A new private key, in DER.</summary>
    public static byte[] NewKey()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return key.ExportPkcs8PrivateKey();
    }

    /// <summary>The public key of a private one, both in DER.</summary>
    public static byte[] PublicKeyOf(ReadOnlyMemory<byte> privateKey)
    {
        using var key = Import(privateKey);
        return key.ExportSubjectPublicKeyInfo();
    }

    /// <summary>What is secret in a private key.</summary>
    public static byte[] NumberOf(ReadOnlyMemory<byte> privateKey)
    {
        using var key = Import(privateKey);
        return key.ExportParameters(true).D!;
    }

    /// <summary>A certificate with its private key, as TLS needs it.</summary>
    /// <exception cref="CryptographicException">They do not belong together.</exception>
    public static X509Certificate2 Pair(ReadOnlyMemory<byte> certificate, ReadOnlyMemory<byte> privateKey)
    {
        using var key = Import(privateKey);
        return Pair(certificate, _ => key);
    }

    /// <summary>The same, with what <see cref="NumberOf"/> gave.</summary>
    /// <exception cref="CryptographicException">They do not belong together.</exception>
    public static X509Certificate2 PairWithNumber(ReadOnlyMemory<byte> certificate, ReadOnlyMemory<byte> number) =>
        Pair(certificate, publicKey => ECDsa.Create(publicKey.ExportParameters(false) with { D = number.ToArray() }));

    private static X509Certificate2 Pair(ReadOnlyMemory<byte> certificate, Func<ECDsa, ECDsa> keyOf)
    {
        try
        {
            using var parsed = X509CertificateLoader.LoadCertificate(certificate.Span);
            using var publicKey = parsed.GetECDsaPublicKey() ?? throw new CryptographicException("the key is of another kind");
            using var key = keyOf(publicKey);
            return parsed.CopyWithPrivateKey(key);
        }
        catch (ArgumentException e)
        {
            throw new CryptographicException(e.Message, e);
        }
    }

    private static ECDsa Import(ReadOnlyMemory<byte> privateKey)
    {
        var key = ECDsa.Create();
        key.ImportPkcs8PrivateKey(privateKey.Span, out _);
        return key;
    }

    /// <summary>Makes an authority.</summary>
    public static SiteAuthority Make()
    {
        var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        // Authorities are told apart by their names where a chain is built.
        var id = Convert.ToHexStringLower(SHA256.HashData(key.ExportSubjectPublicKeyInfo()).AsSpan(0, 8));
        var request = new CertificateRequest($"CN=cheops {id}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: true, 0, critical: true));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true));
        using var certificate = request.CreateSelfSigned(Always, Never);
        return new SiteAuthority(key, certificate);
    }

    /// <summary>Opens the authority of a site that has one.</summary>
    /// <exception cref="CryptographicException">The key or the certificate is damaged.</exception>
    public static SiteAuthority Open(MemberState state)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(state.Own.Facts.Authority.Span);
        return new SiteAuthority(Import(state.AuthorityKey), certificate);
    }

    /// <summary>Signs what the site tells of itself.</summary>
    public byte[] Sign(byte[] content) => _key.SignData(content, HashAlgorithmName.SHA256);

    /// <summary>The certificate that this site shows to those who dial it, for its addresses.</summary>
    public byte[] IssueForItself(ReadOnlySpan<byte> linkKey, IEnumerable<string> addresses, DateTimeOffset now)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(MemberLink.NameOf(Key, bulk: false));
        foreach (var host in addresses.Select(HostOf).Distinct())
        {
            if (IPAddress.TryParse(host, out var address)) names.AddIpAddress(address);
            else names.AddDnsName(host);
        }

        return Issue(linkKey, "cheops", names, ServerUse, now, now.AddDays(Bounds.SiteCertificateDays));
    }

    private static string HostOf(string address) => HostPort.TryParse(address, out var parsed) is null ? parsed.Host : "invalid";

    /// <summary>Certificates with which another site dials this one.</summary>
    public GivenCertificates IssueFor(SiteEntry other, DateTimeOffset now)
    {
        return new GivenCertificates(Key, One(bulk: false), One(bulk: true));

        byte[] One(bool bulk) =>
            IssueForClient(other.Facts.LinkKey.Span, MemberLink.NameOf(other.Key, bulk), now, now.AddDays(Bounds.SiteCertificateDays));
    }

    /// <summary>A certificate for whoever has a key, to enter an account by its name.</summary>
    public byte[] IssueForClient(ReadOnlySpan<byte> publicKey, string name, DateTimeOffset now, DateTimeOffset until)
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(name);
        return Issue(publicKey, name, names, ClientUse, now, until);
    }

    private byte[] Issue(
        ReadOnlySpan<byte> publicKey, string subject, SubjectAlternativeNameBuilder names, string use, DateTimeOffset now,
        DateTimeOffset until)
    {
        // nats-server maps nobody whose certificate has no subject, whatever other names it has. And it tells by the subject whom it
        // refuses.
        var request = new CertificateRequest(new X500DistinguishedName($"CN={subject}"),
            PublicKey.CreateFromSubjectPublicKeyInfo(publicKey, out _), HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(use)], critical: false));
        request.CertificateExtensions.Add(names.Build());
        var serial = RandomNumberGenerator.GetBytes(8);
        serial[0] = (byte)((serial[0] & 0x7F) | 0x40);

        // It holds at once for sites whose clocks are behind.
        using var certificate = request.Create(_name, X509SignatureGenerator.CreateForECDsa(_key), now.AddDays(-1), until, serial);
        return certificate.RawData;
    }

    /// <inheritdoc/>
    public void Dispose() => _key.Dispose();
}

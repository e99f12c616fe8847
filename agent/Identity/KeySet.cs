using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace Cheops.Agent.Identity;

/// <summary>The keys that one <c>sealing.key</c> gives by HKDF: for agreements, for signatures, and for each kind of file.</summary>
/// <remarks>That file is a key of P-256, the <em>shared</em> one. It agrees and signs only for earlier releases.</remarks>
public sealed class KeySet : IDisposable
{
    private readonly ECDiffieHellman _shared, _agreement;
    private readonly ECDsa _signing;
    private readonly byte[] _secret;
    private readonly Lock _gate = new();
    private ECDsa? _sharedSigning;

    private KeySet(ECDiffieHellman shared)
    {
        (_shared, _secret) = (shared, shared.ExportParameters(includePrivateParameters: true).D!);
        _agreement = ECDiffieHellman.Create(Curve.Derive(_secret, "cheops agreement 1"u8));
        _signing = ECDsa.Create(Curve.Derive(_secret, "cheops signing 1"u8));
        Shared = new(Convert.ToBase64String(Curve.PointOf(shared)), IsShared: true);
        Agreement = new(Base64Url.EncodeToString(Curve.PointOf(_agreement)), IsShared: false);
        SigningKey = Base64Url.EncodeToString(Curve.PointOf(_signing));
    }

    /// <summary>The shared public key, in Base64.</summary>
    public string SharedKey => Shared.Text;

    internal Recipient Shared { get; }

    internal Recipient Agreement { get; }

    /// <summary>The public key for signatures, in Base64url.</summary>
    internal string SigningKey { get; }

    /// <summary>The first step of <see cref="DeriveKey"/>. The keys for agreements and signatures do not follow from it.</summary>
    internal byte[] Extracted => HKDF.Extract(HashAlgorithmName.SHA256, _secret);

    /// <summary>Makes new keys.</summary>
    public static KeySet Create() => new(Curve.NewKey());

    /// <summary>Reads a private key of P-256, in PKCS #8 or in PEM.</summary>
    /// <exception cref="CryptographicException">The bytes are none.</exception>
    public static KeySet Read(ReadOnlySpan<byte> bytes)
    {
        var key = ECDiffieHellman.Create();
        try
        {
            if (bytes.IndexOf("-----BEGIN"u8) >= 0) key.ImportFromPem(Encoding.UTF8.GetString(bytes));
            else key.ImportPkcs8PrivateKey(bytes, out _);
            return key.ExportParameters(includePrivateParameters: true).Curve.Oid?.Value == ECCurve.NamedCurves.nistP256.Oid.Value
                ? new(key)
                : throw new CryptographicException("its curve is not P-256");
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            key.Dispose();
            throw new CryptographicException(e.Message, e);
        }
    }

    /// <summary>The content of <c>sealing.key</c>.</summary>
    public byte[] Export() => _shared.ExportPkcs8PrivateKey();

    /// <summary>A key of 256 bits for what this site stores for itself.</summary>
    public byte[] DeriveKey(string purpose) =>
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, Cipher.KeySize, info: Encoding.UTF8.GetBytes(purpose));

    /// <inheritdoc/>
    public void Dispose()
    {
        _shared.Dispose();
        _agreement.Dispose();
        _signing.Dispose();
        _sharedSigning?.Dispose();
    }

    /// <summary>The key that a sender's point shares with one of these keys; null when the point is none.</summary>
    internal byte[]? Agree(bool withShared, ReadOnlySpan<byte> point, ReadOnlySpan<byte> purpose) =>
        Curve.Agree(withShared ? _shared : _agreement, point, point, purpose);

    /// <summary>Signs by ECDSA with SHA-256.</summary>
    internal byte[] Sign(bool withShared, ReadOnlySpan<byte> content)
    {
        lock (_gate)
        {
            var key = withShared ? _sharedSigning ??= ECDsa.Create(_shared.ExportParameters(includePrivateParameters: true)) : _signing;
            return key.SignData(content, HashAlgorithmName.SHA256);
        }
    }
}

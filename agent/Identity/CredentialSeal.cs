using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Identity;

/// <summary>
/// Seals credentials for sites, so that an operation's record never holds one in clear: an ephemeral P-256 key agreement
/// with the site's key (NIST SP 800-56A), HKDF-SHA256 (RFC 5869), AES-256-GCM. Only the site can open it, and only as that of
/// the operation that it came with: nobody acts with it who puts it into another record.
/// </summary>
/// <remarks>A sealed credential is the ephemeral public key (65 bytes), the tag (16 bytes) and the cipher text.</remarks>
public sealed class CredentialSeal : IDisposable
{
    internal const int PointSize = 65;
    private const int TagSize = 16;

    private static readonly byte[] Info = "cheops credential 1"u8.ToArray();

    // Each key encrypts one message, so that a constant nonce is never used twice with it.
    private static readonly byte[] Nonce = new byte[12];

    private readonly ECDiffieHellman _key;
    private readonly Lock _signing = new();
    private ECDsa? _signer;

    private CredentialSeal(ECDiffieHellman key) => (_key, PublicKey) = (key, Convert.ToBase64String(Point(key.ExportParameters(false).Q)));

    /// <summary>This site's public key, as its heartbeats tell it: an uncompressed point in Base64.</summary>
    public string PublicKey { get; }

    /// <summary>Reads this site's private key from a file; makes both when there is none.</summary>
    /// <exception cref="IOException">The file cannot be read or written, or holds no key.</exception>
    public static CredentialSeal Open(string path)
    {
        using var key = ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);
        try
        {
            // A key that is lost costs the credentials of the operations under way, which are then asked for anew.
            if (!File.Exists(path)) LinuxFile.Replace(path, key.ExportPkcs8PrivateKey());
            return Read(File.ReadAllBytes(path));
        }
        catch (Exception e) when (e is CryptographicException or UnauthorizedAccessException)
        {
            throw new IOException($"{path} holds no usable key ({e.Message}). Remove the file, and the agent creates a new key", e);
        }
    }

    /// <summary>Reads a private key of P-256, in PKCS #8 or in PEM.</summary>
    /// <exception cref="CryptographicException">The bytes are none.</exception>
    public static CredentialSeal Read(byte[] bytes)
    {
        var key = ECDiffieHellman.Create();
        try
        {
            if (bytes.AsSpan().IndexOf("-----BEGIN"u8) >= 0) key.ImportFromPem(Encoding.UTF8.GetString(bytes));
            else key.ImportPkcs8PrivateKey(bytes, out _);
            return key.ExportParameters(includePrivateParameters: true).Curve.Oid?.Value == ECCurve.NamedCurves.nistP256.Oid.Value
                ? new CredentialSeal(key)
                : throw new CryptographicException("its curve is not P-256");
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            key.Dispose();
            throw new CryptographicException(e.Message, e);
        }
    }

    /// <summary>A key that no disk gets.</summary>
    public static CredentialSeal CreateEphemeral() => new(ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256));

    /// <summary>The secret of 256 bits that this key shares with a public key, for one purpose; null when that key is none.</summary>
    public byte[]? Agree(string publicKey, byte[] salt, byte[] purpose)
    {
        try
        {
            using var other = Import(Convert.FromBase64String(publicKey));
            return KeyOf(_key, other, salt, purpose);
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Seals for a site.</summary>
    /// <param name="credential">The credential's field lines.</param>
    /// <param name="publicKey">The site's public key.</param>
    /// <param name="operation">The operation for which it is.</param>
    /// <returns>What only the site can open; null when the key is none.</returns>
    public static byte[]? Seal(ReadOnlySpan<byte> credential, string publicKey, OperationId operation)
    {
        try
        {
            using var site = Import(Convert.FromBase64String(publicKey));
            using var ephemeral = ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);
            var point = Point(ephemeral.ExportParameters(false).Q);
            var sealedBytes = new byte[PointSize + TagSize + credential.Length];
            point.CopyTo(sealedBytes, 0);
            using var cipher = new AesGcm(KeyOf(ephemeral, site, point, Info), TagSize);
            cipher.Encrypt(
                Nonce, credential, sealedBytes.AsSpan(PointSize + TagSize), sealedBytes.AsSpan(PointSize, TagSize), ContextOf(operation));
            return sealedBytes;
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Opens what was sealed for this site and an operation; empty when it cannot be opened, as after the key was lost.</summary>
    public ReadOnlyMemory<byte> Open(ReadOnlyMemory<byte> sealedCredential, OperationId operation)
    {
        if (sealedCredential.Length < PointSize + TagSize) return default;
        try
        {
            var bytes = sealedCredential.Span;
            using var ephemeral = Import(bytes[..PointSize].ToArray());
            using var cipher = new AesGcm(KeyOf(_key, ephemeral, bytes[..PointSize].ToArray(), Info), TagSize);
            var opened = new byte[bytes.Length - PointSize - TagSize];
            cipher.Decrypt(Nonce, bytes[(PointSize + TagSize)..], bytes.Slice(PointSize, TagSize), opened, ContextOf(operation));
            return opened;
        }
        catch (CryptographicException)
        {
            return default;
        }
    }

    /// <summary>Signs with this site's key (ECDSA, SHA-256). Other sites know that key already, so it serves both purposes.</summary>
    /// <returns>The signature in Base64url.</returns>
    public string Sign(ReadOnlySpan<byte> content)
    {
        lock (_signing)
        {
            _signer ??= ECDsa.Create(_key.ExportParameters(includePrivateParameters: true));
            return Base64Url.EncodeToString(_signer.SignData(content, HashAlgorithmName.SHA256));
        }
    }

    /// <summary>Whether a signature is that of a site's public key.</summary>
    public static bool IsSigned(ReadOnlySpan<byte> content, string signature, string publicKey)
    {
        try
        {
            using var key = ECDsa.Create(ParametersOf(Convert.FromBase64String(publicKey)));
            return key.VerifyData(content, Base64Url.DecodeFromChars(signature), HashAlgorithmName.SHA256);
        }
        catch (Exception e) when (e is CryptographicException or FormatException)
        {
            return false;
        }
    }

    /// <summary>A key of 256 bits for what this site stores for itself.</summary>
    public byte[] DeriveKey(string purpose) => HKDF.DeriveKey(
        HashAlgorithmName.SHA256, _key.ExportParameters(includePrivateParameters: true).D!, 32, info: Encoding.UTF8.GetBytes(purpose));

    private static byte[] ContextOf(OperationId operation)
    {
        var context = new byte[OperationId.Size];
        operation.Write(context);
        return context;
    }

    private static byte[] KeyOf(ECDiffieHellman own, ECDiffieHellman other, byte[] ephemeralPoint, byte[] purpose)
    {
        var secret = own.DeriveRawSecretAgreement(other.PublicKey);
        return HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, 32, ephemeralPoint, purpose);
    }

    private static byte[] Point(ECPoint point) => [4, .. point.X!, .. point.Y!];

    private static ECDiffieHellman Import(byte[] point) => ECDiffieHellman.Create(ParametersOf(point));

    private static ECParameters ParametersOf(byte[] point)
    {
        if (point.Length != PointSize || point[0] != 4) throw new CryptographicException("not an uncompressed point of P-256");
        return new ECParameters { Curve = ECCurve.NamedCurves.nistP256, Q = new ECPoint { X = point[1..33], Y = point[33..] } };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _key.Dispose();
        _signer?.Dispose();
    }
}

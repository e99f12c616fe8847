using System.Security.Cryptography;

namespace Cheops.Agent.Identity;

/// <summary>Keys of P-256. A public key is an uncompressed point.</summary>
internal static class Curve
{
    public const int PointSize = 65;

    private static readonly byte[] Order = Convert.FromHexString("FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551");

    public static ECDiffieHellman NewKey() => ECDiffieHellman.Create(ECCurve.NamedCurves.nistP256);

    /// <summary>The private key that a secret gives for a purpose: HKDF-SHA256, with rejection sampling (FIPS 186-5, A.2.2).</summary>
    public static ECParameters Derive(byte[] secret, ReadOnlySpan<byte> purpose)
    {
        for (byte attempt = 0; ; attempt++)
        {
            var number = HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, Order.Length, salt: [.. purpose], info: [attempt]);
            if (number.AsSpan().SequenceCompareTo(Order) < 0 && number.AsSpan().ContainsAnyExcept((byte)0))
                return new() { Curve = ECCurve.NamedCurves.nistP256, D = number };
        }
    }

    public static byte[] PointOf(ECAlgorithm key)
    {
        var point = key.ExportParameters(includePrivateParameters: false).Q;
        return [4, .. point.X!, .. point.Y!];
    }

    /// <exception cref="CryptographicException">The bytes are no uncompressed point.</exception>
    public static ECParameters ParametersOf(ReadOnlySpan<byte> point) => point is [4, ..] && point.Length == PointSize
        ? new() { Curve = ECCurve.NamedCurves.nistP256, Q = new() { X = [.. point[1..33]], Y = [.. point[33..]] } }
        : throw new CryptographicException("not an uncompressed point of P-256");

    /// <summary>The key of 256 bits that two keys share: ECDH (NIST SP 800-56A) and HKDF-SHA256. Null when the point is none.</summary>
    public static byte[]? Agree(ECDiffieHellman own, ReadOnlySpan<byte> point, ReadOnlySpan<byte> salt, ReadOnlySpan<byte> purpose)
    {
        try
        {
            using var other = ECDiffieHellman.Create(ParametersOf(point));
            var key = new byte[Cipher.KeySize];
            HKDF.DeriveKey(HashAlgorithmName.SHA256, own.DeriveRawSecretAgreement(other.PublicKey), key, salt, purpose);
            return key;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }
}

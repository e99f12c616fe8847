using System.Security.Cryptography;

namespace Cheops.Agent.Identity;

/// <summary>AES-256-GCM with a random nonce. The bytes are the nonce (12), the tag (16) and the cipher text.</summary>
public static class Cipher
{
    /// <summary>The bytes of a key.</summary>
    public const int KeySize = 32;

    /// <summary>The bytes before the cipher text.</summary>
    public const int HeadSize = NonceSize + TagSize;

    private const int NonceSize = 12, TagSize = 16;

    /// <summary>Encrypts.</summary>
    /// <param name="key">The key.</param>
    /// <param name="clear">What is encrypted.</param>
    /// <param name="context">What must be the same when it is opened.</param>
    public static byte[] Seal(ReadOnlySpan<byte> key, ReadOnlySpan<byte> clear, ReadOnlySpan<byte> context = default)
    {
        var bytes = new byte[HeadSize + clear.Length];
        RandomNumberGenerator.Fill(bytes.AsSpan(0, NonceSize));
        using var cipher = new AesGcm(key, TagSize);
        cipher.Encrypt(bytes.AsSpan(0, NonceSize), clear, bytes.AsSpan(HeadSize), bytes.AsSpan(NonceSize, TagSize), context);
        return bytes;
    }

    /// <summary>Decrypts; null when the key or the context is another, or the bytes have changed.</summary>
    public static byte[]? Open(ReadOnlySpan<byte> key, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> context = default)
    {
        if (bytes.Length < HeadSize) return null;
        var clear = new byte[bytes.Length - HeadSize];
        using var cipher = new AesGcm(key, TagSize);
        try
        {
            cipher.Decrypt(bytes[..NonceSize], bytes[HeadSize..], bytes.Slice(NonceSize, TagSize), clear, context);
            return clear;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }
}

using System.Security.Cryptography;

namespace Cheops.Agent.Identity;

/// <summary>AES-256-GCM with a random nonce. The bytes are the nonce (12), the tag (16) and the cipher text.</summary>
public static class Cipher
{
    /// <summary>The bytes of a key.</summary>
    public const int KeySize = 32;

    /// <summary>The bytes before the cipher text.</summary>
    public const int HeadSize = NonceSize + TagSize;

    private const int NonceSize = 12, TagSize = 16, NoncesDrawn = 64;

    // Each call of the generator costs a system call. Nonces are public, so they may wait in memory.
    [ThreadStatic]
    private static Memory<byte> Nonces;

    /// <summary>Encrypts.</summary>
    /// <param name="key">The key.</param>
    /// <param name="clear">What is encrypted.</param>
    /// <param name="context">What must be the same when it is opened.</param>
    public static byte[] Seal(ReadOnlySpan<byte> key, ReadOnlySpan<byte> clear, ReadOnlySpan<byte> context = default)
    {
        using var cipher = For(key);
        var bytes = new byte[HeadSize + clear.Length];
        SealInto(bytes, cipher, clear, context);
        return bytes;
    }

    /// <summary>Sets a key up. That costs more than encrypting a small request.</summary>
    public static AesGcm For(ReadOnlySpan<byte> key) => new(key, TagSize);

    /// <summary>Encrypts with a key that is set up, and that no other thread uses meanwhile.</summary>
    /// <remarks>The destination must be <see cref="HeadSize"/> bytes longer than the clear text.</remarks>
    public static void SealInto(Span<byte> bytes, AesGcm cipher, ReadOnlySpan<byte> clear, ReadOnlySpan<byte> context = default)
    {
        NextNonce().CopyTo(bytes);
        cipher.Encrypt(bytes[..NonceSize], clear, bytes[HeadSize..], bytes.Slice(NonceSize, TagSize), context);
    }

    /// <summary>Decrypts; null when the key or the context is another, or the bytes have changed.</summary>
    public static byte[]? Open(ReadOnlySpan<byte> key, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> context = default)
    {
        using var cipher = For(key);
        return Open(cipher, bytes, context);
    }

    /// <summary>The same with a key that is set up.</summary>
    public static byte[]? Open(AesGcm cipher, ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> context = default)
    {
        if (bytes.Length < HeadSize) return null;
        var clear = new byte[bytes.Length - HeadSize];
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

    /// <summary>A random nonce.</summary>
    internal static ReadOnlySpan<byte> NextNonce()
    {
        var nonces = Nonces.IsEmpty ? RandomNumberGenerator.GetBytes(NoncesDrawn * NonceSize) : Nonces;
        Nonces = nonces[NonceSize..];
        return nonces.Span[..NonceSize];
    }
}

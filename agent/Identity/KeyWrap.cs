using System.Security.Cryptography;

namespace Cheops.Agent.Identity;

/// <summary>Wraps the keys of contents with the key that a sender and one <see cref="Recipient"/> have agreed on.</summary>
/// <remarks>The framework's AES key wrap takes ten times as long as AES-GCM, and each change needs several.</remarks>
internal abstract class KeyWrap
{
    public const int NonceSize = 12;

    private const int TagSize = 16;

    /// <summary>The bytes of a wrapped key.</summary>
    public static int SizeFor(Recipient recipient) => Cipher.KeySize + (recipient.IsShared ? 0 : TagSize);

    public static ReadOnlySpan<byte> PurposeFor(Recipient recipient) => recipient.IsShared ? "cheops envelope 1"u8 : "cheops envelope 2"u8;

    public static KeyWrap? For(Recipient recipient, byte[]? agreed) =>
        agreed is null ? null
        : recipient.IsShared ? new Padded(IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, agreed))
        : new Encrypted(Cipher.For(agreed));

    /// <param name="key">The content's key.</param>
    /// <param name="nonce">Random bytes that no other key is wrapped with.</param>
    /// <param name="head">The content's nonce and tag.</param>
    public abstract byte[] Wrap(ReadOnlySpan<byte> key, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> head);

    /// <summary>Null when the bytes are known to be no key of that content.</summary>
    public abstract byte[]? Unwrap(ReadOnlySpan<byte> wrapped, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> head);

    // AES-256-GCM: the tag, and the cipher text.
    private sealed class Encrypted(AesGcm cipher) : KeyWrap
    {
        public override byte[] Wrap(ReadOnlySpan<byte> key, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> head)
        {
            var wrapped = new byte[TagSize + key.Length];
            lock (cipher) cipher.Encrypt(nonce, key, wrapped.AsSpan(TagSize), wrapped.AsSpan(0, TagSize), head);
            return wrapped;
        }

        public override byte[]? Unwrap(ReadOnlySpan<byte> wrapped, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> head)
        {
            lock (cipher) return Cipher.Open(cipher, [.. nonce, .. wrapped], head);
        }
    }

    // Of earlier releases: the key plus a pad, which is the HMAC-SHA256 of the head.
    private sealed class Padded(IncrementalHash secret) : KeyWrap
    {
        public override byte[] Wrap(ReadOnlySpan<byte> key, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> head)
        {
            byte[] padded;
            lock (secret)
            {
                secret.AppendData(head);
                padded = secret.GetHashAndReset();
            }

            for (var at = 0; at < padded.Length; at++) padded[at] ^= key[at];
            return padded;
        }

        public override byte[] Unwrap(ReadOnlySpan<byte> wrapped, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> head) =>
            Wrap(wrapped, nonce, head);
    }
}

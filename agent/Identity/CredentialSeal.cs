using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Identity;

/// <summary>
/// This site's keys, through their renewals. It seals credentials for sites, so that an operation's record never holds one in clear: an
/// ephemeral P-256 key agreement with the site's key (NIST SP 800-56A), HKDF-SHA256 (RFC 5869), AES-256-GCM. Only the site can open it, and
/// only as that of the operation that it came with: nobody acts with it who puts it into another record. Safe from any thread.
/// </summary>
/// <remarks>A sealed credential is the ephemeral public key (65 bytes), the tag (16 bytes) and the cipher text.</remarks>
/// <param name="keys">The keys at the start.</param>
/// <param name="store">Stores changed keys durably; throws <see cref="IOException"/> when it cannot. Null stores nothing.</param>
public sealed class CredentialSeal(KeyHistory keys, Action<KeyHistory>? store = null) : IDisposable
{
    private const int TagSize = 16, HeadSize = Curve.PointSize + TagSize;

    // Each key encrypts one message, so that a constant nonce is never used twice with it.
    private static readonly byte[] Nonce = new byte[12];

    private readonly Lock _changing = new();
    private volatile KeyHistory _keys = keys;
    private volatile string _publicKey = keys.ToPublic().ToString();

    /// <summary>The keys now.</summary>
    public KeyHistory Keys => _keys;

    /// <summary>This site's <see cref="PublicKeys"/>, as it announces them.</summary>
    public string PublicKey => _publicKey;

    /// <summary>Told when the keys have changed, and are stored.</summary>
    public Action? Changed { get; set; }

    private static ReadOnlySpan<byte> Info => "cheops credential 1"u8;

    /// <summary>Keys from a file of their own, which is made when there is none. Their renewals are not stored.</summary>
    /// <inheritdoc cref="ReadOrCreate"/>
    public static CredentialSeal Open(string path) => new(KeyHistory.Of(ReadOrCreate(path)));

    /// <summary>Keys that no disk gets.</summary>
    public static CredentialSeal CreateEphemeral() => new(KeyHistory.Of(KeySet.Create()));

    /// <summary>Seals for a site.</summary>
    /// <param name="credential">The credential's field lines.</param>
    /// <param name="publicKey">The site's <see cref="PublicKeys"/>.</param>
    /// <param name="operation">The operation for which it is.</param>
    /// <returns>What only the site can open; null when the key is none.</returns>
    public static byte[]? Seal(ReadOnlySpan<byte> credential, string publicKey, OperationId operation)
    {
        using var ephemeral = Curve.NewKey();
        var point = Curve.PointOf(ephemeral);
        if (Curve.Agree(ephemeral, Recipient.Of(publicKey).Point, point, Info) is not { } key) return null;

        var bytes = new byte[HeadSize + credential.Length];
        point.CopyTo(bytes, 0);
        using var cipher = new AesGcm(key, TagSize);
        cipher.Encrypt(Nonce, credential, bytes.AsSpan(HeadSize), bytes.AsSpan(Curve.PointSize, TagSize), ContextOf(operation));
        return bytes;
    }

    /// <summary>Whether a signature is that of one of a site's <see cref="PublicKeys"/>. Its key for agreements signs nothing.</summary>
    public static bool IsSigned(ReadOnlySpan<byte> content, string signature, string publicKey)
    {
        if (!Base64Url.IsValid(signature)) return false;
        var (shared, separate) = PublicKeys.Parse(publicKey);
        var signers = separate.Split(',').Skip(1).Select(static text => new Recipient(text, IsShared: false));
        foreach (var signer in signers.Append(new(shared, IsShared: true)))
        {
            if (Verifies(signer.Point, content, Base64Url.DecodeFromChars(signature))) return true;
        }

        return false;
    }

    /// <summary>Opens what was sealed for this site and an operation; empty when it cannot be opened, as after the key was lost.</summary>
    public ReadOnlyMemory<byte> Open(ReadOnlyMemory<byte> sealedCredential, OperationId operation)
    {
        if (sealedCredential.Length < HeadSize) return default;
        foreach (var one in _keys.All)
        {
            if ((Open(one, withShared: false, sealedCredential.Span, operation)
                ?? Open(one, withShared: true, sealedCredential.Span, operation)) is { } opened)
            {
                return opened;
            }
        }

        return default;
    }

    /// <summary>Signs with this site's key.</summary>
    /// <param name="content">What is signed.</param>
    /// <param name="forEarlierReleases">Whether an agent may have to check it that knows only the shared key.</param>
    /// <returns>The signature in Base64url.</returns>
    public string Sign(ReadOnlySpan<byte> content, bool forEarlierReleases) =>
        Base64Url.EncodeToString(_keys.Current.Sign(forEarlierReleases, content));

    /// <summary>A key of 256 bits for keyed digests. A renewal keeps it, since nobody has the values to make those anew.</summary>
    /// <remarks>So it must encrypt nothing: <see cref="KeySet.DeriveKey"/> is for that.</remarks>
    public byte[] DeriveKey(string purpose) =>
        HKDF.Expand(HashAlgorithmName.SHA256, _keys.Lasting.ToArray(), Cipher.KeySize, Encoding.UTF8.GetBytes(purpose));

    /// <summary>Encrypts and signs with other keys from now on. The former ones still open what they have encrypted.</summary>
    /// <exception cref="IOException">The keys cannot be stored, and stay as they were.</exception>
    public void Renew(KeySet next) => Change(now => now.With(next));

    /// <summary>Changes the keys, one change at a time.</summary>
    /// <inheritdoc cref="Renew"/>
    public void Change(Func<KeyHistory, KeyHistory> change)
    {
        lock (_changing)
        {
            var next = change(_keys);
            if (ReferenceEquals(next, _keys)) return;
            store?.Invoke(next);
            (_keys, _publicKey) = (next, next.ToPublic().ToString());
            Changed?.Invoke();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var one in _keys.All) one.Dispose();
    }

    /// <exception cref="IOException">The file cannot be read or written, or holds no key.</exception>
    internal static KeySet ReadOrCreate(string path)
    {
        try
        {
            if (File.Exists(path)) return KeySet.Read(File.ReadAllBytes(path));

            // A key that is lost costs the credentials of the operations under way, which are then asked for anew.
            var made = KeySet.Create();
            LinuxFile.Replace(path, made.Export());
            return made;
        }
        catch (Exception e) when (e is CryptographicException or UnauthorizedAccessException)
        {
            throw new IOException($"{path} holds no usable key ({e.Message}). Remove the file, and the agent creates a new key", e);
        }
    }

    private static byte[]? Open(KeySet own, bool withShared, ReadOnlySpan<byte> bytes, OperationId operation)
    {
        if (own.Agree(withShared, bytes[..Curve.PointSize], Info) is not { } key) return null;
        try
        {
            using var cipher = new AesGcm(key, TagSize);
            var opened = new byte[bytes.Length - HeadSize];
            cipher.Decrypt(Nonce, bytes[HeadSize..], bytes.Slice(Curve.PointSize, TagSize), opened, ContextOf(operation));
            return opened;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }

    private static bool Verifies(byte[] point, ReadOnlySpan<byte> content, byte[] signature)
    {
        try
        {
            using var key = ECDsa.Create(Curve.ParametersOf(point));
            return key.VerifyData(content, signature, HashAlgorithmName.SHA256);
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    private static byte[] ContextOf(OperationId operation)
    {
        var context = new byte[OperationId.Size];
        operation.Write(context);
        return context;
    }
}

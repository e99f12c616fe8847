using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Identity;

/// <summary>Encrypts a request or a response once, with a key of its own, and wraps that key for each site that may read it.</summary>
/// <remarks>
/// The wrapped keys are a point of P-256 (65 bytes), and for each site 4 bytes of the SHA-256 of its public key and the key (32), to which
/// a pad is added. The pad is the HMAC-SHA256 of the content's nonce and tag, under the secret that the site agrees on with the point. A
/// run of the agent uses one point, whose private key is in memory alone, so only its first use for a site costs a key agreement.
/// </remarks>
public sealed class Envelopes(CredentialSeal seal) : IDisposable
{
    private const int MarkSize = 4, WrapSize = MarkSize + Cipher.KeySize;

    /// <summary>Most secrets that are remembered, in each direction.</summary>
    private const int SecretsMax = 4_096;

    private static readonly byte[] Info = "cheops envelope 1"u8.ToArray();

    private readonly ConcurrentDictionary<string, (byte[] Mark, IncrementalHash Secret)?> _toSites = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, IncrementalHash?> _fromPoints = new(StringComparer.Ordinal);
    private readonly byte[] _mark = MarkOf(seal.PublicKey);
    private readonly Lazy<(CredentialSeal Key, byte[] Point)> _sender = new(static () =>
    {
        var key = CredentialSeal.CreateEphemeral();
        return (key, Convert.FromBase64String(key.PublicKey));
    });

    /// <summary>This site's public key.</summary>
    public string PublicKey => seal.PublicKey;

    /// <summary>Seals for the sites with some public keys. What is no key is left out.</summary>
    public SealedPart Seal(OperationId id, bool isResponse, ReadOnlySpan<byte> clear, IEnumerable<string> publicKeys)
    {
        var key = RandomNumberGenerator.GetBytes(Cipher.KeySize);
        var content = Cipher.Seal(key, clear, ContextOf(id, isResponse));
        return new(id, isResponse, Wrap(key, content, publicKeys), content);
    }

    /// <summary>The clear text; null when the part has no key for this site, or belongs to another operation.</summary>
    public byte[]? Open(SealedPart part) =>
        Unwrap(part) is { } key ? Cipher.Open(key, part.Content.Span, ContextOf(part.Id, part.IsResponse)) : null;

    /// <summary>The part's key, wrapped for one other public key; null when this site does not have it.</summary>
    public byte[]? WrapFor(SealedPart part, string publicKey) =>
        Unwrap(part) is { } key ? Wrap(key, part.Content.Span, [publicKey]).ToArray() : null;

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_sender.IsValueCreated) _sender.Value.Key.Dispose();
    }

    private ReadOnlyMemory<byte> Wrap(byte[] key, ReadOnlySpan<byte> content, IEnumerable<string> publicKeys)
    {
        var writer = new EntryWriter(CredentialSeal.PointSize + (3 * WrapSize)).Append(_sender.Value.Point);
        if (_toSites.Count > SecretsMax) _toSites.Clear();
        foreach (var publicKey in publicKeys)
        {
            if (_toSites.GetOrAdd(publicKey, AgreeWithSite) is var (mark, secret)) writer.Append(mark).Append(Pad(key, secret, content));
        }

        return writer.Written;
    }

    private byte[]? Unwrap(SealedPart part)
    {
        var keys = part.Keys.Span;
        for (var at = CredentialSeal.PointSize; at + WrapSize <= keys.Length && part.Content.Length >= Cipher.HeadSize; at += WrapSize)
        {
            if (!keys[at..].StartsWith(_mark)) continue;
            if (_fromPoints.Count > SecretsMax) _fromPoints.Clear();
            return _fromPoints.GetOrAdd(Convert.ToBase64String(keys[..CredentialSeal.PointSize]), AgreeWithPoint) is { } secret
                ? Pad(keys.Slice(at + MarkSize, Cipher.KeySize), secret, part.Content.Span)
                : null;
        }

        return null;
    }

    private (byte[] Mark, IncrementalHash Secret)? AgreeWithSite(string publicKey) =>
        _sender.Value.Key.Agree(publicKey, _sender.Value.Point, Info) is { } secret ? (MarkOf(publicKey), Keyed(secret)) : null;

    private IncrementalHash? AgreeWithPoint(string point) =>
        seal.Agree(point, Convert.FromBase64String(point), Info) is { } secret ? Keyed(secret) : null;

    private static IncrementalHash Keyed(byte[] secret) => IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, secret);

    private static byte[] Pad(ReadOnlySpan<byte> key, IncrementalHash secret, ReadOnlySpan<byte> content)
    {
        byte[] padded;
        lock (secret)
        {
            secret.AppendData(content[..Cipher.HeadSize]);
            padded = secret.GetHashAndReset();
        }

        for (var at = 0; at < padded.Length; at++) padded[at] ^= key[at];
        return padded;
    }

    private static byte[] MarkOf(string publicKey) => SHA256.HashData(Encoding.ASCII.GetBytes(publicKey))[..MarkSize];

    private static byte[] ContextOf(OperationId id, bool isResponse)
    {
        var context = new byte[OperationId.Size + 1];
        id.Write(context);
        context[^1] = isResponse ? (byte)1 : (byte)0;
        return context;
    }
}

using System.Collections.Concurrent;
using System.Security.Cryptography;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Identity;

/// <summary>Encrypts a request or a response once, with a key of its own, and wraps that key for each site that may read it.</summary>
/// <remarks>
/// The wrapped keys are a point of P-256 (65 bytes), and for each site its <see cref="Recipient.Mark"/> and a <see cref="KeyWrap"/>. Those
/// for shared keys are shorter and come first, so that earlier releases find theirs. The nonce of the others ends all. A run of the agent
/// uses one point, whose private key is in memory alone, so only its first use for a site costs a key agreement.
/// </remarks>
public sealed class Envelopes(CredentialSeal seal) : IDisposable
{
    /// <summary>Most secrets that are remembered, in each direction.</summary>
    private const int SecretsMax = 4_096;

    private readonly ConcurrentDictionary<string, (Recipient Site, KeyWrap? Wrap)> _toSites = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<(string Own, string Point), KeyWrap?> _fromPoints = new();
    private readonly Lazy<(ECDiffieHellman Key, byte[] Point)> _sender = new(static () =>
    {
        var key = Curve.NewKey();
        return (key, Curve.PointOf(key));
    });

    /// <inheritdoc cref="CredentialSeal.PublicKey"/>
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
        var writer = new EntryWriter(256).Append(_sender.Value.Point);
        if (_toSites.Count > SecretsMax) _toSites.Clear();
        var sites = publicKeys.Select(one => _toSites.GetOrAdd(one, static (text, self) => self.AgreeWith(text), this)).ToList();
        var nonce = Cipher.NextNonce();
        foreach (var isShared in (ReadOnlySpan<bool>)[true, false])
        {
            foreach (var (site, wrap) in sites)
            {
                if (wrap is not null && site.IsShared == isShared)
                    writer.Append(site.Mark).Append(wrap.Wrap(key, nonce, content[..Cipher.HeadSize]));
            }
        }

        return (sites.Exists(static one => !one.Site.IsShared) ? writer.Append(nonce) : writer).Written;
    }

    private byte[]? Unwrap(SealedPart part)
    {
        if (part.Content.Length < Cipher.HeadSize) return null;
        foreach (var keys in seal.Keys.All)
        {
            if ((Unwrap(part, keys, keys.Agreement) ?? Unwrap(part, keys, keys.Shared)) is { } key) return key;
        }

        return null;
    }

    // The two kinds differ in size, so one is looked for from the start, and the other from the end.
    private byte[]? Unwrap(SealedPart part, KeySet keys, Recipient own)
    {
        var (size, length) = (Recipient.MarkSize + KeyWrap.SizeFor(own), part.Keys.Length - (own.IsShared ? 0 : KeyWrap.NonceSize));
        for (var passed = 0; Curve.PointSize + passed + size <= length; passed += size)
        {
            var row = part.Keys.Span.Slice(own.IsShared ? Curve.PointSize + passed : length - passed - size, size);
            if (!row.StartsWith(own.Mark)) continue;
            if (_fromPoints.Count > SecretsMax) _fromPoints.Clear();

            var name = (own.Text, Convert.ToBase64String(part.Keys.Span[..Curve.PointSize]));
            if (!_fromPoints.TryGetValue(name, out var wrap))
            {
                var agreed = keys.Agree(own.IsShared, part.Keys.Span[..Curve.PointSize], KeyWrap.PurposeFor(own));
                _fromPoints[name] = wrap = KeyWrap.For(own, agreed);
            }

            return wrap?.Unwrap(row[Recipient.MarkSize..], part.Keys.Span[length..], part.Content.Span[..Cipher.HeadSize]);
        }

        return null;
    }

    private (Recipient Site, KeyWrap? Wrap) AgreeWith(string publicKey)
    {
        var site = Recipient.Of(publicKey);
        return (site, KeyWrap.For(site, Curve.Agree(_sender.Value.Key, site.Point, _sender.Value.Point, KeyWrap.PurposeFor(site))));
    }

    private static byte[] ContextOf(OperationId id, bool isResponse)
    {
        var context = new byte[OperationId.Size + 1];
        id.Write(context);
        context[^1] = isResponse ? (byte)1 : (byte)0;
        return context;
    }
}

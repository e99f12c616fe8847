using System.Buffers.Text;
using System.Collections.Immutable;
using Cheops.Proto.Links;

namespace Cheops.Agent.Identity;

/// <summary>A site's keys, with what is left of those that they have replaced.</summary>
/// <param name="Current">The keys that encrypt and sign.</param>
/// <param name="Former">The keys that still open, the newest first.</param>
/// <param name="Signers">How many of those still count for what they have signed.</param>
/// <param name="Lasting">The secret of <see cref="CredentialSeal.DeriveKey"/>, which is of the site's first key.</param>
public sealed record KeyHistory(KeySet Current, ImmutableArray<KeySet> Former, int Signers, ReadOnlyMemory<byte> Lasting)
{
    /// <summary>Most former signers that fit into <see cref="PublicKeys.SeparateLengthMax"/>.</summary>
    private const int SignersMax = 4;

    /// <summary>All keys, the newest first.</summary>
    public IEnumerable<KeySet> All => Former.Prepend(Current);

    /// <summary>That of a key which has replaced none.</summary>
    public static KeyHistory Of(KeySet first) => new(first, [], 0, first.Extracted);

    /// <summary>The history after a renewal.</summary>
    public KeyHistory With(KeySet next) => new(next, Former.Insert(0, Current), Math.Min(Signers + 1, SignersMax), Lasting);

    /// <summary>Decrypts what <see cref="Cipher"/> has encrypted with any of the keys for a purpose; null when none opens it.</summary>
    public byte[]? Open(string purpose, ReadOnlySpan<byte> bytes)
    {
        foreach (var keys in All)
        {
            if (Cipher.Open(keys.DeriveKey(purpose), bytes) is { } clear) return clear;
        }

        return null;
    }

    /// <summary>What the site announces.</summary>
    public PublicKeys ToPublic() => new(Current.SharedKey, string.Join(',', [
        Current.Agreement.Text,
        Current.SigningKey,
        .. Former.Take(Signers).SelectMany(static keys => (string[])[keys.SigningKey, Base64Url.EncodeToString(keys.Shared.Point)]),
    ]));
}

using System.Security.Cryptography;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Membership.State;

/// <summary>A site's former key says which authority takes its place. Any site can check that, whoever tells it.</summary>
internal static class Succession
{
    /// <summary>Makes <see cref="SiteFacts.Succession"/>.</summary>
    /// <param name="facts">What the site tells with its new keys.</param>
    /// <param name="formerKey">The public key of its former authority, in DER.</param>
    /// <param name="sign">Signs with that key.</param>
    public static ReadOnlyMemory<byte> Make(SiteFacts facts, ReadOnlySpan<byte> formerKey, Func<byte[], byte[]> sign) =>
        new EntryWriter().Bytes(formerKey).Bytes(sign(Content(facts))).Written;

    /// <summary>The key (<see cref="SiteEntry.Key"/>) that has signed for a site's present ones; null for none.</summary>
    public static string? FormerKeyOf(SiteFacts facts)
    {
        var reader = new EntryReader(facts.Succession);
        var (former, signature) = (reader.Bytes(Bounds.SiteEntrySizeMax), reader.Bytes(Bounds.SiteEntrySizeMax));
        if (!reader.IsWhole) return null;
        try
        {
            using var key = ECDsa.Create();
            key.ImportSubjectPublicKeyInfo(former.Span, out _);
            return key.VerifyData(Content(facts), signature.Span, HashAlgorithmName.SHA256)
                ? Convert.ToHexStringLower(SHA256.HashData(former.Span))
                : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    // Neither an entry nor a certificate begins with 0, and an authority signs nothing else.
    private static byte[] Content(SiteFacts facts) =>
        new EntryWriter().Byte(0).Text(facts.Site).Bytes(facts.Authority.Span).Bytes(facts.LinkKey.Span).Written.ToArray();
}

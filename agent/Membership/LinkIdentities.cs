using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Membership;

/// <summary>
/// What invited sites prove to each other who they are with where their link goes through another site: as on a direct one, the one that
/// calls has a certificate from the other one's authority. It is asked for when it is needed, through the sites that are linked with both.
/// </summary>
/// <param name="parts">What membership is made from.</param>
/// <param name="kept">The membership.</param>
/// <param name="links">Shows this site's own certificate.</param>
/// <param name="talk">Asks other members.</param>
internal sealed class LinkIdentities(MembersParts parts, KeptMembership kept, MemberLinks links, MemberTalk talk)
{
    /// <summary>Most certificates that are remembered for sites that are linked only when needed.</summary>
    private const int OccasionalCertificatesMax = 1024;

    private readonly ConcurrentDictionary<string, GivenCertificates> _given = new();

    /// <summary>What a link is secured with.</summary>
    /// <param name="site">The site at its other end.</param>
    /// <param name="calls">Whether this site makes it.</param>
    /// <exception cref="IOException">It may not be linked, or did not issue a certificate.</exception>
    public async ValueTask<LinkIdentity> OfAsync(string site, bool calls)
    {
        if (kept.State is not { } state || state.Other(site) is not { } other || !kept.MayLink(state, other))
            throw new IOException($"{site} may not be linked");
        try
        {
            var own = SiteAuthority.Pair(calls ? await GivenByAsync(state, other) : links.Shown, state.LinkKey);
            return new LinkIdentity(
                SslStreamCertificateContext.Create(own, null, offline: true),
                [X509CertificateLoader.LoadCertificate((calls ? other : state.Own).Facts.Authority.Span)],
                MemberLink.NameOf(other.Key, bulk: false));
        }
        catch (CryptographicException e)
        {
            // It may be for the keys that this site had before: it is asked for anew.
            _given.TryRemove(other.Key, out _);
            throw new IOException($"the certificate for {site} cannot be used: {e.Message}", e);
        }
    }

    /// <summary>What a member is dialed with; without a certificate where it has given none.</summary>
    /// <exception cref="CryptographicException">The certificate cannot be used.</exception>
    public static SslClientAuthenticationOptions ForDialing(MemberState state, SiteEntry other) => TlsOptions.ForClient(
        MemberLink.NameOf(other.Key, bulk: false),
        [X509CertificateLoader.LoadCertificate(other.Facts.Authority.Span)],
        state.Certificates.TryGetValue(other.Key, out var given)
            ? SslStreamCertificateContext.Create(SiteAuthority.Pair(given.Control, state.LinkKey), null, offline: true)
            : null);

    private async Task<ReadOnlyMemory<byte>> GivenByAsync(MemberState state, SiteEntry other)
    {
        if ((state.Certificates.TryGetValue(other.Key, out var given) || _given.TryGetValue(other.Key, out given)) && IsGood(given))
            return given.Control;
        var between = RelayChoice.Next(other.Site, parts.Mesh.Sites, 0).ToArray();
        foreach (var asked in state.Others.Where(one => between.Contains(one.Site)))
        {
            if (await talk.CertificatesAsync(asked, state.Own, other.Key) is not { } answer) continue;
            if (kept.IsLinked(state, other))
            {
                // With it goes the lasting link, too, which may be the only way soon.
                talk.Keep(answer);
                return answer.Control;
            }

            if (_given.Count >= OccasionalCertificatesMax) _given.Clear();
            _given[other.Key] = answer;
            return answer.Control;
        }

        throw new IOException($"{other.Site} did not issue a certificate");
    }

    private bool IsGood(GivenCertificates given)
    {
        using var certificate = X509CertificateLoader.LoadCertificate(given.Control.Span);
        return certificate.NotAfter.ToUniversalTime() - parts.Time.GetUtcNow().UtcDateTime > TimeSpan.FromDays(1);
    }
}

using System.Security.Cryptography.X509Certificates;

namespace Cheops.Agent.Transport;

/// <summary>
/// Verifies a certificate as Go does: a chain ends at the first certificate that stands in the file of authorities, whoever has signed
/// that one. <see cref="X509Chain"/> alone trusts only chains that end at a self-signed certificate.
/// </summary>
internal static class TrustAnchors
{
    private const X509ChainStatusFlags Unanchored = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    /// <summary>The policy for some authorities; for the system's when <paramref name="anchors"/> is null.</summary>
    public static X509ChainPolicy PolicyOf(X509Certificate2Collection? anchors)
    {
        // Nothing that a certificate names is downloaded: the published executable cannot (Substitutions.xml).
        var policy = new X509ChainPolicy
        {
            TrustMode = anchors is null ? X509ChainTrustMode.System : X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        if (anchors is not null) policy.CustomTrustStore.AddRange(anchors);
        return policy;
    }

    /// <summary>Builds a certificate's chain, and returns what is wrong with it up to the anchor.</summary>
    /// <param name="chain">Has a policy of <see cref="PolicyOf"/>.</param>
    /// <param name="certificate">The certificate.</param>
    /// <param name="sent">What came with it, which may lead to an anchor.</param>
    /// <param name="length">How many of the chain's elements count, the anchor included.</param>
    public static X509ChainStatusFlags Verify(
        X509Chain chain, X509Certificate2 certificate, X509Certificate2Collection? sent, out int length)
    {
        var anchors = chain.ChainPolicy.CustomTrustStore;
        foreach (var one in sent ?? [])
        {
            // Another edition of an anchor, such as a renewed one, would take its place in the chain.
            if (!anchors.Any(anchor => IsEditionOf(one, anchor))) chain.ChainPolicy.ExtraStore.Add(one);
        }

        var isTrusted = chain.Build(certificate);
        var found = X509ChainStatusFlags.NoError;
        for (length = 1; length <= chain.ChainElements.Count; length++)
        {
            var element = chain.ChainElements[length - 1];
            foreach (var status in element.ChainElementStatus) found |= status.Status;
            var link = element.Certificate;
            if (!anchors.Any(anchor => anchor.RawDataMemory.Span.SequenceEqual(link.RawDataMemory.Span))) continue;

            // OpenSSL does not look at the times of the last certificate of a partial chain.
            var now = chain.ChainPolicy.VerificationTime.ToUniversalTime();
            if (now < link.NotBefore.ToUniversalTime() || now > link.NotAfter.ToUniversalTime()) found |= X509ChainStatusFlags.NotTimeValid;
            return found & ~Unanchored;
        }

        length--;
        return isTrusted ? X509ChainStatusFlags.NoError : found | X509ChainStatusFlags.PartialChain;
    }

    private static bool IsEditionOf(X509Certificate2 one, X509Certificate2 anchor) =>
        one.SubjectName.RawData.AsSpan().SequenceEqual(anchor.SubjectName.RawData)
        && one.GetPublicKey().AsSpan().SequenceEqual(anchor.GetPublicKey());
}

using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Settings;

/// <summary>Looks at a site's mesh certificate as the other sites do, so that one that they will refuse is told here.</summary>
internal static class MeshCertificateCheck
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1";
    private const string ForClients = "1.3.6.1.5.5.7.3.2";

    // What nats-server takes for too weak: SHA-1 with RSA and with ECDSA.
    private static readonly string[] WeakSignatures = ["1.2.840.113549.1.1.5", "1.2.840.10045.4.1"];

    /// <summary>Why other sites will refuse the certificate. That it is past its end is told elsewhere.</summary>
    /// <param name="file">Where it is, with those between it and the authority.</param>
    /// <param name="pem">What stands there.</param>
    /// <param name="authoritiesFile">Where the authorities are.</param>
    /// <param name="authoritiesPem">What stands there; other sites are taken to have the same.</param>
    /// <param name="isDialed">Whether other sites dial this one.</param>
    /// <param name="dials">Whether this site dials others.</param>
    /// <param name="now">Now.</param>
    public static IEnumerable<string> MistakesOf(
        string file, string pem, string authoritiesFile, string authoritiesPem, bool isDialed, bool dials, DateTimeOffset now)
    {
        var own = new X509Certificate2Collection();
        var authorities = new X509Certificate2Collection();
        own.ImportFromPem(pem);
        authorities.ImportFromPem(authoritiesPem);
        if (own.Count == 0 || authorities.Count == 0) yield break;
        var certificate = own[0];
        var begins = certificate.NotBefore.ToUniversalTime();
        if (now < begins)
            yield return $"the certificate in {file} is not valid before {begins:u}, so other sites refuse it; check the clocks";

        // By its own time, so that what follows is about all others in the chain. In the second of its end it is past that already.
        var ends = certificate.NotAfter.ToUniversalTime().AddSeconds(-1);
        var at = now.UtcDateTime < begins ? begins : now.UtcDateTime > ends ? ends : now.UtcDateTime;
        using var chain = new X509Chain { ChainPolicy = TrustAnchors.PolicyOf(authorities) };
        chain.ChainPolicy.VerificationTime = at;
        var found = TrustAnchors.Verify(chain, certificate, own, out var length);
        var links = chain.ChainElements.Take(length).Select(element => element.Certificate).ToArray();
        if ((found & (X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.NotSignatureValid))
            != 0)
            yield return $"other sites refuse the certificate in {file}: no CA in {authoritiesFile} has issued it. "
                + "Use a certificate from a trusted CA, and append any intermediate certificates to the file";
        else if ((found & X509ChainStatusFlags.NotTimeValid) != 0)
            yield return $"other sites refuse the certificate in {file}: its CA's certificate has expired, or is not valid yet";
        else if (found != X509ChainStatusFlags.NoError)
            yield return $"other sites refuse the certificate in {file}: "
                + string.Join("; ", chain.ChainStatus.Select(status => status.StatusInformation.Trim()).Distinct());

        if (links.SkipLast(1).Any(link => WeakSignatures.Contains(link.SignatureAlgorithm.Value)))
            yield return $"other sites refuse the certificate in {file}: it is signed with SHA-1; issue one with SHA-256";
        if (dials && !MayBeUsed(certificate, ForClients))
            yield return $"sites that this one dials refuse the certificate in {file}: its extended key usage has no clientAuth; "
                + $"issue one with serverAuth and clientAuth";
        if (isDialed && !MayBeUsed(certificate, ForServers))
            yield return $"sites that dial this one refuse the certificate in {file}: its extended key usage has no serverAuth; "
                + $"issue one with serverAuth and clientAuth";
    }

    // Without the extension it may be used for everything.
    private static bool MayBeUsed(X509Certificate2 certificate, string purpose)
    {
        const string Any = "2.5.29.37.0";
        var usages = certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>()
            .SelectMany(extension => extension.EnhancedKeyUsages.Cast<Oid>()).ToArray();
        return usages.Length == 0 || usages.Any(usage => usage.Value == purpose || usage.Value == Any);
    }
}

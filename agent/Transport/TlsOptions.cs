using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Cheops.Agent.Transport;

/// <summary>TLS options from certificates, for both sides.</summary>
internal static class TlsOptions
{
    // id-kp-serverAuth and id-kp-clientAuth (RFC 5280 section 4.2.1.12).
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";
    private const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    /// <summary>For a listener: <paramref name="certificate"/>, and clients believed if <paramref name="clientCa"/> signed them.</summary>
    public static SslServerAuthenticationOptions ForServer(
        SslStreamCertificateContext certificate, X509Certificate2Collection? clientCa) => new()
        {
            ServerCertificateContext = certificate,
            ApplicationProtocols = [SslApplicationProtocol.Http11],
            ClientCertificateRequired = clientCa is not null,

            // A client may come without a certificate, with a token perhaps; with one that is not believed, it may not come.
            RemoteCertificateValidationCallback = (_, presented, sent, _) =>
                presented is null
                || (clientCa is not null && presented is X509Certificate2 its && Verify(its, sent, clientCa, ClientUsage) == 0),
            AllowRenegotiation = false,
        };

    /// <summary>For a connection to a service instance at <paramref name="host"/>.</summary>
    /// <param name="host">The host that the instance's certificate must name.</param>
    /// <param name="ca">Who must have signed it; null for the system's authorities.</param>
    /// <param name="own">What the agent shows of itself; null for nothing.</param>
    public static SslClientAuthenticationOptions ForClient(
        string host, X509Certificate2Collection? ca, SslStreamCertificateContext? own) => new()
        {
            TargetHost = host,
            ClientCertificateContext = own,
            ApplicationProtocols = [SslApplicationProtocol.Http11],
            AllowRenegotiation = false,
            CertificateChainPolicy = Policy(ca, ServerUsage),
            RemoteCertificateValidationCallback =
                ca is null ? null : (_, presented, sent, errors) => IsServerOf(presented, sent, errors, ca),
        };

    /// <summary>Whether a handshake has failed because this side has refused the peer's certificate.</summary>
    /// <remarks>SslStream wraps what a callback throws. The errors of the peer and the connection have causes of other types.</remarks>
    public static bool IsOwnRefusal(Exception failure) => failure.GetBaseException() is AuthenticationException;

    // It throws, since SslStream would say of a refusal only that a callback has made it.
    private static bool IsServerOf(X509Certificate? presented, X509Chain? sent, SslPolicyErrors errors, X509Certificate2Collection ca)
    {
        if (errors == SslPolicyErrors.None) return true;
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) || presented is not X509Certificate2 its)
            throw new AuthenticationException("The remote certificate is invalid: RemoteCertificateNameMismatch");
        return Verify(its, sent, ca, ServerUsage) is not X509ChainStatusFlags.NoError and var found
            ? throw new AuthenticationException($"The remote certificate is invalid because of errors in the certificate chain: {found}")
            : true;
    }

    // The authorities between the peer and ours are what the peer sent along.
    private static X509ChainStatusFlags Verify(X509Certificate2 certificate, X509Chain? sent, X509Certificate2Collection ca, string usage)
    {
        using var chain = new X509Chain { ChainPolicy = Policy(ca, usage) };
        return TrustAnchors.Verify(chain, certificate, sent?.ChainPolicy.ExtraStore, out _);
    }

    private static X509ChainPolicy Policy(X509Certificate2Collection? ca, string usage)
    {
        var policy = TrustAnchors.PolicyOf(ca);
        policy.ApplicationPolicy.Add(new System.Security.Cryptography.Oid(usage));
        return policy;
    }
}

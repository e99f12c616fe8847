using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Hosting;

/// <summary>Secures links that go through other sites from end to end: with mutual TLS, by the certificates of the direct links.</summary>
internal static class LinkTls
{
    /// <summary>Loads the identity for a link to a site that the settings name.</summary>
    /// <exception cref="IOException">No certificate is configured, or its files cannot be used.</exception>
    public static LinkIdentity IdentityOf(MeshTls? tls, string name) => tls is null
        ? throw new IOException("this site has no certificate for the link")
        : new(Certificates.Identity(tls.Certificate, tls.Key), Certificates.Authorities(tls.Ca)!, name);

    /// <summary>Shakes hands.</summary>
    /// <param name="bytes">What carries the session; released when that fails.</param>
    /// <param name="identify">Tells what this site shows, and whom it believes.</param>
    /// <param name="calls">Whether this site made the link.</param>
    /// <param name="cancellation">Ends the handshake.</param>
    /// <exception cref="IOException">The other end did not prove who it is, or this site cannot.</exception>
    public static async ValueTask<ByteTransport> SecureAsync(
        ByteTransport bytes, Func<ValueTask<LinkIdentity>> identify, bool calls, CancellationToken cancellation)
    {
        try
        {
            // Not on the socket thread: this reads files, and the machine's trust store at its first call.
            await Scheduling.Yield();
            var (own, authorities, name) = await identify();
            if (calls) return await TlsTransport.DialAsync(bytes, TlsOptions.ForClient(name, authorities, own), cancellation);

            var options = TlsOptions.ForServer(own, authorities);
            var isBelieved = options.RemoteCertificateValidationCallback!;
            options.RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
                certificate is X509Certificate2 its && its.MatchesHostname(name, allowWildcards: false, allowCommonName: false)
                && isBelieved(sender, its, chain, errors);
            return await TlsTransport.ServeAsync(bytes, options, cancellation);
        }
        catch (IOException)
        {
            bytes.Dispose();
            throw;
        }
    }
}

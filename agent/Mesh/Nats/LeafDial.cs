using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>How the agent dials another site's leaf port.</summary>
/// <param name="Options">This site's mesh.</param>
/// <param name="Peer">The other site.</param>
internal sealed record LeafDial(MeshOptions Options, MeshPeer Peer)
{
    /// <summary>Where it is dialed, each <c>host:port</c>, the best first.</summary>
    public ImmutableArray<string> Addresses => Peer.Member is { } member
        ? [.. member.Addresses.Split(',', StringSplitOptions.RemoveEmptyEntries)]
        : [HostPort.Print(Peer.Host!, Peer.Port)];

    /// <summary>The certificates; null in a laboratory.</summary>
    public MeshTls? Tls => Peer.Member?.Tls ?? Options.Tls;

    /// <summary>Reads the files anew, since certificates are renewed in place.</summary>
    /// <exception cref="IOException">They cannot be used.</exception>
    public SslClientAuthenticationOptions TlsOf(bool bulk)
    {
        var tls = Tls!;
        var file = bulk ? MeshTls.BulkPath(tls.Certificate) : tls.Certificate;
        var key = bulk && Peer.Member is null ? MeshTls.BulkPath(tls.Key) : tls.Key;
        var name = Peer.Member is { } member ? MemberLink.NameOf(member.Key, bulk: false) : MeshTls.NameOf(Peer.Site, bulk: false);
        try
        {
            X509Certificate2Collection chain = [], authorities = [];
            chain.ImportFromPemFile(file);
            authorities.ImportFromPemFile(tls.Ca);
            var own = SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(file, key), chain, offline: true);
            return TlsOptions.ForClient(name, authorities, own);
        }
        catch (Exception e) when (e is CryptographicException or UnauthorizedAccessException or ArgumentException)
        {
            throw new IOException($"the certificate {file} with the key {key} cannot be used: {e.Message}", e);
        }
    }

    /// <summary>The first line that a lane sends.</summary>
    /// <param name="serverName">The other server replaces a connection of this name, so none stays behind after a cut.</param>
    /// <param name="bulk">Whether it is the bulk lane.</param>
    public string Greeting(string serverName, bool bulk) => $"CONNECT {{\"name\":\"{serverName}\"" + (Tls is null
        ? $",\"user\":\"{NatsAccess.User(Options.Site, bulk)}\",\"pass\":\"{NatsConfiguration.LaboratoryPassword}\"}}\r\n"
        : "}\r\n");
}

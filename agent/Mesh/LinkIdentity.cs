using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace Cheops.Agent.Mesh;

/// <summary>The certificates with which two sites authenticate each other end to end.</summary>
/// <param name="Own">This site's certificate.</param>
/// <param name="Authorities">The issuers that are accepted for the peer's certificate.</param>
/// <param name="Name">The name that the peer's certificate must have.</param>
internal sealed record LinkIdentity(SslStreamCertificateContext Own, X509Certificate2Collection Authorities, string Name);

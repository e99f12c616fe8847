using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Integration.Transport;

/// <summary>With an intermediate authority as the anchor, both ends believe what it has issued, and no more.</summary>
public sealed class TrustAnchorTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UtcNow;
    private static readonly X509Certificate2 Root = Issue("company", null);
    private static readonly X509Certificate2 Cluster = Issue("cluster", Root);

    private static X509Certificate2 Issue(
        string name, X509Certificate2? issuer, bool isAuthority = true, int days = 2, string? usage = null, ECDsa? key = null)
    {
        key ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        if (usage is not null) request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(usage)], false));
        var signer = X509SignatureGenerator.CreateForECDsa(issuer?.GetECDsaPrivateKey() ?? key);
        var serial = RandomNumberGenerator.GetBytes(8);
        return request.Create(issuer?.SubjectName ?? request.SubjectName, signer, Now.AddDays(-3), Now.AddDays(days), serial)
            .CopyWithPrivateKey(key);
    }

    private static X509Certificate2 Leaf(X509Certificate2 issuer, int days = 2, string? usage = null) =>
        Issue("localhost", issuer, isAuthority: false, days, usage);

    private static SslStreamCertificateContext Identity(params X509Certificate2[] chain) =>
        SslStreamCertificateContext.Create(chain[0], [.. chain[1..]], offline: true);

    // Null when both ends are content.
    private static async Task<string?> RefusalAsync(SslClientAuthenticationOptions client, SslServerAuthenticationOptions server)
    {
        var (left, right) = MemoryTransport.TransportPair();
        Task<TlsTransport>[] ends =
            [TlsTransport.DialAsync(left, client, default).AsTask(), TlsTransport.ServeAsync(right, server, default).AsTask()];
        var error = await Record.ExceptionAsync(() => Task.WhenAll(ends).WaitAsync(Wait.Max));
        return error is null ? null : Assert.IsType<IOException>(error).Message;
    }

    [Theory]
    [InlineData("alone", true)]
    [InlineData("with the whole chain", true)]
    [InlineData("through a further authority", true)]
    [InlineData("with another edition of the authority", true)]
    [InlineData("of a sibling", false)]
    [InlineData("of a sibling, with the authority beside it", false)]
    [InlineData("of the root", false)]
    [InlineData("of a namesake", false)]
    [InlineData("of a namesake that it sends", false)]
    [InlineData("of a user", false)]
    [InlineData("expired", false)]
    [InlineData("of an expired authority", false)]
    [InlineData("for another purpose", false)]
    public async Task A_certificate_is_believed_if_the_authority_has_issued_it(string which, bool isBelieved)
    {
        var (below, sibling, namesake) = (Issue("below", Cluster), Issue("sibling", Root), Issue("cluster", Root));
        var (user, expired) = (Issue("user", Cluster, isAuthority: false), Issue("expired", Root, days: -1));
        var identity = which switch
        {
            "alone" => Identity(Leaf(Cluster)),
            "with the whole chain" => Identity(Leaf(Cluster), Cluster, Root),
            "through a further authority" => Identity(Leaf(below), below),
            "with another edition of the authority" => Identity(Leaf(Cluster), Issue("cluster", Root, key: Cluster.GetECDsaPrivateKey())),
            "of a sibling" => Identity(Leaf(sibling), sibling, Root),
            "of a sibling, with the authority beside it" => Identity(Leaf(sibling), Cluster, sibling, Root),
            "of the root" => Identity(Leaf(Root), Root),
            "of a namesake" => Identity(Leaf(namesake)),
            "of a namesake that it sends" => Identity(Leaf(namesake), namesake, Root),
            "of a user" => Identity(Leaf(user), user),
            "expired" => Identity(Leaf(Cluster, days: -1)),
            "of an expired authority" => Identity(Leaf(expired)),
            _ => Identity(Leaf(Cluster, usage: "1.3.6.1.5.5.7.3.3")),
        };
        X509Certificate2Collection anchors = [Cluster, expired];
        var ofServer = await RefusalAsync(TlsOptions.ForClient("localhost", anchors, own: null), TlsOptions.ForServer(identity, null));
        Assert.True(ofServer is null == isBelieved, ofServer);
        var ofClient = await RefusalAsync(
            TlsOptions.ForClient("localhost", anchors, identity), TlsOptions.ForServer(Identity(Leaf(Cluster)), anchors));
        Assert.True(ofClient is null == isBelieved, ofClient);
    }

    [Fact]
    public async Task A_server_still_needs_its_name()
    {
        var server = TlsOptions.ForServer(Identity(Leaf(Cluster)), null);
        var refusal = await RefusalAsync(TlsOptions.ForClient("other.test", [Cluster], own: null), server);
        Assert.Contains("RemoteCertificateNameMismatch", refusal, StringComparison.Ordinal);
    }
}

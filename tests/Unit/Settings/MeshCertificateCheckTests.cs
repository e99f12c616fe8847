using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Settings;

public sealed class MeshCertificateCheckTests
{
    private const string ForServers = "1.3.6.1.5.5.7.3.1";
    private const string ForClients = "1.3.6.1.5.5.7.3.2";

    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static X509Certificate2 Issue(
        string name, X509Certificate2? issuer, bool isAuthority = false, int from = -5, int until = 5, params string[] purposes)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        if (purposes.Length > 0)
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([.. purposes.Select(purpose => new Oid(purpose))], false));
        if (issuer is null) return request.CreateSelfSigned(Now.AddDays(from), Now.AddDays(until));
        using var signed = request.Create(issuer, Now.AddDays(from), Now.AddDays(until), [1, 2, 3, 4]);
        return signed.CopyWithPrivateKey(key);
    }

    private static X509Certificate2 Reissued(X509Certificate2 authority)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var signer = authority.GetECDsaPrivateKey()!;
        var request = new CertificateRequest("CN=own", key, HashAlgorithmName.SHA256);
        return request.Create(authority.SubjectName, X509SignatureGenerator.CreateForECDsa(signer), Now.AddDays(-5), Now.AddDays(5), [5]);
    }

    private static string Check(string pem, X509Certificate2 authority, bool isDialed = true, bool dials = true) =>
        string.Join(
            '\n', MeshCertificateCheck.MistakesOf("own.crt", pem, "ca.crt", authority.ExportCertificatePem(), isDialed, dials, Now));

    [Fact]
    public void A_chain_is_right_when_it_leads_to_what_others_trust()
    {
        using var root = Issue("root", null, isAuthority: true, from: -9, until: 9);
        using var between = Issue("between", root, isAuthority: true, from: -8, until: 8);
        using var own = Issue("own", between);
        var pem = own.ExportCertificatePem();
        Assert.Equal("", Check(pem + "\n" + between.ExportCertificatePem(), root));
        Assert.Equal("", Check(pem, between));
        Assert.Equal("", Check($"{pem}\n{between.ExportCertificatePem()}\n{root.ExportCertificatePem()}", between));
        Assert.Contains("no CA in ca.crt has issued it", Check(pem, root), StringComparison.Ordinal);
        using var other = Issue("root", null, isAuthority: true, from: -9, until: 9);
        Assert.Contains(
            "no CA in ca.crt has issued it", Check(pem + "\n" + between.ExportCertificatePem(), other), StringComparison.Ordinal);
    }

    [Fact]
    public void It_may_be_used_for_what_the_site_does()
    {
        using var root = Issue("root", null, isAuthority: true, from: -9, until: 9);
        using var both = Issue("own", root, purposes: [ForServers, ForClients]);
        Assert.Equal("", Check(both.ExportCertificatePem(), root));
        using var server = Issue("own", root, purposes: ForServers);
        Assert.Contains("has no clientAuth", Check(server.ExportCertificatePem(), root), StringComparison.Ordinal);
        Assert.Equal("", Check(server.ExportCertificatePem(), root, dials: false));
        using var client = Issue("own", root, purposes: ForClients);
        Assert.Contains("has no serverAuth", Check(client.ExportCertificatePem(), root), StringComparison.Ordinal);
        Assert.Equal("", Check(client.ExportCertificatePem(), root, isDialed: false));
    }

    [Fact]
    public void Times_are_those_of_the_whole_chain()
    {
        using var root = Issue("root", null, isAuthority: true, from: -9, until: 9);
        using var early = Issue("own", root, from: 1);
        Assert.Contains("not valid before 2026-01-02", Check(early.ExportCertificatePem(), root), StringComparison.Ordinal);
        using var ended = Issue("own", root, until: -1);
        Assert.Equal("", Check(ended.ExportCertificatePem(), root));
        using var past = Issue("root", null, isAuthority: true, from: -9, until: -1);

        // Some authorities issue what outlives them; .NET's does so by the bare name and key only.
        using var orphan = Reissued(past);
        Assert.Contains("its CA's certificate has expired", Check(orphan.ExportCertificatePem(), past), StringComparison.Ordinal);
    }
}

using System.Security.Cryptography;
using Cheops.Agent.Hosting;
using Cheops.Agent.Membership;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Unit.Membership;

/// <summary>Who is believed at the other end of a link that goes through another site.</summary>
public sealed class LinkTlsTests : IDisposable
{
    private static readonly SiteAuthority Caller = Known.Authorities[0];
    private static readonly SiteAuthority Called = Known.Authorities[1];
    private static readonly SiteAuthority Between = Known.Authorities[2];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-test-");
    private int _files;

    public void Dispose() => _directory.Delete(recursive: true);

    private string Write(string label, ReadOnlyMemory<byte> content)
    {
        var path = Path.Combine(_directory.FullName, $"{++_files}.pem");
        File.WriteAllText(path, PemEncoding.WriteString(label, content.Span));
        return path;
    }

    // What a site shows, with a key of its own, and whose certificates it believes.
    private MeshTls Identity(Func<byte[], byte[]> issue, SiteAuthority believed)
    {
        var key = SiteAuthority.NewKey();
        return new MeshTls(Write("CERTIFICATE", issue(SiteAuthority.PublicKeyOf(key))), Write("PRIVATE KEY", key),
            Write("CERTIFICATE", believed.Certificate));
    }

    private MeshTls Calling(SiteAuthority by, SiteAuthority who) =>
        Identity(key => by.IssueForClient(key, NameOf(who), DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1)), Called);

    private MeshTls Answering(SiteAuthority who) => Identity(key => who.IssueForItself(key, [], DateTimeOffset.UtcNow), who);

    private static string NameOf(SiteAuthority site) => MemberLink.NameOf(site.Key, bulk: false);

    // In TLS 1.3 a refusal of the caller's certificate reaches it only when it reads.
    private static async Task<string> SayAsync(MeshTls calling, MeshTls answering)
    {
        var (near, far) = MemoryTransport.TransportPair();
        var answer = LinkTls.SecureAsync(far, () => new(LinkTls.IdentityOf(answering, NameOf(Caller))), calls: false, default).AsTask();
        using var caller = await LinkTls.SecureAsync(near, () => new(LinkTls.IdentityOf(calling, NameOf(Called))), calls: true, default);
        using var called = await answer;
        await called.SendAsync("hello"u8.ToArray());
        var heard = new byte[5];
        return $"{await caller.ReceiveAsync(heard)}";
    }

    [Fact]
    public async Task Two_sites_that_know_each_others_authority_hear_each_other() =>
        Assert.Equal("5", await SayAsync(Calling(by: Called, who: Caller), Answering(Called)));

    [Fact]
    public async Task The_site_between_can_be_neither_of_them()
    {
        // It has a certificate of the called site too, but for its own name; and it can make any by its own authority.
        await Assert.ThrowsAsync<IOException>(() => SayAsync(Calling(by: Called, who: Between), Answering(Called)));
        await Assert.ThrowsAsync<IOException>(() => SayAsync(Calling(by: Between, who: Caller), Answering(Called)));
        await Assert.ThrowsAsync<IOException>(() => SayAsync(Calling(by: Called, who: Caller), Answering(Between)));
    }

    [Fact]
    public async Task A_caller_that_shows_no_certificate_is_refused()
    {
        var (near, far) = MemoryTransport.TransportPair();
        var answering = Answering(Called);
        var answer = LinkTls.SecureAsync(far, () => new(LinkTls.IdentityOf(answering, NameOf(Caller))), calls: false, default).AsTask();
        var (_, authorities, name) = LinkTls.IdentityOf(Calling(by: Called, who: Caller), NameOf(Called));
        using var caller = await TlsTransport.DialAsync(near, TlsOptions.ForClient(name, authorities, own: null), default);
        await Assert.ThrowsAsync<IOException>(() => answer);
    }

    [Fact]
    public async Task Without_a_certificate_nothing_is_said()
    {
        var (near, far) = MemoryTransport.TransportPair();
        await Assert.ThrowsAsync<IOException>(
            () => LinkTls.SecureAsync(near, () => new(LinkTls.IdentityOf(null, "")), calls: true, default).AsTask());
        await Assert.ThrowsAsync<IOException>(() => far.ReceiveAsync(new byte[1]).AsTask());
    }
}

using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;

namespace Cheops.Tests.Unit.Membership;

public sealed class MemberStateTests
{
    private static readonly DateTimeOffset Now = new(2026, 5, 1, 12, 0, 0, TimeSpan.Zero);

    private static readonly Invitation Invitation =
        new() { Id = "0123456789abcdef", Site = "Site2", Until = Now.AddHours(1).ToUnixTimeMilliseconds() };

    [Theory]
    [InlineData("a:1", "b:1", "", true)]
    [InlineData("a:1", "a:2", "", true)]
    [InlineData("a:1 c:1", "b:1 c:1", "", true)]
    [InlineData("a:1", "a:1 b:1", "", false)]
    [InlineData("a:1", "", "", false)]
    [InlineData("a:1", "unreached:1", "", false)]
    [InlineData("c:1 a:1", "c:1 b:1", "c:1", false)]
    public void A_site_has_moved_when_an_address_at_which_it_is_dialed_was_replaced(string told, string now, string given, bool hasMoved)
    {
        static ImmutableArray<string> All(string text) => [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
        var state = new MemberState
        {
            AuthorityKey = default,
            LinkKey = default,
            Listen = "",
            Own = Known.Cheap(2, 1, 2, All(told)),
            GivenAddresses = All(given),
            Unreached = ["unreached:1"],
        };
        Assert.Equal(hasMoved, state.Learn(Catalog.Empty.With(Known.Cheap(3, 1, 3, "later:1"))).HasMoved(All(now)));
        Assert.False(state.Learn(Catalog.Empty.With(Known.Cheap(1, 1, 1, "earlier:1"))).HasMoved(All(now)));
    }

    [Fact]
    public void A_new_address_behind_NAT_counts_as_unreached_unless_the_operator_gave_it()
    {
        var alone = new MemberState { AuthorityKey = default, LinkKey = default, Listen = "", Own = Known.Cheap(2, 1, 2) };
        var hidden = alone.Learn(Catalog.Empty.With(Known.Cheap(3, 1, 3, "later:1"))) with { Unreached = ["a:1"] };
        Assert.Equal<string>(["b:1"], hidden.StillHidden(["b:1"]).Unreached);
        Assert.Same(hidden, hidden.StillHidden([]));
        Assert.Equal<string>(["b:1"], (hidden with { GivenAddresses = ["c:1"] }).StillHidden(["c:1", "b:1"]).Unreached);
        Assert.Empty((hidden with { Unreached = [] }).StillHidden(["b:1"]).Unreached);
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, true, false)]
    [InlineData(true, true, false)]
    [InlineData(true, false, true)]
    public void An_empty_file_is_a_loss_unless_a_released_agent_has_left_its_mesh(bool hasProven, bool hasFolder, bool hasLeft)
    {
        var folder = Directory.CreateTempSubdirectory("cheops-test-");
        try
        {
            using var data = DataDirectory.Open(folder.FullName);
            Assert.Null(KeptMembership.Read(data, "Site1"));
            data.Keep(KeptMembership.FileName, "");
            if (hasProven) data.Keep(ProvenNames.FileName, "Site2\n");
            if (hasFolder) folder.CreateSubdirectory(KeptMembership.FolderName);
            if (hasLeft) Assert.Null(KeptMembership.Read(data, "Site1"));
            else Assert.Matches("is empty.*remove Site1", Assert.Throws<IOException>(() => KeptMembership.Read(data, "Site1")).Message);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void What_is_kept_comes_back()
    {
        var other = Known.Entry(0, "Site2", 3, 2, "10.0.0.2:7422");
        var state = Joining.Found("Site1", new IPEndPoint(IPAddress.Loopback, 7422)).Learn(Catalog.Empty.With(other)) with
        {
            GivenAddresses = ["site1.example:7422"],
            Certificates = ImmutableDictionary<string, GivenCertificates>.Empty.Add(
                other.Key, new GivenCertificates(other.Key, new byte[] { 1 }, new byte[] { 2 })),
            Invitations = [Invitation, Invitation with { UsedBy = other.Key, EndedAt = 5 }],
            EnteredBy = "fedcba9876543210",
        };
        var text = state.Write();
        var back = MemberState.Read(text);
        Assert.Equal(text, back!.Write());
        Assert.Equal(("Site1", "Site2"), (back.Own.Site, back.Others.Single().Site));
        Assert.Equal("127.0.0.1:7422", Assert.Single(back.Own.Facts.Addresses));
        Assert.Null(MemberState.Read(text[..^9]));
        Assert.Null(MemberState.Read("cheops members 2\n"));

        // A key that is removed takes what it gave with it.
        var without = back.Learn(Catalog.Empty.Without(new RemovedKey(other.Key, "Site2", "Site1", 1)));
        Assert.Empty(without.Certificates);
        Assert.Empty(without.Others);
        Assert.NotNull(back.Learn(Catalog.Empty.Without(new RemovedKey(back.Own.Key, "Site1", "Site2", 1))).Removal);
    }

    [Fact]
    public void An_invitation_is_good_once_for_one_key_and_for_its_time()
    {
        var (now, later) = (Now.ToUnixTimeMilliseconds(), Now.AddHours(2).ToUnixTimeMilliseconds());
        Assert.Null(Invitation.Refusal("key", now, "Site1"));
        Assert.Contains("expired at 2026-05-01 13:00", Invitation.Refusal("key", later, "Site1"), StringComparison.Ordinal);
        Assert.Contains("withdrawn", (Invitation with { EndedAt = now }).Refusal("key", now, "Site1"), StringComparison.Ordinal);
        var used = Invitation with { EndedAt = now, UsedBy = "key" };
        Assert.Null(used.Refusal("key", later, "Site1"));
        Assert.Contains("used at 2026-05-01 12:00", used.Refusal("other", now, "Site1"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Site2", null)]
    [InlineData("Site1", "already exists")]
    [InlineData("Site5", null)]
    [InlineData("SITE5", "too similar to")]
    [InlineData("SITE1", "too similar to")]
    [InlineData("east.site1", "too similar to")]
    [InlineData("here", "keyword in scopes")]
    [InlineData("everywhere", "keyword in scopes")]
    [InlineData("2nd", "a letter followed by")]
    [InlineData("a..b", "Call it a.b")]
    [InlineData("a.", Wording.NotLinkable)]
    [InlineData("a_b.-c-", null)]
    public void Names_are_told_apart(string name, string? mistake)
    {
        var told = SiteNames.Mistake(name, ["Site1", "Site9"], ["Site5"]);
        if (mistake is null) Assert.Null(told);
        else Assert.Contains(mistake, told, StringComparison.Ordinal);
    }

    [Fact]
    public void Certificates_open_one_site_and_serve_at_none_but_their_own()
    {
        var (authority, other) = (Known.Authorities[0], Known.Authorities[1]);
        var key = SiteAuthority.PublicKeyOf(SiteAuthority.NewKey());
        var shown = authority.IssueForItself(key, ["10.0.0.1:7422", "[fd00::1]:7422", "site1.example:7422"], Now);
        var given = authority.IssueFor(Known.Entry(1, "Site2"), Now);
        Assert.True(IsTaken(shown, authority, "1.3.6.1.5.5.7.3.1"));
        Assert.True(IsTaken(given.Control.ToArray(), authority, "1.3.6.1.5.5.7.3.2"));
        Assert.False(IsTaken(given.Control.ToArray(), authority, "1.3.6.1.5.5.7.3.1"), "who may dial cannot pretend to be dialed");
        Assert.False(IsTaken(shown, other, "1.3.6.1.5.5.7.3.1"));

        using var certificate = X509CertificateLoader.LoadCertificate(shown);
        Assert.True(certificate.MatchesHostname("10.0.0.1") && certificate.MatchesHostname("fd00::1")
            && certificate.MatchesHostname("site1.example"));
        using var bulk = X509CertificateLoader.LoadCertificate(given.Bulk.Span);
        Assert.True(bulk.MatchesHostname(MemberLink.NameOf(other.Key, bulk: true)));
    }

    private static bool IsTaken(byte[] certificate, SiteAuthority authority, string use)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.Add(X509CertificateLoader.LoadCertificate(authority.Certificate.Span));
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.VerificationTime = Now.AddDays(1).UtcDateTime;
        chain.ChainPolicy.ApplicationPolicy.Add(new System.Security.Cryptography.Oid(use));
        return chain.Build(X509CertificateLoader.LoadCertificate(certificate));
    }
}

using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;
using static Cheops.Tests.Unit.Membership.Signers;

namespace Cheops.Tests.Unit.Membership;

/// <summary>Site1 honours Site2 alone. Site3 has the defaults, and so has Site2 unless a test says otherwise.</summary>
[InSimulatedTime]
public sealed class AdminsTests : IAsyncLifetime
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1), Gossip = TimeSpan.FromSeconds(12);

    private FewMembers _sites = null!;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _sites.DisposeAsync();

    private async Task StartAsync(string? hidden = null)
    {
        _sites = new FewMembers("Site1", "Site2", "Site3");
        _sites.Of("Site1").Policy = Admins("Site2");
        if (hidden is not null) _sites.Of(hidden).HideFromOthers();
        await _sites.StartAsync();
        await _sites.UntilAsync("Site3 knows the setting", () => _sites["Site3"].NotHonouredBy.Contains("Site1"));
    }

    private async Task JoinAsync(string inviter, string site, SitePolicy? policy = null) =>
        await _sites.JoinAsync(await _sites[inviter].InviteAsync(site, Hour, []), policy);

    private string NamesAt(string site) => _sites[site].State!.Names();

    private string ReasonAt(string site, string of) =>
        _sites[site].Explained(_sites.Of(site).Sites.RemoveAll(one => !one.IsSelf && _sites[site].State!.Other(one.Name) is null))
            .Single(one => one.Name == of).Reason;

    [Fact]
    public async Task A_site_that_no_admin_has_invited_gets_no_link_and_no_certificate_until_the_setting_is_widened()
    {
        await StartAsync();
        Assert.Empty(_sites["Site2"].NotHonouredBy);
        await JoinAsync("Site3", "Site4");
        await _sites.PassAsync(Gossip);
        var (first, newcomer) = (_sites["Site1"].State!.Own, _sites["Site4"].State!);
        Assert.Equal("Site2 Site3", _sites.Of("Site1").Peers);
        Assert.DoesNotContain(_sites.Of("Site1").Occasional, site => site.Name == "Site4");
        Assert.DoesNotContain(first.Key, newcomer.Certificates.Keys);
        Wording.AssertNames(ReasonAt("Site1", "Site4"), "invited by Site3");
        Wording.AssertNames(ReasonAt("Site4", "Site1"), "CHEOPS_ADMINS at Site1", "cheops invite Site4");
        Assert.Single(_sites.Of("Site1").Log, line => line.StartsWith("Site4: not linked here", StringComparison.Ordinal));
        Assert.DoesNotContain("Site4", _sites.Of("Site1").Proven);
        await Assert.ThrowsAsync<IOException>(async () => await _sites["Site1"].Identities.OfAsync("Site4", calls: false));
        Assert.Equal(401, (await _sites.Of("Site4").TellAsync("Site1", newcomer.Own)).Status);
        var question = new EntryWriter().Text(first.Key).Bytes(newcomer.Own.Written.Span).Written;
        Assert.Equal(403, (await _sites.Of("Site3").CallAsync("Site1", MemberCalls.CertificatesPath, question)).Status);

        // It has stopped asking.
        var asked = 0;
        _sites.Of("Site1").Loses = path => path == MemberCalls.CertificatesPath && Interlocked.Increment(ref asked) < 0;
        await _sites.PassAsync(Gossip);
        Assert.Equal(0, asked);

        _sites.Of("Site1").Policy = Admins("Site2", "Site3");
        await _sites.UntilAsync("it has a certificate", () => _sites["Site4"].State!.Certificates.ContainsKey(first.Key));
        Assert.Equal(("Site2 Site3 Site4", ""), (_sites.Of("Site1").Peers, ReasonAt("Site4", "Site1")));
        Assert.Contains("the invitation of Site4 is now accepted", _sites.Of("Site1").Log);
    }

    [Fact]
    public async Task An_admins_newcomer_has_its_certificates_at_once_and_stays_after_a_narrowing()
    {
        await StartAsync();
        await JoinAsync("Site2", "Site4", Admins("Site9"));
        Assert.Equal(("Site1 Site2 Site3", 3), (NamesAt("Site4"), _sites["Site4"].State!.Certificates.Count));
        _sites.Of("Site1").Policy = Admins();
        await _sites.Of("Site1").RestartAsync();
        await JoinAsync("Site2", "Site5");
        await _sites.PassAsync(Gossip);
        Assert.Equal(("Site2 Site3 Site4", "Site1 Site2 Site3"), (NamesAt("Site1"), NamesAt("Site4")));
    }

    [Fact]
    public async Task A_removal_counts_where_its_signer_is_honoured_and_the_disagreement_is_shown()
    {
        await StartAsync();
        _sites.Of("Site2").Policy = Admins("Site1");
        Assert.True(await _sites["Site3"].RemoveAsync("Site2", ""));
        await _sites.PassAsync(Gossip);
        Assert.Equal(("Site2 Site3", "Site1 Site3", "Site1"), (_sites.Of("Site1").Peers, NamesAt("Site2"), NamesAt("Site3")));
        Assert.Empty(_sites["Site1"].Gone);
        foreach (var site in (string[])["Site1", "Site2"])
        {
            Wording.AssertNames(ReasonAt(site, "Site2"), "removal by Site3", "CHEOPS_ADMINS");
            Assert.Single(_sites.Of(site).Log, line => line.Contains(ReasonAt(site, "Site2"), StringComparison.Ordinal));
        }

        // Neither a newcomer with the defaults nor a return to them carries it out.
        await JoinAsync("Site1", "Site4");
        _sites.Of("Site1").Policy = SitePolicy.Open;
        await _sites.Of("Site1").RestartAsync();
        await _sites.PassAsync(Gossip);
        Assert.Equal(("Site2 Site3 Site4", "Site1 Site2 Site3"), (NamesAt("Site1"), NamesAt("Site4")));

        // Said again, it is a new one.
        Assert.True(await _sites["Site3"].RemoveAsync("Site2", ""));
        Assert.Equal(["Site2"], _sites["Site1"].Gone);
    }

    [Fact]
    public async Task A_site_without_rights_renews_and_leaves_and_nobody_leaves_in_its_place()
    {
        await StartAsync();
        var former = _sites["Site3"].State!.Own.Key;
        await _sites["Site3"].RenewKeyAsync();
        await _sites.PassAsync(Gossip);
        Assert.NotEqual(former, _sites["Site1"].State!.Other("Site3")!.Key);
        Assert.Equal("", ReasonAt("Site1", "Site3"));
        byte[] forged = [.. _sites["Site3"].State!.Sign(DeedKind.Left, _sites["Site2"].State!).Written];
        Assert.Equal(403, (await _sites.Of("Site3").CallAsync("Site1", MemberCalls.LeavePath, forged)).Status);

        // Site1 hears of it from a site that it does not honour either.
        _sites.Of("Site1").Policy = Admins();
        _sites.Away.Add("Site1");
        await _sites["Site3"].LeaveAsync(evenIfAlone: false);
        _sites.Away.Clear();
        await _sites.UntilAsync("Site1 hears of it", () => _sites["Site1"].Gone.Contains("Site3"));
        Assert.Equal("Site2", NamesAt("Site1"));
    }

    [Fact]
    public async Task Absurd_news_do_not_keep_their_site_from_being_removed()
    {
        await StartAsync();
        var absurd = _sites["Site3"].State!.Saying(facts =>
            facts with { Number = long.MaxValue, At = long.MinValue, Since = long.MinValue, Joined = long.MaxValue, Place = int.MaxValue });
        await _sites.Of("Site3").TellAsync("Site1", absurd.Own);
        var noKey = Catalog.Empty.Without(new RemovedKey("x", "Site9", "Site3", long.MaxValue));
        await _sites.Of("Site3").CallAsync("Site2", MemberCalls.NewsPath, Telling.Of(noKey, noKey, compares: false).Write(0));
        _sites.Away.Add("Site3");
        await _sites.PassAsync(TimeSpan.FromSeconds(2));
        await _sites["Site2"].RemoveAsync("Site3", "");
        await _sites.UntilAsync("its link ends", () => _sites.Of("Site1").Peers == "Site2");
    }

    [Fact]
    public async Task A_released_agent_leaves_without_a_signature()
    {
        await StartAsync();
        Assert.Equal(200, (await _sites.Of("Site3").CallAsync("Site2", MemberCalls.LeavePath, default)).Status);
        await _sites.UntilAsync("Site1 hears of it", () => _sites["Site1"].Gone.Contains("Site3"));
    }

    [Fact]
    public async Task What_an_admin_behind_NAT_asks_for_is_its_invitation()
    {
        await StartAsync(hidden: "Site2");
        _sites.Away.Add("Site1");
        var line = await _sites["Site2"].InviteAsync("Site4", Hour, []);
        Assert.Equal("Site3", line.Inviter);
        _sites.Away.Clear();
        await _sites.Of("Site2").RestartAsync();
        await _sites.Of("Site3").RestartAsync();
        await _sites.JoinAsync(line);
        await _sites.UntilAsync("Site1 takes it", () => NamesAt("Site1") == "Site2 Site3 Site4");
        Assert.Empty(_sites["Site2"].State!.Asked);
    }

    [Fact]
    public async Task What_another_site_behind_NAT_asks_an_admin_for_is_not_the_admins_invitation()
    {
        await StartAsync(hidden: "Site3");
        var request = new EntryWriter().Text("Site4").Number(60_000).Byte(0).Written;
        JoinTalk.ReadGreeting((await _sites.Of("Site3").CallAsync("Site1", MemberCalls.InvitePath, request)).Body, out var refusal);
        Assert.Matches("Site1 .*Site3 .*CHEOPS_ADMINS", refusal);
        var (line, late) = (await _sites["Site3"].InviteAsync("Site4", Hour, []), await _sites["Site3"].InviteAsync("Site5", Hour, []));
        Assert.Equal("Site2", Assert.Single(line.All).Inviter);
        await _sites.Of("Site2").RestartAsync();
        await _sites.JoinAsync(line);
        await _sites.PassAsync(Gossip);
        Assert.Equal("Site2 Site3", NamesAt("Site1"));
        Assert.Contains("invited by Site3", ReasonAt("Site1", "Site4"), StringComparison.Ordinal);

        _sites.Of("Site2").Policy = Admins("Site1");
        var refused = await Assert.ThrowsAsync<JoinException>(() => _sites.JoinAsync(late));
        Wording.AssertNames(refused.Message, "no longer", "CHEOPS_ADMINS");
    }

    [Fact]
    public async Task A_machine_that_claims_a_name_is_shown_and_removed_by_its_key()
    {
        await StartAsync();
        _sites.Of("Site1").Named.Add("Peer");
        var (twin, peer) = (Machine("Site2").Own, Machine("Peer").Own);
        _sites.Away.Add("Site2");
        foreach (var one in new[] { twin, peer }) await _sites.Of("Site3").TellAsync("Site1", one);
        Assert.Null(_sites["Site1"].BarOf("Site2"));
        Assert.Contains($"cheops sites remove Site2 --key {twin.Key[..8]}", ReasonAt("Site1", "Site2"), StringComparison.Ordinal);
        foreach (var one in new[] { twin, peer }) Assert.True(await _sites["Site1"].RemoveAsync(one.Site, one.Key[..8]));
        Assert.Equal(("Site2 Site3", ""), (NamesAt("Site1"), ReasonAt("Site1", "Site2")));
        Assert.DoesNotContain("Peer", _sites.Of("Site1").Proven);
    }
}

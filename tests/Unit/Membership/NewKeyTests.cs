using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;

namespace Cheops.Tests.Unit.Membership;

[InSimulatedTime]
public sealed class NewKeyTests
{
    private static SiteEntry Successor(MemberState signer, string site, int signedAuthority = 0)
    {
        using var former = SiteAuthority.Open(signer);
        var signed = Succession.Make(Known.Entry(signedAuthority, site).Facts, SiteAuthority.PublicKeyOf(signer.AuthorityKey), former.Sign);
        return SiteEntry.Make(Known.Entry(0, site).Facts with { Succession = signed }, Known.Authorities[0].Sign);
    }

    [Fact]
    public async Task Only_what_the_former_key_has_signed_takes_its_place()
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        var (one, two, three) = (sites["Site1"].State!, sites["Site2"].State!, sites["Site3"].State!);
        await sites["Site1"].StartAsync();
        foreach (var wrong in new[]
        {
            Known.Entry(0, "Site2"), Successor(three, "Site2"), Successor(two, "Site2", signedAuthority: 1), Successor(two, "Site3"),
        })
        {
            Assert.Null(sites["Site1"].Renewal.HandleSuccession("Site2", wrong.Written));
            Assert.Null(sites["Site1"].Renewal.HandleSucceeded("Site2", wrong.Written));
            Assert.Empty(one.Learn(Catalog.Empty.With(wrong)).Catalog.Removed);
        }

        var right = Successor(two, "Site2");
        Assert.NotNull(sites["Site1"].Renewal.HandleSuccession("Site2", right.Written));
        var known = three.Learn(Catalog.Empty.With(right)).Catalog;
        Assert.Equal(two.Own.Key, Assert.Single(known.Removed).Key);
        Assert.Equal(right.Key, Assert.Single(known.Called("Site2")).Key);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Of_the_first_site_and_each_other_the_one_that_dials_has_certificates_after_a_renewal(bool isHidden)
    {
        await using var sites = new FewMembers("Site1", "Site2");
        if (isHidden) sites.Of("Site2").HideFromOthers();
        await sites.StartAsync();
        await sites.PassAsync(TimeSpan.FromMinutes(1));

        // The links end with the renewal.
        foreach (var site in (string[])["Site1", "Site2"]) sites.Of(site).Loses = static path => path == MemberCalls.CertificatesPath;
        Assert.Empty(await sites["Site1"].RenewKeyAsync());
        await sites.PassAsync(TimeSpan.FromMinutes(1));
        var (one, two) = (sites["Site1"].State!, sites["Site2"].State!);
        Assert.Equal(isHidden, two.Own.Dials(one.Own));
        Assert.True(isHidden ? two.Certificates[one.Own.Key].AreFor(two.Own) : one.Certificates[two.Own.Key].AreFor(one.Own));
    }

    [Fact]
    public async Task A_neighbour_that_restarts_just_after_its_response_has_the_new_keys_and_their_certificates()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        sites.Of("Site2").HideFromOthers();
        await sites.StartAsync();
        await sites.PassAsync(TimeSpan.FromMinutes(1));
        Assert.Empty(await sites["Site1"].RenewKeyAsync());
        sites.Away.Add("Site1");
        await sites.Of("Site2").RestartAsync();
        var (key, two) = (sites["Site1"].State!.Own.Key, sites["Site2"].State!);
        Assert.Equal(key, two.Other("Site1")!.Key);
        Assert.True(two.Certificates[key].AreFor(two.Own));
    }

    [Fact]
    public async Task Sites_that_renew_at_once_take_turns_and_end_with_certificates_of_each_others_new_keys()
    {
        string[] names = ["Site1", "Site2", "Site3", "Site4"];
        await using var sites = new FewMembers(names);
        await sites.StartAsync();
        await sites.PassAsync(TimeSpan.FromSeconds(10));
        var former = names.Select(name => sites[name].State!.Own.Key).ToList();

        // Only links could make up for a certificate that a renewal has missed, and those need it.
        foreach (var name in names) sites.Of(name).Loses = static path => path == MemberCalls.CertificatesPath;
        var renewals = Task.WhenAll(names.Select(name => sites[name].RenewKeyAsync()));
        await sites.UntilAsync("all have renewed", () => renewals.IsCompleted);
        Assert.All(await renewals, Assert.Empty);
        await sites.PassAsync(TimeSpan.FromSeconds(10));
        foreach (var state in names.Select(name => sites[name].State!))
        {
            Assert.Empty(state.Catalog.Members.Select(static one => one.Key).Intersect(former));
            Assert.All(state.Others.Where(state.Own.Dials), other => Assert.True(state.Certificates[other.Key].AreFor(state.Own)));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_renewal_waits_out_the_turn_of_a_site_that_has_crashed_and_names_one_that_keeps_it(bool hasCrashed)
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        await sites.StartAsync();
        var (former, next) = (sites["Site1"].State!.Own.Key, Successor(sites["Site3"].State!, "Site3").Written);
        sites["Site2"].Renewal.HandleSuccession("Site3", next);
        var renewal = sites["Site1"].RenewKeyAsync();
        await sites.PassAsync(TimeSpan.FromSeconds(20));
        Assert.Equal(former, sites["Site1"].State!.Own.Key);
        while (!renewal.IsCompleted)
        {
            if (!hasCrashed) sites["Site2"].Renewal.HandleSuccession("Site3", next);
            await sites.PassAsync(TimeSpan.FromSeconds(20));
        }

        if (hasCrashed) Assert.Empty(await renewal);
        else Assert.Matches("Site3 is renewing", (await Assert.ThrowsAsync<JoinException>(() => renewal)).Message);
        Assert.Equal(hasCrashed, former != sites["Site1"].State!.Own.Key);
    }

    [Theory]
    [InlineData(3, "")]
    [InlineData(60, "Site3")]
    public async Task A_renewal_waits_a_while_for_a_neighbour_whose_link_has_just_dropped(int seconds, string unserved)
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        await sites.StartAsync();
        sites.Of("Site3").Loses = static _ => true;
        var renewal = sites["Site1"].RenewKeyAsync();
        await sites.PassAsync(TimeSpan.FromSeconds(seconds));
        sites.Of("Site3").Loses = static _ => false;
        await sites.UntilAsync("it has renewed", () => renewal.IsCompleted);
        Assert.Equal(unserved, string.Concat(await renewal));
    }

    [Fact]
    public async Task A_member_joins_again_with_the_line_of_a_sites_new_keys_and_with_no_namesakes()
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        var (one, two) = (sites["Site1"].State!, sites["Site2"].State!);
        var line = await sites["Site2"].InviteAsync("Site1", TimeSpan.FromHours(1), [], again: true);
        JoinException? ObstacleOf(SiteEntry inviter) => Joining.Obstacle(one, null, line with { InviterKey = inviter.Key })
            ?? Joining.OfOtherMesh(one, line with { InviterKey = inviter.Key }, inviter);

        Assert.Null(ObstacleOf(two.Own));
        Assert.Null(ObstacleOf(Successor(two, "Site2")));
        Assert.NotNull(ObstacleOf(Known.Entry(0, "Site2")));
        Assert.NotNull(ObstacleOf(Successor(sites["Site3"].State!, "Site2")));
        one = one with { Distrust = Distrust.None.With([Invitation.MarkOf(two.Own.Key)], []) };
        Assert.NotNull(ObstacleOf(Successor(two, "Site2")));
    }

    [Fact]
    public async Task A_site_that_is_cut_off_before_it_has_told_its_new_keys_comes_back_as_the_one_that_it_was()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        var former = sites["Site2"].State!.Own.Key;
        sites.Of("Site1").Loses = path => path != MemberCalls.SuccessionPath;
        sites.Of("Site2").Loses = _ => true;
        await sites.StartAsync();
        var failure = await Assert.ThrowsAsync<JoinException>(() => sites["Site2"].RenewKeyAsync());
        Assert.Contains("cheops invite Site2 --again", failure.Message, StringComparison.Ordinal);
        await sites.PassAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(former, sites["Site1"].State!.Other("Site2")!.Key);

        var (line, own) = (await sites["Site1"].InviteAsync("Site2", TimeSpan.FromHours(1), [], again: true), sites["Site2"].State!.Own);
        Assert.True(JoinTalk.ReadWelcome(await sites["Site1"].AnswerNewcomerAsync(line.Id, JoinTalk.Enter, own.Written), out var refusal)
            is not null, refusal);
        Assert.Equal(own.Key, Assert.Single(sites["Site1"].State!.Others).Key);
        Assert.Equal(former, Assert.Single(sites["Site1"].State!.Catalog.Removed).Key);
        Assert.Empty(sites["Site1"].Gone);
    }
}

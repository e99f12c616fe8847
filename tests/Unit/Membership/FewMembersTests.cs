using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Nats;

namespace Cheops.Tests.Unit.Membership;

[InSimulatedTime]
public sealed class FewMembersTests
{
    [Fact]
    public async Task A_lost_site_is_removed_at_once_and_who_is_away_hears_of_it_later()
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3", "Site4");
        sites.Away.UnionWith(["Site3", "Site4"]);
        await sites.StartAsync();
        Assert.True(await sites["Site1"].RemoveAsync("Site3", ""));
        Assert.True(await sites["Site1"].RemoveAsync("Site3", ""), "said again it does no harm");
        Assert.False(await sites["Site1"].RemoveAsync("Site9", ""));
        foreach (var site in (string[])["Site1", "Site2"]) Assert.Equal("Site3", Assert.Single(sites[site].Gone));
        Assert.Empty(sites["Site4"].Gone);
        sites.Away.Remove("Site4");
        await sites.UntilAsync("Site4 hears of it", () => sites["Site4"].Gone.Contains("Site3"));

        // Settings do not bring a name back that was proven.
        sites.Of("Site4").Named.Add("Site3");
        Assert.Equal("Site3", Assert.Single(sites["Site4"].Gone));
    }

    [Fact]
    public async Task What_comes_over_a_link_without_proof_is_no_members_word()
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        sites.Of("Site1").Unproven.Add("Site2");
        Assert.Equal(401, (await sites.Of("Site2").TellAsync("Site1", Known.Entry(0, "Site4"))).Status);
        Assert.Equal([null, false, true], sites["Site1"].Explained(sites.Of("Site1").Sites).Select(site => site.IsProven));
    }

    [Fact]
    public async Task A_site_leaves_though_another_one_is_away_but_not_before_its_groups_let_it_go()
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        sites.Away.Add("Site3");
        await sites.StartAsync();
        sites["Site2"].LeaveGroups = () => Task.FromResult("Site2 & Site3: Site3 is down");
        Assert.Contains(
            "Site3 is down", (await Assert.ThrowsAsync<JoinException>(() => sites["Site2"].LeaveAsync(evenIfAlone: false))).Message,
            StringComparison.Ordinal);
        Assert.NotNull(sites["Site2"].State);
        sites["Site2"].LeaveGroups = () => Task.FromResult("");
        Assert.Equal(["Site3"], await sites["Site2"].LeaveAsync(evenIfAlone: false));
        Assert.Null(sites["Site2"].State);
        Assert.Superset(new HashSet<string> { "Site1", "Site3" }, sites.Of("Site2").Proven);
        await sites.UntilAsync("it is marked", () => sites["Site1"].Gone.Contains("Site2"));
        Assert.Contains("--force", (await Assert.ThrowsAsync<JoinException>(
            () => sites["Site3"].LeaveAsync(evenIfAlone: false))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_is_not_reached_has_another_site_take_the_newcomer()
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        sites.Of("Site3").HideFromOthers();
        await sites.StartAsync();
        Assert.False(sites["Site3"].State!.Own.IsReached);
        var line = await sites["Site3"].InviteAsync("Site4", TimeSpan.FromHours(1), []);
        Assert.Equal(["Site1 Site4", "Site2 Site4"], line.All.Select(one => $"{one.Inviter} {one.Site}"));
        Assert.Equal("Site4", Assert.Single(sites["Site2"].State!.Invitations).Site);
        Assert.Empty(sites["Site3"].State!.Invitations);

        // Whoever enters by one of them ends the other.
        var newcomer = Known.Entry(0, "Site4", 1, 4);
        Assert.NotNull(JoinTalk.ReadWelcome(await sites["Site1"].AnswerNewcomerAsync(line.Id, JoinTalk.Enter, newcomer.Written), out _));
        await sites.UntilAsync("Site2 hears of it", () => sites["Site2"].State!.Invitations[0].UsedBy == newcomer.Key);
        Assert.Null(JoinTalk.ReadWelcome(
            await sites["Site2"].AnswerNewcomerAsync(line.Else!.Id, JoinTalk.Enter, Known.Entry(1, "Site4").Written), out var used));
        Assert.Contains("was used", used, StringComparison.Ordinal);

        sites.Away.UnionWith(["Site1", "Site2"]);
        var refused = await Assert.ThrowsAsync<JoinException>(() => sites["Site3"].InviteAsync("Site5", TimeSpan.FromHours(1), []));
        Assert.Contains("accepts connections", refused.Message, StringComparison.Ordinal);
        Assert.Empty(sites["Site3"].State!.Invitations);
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(20, false)]
    public async Task A_site_behind_NAT_asks_again_for_a_while_if_its_links_drop_during_an_invitation(int downSeconds, bool isInvited)
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        var hidden = sites.Of("Site3");
        hidden.HideFromOthers();
        await sites.StartAsync();
        await sites.PassAsync(TimeSpan.FromSeconds(20));
        var between = hidden.Between;
        hidden.Between = (site, _, _) =>
        {
            if (isInvited) sites.Away.Add("Site3");
            throw new LinkException(site, LinkError.SiteDown, "messages were lost");
        };

        var inviting = sites["Site3"].InviteAsync("Site4", TimeSpan.FromHours(1), []);
        await sites.PassAsync(TimeSpan.FromSeconds(downSeconds));
        hidden.Between = between;
        sites.Away.Clear();
        await sites.UntilAsync("the command ends", () => inviting.IsCompleted);

        if (isInvited) Assert.Equal(["Site1", "Site2"], (await inviting).All.Select(one => one.Inviter));
        else Assert.False((await Assert.ThrowsAsync<JoinException>(() => inviting)).IsFinal);
    }

    [Fact]
    public async Task A_known_site_is_invited_again_and_only_the_machine_that_it_is_comes_in()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        Assert.Contains("--again",
            (await Assert.ThrowsAsync<JoinException>(() => sites["Site1"].InviteAsync("Site2", TimeSpan.FromHours(1), []))).Message,
            StringComparison.Ordinal);
        Assert.Contains("Omit --again", (await Assert.ThrowsAsync<JoinException>(
            () => sites["Site1"].InviteAsync("Site3", TimeSpan.FromHours(1), [], again: true))).Message, StringComparison.Ordinal);
        var line = await sites["Site1"].InviteAsync("Site2", TimeSpan.FromHours(1), [], again: true);
        Assert.Null(JoinTalk.ReadWelcome(
            await sites["Site1"].AnswerNewcomerAsync(line.Id, JoinTalk.Enter, Known.Entry(0, "Site2").Written), out var refusal));
        Wording.AssertNames(refusal, "another machine", "cheops sites remove Site2");
        var known = sites["Site2"].State!.Own;
        var welcome = JoinTalk.ReadWelcome(await sites["Site1"].AnswerNewcomerAsync(line.Id, JoinTalk.Enter, known.Written), out refusal);
        Assert.True(welcome?.Certificates.Any(one => one.By == line.InviterKey), refusal);
    }

    [Fact]
    public async Task Certificates_are_renewed_by_themselves_when_half_their_time_is_over()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        await sites.StartAsync();
        var dialed = sites["Site1"].State!.Own.Key;
        string? Given() =>
            sites["Site2"].State!.Certificates.GetValueOrDefault(dialed) is { } given ? Convert.ToHexString(given.Control.Span) : null;
        await sites.UntilAsync("Site2 has a certificate for Site1", () => Given() is not null);
        var (given, shown) = (Given(), sites.Of("Site1").Shown);
        sites.Skip(TimeSpan.FromDays(44));
        await sites.PassAsync(TimeSpan.FromSeconds(5));
        Assert.Equal((given, shown), (Given(), sites.Of("Site1").Shown));
        sites.Skip(TimeSpan.FromDays(2));
        await sites.UntilAsync("both are renewed", () => Given() != given && sites.Of("Site1").Shown != shown);
    }

    [Fact]
    public async Task A_site_gets_a_certificate_from_one_that_dials_it_for_the_day_that_it_moves()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        await sites.StartAsync();
        await sites.UntilAsync("Site1 has it", () => sites["Site1"].State!.Certificates.ContainsKey(sites["Site2"].State!.Own.Key));
        Assert.Null(Assert.Single(sites.Of("Site1").Applied!.Peers).Member!.Tls);
    }

    [Fact]
    public async Task A_newcomer_is_given_certificates_of_its_own_neighbours_whoever_lets_it_in()
    {
        await using var sites = new FewMembers(2, [.. Enumerable.Range(1, 7).Select(number => $"Site{number}")]);
        await sites.StartAsync();
        var line = await sites["Site1"].InviteAsync("Site8", TimeSpan.FromHours(1), []);
        var welcome = JoinTalk.ReadWelcome(
            await sites["Site1"].AnswerNewcomerAsync(line.Id, JoinTalk.Enter, Known.Entry(0, "Site8", 1, 8, "127.0.0.1:7007").Written),
            out _)!;
        Assert.Equal("Site1 Site3 Site4 Site5 Site6 Site7",
            string.Join(' ', welcome.Certificates.Select(one => welcome.Catalog.Of(one.By)!.Site).Order(StringComparer.Ordinal)));
    }

    [Fact]
    public async Task A_neighbour_that_goes_elsewhere_or_is_removed_costs_no_restart_and_is_not_let_in_again()
    {
        await using var sites = new FewMembers(2, [.. Enumerable.Range(1, 8).Select(number => $"Site{number}")]);
        var (first, last) = (sites.Of("Site1"), sites["Site8"].State!);
        using var authority = SiteAuthority.Open(last);
        Task TellAsync(long number, string near) =>
            sites.Of("Site2").TellAsync(
                "Site1", SiteEntry.Make(last.Own.Facts with { Number = number, Near = Convert.FromHexString(near) }, authority.Sign));
        await TellAsync(10, NearChoice.MarkOf(first.Members.State!.Own));
        await first.Members.StartAsync();
        var linked = first.Applied!;
        Assert.EndsWith("Site6 Site8", first.Peers, StringComparison.Ordinal);

        await TellAsync(11, "");
        await sites.UntilAsync("the link is given up", () => first.Peers.EndsWith("Site6", StringComparison.Ordinal));
        var apart = first.Applied!;
        var running = new RunningPeers(linked);
        Assert.False(running.NeedRestart(linked, apart));

        await first.Members.RemoveAsync("Site8", "");
        running = running.After(linked, apart);
        Assert.False(running.NeedRestart(apart, first.Applied!));
        var lines = NatsConfiguration.Generate(first.Applied! with { Former = running.Former }, new NatsAccess(1, "")).Split('\n');
        Assert.DoesNotContain("LEAFNODE", lines.Single(line => line.Contains("LINK_Site8", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_newcomer_keeps_its_invitation_across_a_restart_until_a_link_has_held()
    {
        await using var sites = new FewMembers("Site1");
        await sites.StartAsync();
        var line = await sites["Site1"].InviteAsync("Site2", TimeSpan.FromHours(1), []);
        await sites.JoinAsync(line);
        await sites.PassAsync(TimeSpan.FromSeconds(10));
        await sites.Of("Site2").RestartAsync();
        Assert.Equal(line.Text(), sites["Site2"].State!.FirstLine!.Text());
        Assert.Empty(sites.Of("Site2").AskedAgain);

        sites.Away.Add("Site1");
        await sites.UntilAsync("it asks for its welcome again", () => sites.Of("Site2").AskedAgain.Contains(line.Id));
        sites.Away.Clear();
        await sites.UntilAsync("the invitation is forgotten", () => sites["Site2"].State!.FirstLine is null);
        await sites.Of("Site2").RestartAsync();
        Assert.Null(sites["Site2"].State!.FirstLine);
    }

    [Fact]
    public async Task A_site_that_gets_no_answer_asks_again_whether_it_is_reached()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        var asked = 0;
        sites.Of("Site1").Loses = path => path == MemberCalls.ReachPath && Interlocked.Increment(ref asked) > 0;
        await sites.StartAsync();
        await sites.UntilAsync("it has asked twice", () => Volatile.Read(ref asked) >= 2);
    }

    [Fact]
    public async Task One_failed_probe_hides_a_site_only_for_seconds()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        var probes = 0;
        sites.Of("Site1").Probes = () => ++probes == 1 ? [] : ["127.0.0.1:7001"];
        await sites.StartAsync();
        await sites.UntilAsync("Site1 hears that Site2 is not reached", () => !sites["Site1"].State!.Other("Site2")!.IsReached);
        await sites.PassAsync(TimeSpan.FromSeconds(5));
        Assert.Equal<string>(["127.0.0.1:7001"], sites["Site1"].State!.Other("Site2")!.Facts.Addresses);
        Assert.Contains("other sites reach this machine at 127.0.0.1:7001", sites.Of("Site2").Log);
        await sites.PassAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(2, probes);
    }

    [Fact]
    public async Task A_site_finds_out_whether_it_is_reached_before_it_invites()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        sites.Of("Site1").Probes = () => [];
        await sites["Site1"].StartAsync();
        var line = await sites["Site2"].InviteAsync("Site3", TimeSpan.FromHours(1), []);
        Assert.Equal(("Site1", "Site2"), (line.Inviter, line.AskedBy));
    }

    [Fact]
    public async Task A_site_behind_NAT_asks_ever_more_rarely_whether_it_is_reached()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        var probes = 0;
        sites.Of("Site1").Probes = () =>
        {
            probes++;
            return [];
        };
        await sites.StartAsync();

        // At once, then after 1, 4 and 16 seconds.
        await sites.PassAsync(TimeSpan.FromSeconds(60));
        Assert.Equal(4, probes);
        Assert.False(sites["Site1"].State!.Other("Site2")!.IsReached);
        Assert.Single(
            sites.Of("Site2").Log, line => line.StartsWith("other sites cannot connect to 127.0.0.1:7001", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_clock_that_is_far_off_is_told_at_both_until_it_is_set()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        sites.Of("Site2").Time.Advance(TimeSpan.FromMinutes(12.5));
        await sites.StartAsync();
        string ReasonAt(string site, string of) => sites[site].Explained(sites.Of(site).Sites).Single(one => one.Name == of).Reason;
        await sites.UntilAsync("both tell", () => ReasonAt("Site1", "Site2").Contains("12 minutes ahead", StringComparison.Ordinal)
            && ReasonAt("Site2", "Site1").Contains("12 minutes behind", StringComparison.Ordinal));
        Assert.Single(sites.Of("Site1").Log, line => line.Contains("its clock is", StringComparison.Ordinal));
        sites.Of("Site1").Time.Advance(TimeSpan.FromMinutes(12.5));
        await sites.UntilAsync("it is over", () => ReasonAt("Site1", "Site2").Length + ReasonAt("Site2", "Site1").Length == 0);
    }

    [Fact]
    public async Task A_renewal_fails_where_a_wrong_clock_makes_the_new_certificate_old()
    {
        await using var sites = new FewMembers("Site1", "Site2");
        await sites.StartAsync();
        await sites.PassAsync(TimeSpan.FromSeconds(5));
        Assert.Equal(["Site1"], (await sites["Site2"].RenewAsync()).Renewed);

        sites.Of("Site2").Time.AdjustTime(sites.Of("Site2").Time.GetUtcNow().AddDays(80));
        var refusal = await Assert.ThrowsAsync<JoinException>(sites["Site2"].RenewAsync);
        Assert.Contains("clock", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Of_two_machines_with_one_name_a_person_keeps_one()
    {
        await using var sites = new FewMembers("Site1", "Site2", "Site3");
        await sites.StartAsync();
        var (right, wrong) = (sites["Site3"].State!.Own, Known.Entry(0, "Site3", 1, 4, "10.0.0.9:7422"));
        Assert.Equal(200, (await sites.Of("Site2").TellAsync("Site1", wrong)).Status);
        var reason = sites["Site1"].BarOf("Site3")!;
        Assert.Contains(right.Key[..8], reason, StringComparison.Ordinal);
        Assert.Contains($"{wrong.Key[..8]} (10.0.0.9:7422", reason, StringComparison.Ordinal);
        Assert.False(await sites["Site1"].RemoveAsync("Site3", "none"));
        Assert.True(await sites["Site1"].RemoveAsync("Site3", wrong.Key[..8]));
        Assert.Null(sites["Site1"].BarOf("Site3"));
        Assert.Empty(sites["Site1"].Gone);
        Assert.Equal(right.Key, sites["Site1"].State!.Other("Site3")!.Key);
    }
}

using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Tests.Unit.Groups;

/// <summary>What every host of groups promises.</summary>
public abstract partial class GroupContract : IAsyncLifetime
{
    protected static GroupOptions Patient { get; } = new()
    {
        ElectionTimeMin = TimeSpan.FromSeconds(3),

        // A group that fell asleep while the lead of another one moves would be led in another term when it wakes.
        // No longer, since a host looks for a better leader once in a quarter of this time.
        IdleTime = TimeSpan.FromSeconds(16),
        LeadTimeMin = TimeSpan.FromMilliseconds(300),

        // On a busy machine the first election may fail, and the next comes only after such a time.
        ProposeTimeMax = TimeSpan.FromSeconds(30),
    };

    protected GroupCluster Cluster { get; private set; } = null!;

    protected abstract GroupCluster Make();

    /// <summary>One whose leaders a busy machine does not depose, and do not stay for long.</summary>
    protected abstract GroupCluster MakePatient();

    public Task InitializeAsync()
    {
        Cluster = Make();
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await Cluster.DisposeAsync();

    [Fact]
    public async Task A_site_alone_is_a_group()
    {
        var group = await Cluster.FoundAsync("A");
        var first = await Cluster.ProposeAsync(group, "one");
        var second = await Cluster.ProposeAsync(group, "two");
        Assert.True(second > first);
        Assert.Equal(["one", "two"], Cluster.Machine("A", group.Founding.Id).Entries);
        Assert.Equal("two", Encoding.ASCII.GetString((await group.ReadAsync(second)).Span));
    }

    [Fact]
    public async Task What_any_site_proposes_every_site_applies_in_one_order()
    {
        var founded = await Cluster.FoundAsync("A", "B", "C");
        var id = founded.Founding.Id;
        foreach (var site in new[] { "A", "B", "C", "B", "A" })
        {
            var group = await Cluster.FindAsync(site, id);
            await Cluster.ProposeAsync(group, $"from {site}");
            // It completes when it is applied here.
            Assert.Equal($"from {site}", Cluster.Machine(site, id).Entries[^1]);
        }

        await AssertAlikeAsync(founded, 5, "A", "B", "C");
    }

    [Fact]
    public async Task Proposals_made_at_once_are_each_applied_once()
    {
        var founded = await Cluster.FoundAsync("A", "B", "C");
        var id = founded.Founding.Id;
        var groups = new[] { founded, await Cluster.FindAsync("B", id), await Cluster.FindAsync("C", id) };
        var indices = await Cluster.RunAsync(Task.WhenAll(
            Enumerable.Range(0, 90).Select(i => groups[i % 3].ProposeAsync(Encoding.ASCII.GetBytes($"e{i}")).AsTask())));
        Assert.Equal(90, indices.Distinct().Count());
        await AssertAlikeAsync(founded, 90, "A", "B", "C");
        var applied = Cluster.Machine("A", id).Applied.ToDictionary(a => a.Index, a => a.Entry);
        for (var i = 0; i < 90; i++) Assert.Equal($"e{i}", applied[indices[i]]);
    }

    [Fact]
    public async Task Sites_that_found_a_set_at_once_are_one_group()
    {
        await Cluster.StartAllAsync("A", "B", "C");
        var groups = await Cluster.RunAsync(Task.WhenAll(
            new[] { "A", "B", "C" }.Select(s => Cluster.Host(s).FoundAsync(["A", "B", "C"], null).AsTask())));
        await Cluster.RunAsync(Task.WhenAll(groups.Select((g, i) => g.ProposeAsync(Encoding.ASCII.GetBytes($"e{i}")).AsTask())));
        await AssertAlikeAsync(groups[0], 3, "A", "B", "C");
    }

    [Fact]
    public async Task Of_two_witnesses_the_first_sites_is_taken()
    {
        await Cluster.StartAllAsync("A", "B", "W", "X");
        var groups = await Cluster.RunAsync(Task.WhenAll(
            Cluster.Host("A").FoundAsync(["A", "B"], "W").AsTask(), Cluster.Host("B").FoundAsync(["A", "B"], "X").AsTask()));
        Assert.Equal(groups[0].Founding.Witness, groups[1].Founding.Witness);
        await Cluster.ProposeAsync(groups[0], "one");
        await Cluster.ProposeAsync(groups[1], "two");
        await AssertAlikeAsync(groups[0], 2, "A", "B");
    }

    [Fact]
    public async Task With_a_witness_one_site_goes_on_alone_and_the_other_catches_up()
    {
        await Cluster.StartAllAsync("A", "B", "W");
        var group = await Cluster.RunAsync(Cluster.Host("A").FoundAsync(["A", "B"], "W").AsTask());
        await Cluster.ProposeAsync(group, "both");
        await AssertAlikeAsync(group, 1, "A", "B");
        Cluster.CutOff("B", true);
        await Cluster.InsistAsync(() => group, "alone");
        Cluster.CutOff("B", false);
        await Cluster.UntilAsync(() => Cluster.Machine("B", group.Founding.Id).Entries.Contains("alone"), "B catches up");
        await AssertAlikeAsync(group, Cluster.Machine("A", group.Founding.Id).Entries.Count, "A", "B");
    }

    [Fact]
    public async Task A_witness_that_both_have_met_may_be_away_and_votes_when_it_is_back()
    {
        await Cluster.StartAllAsync("A", "B", "W");
        await Cluster.MeetAsync("W", "A", "B");
        await Cluster.CrashAsync("W");
        Assert.Equal("W", await Cluster.RunAsync(Cluster.Host("A").ChooseWitnessAsync(["A", "B"], ["X", "W"]).AsTask()));
        var group = await Cluster.RunAsync(Cluster.Host("A").FoundAsync(["A", "B"], "W").AsTask());
        var id = group.Founding.Id;
        await Cluster.InsistAsync(() => group, "both");
        await AssertAlikeAsync(group, 1, "A", "B");

        await Cluster.StartAsync("W");
        Assert.Equal("W", (await Cluster.FindAsync("W", id)).Founding.Witness);
        await Cluster.CrashAsync("B");
        await Cluster.InsistAsync(() => group, "with W");
        Assert.Equal(["both", "with W"], Cluster.Machine("A", id).Entries);
    }

    [Fact]
    public async Task A_site_that_was_never_met_is_no_witness()
    {
        await Cluster.StartAllAsync("A", "B");
        Assert.Null(await Cluster.RunAsync(Cluster.Host("A").ChooseWitnessAsync(["A", "B"], ["W"]).AsTask()));
        var e = await Assert.ThrowsAsync<GroupException>(() => Cluster.RunAsync(Cluster.Host("A").FoundAsync(["A", "B"], "W").AsTask()));
        Assert.Equal(GroupError.NotFounded, e.Error);
        var group = await Cluster.RunAsync(Cluster.Host("A").FoundAsync(["A", "B"], null).AsTask());
        await Cluster.ProposeAsync(group, "without");
        Assert.Null(group.Founding.Witness);
    }

    [Fact]
    public async Task A_site_cut_off_commits_nothing_and_says_so()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        await Cluster.ProposeAsync(group, "before");
        Cluster.CutOff("A", true);
        var e = await Assert.ThrowsAsync<GroupException>(() => Cluster.ProposeAsync(group, "meanwhile"));
        Assert.True(e.Error is GroupError.NoMajority or GroupError.Unknown, e.ToString());
        Assert.Equal(["before"], Cluster.Machine("A", group.Founding.Id).Entries);
        Assert.NotEqual("", group.Status.Problem);
        Cluster.CutOff("A", false);
        await Cluster.InsistAsync(() => group, "after");
        await AssertAlikeAsync(group, Cluster.Machine("A", group.Founding.Id).Entries.Count, "A", "B", "C");
    }

    [Fact]
    public async Task A_leader_that_reaches_no_majority_appends_nothing()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        await Cluster.ProposeAsync(group, "before");
        await Cluster.RunAsync(group.LeadAsync("A").AsTask());
        Cluster.CutOff("A", true);
        var e = await Assert.ThrowsAsync<GroupException>(() => Cluster.ProposeAsync(group, "meanwhile"));
        Assert.Equal(GroupError.NoMajority, e.Error);
        Assert.True(e.SurelyNotCommitted);
        Cluster.CutOff("A", false);
        await Cluster.InsistAsync(() => group, "after");
        await AssertAlikeAsync(group, 2, "A", "B", "C");
    }

    [Fact]
    public async Task What_a_site_had_applied_before_a_crash_is_told_as_seen()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        var last = 0L;
        for (var i = 0; i < 5; i++) last = await Cluster.ProposeAsync(group, $"e{i}");
        await Cluster.CrashAsync("A");
        await Cluster.StartAsync("A");
        await Cluster.InsistAsync(() => Cluster.Host("A").Find(id)!, "again");
        var machine = Cluster.Machine("A", id);
        Assert.InRange(machine.SeenUntil, last, machine.Applied[^1].Index - 1);
        Assert.Equal(["e0", "e1", "e2", "e3", "e4"], machine.Entries.Take(machine.ReplayedEntries).Concat(machine.Seen));
    }

    [Fact]
    public async Task A_crash_of_all_loses_nothing_that_was_acknowledged()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        for (var i = 0; i < 20; i++) await Cluster.ProposeAsync(group, $"e{i}");
        foreach (var site in new[] { "A", "B", "C" }) await Cluster.CrashAsync(site);
        await Cluster.StartAllAsync("A", "B", "C");
        await Cluster.InsistAsync(() => Cluster.Host("B").Find(id)!, "again");
        await AssertAlikeAsync(group, 21, "A", "B", "C");
        Assert.Equal(Enumerable.Range(0, 20).Select(i => $"e{i}").Append("again"), Cluster.Machine("B", id).Entries);
        foreach (var site in new[] { "A", "B", "C" }) Assert.Equal(1, Cluster.Machine(site, id).Replayed);
    }

    [Fact]
    public async Task A_leader_that_crashes_is_replaced()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await Cluster.RunAsync(group.LeadAsync("A").AsTask());
        for (var i = 0; i < 5; i++) await Cluster.ProposeAsync(group, $"e{i}");
        await Cluster.CrashAsync("A");
        await Cluster.InsistAsync(() => Cluster.Host("B").Find(id)!, "without A");
        Assert.NotEqual("A", Cluster.Host("B").Find(id)!.Status.Leader);
        await Cluster.StartAsync("A");
        await Cluster.UntilAsync(() => Cluster.Machine("A", id).Entries.Contains("without A"), "A catches up");
        await AssertAlikeAsync(Cluster.Host("B").Find(id)!, 6, "A", "B", "C");
    }

    [Fact]
    public async Task Leadership_moves_to_where_it_is_asked_to_be()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        foreach (var site in new[] { "C", "B", "A", "B" })
        {
            await Cluster.RunAsync(group.LeadAsync(site).AsTask());
            var there = await Cluster.FindAsync(site, id);
            await Cluster.ProposeAsync(there, $"led by {site}");
            Assert.Equal(site, there.Status.Leader);
        }

        await AssertAlikeAsync(group, 4, "A", "B", "C");
        var e = await Assert.ThrowsAsync<GroupException>(() => Cluster.RunAsync(group.LeadAsync("Z").AsTask()));
        Assert.Equal(GroupError.NotMember, e.Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_member_between_leads_for_a_site_that_is_cut_off_from_the_leader_until_the_cut_ends(bool isWitness)
    {
        await using var cluster = MakePatient();
        await cluster.StartAsync("C");
        var group = await (isWitness ? cluster.FoundAsync("A", "B") : cluster.FoundAsync("A", "B", "C"));
        var id = group.Founding.Id;
        var cutOff = await cluster.FindAsync("B", id);
        if (isWitness) await cluster.GiveWitnessAsync(id, "C");
        var between = await cluster.FindAsync("C", id);
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        await cluster.UntilAsync(() => cutOff.Status.Leader == "A" && between.Status.Leader == "A", "all follow A");

        cluster.Cut("A", "B", true);
        await cluster.ProposeAsync(group, "missed");
        if (isWitness) await cluster.RunAsync(cutOff.BarrierAsync().AsTask());
        await cluster.ProposeAsync(cutOff, "from B");
        Assert.Equal(["missed", "from B"], cluster.Machine("B", id).Entries);

        // A sends nearly all, for longer than a leader takes to look for a better one.
        var term = between.Status.Term;
        for (var begun = cluster.Time.GetTimestamp(); cluster.Time.GetElapsedTime(begun) < TimeSpan.FromSeconds(5);)
            await cluster.SendAsync("A", id);
        await cluster.RunAsync(cutOff.BarrierAsync().AsTask());
        Assert.Equal(("C", term), (between.Status.Leader, between.Status.Term));
        Assert.Equal(cluster.Machine("A", id).Applied, cluster.Machine("B", id).Applied);

        cluster.Cut("A", "B", false);
        for (var sent = 0; between.Status.Leader is not ("A" or "B"); sent++)
        {
            Assert.True(sent < 10_000, "C goes on leading");
            await cluster.SendAsync("A", id);
        }
    }

    [Fact]
    public async Task The_lead_is_not_taken_for_one_site_where_another_would_lose_its_leader()
    {
        await using var cluster = MakePatient();
        var group = await cluster.FoundAsync("A", "B", "C", "D", "E");
        var id = group.Founding.Id;
        foreach (var site in new[] { "B", "C", "D", "E" }) await cluster.FindAsync(site, id);
        await cluster.RunAsync(group.LeadAsync("A").AsTask());

        // B reaches C and D. Only D reaches every site.
        foreach (var (one, other) in new[] { ("A", "B"), ("B", "E"), ("C", "E") }) cluster.Cut(one, other, true);
        await cluster.ProposeAsync(group, "missed");
        var cutOff = cluster.Host("B").Find(id)!;
        await cluster.ProposeAsync(cutOff, "from B");
        var taken = cutOff.Status;
        Assert.Equal("D", taken.Leader);
        foreach (var site in new[] { "A", "B", "C", "E" })
        {
            var member = cluster.Host(site).Find(id)!;
            await cluster.UntilAsync(() => member.Status is { Leader: "D" } status && status.Term == taken.Term, $"{site} follows D");
        }
    }

    [Fact]
    public async Task The_lead_goes_to_the_site_that_clearly_sends_most_unless_it_was_asked_to_be_elsewhere()
    {
        await using var cluster = MakePatient();
        await cluster.StartAllAsync("A", "B", "C", "D");
        var (left, asked, shared) =
            (await cluster.FoundAsync("A", "B"), await cluster.FoundAsync("A", "B", "C"), await cluster.FoundAsync("A", "B", "D"));
        foreach (var group in new[] { left, asked, shared })
        {
            await cluster.FindAsync("B", group.Founding.Id);
            await cluster.ProposeAsync(group, "first");
        }

        // While the others were founded it may have fallen asleep: then nobody leads.
        while (left.Status.Leader is null) await cluster.SendAsync("A", left.Founding.Id);
        var leader = left.Status.Leader;
        var sender = leader == "A" ? "B" : "A";
        await cluster.RunAsync(asked.LeadAsync(leader).AsTask());
        var (leaderOfShared, termOfShared) = (shared.Status.Leader, shared.Status.Term);
        // There and back: while the lead of one group has moved twice, the others' might have.
        foreach (var site in new[] { sender, leader })
        {
            for (var sent = 0; left.Status.Leader != site; sent++)
            {
                Assert.True(sent < 10_000, $"{site} has sent {sent} operations and does not lead");
                await cluster.SendAsync(site, left.Founding.Id);
                await cluster.SendAsync(sender, asked.Founding.Id);
                await cluster.SendAsync(sender, shared.Founding.Id);
                await cluster.SendAsync(leader, shared.Founding.Id);
            }
        }

        Assert.Equal(leader, asked.Status.Leader);
        Assert.Equal((leaderOfShared, termOfShared), (shared.Status.Leader, shared.Status.Term));
        var count = cluster.Machine("A", left.Founding.Id).Entries.Count;
        await cluster.ProposeAsync(left, "last");
        await cluster.UntilAsync(() => cluster.Machine("B", left.Founding.Id).Entries.Count > count, "B has the last one");
        Assert.Equal(cluster.Machine("A", left.Founding.Id).Applied, cluster.Machine("B", left.Founding.Id).Applied);
    }

    [Fact]
    public async Task A_site_leaves_the_groups_of_other_sites_too_and_a_group_that_cannot_decide_keeps_no_other_from_it()
    {
        await Cluster.StartAllAsync("A", "B", "C", "D");
        var (all, left) = (await Cluster.FoundAsync("A", "B", "C"), await Cluster.FoundAsync("A", "C", "D"));
        var there = await Cluster.FoundAsync("B", "C");
        foreach (var group in new[] { all, left, there }) await Cluster.ProposeAsync(group, "first");
        await Assert.ThrowsAsync<GroupException>(
            () => Cluster.RunAsync(Cluster.Host("A").RemoveSiteAtAsync("B", "C", evenIfUp: false).AsTask()));
        await Assert.ThrowsAsync<GroupException>(() => Cluster.RunAsync(Cluster.Host("A").RemoveSiteAsync("A").AsTask()));
        Assert.Empty(there.Status.Removed);

        await Cluster.CrashAsync("C");
        await Cluster.CrashAsync("D");
        var here = await Cluster.RunAsync(Cluster.Host("A").RemoveSiteAsync("C").AsTask());
        Assert.Equal(["A & B & C: True", "A & C & D: False"], here.Select(Told));
        Assert.Contains("no quorum", here[1].Reason, StringComparison.Ordinal);
        Assert.Equal(
            ["A & B & C: True", "B & C: True"],
            (await Cluster.RunAsync(Cluster.Host("A").RemoveSiteAtAsync("B", "C", evenIfUp: false).AsTask())).Select(Told));
        await Assert.ThrowsAsync<GroupException>(
            () => Cluster.RunAsync(Cluster.Host("A").RemoveSiteAtAsync("D", "C", evenIfUp: false).AsTask()));
        await Cluster.InsistAsync(() => there, "alone");
        Assert.Equal("C", Assert.Single(there.Status.Removed));
        Assert.Equal("C", Assert.Single(all.Status.Removed));
        Assert.Empty(left.Status.Removed);

        static string Told(SiteRemoval removal) => $"{string.Join(" & ", removal.Sites)}: {removal.IsDone}";
    }

    [Fact]
    public async Task A_site_that_is_up_leaves_when_that_is_said()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        await Cluster.StartAsync("D");
        await Cluster.ProposeAsync(group, "first");
        Assert.True(Assert.Single(await Cluster.RunAsync(Cluster.Host("D").RemoveSiteAtAsync("A", "C", evenIfUp: true).AsTask())).IsDone);
        Assert.Equal("C", Assert.Single(group.Status.Removed));
        await Cluster.InsistAsync(() => group, "without C");
    }

    [Fact]
    public async Task A_barrier_passes_when_all_that_was_committed_is_applied_here()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        var there = await Cluster.FindAsync("C", id);
        for (var i = 1; i <= 10; i++)
        {
            await Cluster.ProposeAsync(group, $"e{i}");
            await Cluster.RunAsync(there.BarrierAsync().AsTask());
            Assert.Equal(i, Cluster.Machine("C", id).Entries.Count);
        }
    }

    [Fact]
    public async Task An_entry_that_is_too_large_is_refused_and_the_largest_is_not()
    {
        var group = await Cluster.FoundAsync("A", "B", "C");
        var e = await Assert.ThrowsAsync<GroupException>(() => Cluster.ProposeAsync(group, new string('x', Bounds.GroupEntrySizeMax + 1)));
        Assert.Equal(GroupError.TooLarge, e.Error);
        Assert.True(e.SurelyNotCommitted);
        var there = await Cluster.FindAsync("B", group.Founding.Id);
        await Cluster.ProposeAsync(group, new string('x', Bounds.GroupEntrySizeMax));
        await Cluster.ProposeAsync(there, new string('y', Bounds.GroupEntrySizeMax));
        await AssertAlikeAsync(group, 2, "A", "B", "C");
    }

    [Fact]
    public async Task Founding_is_refused_where_it_makes_no_sense()
    {
        await Cluster.StartAsync("A");
        var host = Cluster.Host("A");
        foreach (var (sites, witness) in new (string[], string?)[] { (["B", "C"], null), (["B", "A"], null), (["A"], "W"), ([], null) })
        {
            var e = await Assert.ThrowsAsync<GroupException>(async () => await host.FoundAsync([.. sites], witness));
            Assert.True(e.Error is GroupError.NotMember or GroupError.NotFounded);
        }

        var away = await Assert.ThrowsAsync<GroupException>(() => Cluster.RunAsync(host.FoundAsync(["A", "B"], null).AsTask()));
        Assert.Equal(GroupError.NotFounded, away.Error);
    }

    /// <summary>All sites have applied the same number of entries, and the same ones at the same indices.</summary>
    protected async Task AssertAlikeAsync(IReplicaGroup group, int count, params string[] sites)
    {
        var id = group.Founding.Id;
        await Cluster.UntilAsync(
            () => sites.All(s => Cluster.Host(s).Find(id) is not null && Cluster.Machine(s, id).Applied.Count >= count),
            $"{count} entries at {string.Join(", ", sites)}");
        var first = Cluster.Machine(sites[0], id).Applied;
        Assert.Equal(count, first.Count);
        foreach (var site in sites) Assert.Equal(first, Cluster.Machine(site, id).Applied);
    }
}

using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Members that bar each other, and removals that not all honour.</summary>
[InSimulatedTime]
public sealed class RaftRightsTests
{
    [Theory]
    [InlineData("A")]
    [InlineData("B")]
    [InlineData("C")]
    public async Task A_barred_site_is_removed_whoever_leads(string leader)
    {
        await using var cluster = new SimulatedCluster(1);
        var id = await LedByAsync(cluster, leader, "A", "B", "C");
        cluster.Network.Bars = static (at, site) => (at, site) is ("A", "B");
        await RemovedAsync(cluster, id, "B", "A", "C");
        await cluster.InsistAsync(() => cluster.Host("A").Find(id)!, "after");
        await cluster.UntilAsync(() => cluster.Machine("C", id).Entries is [.., "after"], "C follows");
        Assert.DoesNotContain("after", cluster.Machine("B", id).Entries);
    }

    [Fact]
    public async Task A_site_that_bars_all_others_has_left_although_they_honour_nobody()
    {
        await using var cluster = new SimulatedCluster(2);
        var id = await LedByAsync(cluster, "A", "A", "B", "C");
        cluster.Network.Honours = static (_, _) => false;
        cluster.Network.Bars = static (at, _) => at == "A";
        await RemovedAsync(cluster, id, "A", "B", "C");
    }

    [Fact]
    public async Task Two_that_bar_each_other_go_on_together_afterwards()
    {
        await using var cluster = new SimulatedCluster(3);
        var id = await LedByAsync(cluster, "A", "A", "B");
        cluster.Network.Bars = static (at, site) => at != site;
        await cluster.PassAsync(2 * cluster.Options.IdleTime);
        cluster.Network.Bars = static (_, _) => false;
        await cluster.InsistAsync(() => cluster.Host("B").Find(id)!, "after");
        await cluster.UntilAsync(() => cluster.Machine("A", id).Entries is [.., "after"], "A follows");
        Assert.Empty(cluster.Host("A").Find(id)!.Status.Removed);
    }

    [Fact]
    public async Task A_witness_makes_no_majority_with_a_site_that_its_partner_bars()
    {
        await using var cluster = new SimulatedCluster(9);
        var id = await LedByAsync(cluster, "B", "A", "B");
        await cluster.StartAsync("W");
        await cluster.GiveWitnessAsync(id, "W");
        await cluster.UntilAsync(() => cluster.Host("W").Find(id) is not null && cluster.Machine("W", id).Entries is [_, ..], "W has all");
        cluster.Network.Bars = static (at, site) => (at, site) is ("A", "B");
        await Assert.ThrowsAsync<GroupException>(() => cluster.RunAsync(cluster.Host("B").Find(id)!.BarrierAsync().AsTask()));
        await cluster.InsistAsync(() => cluster.Host("A").Find(id)!, "after");
        Assert.DoesNotContain("after", cluster.Machine("B", id).Entries);

        cluster.Network.Bars = static (_, _) => false;
        await cluster.InsistAsync(() => cluster.Host("B").Find(id)!, "back");
    }

    [Fact]
    public async Task An_unfit_witness_gets_no_further_entry_and_is_removed()
    {
        await using var cluster = new SimulatedCluster(4);
        var id = await LedByAsync(cluster, "A", "A", "B");
        await cluster.StartAsync("W");
        await cluster.GiveWitnessAsync(id, "W");
        await cluster.UntilAsync(() => cluster.Host("W").Find(id) is not null && cluster.Machine("W", id).Entries is [_, ..], "W has all");
        cluster.Network.Honours = static (_, _) => false;
        cluster.Network.UnfitWitness = "W";
        await cluster.InsistAsync(() => cluster.Host("B").Find(id)!, "secret");
        await RemovedAsync(cluster, id, "W", "A", "B");
        Assert.DoesNotContain("secret", cluster.Machine("W", id).Entries);
    }

    [Fact]
    public async Task A_removal_counts_with_the_majority_and_the_disagreement_is_shown()
    {
        await using var cluster = new SimulatedCluster(5);
        var id = await LedByAsync(cluster, "B", "A", "B", "C");
        cluster.Network.Honours = static (_, _) => false;
        var refused = Assert.Single(await cluster.RunAsync(cluster.Host("A").RemoveSiteAsync("C").AsTask()));
        Wording.AssertNames(refused.Reason, "removal of C", "at B, C", "CHEOPS_ADMINS");
        Assert.False(Assert.Single(await cluster.RunAsync(cluster.Host("A").RemoveSiteAtAsync("B", "C", true).AsTask())).IsDone);

        cluster.Network.Honours = static (at, _) => at == "C";
        Assert.True(Assert.Single(await cluster.RunAsync(cluster.Host("A").RemoveSiteAsync("C").AsTask())).IsDone);
        await RemovedAsync(cluster, id, "C", "A", "B");
        foreach (var site in new[] { "A", "B" })
            Assert.Contains("is refused at B:", cluster.Host(site).Find(id)!.Status.Dispute, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_leader_asks_the_voters_when_a_member_of_an_earlier_release_has_not()
    {
        await using var cluster = new SimulatedCluster(6);
        var id = await LedByAsync(cluster, "B", "A", "B", "C");
        cluster.Network.Honours = static (_, _) => false;
        var members = ((Raft.Groups.ReplicaGroup)cluster.Host("A").Find(id)!).Members;
        var question = new GroupFrame { Kind = GroupFrameKind.Remove };
        var answer = await cluster.RunAsync(members.AskAsync("B", question, "C"u8.ToArray(), TimeSpan.FromSeconds(10), default));
        Assert.Equal(0, answer.A);
        Assert.Empty(cluster.Host("B").Find(id)!.Status.Removed);
    }

    [Fact]
    public async Task A_site_may_always_leave()
    {
        await using var cluster = new SimulatedCluster(7);
        var id = await LedByAsync(cluster, "B", "A", "B", "C");
        cluster.Network.Honours = static (_, _) => false;
        await cluster.RunAsync(Task.WhenAll(
            cluster.Host("C").RemoveSiteAtAsync("A", "C", true).AsTask(), cluster.Host("C").RemoveSiteAtAsync("B", "C", true).AsTask()));
        await RemovedAsync(cluster, id, "C", "A", "B");
    }

    [Fact]
    public async Task Of_two_the_other_does_not_accept_a_removal_that_it_does_not_honour_and_can_be_taken_back()
    {
        await using var cluster = new SimulatedCluster(8);
        var id = await LedByAsync(cluster, "A", "A", "B");
        cluster.Network.Honours = static (_, _) => false;
        Assert.False(Assert.Single(await cluster.RunAsync(cluster.Host("A").RemoveSiteAsync("B").AsTask())).IsDone);

        await cluster.CrashAsync("B");
        Assert.True(Assert.Single(await cluster.RunAsync(cluster.Host("A").RemoveSiteAsync("B").AsTask())).IsDone);
        await cluster.StartAsync("B");
        await cluster.UntilAsync(() => cluster.Host("B").Find(id)!.Status.Dispute.Length > 0, "B shows that it disagrees");
        Assert.Empty(cluster.Host("B").Find(id)!.Status.Removed);

        await cluster.RunAsync(cluster.Host("A").ReadmitAsync(id, "B").AsTask());
        await cluster.InsistAsync(() => cluster.Host("A").Find(id)!, "after");
        await cluster.UntilAsync(() => cluster.Machine("B", id).Entries is [.., "after"], "B follows");
    }

    private static async Task<GroupId> LedByAsync(SimulatedCluster cluster, string leader, params string[] sites)
    {
        var id = (await cluster.FoundAsync(sites)).Founding.Id;
        var group = await cluster.FindAsync(leader, id);
        await cluster.InsistAsync(() => group, "first");
        foreach (var site in sites) await cluster.UntilAsync(() => cluster.Machine(site, id).Entries is [_, ..], $"{site} follows");
        await cluster.RunAsync(group.LeadAsync(leader).AsTask());
        return id;
    }

    private static Task RemovedAsync(SimulatedCluster cluster, GroupId id, string removed, params string[] at) => cluster.UntilAsync(
        () => at.All(site => cluster.Host(site).Find(id)!.Status.Removed.SequenceEqual([removed])), $"{removed} is removed");
}

using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A member whose log is put back to a backup, after it has committed an entry with one other member.</summary>
[InSimulatedTime]
public sealed class RaftRestoreTests
{
    [Fact]
    public async Task A_copy_takes_no_part_until_it_has_heard_who_may_have_more()
    {
        await using var cluster = Impatient();
        var id = await LoseAcknowledgedAsync(cluster, isNoticed: true);
        await cluster.CrashAsync("A");
        foreach (var site in new[] { "B", "C" }) await cluster.StartAsync(site);

        foreach (var site in new[] { "B", "C" })
            await Assert.ThrowsAsync<GroupException>(() => cluster.ProposeAsync(cluster.Host(site).Find(id)!, "too early"));
        Assert.Contains("heard from A", cluster.Host("C").Find(id)!.Status.Problem, StringComparison.Ordinal);
        Assert.True(cluster.Host("C").MayLackAcknowledged);

        await cluster.StartAsync("A");
        await AssertNothingLostAsync(cluster, id);
        await cluster.UntilAsync(() => !cluster.Host("C").MayLackAcknowledged, "C is trusted again");
        Assert.True(cluster.Machine("C", id).ForgottenUntil >= cluster.Machine("C", id).Applied[1].Index);
    }

    [Fact]
    public async Task Nobody_votes_for_a_log_that_lacks_what_was_told_as_committed()
    {
        await using var cluster = Impatient();
        var id = await LoseAcknowledgedAsync(cluster, isNoticed: false);

        // A tells how it stands, and can give nothing.
        var hasTold = false;
        cluster.Network.Sent = (from, to, frame) =>
        {
            if (from == "A" && frame.Kind == GroupFrameKind.Append) throw new IOException("it is lost");
            if ((from, to, frame.Kind, frame.B) == ("A", "C", GroupFrameKind.Compare, 1)) hasTold = true;
        };
        await cluster.StartAsync("C");
        await cluster.UntilAsync(() => hasTold, "A has told");
        await cluster.CrashAsync("A");
        await cluster.StartAsync("B");
        await Assert.ThrowsAsync<GroupException>(() => cluster.ProposeAsync(cluster.Host("B").Find(id)!, "too early"));

        cluster.Network.Sent = null;
        await cluster.StartAsync("A");
        await AssertNothingLostAsync(cluster, id);
    }

    [Fact]
    public async Task Members_that_are_all_copies_go_on_with_the_newest_log()
    {
        await using var cluster = Impatient();
        var id = await LoseAcknowledgedAsync(cluster, isNoticed: true);
        await cluster.CrashAsync("A");
        foreach (var site in new[] { "A", "B" }) cluster.Restore(site, cluster.Backup(site), isNoticed: true);
        foreach (var site in new[] { "C", "B", "A" }) await cluster.StartAsync(site);
        await AssertNothingLostAsync(cluster, id);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 6)]
    [InlineData(6, 1)]
    public async Task Two_histories_are_reported_and_never_mixed(int lost, int later)
    {
        await using var cluster = Impatient();
        var id = await LoseAcknowledgedAsync(cluster, isNoticed: false, lost + 1);
        await cluster.CrashAsync("A");
        foreach (var site in new[] { "B", "C" }) await cluster.StartAsync(site);
        for (var i = 0; i < later; i++) await cluster.InsistAsync(() => cluster.Host("B").Find(id)!, "later");

        await cluster.StartAsync("A");
        await cluster.UntilAsync(
            () => Reports("A", "B") && Reports("A", "C") && Reports("B", "A") && Reports("C", "A"), "all report the fork");
        await Assert.ThrowsAsync<GroupException>(() => cluster.ProposeAsync(cluster.Host("A").Find(id)!, "refused"));
        await cluster.InsistAsync(() => cluster.Host("B").Find(id)!, "last");
        Assert.Equal(["first", "acknowledged"], cluster.Machine("A", id).Entries.Distinct());

        await cluster.CrashAsync("A");
        cluster.Wipe("A");
        await cluster.StartAsync("A");
        await cluster.FindAsync("A", id);
        await cluster.UntilAsync(() => cluster.Machine("A", id).Entries.Contains("last"), "A rejoins with new data");
        Assert.Equal(["first", "later", "last"], cluster.Machine("A", id).Entries.Distinct());

        bool Reports(string site, string other) => cluster.Machine(site, id).Forks.Contains(other);
    }

    private static SimulatedCluster Impatient()
    {
        var cluster = new SimulatedCluster(7);
        cluster.Options = cluster.Options with { ProposeTimeMax = TimeSpan.FromSeconds(1.5) };
        return cluster;
    }

    // Afterwards only A is up, and only A has the second entry.
    private static async Task<GroupId> LoseAcknowledgedAsync(SimulatedCluster cluster, bool isNoticed, int times = 1)
    {
        var group = await cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await cluster.InsistAsync(() => group, "first");
        foreach (var site in new[] { "B", "C" })
        {
            await cluster.FindAsync(site, id);
            await cluster.UntilAsync(() => cluster.Machine(site, id).Entries.Count > 0, $"{site} has it");
        }

        foreach (var site in new[] { "B", "C" }) await cluster.CrashAsync(site);
        var backup = cluster.Backup("C");
        await cluster.StartAsync("C");
        for (var i = 0; i < times; i++) await cluster.InsistAsync(() => group, "acknowledged");
        await cluster.CrashAsync("C");
        cluster.Restore("C", backup, isNoticed);
        return id;
    }

    private static async Task AssertNothingLostAsync(SimulatedCluster cluster, GroupId id)
    {
        await cluster.InsistAsync(() => cluster.Host("B").Find(id)!, "last");
        foreach (var site in new[] { "A", "B", "C" })
        {
            await cluster.UntilAsync(() => cluster.Machine(site, id).Entries.Contains("last"), $"{site} goes on");
            Assert.Equal(["first", "acknowledged", "last"], cluster.Machine(site, id).Entries.Distinct());
            Assert.Empty(cluster.Machine(site, id).Forks);
        }
    }
}

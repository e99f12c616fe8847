using Cheops.Proto.Operations;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>The real host keeps the contract also with the election's twin, and then never leaves the scheduler.</summary>
[InSimulatedTime]
public sealed class SimulatedGroupTests : GroupContract
{
    protected override GroupCluster Make() => new SimulatedCluster(1);

    protected override GroupCluster MakePatient() => new SimulatedCluster(1) { Options = Patient };

    [Fact]
    public async Task A_site_whose_log_has_lost_its_end_tells_no_more_entries_as_applied_than_as_committed()
    {
        await using var cluster = new SimulatedCluster(1);
        var group = await cluster.FoundAsync("A", "B", "C");
        var (id, last) = (group.Founding.Id, 0L);
        for (var i = 0; i < 10; i++) last = await cluster.ProposeAsync(group, $"e{i}");
        foreach (var site in (string[])["A", "B", "C"]) await cluster.CrashAsync(site);
        cluster.Log("A").LoseEnd(keptPerMille: 600);
        await cluster.StartAsync("A", checkpoint: cluster.Machine("A", id).Applied);
        var status = cluster.Host("A").Find(id)!.Status;
        Assert.Equal((last, last, last), (status.AppliedIndex, status.CommitIndex, status.LastIndex));
    }

    [Fact]
    public async Task An_entry_whose_leader_stops_before_the_commit_is_not_appended_again()
    {
        await using var cluster = new SimulatedCluster(1);
        var group = await cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        var member = await cluster.FindAsync("B", id);
        var before = await cluster.InsistAsync(() => member, "first");

        // Both followers get the entry, and the leader hears from neither.
        cluster.Network.Drops = (_, to, frame) => (to, frame.Kind) == ("A", GroupFrameKind.Reply);
        var proposing = cluster.ProposeAsync(member, "once");
        await cluster.UntilAsync(() => member.Status.LastIndex > before, "B has the entry");
        await cluster.RunAsync(cluster.Host("A").DisposeAsync().AsTask());

        Assert.Equal(before + 1, await proposing);
        await cluster.InsistAsync(() => member, "last");
        Assert.Equal(3, cluster.Machine("B", id).Entries.Count);
    }

    [Fact]
    public async Task An_entry_that_all_hold_and_nobody_knows_as_committed_is_applied_when_the_links_are_back()
    {
        await using var cluster = new SimulatedCluster(1);
        cluster.Options = cluster.Options with { IdleTime = TimeSpan.FromSeconds(1) };
        string[] sites = ["A", "B", "C"];
        var group = await cluster.FoundAsync(sites);
        var id = group.Founding.Id;
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        var before = await cluster.ProposeAsync(group, "first");

        cluster.Network.Drops = (_, to, frame) => (to, frame.Kind) == ("A", GroupFrameKind.Reply);
        var proposing = cluster.ProposeAsync(group, "undecided");
        await cluster.UntilAsync(() => sites.All(site => cluster.Host(site).Find(id)?.Status.LastIndex > before), "all have the entry");
        foreach (var site in sites) cluster.CutOff(site, true);
        await Assert.ThrowsAsync<GroupException>(() => proposing);
        await cluster.UntilAsync(() => sites.All(site => !cluster.Host(site).Find(id)!.Status.IsAwake), "all sleep");

        cluster.Network.Drops = (_, _, _) => false;
        foreach (var site in sites) cluster.CutOff(site, false);
        await cluster.UntilAsync(() => sites.All(site => cluster.Machine(site, id).Entries.Count == 2), "all apply it");
    }

    [Fact]
    public async Task A_group_that_has_a_majority_stays_awake_until_its_last_entry_is_decided()
    {
        await using var cluster = new SimulatedCluster(1);
        cluster.Options = cluster.Options with { IdleTime = TimeSpan.FromSeconds(1) };
        string[] sites = ["A", "B", "C"];
        var group = await cluster.FoundAsync(sites);
        var id = group.Founding.Id;
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        await cluster.ProposeAsync(group, "first");

        // The links stay up, so no comparison follows.
        cluster.Network.Drops = (_, _, frame) => frame.Kind == GroupFrameKind.Reply;
        await Assert.ThrowsAsync<GroupException>(() => cluster.ProposeAsync(group, "undecided"));
        for (var begun = cluster.Time.GetTimestamp(); cluster.Time.GetElapsedTime(begun).TotalSeconds < 10; await cluster.PassAsync())
            Assert.All(sites, site => Assert.True(cluster.Host(site).Find(id)!.Status.IsAwake));

        cluster.Network.Drops = null;
        await cluster.UntilAsync(() => sites.All(site => cluster.Machine(site, id).Entries.Count == 2), "all apply it");
    }

    [Fact]
    public async Task A_group_of_one_site_applies_its_last_entry_again_after_a_crash()
    {
        await using var cluster = new SimulatedCluster(1);
        var group = await cluster.FoundAsync("A");
        await cluster.ProposeAsync(group, "last");

        await cluster.CrashAsync("A");
        await cluster.StartAsync("A");

        await cluster.UntilAsync(() => cluster.Machine("A", group.Founding.Id).Entries.Contains("last"), "A applies it unasked");
    }

    [Fact]
    public async Task A_leader_that_gives_no_reason_for_a_refusal_may_have_appended_the_entry()
    {
        await using var cluster = new SimulatedCluster(1);
        var group = await cluster.FoundAsync("A", "B", "C");
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        var member = await cluster.FindAsync("B", group.Founding.Id);
        await cluster.InsistAsync(() => member, "first");
        GroupFrame? ofLeader = null;
        cluster.Network.Sent = (from, _, frame) => ofLeader = from == "A" ? frame : ofLeader;
        await cluster.UntilAsync(() => ofLeader is not null, "A sends a heartbeat");

        // Releases up to 0.2.0 respond so when they stop while they wait for the commit.
        var proposals = new List<GroupFrame>();
        cluster.Network.Drops = (_, _, frame) =>
        {
            if (frame.Kind == GroupFrameKind.Propose) proposals.Add(frame);
            return frame.Kind == GroupFrameKind.Propose;
        };
        var proposing = cluster.ProposeAsync(member, "perhaps");
        await cluster.UntilAsync(() => proposals.Count > 0, "B proposes");
        var refusal = new byte[GroupFrame.HeaderSize];
        var unable = ofLeader!.Value with { Kind = GroupFrameKind.Refused, Request = proposals[0].Request, A = (long)GroupRefusal.Unable };
        unable.Write(refusal);
        cluster.Network.Inject("A", "B", refusal);

        var failure = await Assert.ThrowsAsync<GroupException>(() => proposing);
        Assert.Contains("after it received", failure.Message, StringComparison.Ordinal);
        Assert.Equal((GroupError.Unknown, 1), (failure.Error, proposals.Count));
    }

    [Fact]
    public async Task A_snapshot_travels_without_leaving_the_scheduler()
    {
        await using var cluster = new SimulatedCluster(1);
        cluster.Options = cluster.Options with { LogSizeKept = 4_096 };
        var group = await cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await cluster.ProposeAsync(group, "first");
        await cluster.CrashAsync("C");
        var last = 0L;
        for (var i = 0; i < 40; i++) last = await cluster.InsistAsync(() => group, $"e{i}".PadRight(500));
        foreach (var site in (string[])["A", "B"])
        {
            await cluster.UntilAsync(() => cluster.Host(site).Find(id)!.Status.AppliedIndex >= last, $"{site} has all");
            cluster.Machine(site, id).ReplayFrom = last + 1;
            await cluster.RunAsync(cluster.Host(site).ReclaimAsync());
        }

        var hasSnapshot = false;
        cluster.Network.Sent = (_, _, frame) => hasSnapshot |= frame.Kind == GroupFrameKind.Snapshot;
        await cluster.StartAsync("C");
        await cluster.UntilAsync(() => cluster.Machine("C", id).Entries.Count == 41, "C catches up");
        Assert.True(hasSnapshot);
    }

    [Fact]
    public async Task A_host_closes_at_once_while_it_asks_a_silent_leader_whether_it_is_there()
    {
        await using var cluster = new SimulatedCluster(1);
        var group = await cluster.FoundAsync("A", "B", "C");
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        var members = new[] { await cluster.FindAsync("B", group.Founding.Id), await cluster.FindAsync("C", group.Founding.Id) };
        await cluster.UntilAsync(() => members.All(member => member.Status.Leader == "A"), "both follow A");

        var isAsking = false;
        cluster.Network.Drops = (from, _, frame) => (from, frame.Kind) == ("B", GroupFrameKind.Barrier) && (isAsking = true);
        cluster.Cut("A", "C", true);
        await cluster.UntilAsync(() => isAsking, "C wants B's vote, and B asks A first");

        // A host that spins is stopped by a bar, so that the test fails and does not hang.
        var looks = 0;
        cluster.Network.Looked = () => looks++;
        cluster.Network.Bars = (_, _) => looks > 1_000;
        await cluster.CrashAsync("B");
        Assert.InRange(looks, 0, 100);
    }
}

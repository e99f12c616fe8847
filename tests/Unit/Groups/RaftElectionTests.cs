using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Raft.Consensus;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>When the real host elects a leader, and when it does not.</summary>
[InSimulatedTime]
public sealed class RaftElectionTests : IAsyncLifetime
{
    // No group falls asleep meanwhile: who wakes one begins a term.
    private readonly SimulatedCluster _cluster = new(5)
    {
        Options = new GroupOptions { ElectionTimeMin = TimeSpan.FromSeconds(3), IdleTime = TimeSpan.FromMinutes(2) },
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_site_that_comes_back_disturbs_neither_leader_nor_term_however_often_it_has_campaigned()
    {
        var group = await _cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await _cluster.ProposeAsync(group, "one");
        await _cluster.RunAsync(group.LeadAsync("A").AsTask());
        await _cluster.FindAsync("C", id);
        await _cluster.UntilAsync(
            () => _cluster.Machine("C", id).Entries is ["one"] && _cluster.Host("C").Find(id)!.Status.Leader == "A", "C follows A");
        var term = group.Status.Term;

        _cluster.CutOff("C", true);
        var lonely = _cluster.Host("C").Find(id)!;
        // As long as it takes until it gives up, it tries to be elected.
        await Assert.ThrowsAsync<GroupException>(() => _cluster.ProposeAsync(lonely, "never"));
        Assert.NotEqual("A", lonely.Status.Leader);
        Assert.Equal(term, lonely.Status.Term);
        await _cluster.ProposeAsync(group, "two");

        _cluster.CutOff("C", false);
        await _cluster.UntilAsync(() => _cluster.Machine("C", id).Entries is ["one", "two"], "C catches up");
        await _cluster.ProposeAsync(group, "three");
        await _cluster.UntilAsync(() => _cluster.Machine("C", id).Entries is ["one", "two", "three"], "C follows again");
        Assert.Equal(("A", term), (group.Status.Leader, group.Status.Term));
        Assert.Equal(("A", term), (lonely.Status.Leader, lonely.Status.Term));
    }

    [Fact]
    public async Task A_member_of_a_new_group_skips_the_pre_vote_only_for_the_first_term()
    {
        var group = (ReplicaGroup)await _cluster.FoundAsync("A", "B", "C");
        var asked = new List<long>();
        _cluster.Network.Sent = (_, _, frame) => asked.AddRange(frame.Kind == GroupFrameKind.PreVote ? [frame.A] : []);
        var node = await _cluster.RunAsync(group.Node.WakeAsync(campaigns: true, default).AsTask());

        // Its timer expires late, after another member was elected in the first term.
        await _cluster.RunAsync(((IElectorate)node).AskForPreVoteAsync("B", new Candidacy(2, 1, 1), default));
        await _cluster.ProposeAsync(group, "one");
        Assert.Equal([2], asked);
    }

    [Fact]
    public async Task Two_elect_a_leader_although_one_has_the_longer_log_and_the_other_a_much_later_term()
    {
        _cluster.Options = _cluster.Options with { ElectionTimeMin = TimeSpan.FromMilliseconds(300) };
        var group = await _cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await _cluster.InsistAsync(() => group, "one");
        var behind = (ReplicaGroup)await _cluster.FindAsync("B", id);
        await _cluster.UntilAsync(() => _cluster.Machine("B", id).Entries.Contains("one"), "B follows");
        _cluster.CutOff("B", true);
        await _cluster.InsistAsync(() => group, "two");
        await _cluster.CrashAsync("C");
        await _cluster.UntilAsync(() => group.Status.Leader is null && behind.Status.Leader is null, "nobody leads");

        // As after campaigns that nobody won.
        await behind.Node.StopAsync();
        await behind.Log.VoteAsync(group.Status.Term + 10, null);
        _cluster.CutOff("B", false);

        await _cluster.InsistAsync(() => group, "three");
        await _cluster.UntilAsync(
            () => _cluster.Machine("B", id).Entries.Distinct().SequenceEqual(["one", "two", "three"]), "B catches up");
    }

    [Fact]
    public async Task A_member_that_has_not_applied_changes_of_the_members_is_not_elected_by_the_former_ones()
    {
        var group = await _cluster.FoundAsync("A", "B", "C", "D", "E");
        var id = group.Founding.Id;
        await _cluster.InsistAsync(() => group, "one");
        var stuck = (ReplicaGroup)await _cluster.FindAsync("C", id);
        string[] returning = ["D", "E"];
        foreach (var site in returning) await _cluster.FindAsync(site, id);
        foreach (var site in returning) await _cluster.RunAsync(((ReplicaGroup)group).RemoveAsync(site, default).AsTask());
        await _cluster.UntilAsync(() => stuck.Status.Removed.Length == 2, "C counts three voters");

        // C gets the entries that take both back, but applies neither, and is told no roster.
        _cluster.Machine("C", id).IsFull = true;
        _cluster.Network.Drops = static (from, to, frame) => frame.Kind == GroupFrameKind.Found && (from == "C" || to == "C");
        await _cluster.InsistAsync(() => group, "two");
        foreach (var site in returning) await _cluster.RunAsync(_cluster.Host("A").ReadmitAsync(id, site).AsTask());
        var other = await _cluster.FindAsync("B", id);
        await _cluster.UntilAsync(
            () => new[] { stuck, other }.All(member => member.Status.CommitIndex == group.Status.LastIndex), "B and C have all");
        Assert.Equal(2, stuck.Status.Removed.Length);

        // B and C are a majority of the former three, and the others are one of the five.
        foreach (var far in returning.Append("A"))
        {
            foreach (var near in new[] { "B", "C" }) _cluster.Network.Cut(near, far, true);
        }

        await _cluster.InsistAsync(() => group, "three");
        var refused = await Assert.ThrowsAsync<GroupException>(() => _cluster.ProposeAsync(stuck, "never"));
        Assert.DoesNotContain("never", _cluster.Machine("B", id).Entries);
        Assert.Equal(GroupError.NoMajority, refused.Error);

        _cluster.Machine("C", id).IsFull = false;
        foreach (var site in new[] { "B", "C" }) _cluster.CutOff(site, false);
        await _cluster.UntilAsync(() => _cluster.Machine("C", id).Entries.Distinct().SequenceEqual(["one", "two", "three"]), "C has all");
        await _cluster.RunAsync(stuck.LeadAsync("C").AsTask());
    }

    [Fact]
    public async Task Of_two_that_ask_each_other_for_their_votes_at_once_one_stands()
    {
        var group = await _cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await _cluster.ProposeAsync(group, "one");
        await _cluster.RunAsync(group.LeadAsync("A").AsTask());
        await _cluster.FindAsync("C", id);
        await _cluster.UntilAsync(
            () => new[] { "B", "C" }.All(site => _cluster.Host(site).Find(id)?.Status.Leader == "A"), "both follow A");

        // C knows first that A is gone; B learns it while C's request is on its way. So the two requests cross, and so do their responses.
        _cluster.Network.Delays["B"] = _cluster.Network.Delays["C"] = TimeSpan.FromMilliseconds(50);
        var sent = new List<(string From, GroupFrameKind Kind)>();
        _cluster.Network.Sent = (from, _, frame) => sent.Add((from, frame.Kind));
        _cluster.Network.Cut("A", "C", true);
        await _cluster.UntilAsync(() => sent.Contains(("C", GroupFrameKind.Grant)), "C asks B");
        _cluster.Network.Leave("A");
        await _cluster.UntilAsync(() => _cluster.Host("C").Find(id)!.Status.Leader is "B" or "C", "another one leads");

        var beforeAnybodyStood = sent.TakeWhile(message => message.Kind is not (GroupFrameKind.PreVote or GroupFrameKind.Vote));
        Assert.Equal(["C", "B"], beforeAnybodyStood.Where(message => message.Kind == GroupFrameKind.Grant).Select(message => message.From));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    public async Task A_site_that_has_lost_the_leader_does_not_disturb_a_hand_over_whenever_that_begins(int syncMs)
    {
        for (var afterMs = 0; afterMs <= 400; afterMs += 20)
        {
            await using var cluster = new SimulatedCluster(afterMs) { Options = new GroupOptions(), SyncsByItself = false };
            var (group, sent) = await LedByAAsync(cluster, syncMs);
            cluster.Cut("A", "B", true);
            await cluster.PassAsync(TimeSpan.FromMilliseconds(afterMs));
            await cluster.RunAsync(group.LeadAsync("C").AsTask());
            await cluster.PassAsync(TimeSpan.FromSeconds(3));
            Assert.Equal((afterMs, "C"), (afterMs, Candidates(sent)));
        }
    }

    [Fact]
    public async Task A_member_whose_election_time_runs_out_does_not_disturb_a_hand_over()
    {
        for (var afterMs = 800; afterMs <= 2_400; afterMs += 40)
        {
            await using var cluster = new SimulatedCluster(afterMs) { Options = new GroupOptions(), SyncsByItself = false };
            var (group, sent) = await LedByAAsync(cluster, syncMs: 60);
            cluster.Network.Drops = static (from, to, frame) => (from, to, frame.Kind) is ("A", "B", GroupFrameKind.Append);
            await cluster.PassAsync(TimeSpan.FromMilliseconds(afterMs));
            await cluster.RunAsync(group.LeadAsync("C").AsTask());
            await cluster.PassAsync(TimeSpan.FromSeconds(3));
            Assert.Equal((afterMs, "C"), (afterMs, Candidates(sent)));
        }
    }

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    [InlineData(200)]
    public async Task A_lost_leader_is_replaced_in_one_election_although_votes_take_their_time(int syncMs)
    {
        await using var cluster = new SimulatedCluster(1) { Options = new GroupOptions(), SyncsByItself = false };
        var (_, sent) = await LedByAAsync(cluster, syncMs);
        await cluster.CrashAsync("A");
        await cluster.PassAsync(TimeSpan.FromSeconds(3));
        Assert.Equal("B", Candidates(sent));
    }

    private static async Task<(IReplicaGroup, List<(string From, GroupFrame Frame)>)> LedByAAsync(SimulatedCluster cluster, int syncMs)
    {
        string[] sites = ["A", "B", "C"];
        var group = await cluster.FoundAsync(sites);
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        await cluster.ProposeAsync(group, "one");
        await cluster.PassAsync(TimeSpan.FromMilliseconds(100));
        foreach (var site in sites)
            (cluster.Network.Delays[site], cluster.SyncTimes[site]) = (TimeSpan.FromMilliseconds(10), TimeSpan.FromMilliseconds(syncMs));
        var sent = new List<(string From, GroupFrame Frame)>();
        cluster.Network.Sent = (from, _, frame) => sent.Add((from, frame));
        return (group, sent);
    }

    // One name for each election.
    private static string Candidates(List<(string From, GroupFrame Frame)> sent) => string.Join(
        ' ', sent.Where(one => one.Frame.Kind == GroupFrameKind.Vote).DistinctBy(one => (one.From, one.Frame.A)).Select(one => one.From));

    [Fact]
    public async Task Elections_take_their_time_from_the_slowest_link_of_the_group()
    {
        var near = await _cluster.FoundAsync("A", "B");
        var far = await _cluster.FoundAsync("A", "B", "C");
        Assert.Equal((3000.0, 3000.0), (TimeOf(near), TimeOf(far)));
        _cluster.Network.RoundTrips["B"] = TimeSpan.FromMilliseconds(20);
        Assert.Equal((3000.0, 3000.0), (TimeOf(near), TimeOf(far)));
        _cluster.Network.RoundTrips["C"] = TimeSpan.FromMilliseconds(450);
        Assert.Equal((3000.0, 4500.0), (TimeOf(near), TimeOf(far)));
        _cluster.Network.RoundTrips["B"] = TimeSpan.FromMilliseconds(600);
        Assert.Equal((6000.0, 6000.0), (TimeOf(near), TimeOf(far)));

        static double TimeOf(IReplicaGroup group) => ((ReplicaGroup)group).Node.ElectionTime.TotalMilliseconds;
    }
}

using System.Collections.Concurrent;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A far follower may apply an entry that the leader does not know as committed, but only one that a majority holds.</summary>
[InSimulatedTime]
public sealed class CommitOnArrivalTests : IAsyncLifetime
{
    private readonly SimulatedCluster _cluster = new(5)
    {
        Options = new GroupOptions { ElectionTimeMin = TimeSpan.FromSeconds(10), IdleTime = TimeSpan.FromMinutes(1) },
        SyncsByItself = false,
    };

    private readonly ConcurrentQueue<(string From, GroupFrame Frame)> _sent = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData("ABC", true, true)]
    [InlineData("ABC", false, false)]
    [InlineData("ABCD", true, false)]
    [InlineData("ABCDE", true, false)]
    public async Task Only_far_followers_among_three_voters_commit_an_entry_when_it_arrives(string sites, bool isFar, bool commits)
    {
        var (leader, follower, index) = await LeadAsync(sites, isFar);
        _cluster.Network.Drops = static (_, to, _) => to == "A";
        _ = leader.ProposeAsync("next"u8.ToArray()).AsTask();
        await _cluster.UntilAsync(() => Acknowledged("B", index), "B has it");
        await RestAsync();
        Assert.Equal((index - 1, commits ? index : index - 1), (leader.Status.CommitIndex, follower.Status.CommitIndex));
    }

    [Theory]
    [InlineData("A", true)]
    [InlineData("B", true)]
    [InlineData("A", false)]
    [InlineData("B", false)]
    public async Task Nobody_applies_an_entry_before_both_of_a_pair_have_synced_it(string slow, bool isFar)
    {
        var (leader, follower, index) = await LeadAsync("AB", isFar);
        _cluster.Unsynced = slow;
        var proposal = leader.ProposeAsync("next"u8.ToArray()).AsTask();
        await _cluster.UntilAsync(() => (slow == "A" ? leader : follower).Status.LastIndex == index, "it is appended");
        await RestAsync();
        Assert.Equal((index - 1, index - 1), (leader.Status.CommitIndex, follower.Status.CommitIndex));

        _cluster.Unsynced = null;
        Assert.Equal(index, await _cluster.RunAsync(proposal));
    }

    [Fact]
    public async Task A_barrier_covers_what_only_a_follower_knows_as_committed()
    {
        var (leader, follower, index) = await LeadAsync("ABC", isFar: true);

        // Heartbeats are answered, so the leader knows that it leads.
        _cluster.Network.Drops = (_, to, frame) => to == "A" && frame.Kind == GroupFrameKind.Reply && frame.C == index;
        _ = leader.ProposeAsync("next"u8.ToArray()).AsTask();
        await _cluster.UntilAsync(() => follower.Status.AppliedIndex == index && Acknowledged("B", index), "B has applied it");
        var barrier = leader.BarrierAsync().AsTask();
        await RestAsync();
        Assert.False(barrier.IsCompleted);

        _cluster.Network.Drops = null;
        await _cluster.ProposeAsync(leader, "last");
        await _cluster.RunAsync(barrier);
    }

    [Fact]
    public async Task A_follower_whose_disk_fails_under_its_committed_proposal_does_not_call_it_refused()
    {
        var (leader, follower, index) = await LeadAsync("ABC", isFar: true);
        _cluster.Unsynced = "B";
        var proposal = follower.ProposeAsync("next"u8.ToArray()).AsTask();
        await _cluster.UntilAsync(() => leader.Status.CommitIndex == index, "the others have committed it");
        await RestAsync();
        _cluster.Log("B").Fail();
        Assert.False((await Assert.ThrowsAsync<GroupException>(() => _cluster.RunAsync(proposal))).SurelyNotCommitted);
    }

    private bool Acknowledged(string site, long index) =>
        _sent.Any(sent => sent.From == site && sent.Frame.Kind == GroupFrameKind.Reply && sent.Frame.C == index);

    private async Task RestAsync()
    {
        for (var i = 0; i < 30; i++) await _cluster.PassAsync();
    }

    // The index is that of the next entry.
    private async Task<(IReplicaGroup Leader, IReplicaGroup Follower, long Index)> LeadAsync(string names, bool isFar)
    {
        string[] sites = [.. names.Select(name => name.ToString())];
        if (isFar) _cluster.Network.RoundTrip = TimeSpan.FromMilliseconds(Bounds.FarRoundTripMs);
        var leader = await _cluster.FoundAsync(sites);
        await RestAsync();
        await _cluster.InsistAsync(() => leader, "first");
        await _cluster.RunAsync(leader.LeadAsync("A").AsTask());
        var index = await _cluster.ProposeAsync(leader, "second");
        await _cluster.UntilAsync(
            () => sites.All(site => _cluster.Host(site).Find(leader.Founding.Id)?.Status.AppliedIndex == index), "all have it");
        _cluster.Network.Sent = (from, _, frame) => _sent.Enqueue((from, frame));
        return (leader, _cluster.Host("B").Find(leader.Founding.Id)!, index + 1);
    }
}

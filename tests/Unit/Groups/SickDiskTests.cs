using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Raft.Protocol;
using Cheops.Store;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A member whose disk hangs, is slow, is full or has failed stops no other. The times are those of an agent.</summary>
[InSimulatedTime]
public sealed class SickDiskTests : IAsyncLifetime
{
    private static readonly TimeSpan Bound = TimeSpan.FromSeconds(10);

    private readonly SimulatedCluster _cluster = new(3) { Options = new GroupOptions(), SyncsByItself = false };
    private readonly List<(string From, string To, GroupFrameKind Kind)> _sent = [];
    private GroupId _id;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Proposals_that_meet_a_hanging_leader_go_on_at_the_next_one_once_and_the_old_one_returns(bool isFar)
    {
        // A far follower is sent only what the leader has synced, so these entries are lost with it.
        if (isFar) _cluster.Network.RoundTrip = TimeSpan.FromMilliseconds(Bounds.FarRoundTripMs);
        await LedByAAsync("A", "B", "C");
        _cluster.Unsynced = "A";
        string[] entries = ["b1", "b2", "b3", "c1", "c2", "c3"];
        var proposals = Task.WhenAll(entries.Select(entry => Request(entry[0] == 'b' ? "B" : "C", entry)));
        await _cluster.PassAsync(DiskWatch.StallTime);
        Assert.False(proposals.IsCompleted);

        _cluster.SetDisk("A", DiskState.Stalled);
        await WithinAsync(TimeSpan.FromMilliseconds(500), proposals);
        Assert.NotEqual("A", At("A").Status.Leader);
        var refusal = await Assert.ThrowsAsync<GroupException>(() => WithinAsync(TimeSpan.Zero, Request("A", "own")));
        Assert.True(refusal.SurelyNotCommitted);
        Assert.Contains("the disk of A completes no write", refusal.Message, StringComparison.Ordinal);

        Mend("A");
        await _cluster.UntilAsync(() => Entries("A").Count > entries.Length, "A catches up");
        await _cluster.RunAsync(At("A").LeadAsync("A").AsTask());
        await WithinAsync(Bound, Request("A", "own"));
        Assert.Equal([.. entries, "first", "own"], Entries("A").Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_entry_that_was_lost_with_its_leader_is_proposed_again_although_nothing_takes_its_index()
    {
        await LedByAAsync("A", "B", "C");
        _cluster.Network.Drops = (from, _, frame) => (from, frame.Kind) == ("A", GroupFrameKind.Append);
        _cluster.Unsynced = "A";
        var own = Request("A", "own");
        var proposal = Request("B", "lost");
        await _cluster.PassAsync(TimeSpan.FromMilliseconds(100));
        _cluster.SetDisk("A", DiskState.Stalled);

        await WithinAsync(TimeSpan.FromSeconds(1), proposal);
        Assert.Equal(["first", "lost"], Entries("B"));
        Assert.False((await Assert.ThrowsAsync<GroupException>(() => WithinAsync(TimeSpan.Zero, own))).SurelyNotCommitted);
    }

    [Fact]
    public async Task A_leader_with_a_full_disk_refuses_only_its_own_clients_and_still_records_what_it_has_begun()
    {
        await LedByAAsync("A", "B", "C");
        Fill("A", left: Bounds.LogReserveSize);
        var proposal = Request("B", "other");

        // The state follows the log's refusal.
        await _cluster.PassAsync(TimeSpan.FromMilliseconds(250));
        _cluster.SetDisk("A", DiskState.Full);
        await WithinAsync(TimeSpan.FromMilliseconds(500), proposal);
        var refusal = await Assert.ThrowsAsync<GroupException>(() => WithinAsync(TimeSpan.Zero, Request("A", "own")));
        Assert.Equal((GroupError.Full, true), (refusal.Error, refusal.SurelyNotCommitted));

        await AsleepAsync("A", "B", "C");
        await WithinAsync(TimeSpan.FromMilliseconds(500), At("A").ProposeAsync("outcome"u8.ToArray()).AsTask());
        Assert.Equal(["first", "other", "outcome"], Entries("A"));
        Assert.DoesNotContain(_sent, one => one is ("A", _, GroupFrameKind.PreVote or GroupFrameKind.Vote));
    }

    [Fact]
    public async Task Proposals_go_on_when_the_leaders_sync_fails()
    {
        await LedByAAsync("A", "B", "C");
        _cluster.Unsynced = "A";
        var proposal = Request("B", "other");
        await _cluster.PassAsync(TimeSpan.FromMilliseconds(100));
        _cluster.Log("A").Fail();
        await _cluster.PassAsync(TimeSpan.FromMilliseconds(250));
        _cluster.SetDisk("A", DiskState.Failed);

        await WithinAsync(TimeSpan.FromSeconds(5), proposal);
        Assert.Equal(["first", "other"], Entries("B"));
        var refusal = await Assert.ThrowsAsync<GroupException>(() => WithinAsync(TimeSpan.Zero, Request("A", "own")));
        Assert.Contains("restart the agent", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_leader_stays_while_the_others_are_no_majority_and_resigns_when_they_are()
    {
        await LedByAAsync("A", "B", "C");
        await _cluster.CrashAsync("C");
        Fill("A", left: Bounds.LogReserveSize);
        _cluster.SetDisk("A", DiskState.Full);
        Assert.Equal(GroupError.Full, (await Assert.ThrowsAsync<GroupException>(() => WithinAsync(Bound, Request("B", "no")))).Error);
        await WithinAsync(Bound, At("B").ProposeAsync("outcome"u8.ToArray()).AsTask());
        Assert.Equal("A", At("B").Status.Leader);

        await _cluster.StartAsync("C");
        await WithinAsync(Bound, Request("B", "yes"));
    }

    [Fact]
    public async Task A_pair_goes_on_with_its_witness_and_names_the_disk_without_one()
    {
        await _cluster.StartAsync("W");
        await LedByAAsync("A", "B");
        Stall("A");
        var refusal = await Assert.ThrowsAsync<GroupException>(() => WithinAsync(TimeSpan.FromSeconds(1), Request("B", "no")));
        Assert.Contains("A is unable to write to disk", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("A", At("A").Status.Leader);

        Mend("A");
        await _cluster.GiveWitnessAsync(_id, "W");
        await _cluster.RunAsync(At("A").LeadAsync("A").AsTask());
        await WithinAsync(Bound, Request("B", "with W"));
        await _cluster.PassAsync(TimeSpan.FromSeconds(1));
        Stall("A");
        await WithinAsync(TimeSpan.FromSeconds(1), Request("B", "without A"));
        Assert.Equal("B", At("B").Status.Leader);
    }

    [Theory]
    [InlineData(DiskState.Full)]
    [InlineData(DiskState.Stalled)]
    public async Task A_sick_follower_is_not_given_the_lead_keeps_nobody_awake_and_catches_up_unasked(DiskState state)
    {
        await LedByAAsync("A", "B", "C");
        if (state == DiskState.Full) Fill("C", left: 0);
        else _cluster.Unsynced = "C";
        _cluster.SetDisk("C", state);
        var refusal = await Assert.ThrowsAsync<GroupException>(() => WithinAsync(TimeSpan.Zero, At("B").LeadAsync("C").AsTask()));
        Assert.Contains("the disk of C", refusal.Message, StringComparison.Ordinal);
        await WithinAsync(TimeSpan.FromMilliseconds(100), Request("B", "missed"));
        await WithinAsync(TimeSpan.FromMilliseconds(100), At("B").BarrierAsync().AsTask());

        await AsleepAsync("A", "B");
        var written = _cluster.Log("A").Tail;
        await _cluster.PassAsync(TimeSpan.FromSeconds(120));
        Assert.Equal(written, _cluster.Log("A").Tail);

        Mend("C");
        await _cluster.UntilAsync(() => Entries("C").Contains("missed"), "C catches up");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hang_that_nobody_knows_yet_stops_no_other_when_the_site_wakes_the_group_or_is_asked_to_lead(bool isAsked)
    {
        await LedByAAsync("A", "B", "C");
        if (!isAsked) await AsleepAsync("A", "B", "C");
        _cluster.Unsynced = "C";
        var sick = isAsked ? At("A").LeadAsync("C").AsTask() : Request("C", "own");
        await _cluster.PassAsync(TimeSpan.FromMilliseconds(100));
        await WithinAsync(DiskWatch.StallTime, Request("B", "other"));

        _cluster.SetDisk("C", DiskState.Stalled);
        await Assert.ThrowsAsync<GroupException>(() => WithinAsync(TimeSpan.FromSeconds(1), sick));
        Mend("C");
        await _cluster.UntilAsync(() => Entries("C") is ["first", "other"], "C catches up");
    }

    [Fact]
    public async Task Three_sites_are_founded_without_waiting_for_one_that_hangs_and_was_never_met()
    {
        await _cluster.StartAllAsync("A", "B");
        Stall("C");
        await _cluster.StartAsync("C");
        var founding = _cluster.Host("A").FoundAsync(["A", "B", "C"], null).AsTask();
        await WithinAsync(TimeSpan.FromMilliseconds(500), founding);
        _id = (await founding).Founding.Id;
        await WithinAsync(Bound, Request("A", "first"));

        Mend("C");
        await _cluster.FindAsync("C", _id);
        await _cluster.UntilAsync(() => Entries("C") is ["first"], "C catches up");
    }

    [Fact]
    public async Task A_site_with_a_working_disk_is_preferred_as_witness()
    {
        await _cluster.StartAllAsync("A", "B", "W", "X");
        Stall("W");
        Assert.Equal("X", await _cluster.RunAsync(_cluster.Host("A").ChooseWitnessAsync(["A", "B"], ["W", "X"]).AsTask()));
    }

    [Theory]
    [InlineData("A", false)]
    [InlineData("A", true)]
    [InlineData("B", true)]
    [InlineData("ABC", false)]
    [InlineData("ABC", true)]
    [InlineData("BCDE", true)]
    public async Task Disks_that_take_3_s_for_a_sync_cause_no_election(string slow, bool isFar)
    {
        if (isFar) _cluster.Network.RoundTrip = TimeSpan.FromMilliseconds(Bounds.FarRoundTripMs);
        await LedByAAsync(slow.Length > 3 ? ["A", "B", "C", "D", "E"] : ["A", "B", "C"]);
        foreach (var site in slow) _cluster.SyncTimes[$"{site}"] = TimeSpan.FromSeconds(3);
        for (var i = 0; i < 3; i++) await WithinAsync(Bound, Request("B", $"e{i}"));
        Assert.DoesNotContain(_sent, one => one.Kind is GroupFrameKind.PreVote or GroupFrameKind.Vote);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Followers_that_are_a_majority_do_not_wait_for_a_slow_leader_and_one_alone_does(bool isFar)
    {
        if (isFar) _cluster.Network.RoundTrip = TimeSpan.FromMilliseconds(Bounds.FarRoundTripMs);
        await LedByAAsync("A", "B", "C");
        _cluster.SyncTimes["A"] = TimeSpan.FromSeconds(3);
        await WithinAsync(Bound, Request("B", "first"));
        await WithinAsync(Bound, Request("B", "second"));
        await _cluster.PassAsync(TimeSpan.FromSeconds(3));

        for (var i = 0; i < 3; i++) await WithinAsync(TimeSpan.FromMilliseconds(500), Request("B", $"e{i}"));

        _cluster.Unsynced = "C";
        var alone = Request("B", "alone");
        await _cluster.PassAsync(TimeSpan.FromSeconds(2));
        Assert.DoesNotContain("alone", Entries("B"));
        await WithinAsync(Bound, alone);
    }

    [Fact]
    public async Task A_slow_follower_hears_the_heartbeats_while_it_syncs_what_the_others_have_committed()
    {
        _cluster.Network.RoundTrip = TimeSpan.FromMilliseconds(Bounds.FarRoundTripMs);
        await LedByAAsync("A", "B", "C", "D", "E");
        _cluster.SyncTimes["E"] = TimeSpan.FromSeconds(3);
        await WithinAsync(Bound, Request("B", "one"));
        await _cluster.PassAsync(TimeSpan.FromSeconds(3));
        Assert.DoesNotContain(_sent, one => one.Kind == GroupFrameKind.PreVote);
    }

    [Theory]
    [InlineData("AB", "A", 3000, 1)]
    [InlineData("AB", "B", 400, 1)]
    [InlineData("AB", "B", 1000, 2)]
    [InlineData("AB", "B", 3000, 3)]
    [InlineData("ABC", "B", 3000, 1)]
    [InlineData("ABC", "ABC", 1000, 1)]
    [InlineData("ABC", "ABC", 3000, 1)]
    public async Task A_group_with_slow_disks_wakes_in_few_elections(string members, string slow, int syncMs, int elections)
    {
        string[] sites = [.. members.Select(site => $"{site}")];
        await LedByAAsync(sites);
        await AsleepAsync(sites);
        await _cluster.PassAsync();
        var term = At("A").Status.Term;
        foreach (var site in slow) _cluster.SyncTimes[$"{site}"] = TimeSpan.FromMilliseconds(syncMs);
        await _cluster.InsistAsync(() => At("A"), "woken");
        await _cluster.UntilAsync(() => sites.All(site => Entries(site).Contains("woken")), "all have it");
        Assert.InRange(At("A").Status.Term - term, 1, elections);
    }

    private IReplicaGroup At(string site) => _cluster.Host(site).Find(_id)!;

    private List<string> Entries(string site) => [.. _cluster.Machine(site, _id).Entries];

    private Task<long> Request(string site, string entry) => At(site).ProposeAsync(Encoding.ASCII.GetBytes(entry), true).AsTask();

    private async Task LedByAAsync(params string[] sites)
    {
        var group = await _cluster.FoundAsync(sites);
        _id = group.Founding.Id;
        await _cluster.RunAsync(group.LeadAsync("A").AsTask());
        await _cluster.ProposeAsync(group, "first");
        await _cluster.UntilAsync(() => sites.All(site => Entries(site).Count == 1), "all follow A");
        _cluster.Network.Sent = (from, to, frame) => _sent.Add((from, to, frame.Kind));
    }

    private void Fill(string site, int left) =>
        _cluster.Log(site).Capacity = _cluster.Log(site).DiskBytes + (2 << Bounds.LogPageSizeBits) + left;

    private void Stall(string site)
    {
        _cluster.Unsynced = site;
        _cluster.SetDisk(site, DiskState.Stalled);
    }

    private void Mend(string site)
    {
        (_cluster.Unsynced, _cluster.Log(site).Capacity) = (null, long.MaxValue);
        _cluster.SetDisk(site, DiskState.Working);
    }

    private Task AsleepAsync(params string[] sites) =>
        _cluster.UntilAsync(() => sites.All(site => !At(site).Status.IsAwake), "the group sleeps");

    private async Task WithinAsync(TimeSpan time, Task task)
    {
        for (var begun = _cluster.Time.GetTimestamp(); !task.IsCompleted; await _cluster.PassAsync())
            Assert.True(_cluster.Time.GetElapsedTime(begun) <= time, $"it takes longer than {time}");
        await task;
    }
}

using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A witness that has what a site lacks, and leads until the site has it too.</summary>
[InSimulatedTime]
public sealed class RaftWitnessTests
{
    [Fact]
    public async Task A_witness_gives_no_snapshot_since_its_machine_holds_only_a_part()
    {
        await using var cluster = Forgetful();
        var id = await LeaveBehindAsync(cluster, "B", "A");
        foreach (var other in new[] { "B", "W" }) cluster.Network.Cut("A", other, true);
        await cluster.StartAsync("B");
        await Assert.ThrowsAsync<GroupException>(() => cluster.ProposeAsync(cluster.Host("B").Find(id)!, "too early"));
        // Nor does it go on leading where it can give nothing, which kept a processor busy: it gives up, and may stand again.
        var term = cluster.Host("W").Find(id)!.Status.Term;
        await cluster.UntilAsync(() => cluster.Host("W").Find(id)!.Status.Term > term + 1, "the witness gives the lead up");
        Assert.True(cluster.Machine("B", id).Entries is [] or ["first"], "B took over what the witness's machine holds");

        foreach (var other in new[] { "B", "W" }) cluster.Network.Cut("A", other, false);
        await cluster.InsistAsync(() => cluster.Host("A").Find(id)!, "last");
        foreach (var site in new[] { "A", "B" })
            await cluster.UntilAsync(() => cluster.Machine(site, id).Entries is [.., "last"], $"{site} goes on");
        Assert.Equal(cluster.Machine("A", id).Applied, cluster.Machine("B", id).Applied);
    }

    [Theory]
    [InlineData("A", "B")]
    [InlineData("B", "A")]
    public async Task A_witness_gives_the_lead_to_the_site_that_has_all_and_that_gives_the_other_a_snapshot(string behind, string whole)
    {
        await using var cluster = Forgetful();
        var id = await LeaveBehindAsync(cluster, behind, whole);
        await cluster.UntilAsync(() => cluster.Host(whole).AwakeCount + cluster.Host("W").AwakeCount == 0, "both are asleep");
        var hasLed = false;
        cluster.Network.Sent = (from, _, frame) =>
        {
            if (from == "W" && frame.Kind == GroupFrameKind.Append) hasLed = true;
            if (from != "W" && frame.Kind is GroupFrameKind.PreVote or GroupFrameKind.Vote && !hasLed) throw new IOException("it is lost");
        };
        await cluster.StartAsync(behind);
        await cluster.UntilAsync(() => cluster.Machine(behind, id).Entries.Count >= 101, $"{behind} has all");
    }

    [Fact]
    public async Task A_group_that_is_asleep_gets_a_witness_and_sleeps_again_when_that_has_all()
    {
        // No heartbeat wakes a group that fell asleep too early.
        await using var cluster = new SimulatedCluster(7)
        {
            HasHeartbeats = false,
            Options = new GroupOptions { ElectionTimeMin = TimeSpan.FromSeconds(5), IdleTime = TimeSpan.FromSeconds(3) },
        };
        var group = await cluster.FoundAsync("A", "B");
        var id = group.Founding.Id;
        for (var i = 0; i < 10; i++) await cluster.InsistAsync(() => group, $"{i}");
        await cluster.FindAsync("B", id);
        await cluster.UntilAsync(() => cluster.Host("A").AwakeCount + cluster.Host("B").AwakeCount == 0, "all are asleep");
        await cluster.StartAsync("W");
        await cluster.GiveWitnessAsync(id, "W");

        // A new roster restarts the nodes, so for a moment nobody is awake.
        await cluster.UntilAsync(
            () => cluster.Host("W").Find(id) is not null && cluster.Machine("W", id).Entries.Contains("9"), "W has all");
        await cluster.UntilAsync(() =>
            cluster.Host("A").AwakeCount + cluster.Host("B").AwakeCount == 0 && cluster.Host("W").Find(id) is { Status.IsAwake: false },
            "all are asleep again");
        Assert.Equal(cluster.Machine("A", id).Applied, cluster.Machine("W", id).Applied);
    }

    // Of two sites the one that is left decides alone. Here it does not know yet that there are three by now.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task What_one_site_commits_with_a_new_witness_is_not_lost_with_its_disk(bool hearsWhileWaking)
    {
        await using var cluster = new SimulatedCluster(8);
        var group = await cluster.FoundAsync("A", "B");
        var id = group.Founding.Id;
        await cluster.InsistAsync(() => group, "one");
        await cluster.RunAsync(group.LeadAsync("A").AsTask());
        var there = await cluster.FindAsync("B", id);
        await cluster.StartAllAsync("W");
        // B takes the entry that adds the witness, and is told nothing after that.
        var log = ((ReplicaGroup)there).Log;
        cluster.Network.Sent = (_, to, _) =>
        {
            if (to == "B" && log.RosterAfter(0) is not null) throw new IOException("B is cut off");
        };
        while (group.Witness is null) await cluster.LookForWitnessAsync("A", id, "W");
        foreach (var other in new[] { "A", "W" }) cluster.Network.Cut("B", other, true);
        cluster.Network.Sent = null;
        await cluster.InsistAsync(() => group, "two");
        Assert.Equal(1, there.Status.Generation);
        var term = there.Status.Term;

        await cluster.CrashAsync("A");
        cluster.Wipe("A");
        await cluster.StartAsync("A");
        cluster.Network.Cut("A", "B", false);
        await cluster.PassAsync(TimeSpan.FromSeconds(1));
        Assert.Equal(["one"], cluster.Machine("B", id).Entries);
        Assert.Equal(term, there.Status.Term);
        if (hearsWhileWaking) await HearOfWitnessWhileWakingAsync(cluster, (ReplicaGroup)there);
        cluster.Network.Cut("B", "W", false);
        await cluster.InsistAsync(() => there, "three");
        await cluster.FindAsync("A", id);
        await cluster.UntilAsync(() => cluster.Machine("A", id).Entries.Contains("three"), "A has all");
        foreach (var site in new[] { "A", "B" }) Assert.Equal(["one", "two", "three"], cluster.Machine(site, id).Entries.Distinct());
    }

    // A node that starts has read its voters before its election is there.
    private static async Task HearOfWitnessWhileWakingAsync(SimulatedCluster cluster, ReplicaGroup group)
    {
        await group.Node.StopAsync();
        var start = new TaskCompletionSource();
        cluster.HeldStarts["B"] = start.Task;
        var waking = group.Node.WakeAsync(campaigns: true, default).AsTask();
        cluster.Network.Cut("B", "W", false);
        await cluster.UntilAsync(() => group.Record.Voters.Length == 3, "B hears of the witness");
        Assert.False(waking.IsCompleted);
        start.SetResult();
        await cluster.RunAsync(waking);
    }

    private static SimulatedCluster Forgetful() => new(6)
    {
        Options = new GroupOptions
        {
            ElectionTimeMin = TimeSpan.FromMilliseconds(300),
            IdleTime = TimeSpan.FromSeconds(1),
            LogSizeKept = 8192,
        },
    };

    // One site is down, and lacks what neither the other one's log holds any more nor the witness's.
    private static async Task<GroupId> LeaveBehindAsync(SimulatedCluster cluster, string behind, string whole)
    {
        await cluster.StartAllAsync("A", "B", "W");
        var group = await cluster.RunAsync(cluster.Host(whole).FoundAsync(["A", "B"], "W").AsTask());
        var id = group.Founding.Id;
        await cluster.ProposeAsync(group, "first");
        await cluster.FindAsync(behind, id);
        await cluster.UntilAsync(() => cluster.Machine(behind, id).Entries is ["first"], $"{behind} has the first");
        await cluster.CrashAsync(behind);
        for (var i = 0; i < 100; i++) await cluster.InsistAsync(() => group, $"{i} {new string('x', 200)}");
        foreach (var site in new[] { whole, "W" })
        {
            await cluster.UntilAsync(() => cluster.Machine(site, id).Entries.Count >= 101, $"{site} has all");
            cluster.Machine(site, id).ReplayFrom = cluster.Machine(site, id).Applied[^1].Index + 1;
            await cluster.UntilAsync(
                () =>
                {
                    _ = cluster.Host(site).ReclaimAsync();
                    return cluster.Log(site).DiskBytes < 16_000;
                },
                $"the log of {site} is reclaimed");
        }

        return id;
    }
}

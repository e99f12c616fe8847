using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Members that stop, return or only seem to be down cost no request more than they must.</summary>
[InSimulatedTime]
public sealed class RollingRestartTests : IAsyncLifetime
{
    private readonly SimulatedCluster _cluster = new(3) { Options = new GroupOptions(), Network = { KnowsWhoIsAway = true } };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_member_that_is_taken_for_down_is_asked_before_a_request_is_refused()
    {
        var group = await LedByAAsync("A", "B", "C");
        _cluster.CutOff("A", true);
        await _cluster.PassAsync(TimeSpan.FromSeconds(20));
        _cluster.Network.Probed = (from, to) => _cluster.Cut(from, to, false);
        await _cluster.RunAsync(Request(group));
    }

    [Fact]
    public async Task A_request_waits_for_the_link_to_a_restarted_member_when_the_next_one_drains()
    {
        var group = await LedByAAsync("A", "B", "C");
        _cluster.Cut("A", "B", true);
        await _cluster.PassAsync(TimeSpan.FromSeconds(4));
        Drain("C");
        var request = Request(group);
        await _cluster.PassAsync(TimeSpan.FromSeconds(2));
        _cluster.Cut("A", "B", false);
        await _cluster.RunAsync(request);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_request_is_refused_in_half_a_second_when_the_partner_has_announced_its_end_or_is_long_gone(bool isAnnounced)
    {
        var group = await LedByAAsync("A", "B");
        if (isAnnounced) Drain("B");
        await _cluster.CrashAsync("B");
        if (!isAnnounced) await _cluster.PassAsync(_cluster.Options.DoubtTime);
        var request = Request(group);
        await _cluster.PassAsync(TimeSpan.FromMilliseconds(700));
        Assert.True(request.IsCompleted);
        Assert.Equal(GroupError.NoMajority, (await Assert.ThrowsAsync<GroupException>(() => request)).Error);
    }

    [Fact]
    public async Task The_draining_leader_of_a_pair_begins_no_request_of_a_partner_that_has_not_heard_of_the_drain()
    {
        var group = await LedByAAsync("A", "B");
        var partner = await _cluster.FindAsync("B", group.Founding.Id);
        Assert.Equal(group.Founding.Id, Assert.Single(await _cluster.RunAsync(_cluster.Host("A").DrainAsync(default))));
        var request = Request(partner);
        await _cluster.ProposeAsync(partner, "outcome");
        Drain("A");

        Assert.True((await Assert.ThrowsAsync<GroupException>(() => _cluster.RunAsync(request))).SurelyNotCommitted);
        Assert.Equal(["first", "outcome"], _cluster.Machine("A", group.Founding.Id).Entries);
    }

    private static Task<long> Request(IReplicaGroup group) => group.ProposeAsync("request"u8.ToArray(), drawsLead: true).AsTask();

    private void Drain(string site)
    {
        _cluster.Network.Draining = [site];
        _cluster.Network.Beat();
    }

    private async Task<IReplicaGroup> LedByAAsync(params string[] sites)
    {
        var group = await _cluster.FoundAsync(sites);
        _cluster.Network.Beat();
        await _cluster.RunAsync(group.LeadAsync("A").AsTask());
        await _cluster.ProposeAsync(group, "first");
        return group;
    }
}

using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Tests.Unit.Groups;

/// <summary>The log is given back as it fills the disk, and when it has become idle; what is needed stays.</summary>
[InSimulatedTime]
public sealed class ReclaimingTests : IAsyncLifetime
{
    private readonly SimulatedCluster _cluster = new(7)
    {
        Options = new GroupOptions
        {
            ElectionTimeMin = TimeSpan.FromMilliseconds(300),
            IdleTime = TimeSpan.FromMilliseconds(1000),
            LogSizeKept = 256 * 1024,
            LogCalmTime = TimeSpan.FromSeconds(20),
        },
    };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_follower_whose_disk_is_full_to_the_brim_gives_back_and_catches_up()
    {
        var group = await _cluster.FoundAsync("A", "B", "C");
        var id = group.Founding.Id;
        await _cluster.RunAsync(group.LeadAsync("A").AsTask());
        await _cluster.FindAsync("B", id);
        _cluster.Log("B").Capacity = 4 << 20;
        for (var i = 0; i < 60; i++) await _cluster.InsistAsync(() => group, new string('x', 100_000));
        await _cluster.UntilAsync(() => _cluster.Log("B").Room < 1_150_000, "B takes no more");
        Assert.True(_cluster.Machine("B", id).Entries.Count < 60);
        await _cluster.UntilAsync(
            () =>
            {
                if (_cluster.Machine("B", id).Applied is [.., var last]) _cluster.Machine("B", id).ReplayFrom = last.Index + 1;
                return _cluster.Machine("B", id).Applied.Count == _cluster.Machine("A", id).Applied.Count;
            },
            "B has all");
        Assert.Equal(_cluster.Machine("A", id).Applied, _cluster.Machine("B", id).Applied);
    }

    [Fact]
    public async Task What_a_burst_has_left_is_given_back_although_nobody_writes()
    {
        var group = await _cluster.FoundAsync("A");
        var machine = _cluster.Machine("A", group.Founding.Id);
        var log = _cluster.Log("A");
        for (var i = 0; i < 20; i++) await _cluster.ProposeAsync(group, new string('x', 100_000));
        await _cluster.Host("A").ReclaimAsync();
        Assert.True(log.DiskBytes > 2_000_000, "all of it is needed");
        machine.ReplayFrom = machine.Applied[^1].Index + 1;
        await _cluster.UntilAsync(() => log.DiskBytes <= 2 * _cluster.Options.LogSizeKept, "the log is given back");
        Assert.InRange(log.Tail, 2_000_000, 2_100_000);
    }

    [Theory]
    [InlineData(0, true, true)]
    [InlineData(0, false, false)]
    [InlineData(100_000, true, false)]
    public async Task A_calm_log_shrinks_only_with_a_small_state_and_nothing_open(long stateSize, bool isFinished, bool shrinks)
    {
        var group = await _cluster.FoundAsync("A");
        var (machine, log) = (_cluster.Machine("A", group.Founding.Id), _cluster.Log("A"));
        for (var i = 0; i < 100; i++) await _cluster.ProposeAsync(group, new string('x', 2_000));
        if (isFinished) machine.ReplayFrom = machine.Applied[^1].Index + 1;
        _cluster.Host("A").NoteStateSize(stateSize);

        await PassAsync(10);
        Assert.True(log.DiskBytes > 200_000, "it is not calm yet");
        await PassAsync(20);

        Assert.InRange(log.DiskBytes, shrinks ? 1 : 200_000, shrinks ? 10_000 : 250_000);
        await _cluster.ProposeAsync(group, "more");

        Task PassAsync(int seconds) => _cluster.RunAsync(Task.Delay(TimeSpan.FromSeconds(seconds), _cluster.Time));
    }

    [Fact]
    public async Task A_little_that_is_needed_holds_back_nothing_of_what_others_have_written_since()
    {
        var quiet = await _cluster.FoundAsync("A");
        var index = await _cluster.RunAsync(quiet.ProposeAsync("open"u8.ToArray()).AsTask());
        var busy = await _cluster.FoundAsync("A", "B");
        var machine = _cluster.Machine("A", busy.Founding.Id);
        for (var i = 0; i < 20; i++) await _cluster.ProposeAsync(busy, new string('x', 100_000));
        machine.ReplayFrom = machine.Applied[^1].Index + 1;
        await ReclaimUntilAsync(() => _cluster.Log("A").DiskBytes <= 300_000, "the log is given back");
        Assert.Equal("open"u8.ToArray(), (await quiet.ReadAsync(index)).ToArray());
    }

    [Fact]
    public async Task Who_keeps_a_full_disk_full_is_told_until_it_does_not()
    {
        var group = await _cluster.FoundAsync("A");
        var (host, log, machine) = (_cluster.Host("A"), _cluster.Log("A"), _cluster.Machine("A", group.Founding.Id));
        log.Capacity = Bounds.LogReserveSize + (2 << Bounds.LogPageSizeBits) + (1 << 20);
        var taken = 0;
        while (taken < 100 && await TryProposeAsync(group, 100_000)) taken++;
        Assert.InRange(taken, 5, 20);
        var tail = log.Tail;
        await ReclaimUntilAsync(() => host.DiskProblem.Length > 0, "it is told");
        Assert.Contains("the group of A ", host.DiskProblem, StringComparison.Ordinal);
        Assert.Equal(tail, log.Tail);
        machine.ReplayFrom = machine.Applied[^1].Index + 1;
        await ReclaimUntilAsync(() => host.DiskProblem.Length == 0, "it is told no more");
        Assert.True(await TryProposeAsync(group, 100_000));
    }

    // A call does nothing while the host's own tick is at it.
    private Task ReclaimUntilAsync(Func<bool> holds, string what) => _cluster.UntilAsync(
        () =>
        {
            _ = _cluster.Host("A").ReclaimAsync();
            return holds();
        },
        what);

    internal static async Task<bool> TryProposeAsync(IReplicaGroup group, int size)
    {
        try
        {
            await group.ProposeAsync(new byte[size], drawsLead: true);
            return true;
        }
        catch (GroupException e) when (e.Error == GroupError.Full)
        {
            return false;
        }
    }
}

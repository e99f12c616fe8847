using Cheops.Proto;
using Cheops.Raft;
using Cheops.Store.Log;
using Cheops.Tests.Twins;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A site's log is given back as it fills a small disk. FASTER has threads of its own, but a site alone needs no timer.</summary>
public sealed class SmallDiskTests
{
    private const int SegmentSizeBits = 16;

    private static readonly OperationLogOptions SmallLog = new()
    {
        PageSizeBits = 14,
        MemorySizeBits = 17,
        SegmentSizeBits = SegmentSizeBits,
        InFlightSizeMax = 48 * 1024,
        ReserveSize = 32 * 1024,
    };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_disk_takes_many_times_its_size(bool isFaster)
    {
        // The log that would be kept on a large disk is larger than this one.
        var options = new GroupOptions { LogSizeKept = 16 * 1024 * 1024 };
        const int EntrySize = 12_000;
        using var disk = new MemorySegmentFiles(1 << SegmentSizeBits) { SegmentsMax = 16 };
        var capacity = isFaster ? 16L << SegmentSizeBits : Bounds.LogReserveSize + (2 << Bounds.LogPageSizeBits) + (1 << 20);
        await using IOperationLog log =
            isFaster ? FasterOperationLog.Open(disk, null, SmallLog) : new MemoryOperationLog { Capacity = capacity };
        var machine = new ListMachine();
        await using var host = HostOf(log, new GroupLogRecovery(), _ => machine, options);
        var group = await host.FoundAsync(["A"], null);

        var refused = 0;
        for (var written = 0L; written < 6 * capacity; written += EntrySize)
        {
            for (var tries = 0; !await ReclaimingTests.TryProposeAsync(group, EntrySize); tries++)
            {
                refused++;
                Assert.True(tries < 3, $"after {written} bytes nothing is taken any more: {host.DiskProblem}");
                await GiveRoomAsync();
            }

            if (host.IsRoomShort) await GiveRoomAsync();
        }

        Assert.Equal("", host.DiskProblem);
        Assert.InRange(refused, 0, 60);
        Assert.InRange(log.DiskBytes, 1, capacity);

        async Task GiveRoomAsync()
        {
            // As the table's checkpoint does.
            machine.ReplayFrom = machine.Applied[^1].Index + 1;
            await host.ReclaimAsync();
            if (isFaster) await RemovedAsync(disk, log);
        }
    }

    [Fact]
    public async Task What_a_small_disk_was_given_back_is_not_missed_after_a_crash()
    {
        var options = new GroupOptions { LogSizeKept = 16 * 1024 * 1024 };
        var disk = new MemorySegmentFiles(1 << SegmentSizeBits) { SegmentsMax = 16 };
        var log = FasterOperationLog.Open(disk, null, SmallLog);
        var machine = new ListMachine();
        var host = HostOf(log, new GroupLogRecovery(), _ => machine, options);
        var group = await host.FoundAsync(["A"], null);
        for (var i = 0; i < 300; i++)
        {
            if (host.IsRoomShort && machine.Applied.Count > 0)
            {
                machine.ReplayFrom = machine.Applied[^1].Index + 1;
                await host.ReclaimAsync();
                await RemovedAsync(disk, log);
            }

            await group.ProposeAsync(new byte[12_000], drawsLead: true);
        }

        var (checkpoint, all) = (machine.Applied.Where(one => one.Index < machine.ReplayFrom).ToList(), machine.Applied);
        Assert.NotEmpty(checkpoint);
        using var after = disk.Crash(new Random(1));
        await host.DisposeAsync();
        await log.DisposeAsync();

        var recovery = new GroupLogRecovery();
        await using var again = FasterOperationLog.Open(after, recovery.Visit, SmallLog);
        Assert.Null(again.Recovery.Damage);
        var restarted = new ListMachine(checkpoint);
        await using var next = HostOf(again, recovery, _ => restarted, options);
        await next.Find(group.Founding.Id)!.BarrierAsync();
        Assert.Equal(all, restarted.Applied);
    }

    // FASTER removes segments some time after the log has let go of them.
    private static async Task RemovedAsync(MemorySegmentFiles disk, IOperationLog log)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (disk.List()[0] < log.Begin >> SegmentSizeBits) await Task.Delay(1, limit.Token);
    }

    private static GroupHost HostOf(
        IOperationLog log, GroupLogRecovery recovery, Func<GroupFounding, IGroupMachine> machines, GroupOptions options)
    {
        var (time, chance) = (new FakeTimeProvider(), new Random(1));
        return new(
            log, recovery, new MemoryNetwork(1, time).Join("A", "A-1"), machines, new LogRetention(), time, chance, options, isCopy: false,
            SeededElection.With(time, chance));
    }
}

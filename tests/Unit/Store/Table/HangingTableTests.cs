using System.Buffers;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Store.Table;

public sealed class HangingTableTests
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Reads_go_on_while_a_checkpoint_waits_for_the_disk()
    {
        var disk = new SimulatedTableDisk(new());
        await using var table = disk.Open();
        table.Put("key"u8, "value"u8);
        using SemaphoreSlim writing = new(0), released = new(0);
        disk.Log.Writing = () =>
        {
            disk.Log.Writing = null;
            writing.Release();
            released.Wait(Long);
        };
        var checkpoint = table.CheckpointAsync(default).AsTask();
        Assert.True(await writing.WaitAsync(Long));

        Assert.True(await Task.Run(() => table.TryGet("key"u8, new ArrayBufferWriter<byte>())).WaitAsync(Long / 2));
        released.Release();
        await checkpoint;
    }

    [Fact]
    public async Task A_table_whose_checkpoint_has_failed_says_so()
    {
        var disk = new SimulatedTableDisk(new());
        await using var table = disk.Open();
        table.Put("key"u8, "value"u8);
        Assert.Equal(DiskState.Working, table.CheckDisk());

        disk.Log.FailSyncs = true;
        await Assert.ThrowsAnyAsync<IOException>(() => table.CheckpointAsync(default).AsTask());
        Assert.Equal(DiskState.Failed, table.CheckDisk());
    }
}

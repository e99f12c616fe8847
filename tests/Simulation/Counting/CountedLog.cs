using Cheops.Proto.Operations;
using Cheops.Store.Log;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>A log whose syncs take time and are counted. As on a disk, one sync runs at a time, and serves all who wait.</summary>
internal sealed class CountedLog(TimeProvider time, TimeSpan syncTime) : IOperationLog
{
    private readonly MemoryOperationLog _log = new(syncsByItself: false);
    private bool _isSyncing;

    public int Syncs { get; private set; }

    public LogRecovery Recovery => _log.Recovery;

    public long Begin => _log.Begin;

    public long DurableUntil => _log.DurableUntil;

    public long Tail => _log.Tail;

    public long DiskBytes => _log.DiskBytes;

    public long Room => _log.Room;

    public ValueTask<long> AppendAsync(LogRecord record, CancellationToken cancellation = default) =>
        AppendAsync(record, RoomFor.Record, cancellation);

    public async ValueTask<long> AppendAsync(LogRecord record, RoomFor room, CancellationToken cancellation = default) =>
        Want(await _log.AppendAsync(record, room, cancellation));

    public ValueTask<long> AppendToBatchAsync(LogRecord record, RoomFor room, CancellationToken cancellation = default) =>
        _log.AppendAsync(record, room, cancellation);

    public ValueTask WaitDurableAsync(long position, CancellationToken cancellation = default) =>
        _log.WaitDurableAsync(Want(position), cancellation);

    public ValueTask<LogRecord> ReadAsync(long position, CancellationToken cancellation = default) =>
        _log.ReadAsync(Want(position), cancellation);

    public LogRecord ReadDurable(long position) => _log.ReadDurable(position);

    public ValueTask TruncateAsync(long position, CancellationToken cancellation = default) => _log.TruncateAsync(position, cancellation);

    public ValueTask DisposeAsync() => _log.DisposeAsync();

    private long Want(long position)
    {
        if (position >= DurableUntil && !_isSyncing) _ = SyncAsync();
        return position;
    }

    private async Task SyncAsync()
    {
        (_isSyncing, Syncs) = (true, Syncs + 1);
        await Task.Delay(syncTime, time);
        _isSyncing = false;
        _log.Sync();
    }
}

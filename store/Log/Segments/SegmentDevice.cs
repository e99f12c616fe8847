using FASTER.core;

namespace Cheops.Store.Log.Segments;

/// <summary>
/// FASTER's view of <see cref="ISegmentFiles"/>. Writes go one after another through a thread of their own, which may
/// block; they become durable in <see cref="CommitSlots.Commit"/>, once for all of them.
/// </summary>
internal sealed class SegmentDevice : StorageDeviceBase
{
    private const uint IOError = 5; // EIO: FASTER wants a number

    /// <summary>Bytes of a write up to which the journal of the file system costs more than writing its blocks twice.</summary>
    private const int SmallWriteSizeMax = 16 * 1024;

    /// <summary>Bytes behind the log's end that are written ahead of small appends.</summary>
    private const int PreparedSize = 64 * 1024;

    /// <summary>Small writes in a row after which more are expected. The rest of a large append may be one too.</summary>
    private const int SmallWritesMin = 4;

    private const int BlockSize = 4096;

    private static readonly byte[] Zeros = new byte[BlockSize];

    private readonly ISegmentFiles _files;
    private readonly Queue<Action> _work = new();
    private bool _isEnding;
    private long _preparedUntil;
    private int _smallWrites = SmallWritesMin;
    private readonly Thread _thread;

    public SegmentDevice(ISegmentFiles files)
        : base("log", sectorSize: 512, Devices.CAPACITY_UNSPECIFIED)
    {
        _files = files;
        // FASTER removes what comes before a position one by one from here on, and would begin with the first segment that there ever was.
        startSegment = files.List() is [var first, ..] ? first : 0;
        _thread = new Thread(Work) { IsBackground = true, Name = "operation log" };
        _thread.Start();
    }

    /// <summary>Told of the first write that failed; on the device's thread.</summary>
    public Action<Exception>? WriteFailed { get; set; }

    /// <summary>Gives the position after the last record that is complete in memory. No write goes beyond it.</summary>
    /// <remarks>
    /// FASTER rounds a write up to a sector of its memory, where an append may be under way. A copy of that could hold half of a record,
    /// which the start after a crash would take for damage (<see cref="LogTail"/>). The files hold zeros there already.
    /// </remarks>
    public Func<long> CompleteUntil { get; set; } = static () => long.MaxValue;

    /// <summary>The last read that failed. FASTER tells its caller that a read failed, but not why.</summary>
    public Exception? ReadFailure { get; private set; }

    /// <summary>Carries out something that may block on the device's thread, between writes; it must not throw.</summary>
    public void Post(Action action) => Enqueue(action);

    public override unsafe void WriteAsync(
        IntPtr sourceAddress, int segmentId, ulong destinationAddress, uint numBytesToWrite, DeviceIOCompletionCallback callback,
        object context) =>
        Enqueue(() =>
        {
            try
            {
                var position = (segmentId * SegmentSize) + (long)destinationAddress;
                var complete = CompleteUntil();
                var size = (int)Math.Min(numBytesToWrite, complete - position);
                _files.Write(segmentId, (long)destinationAddress, new ReadOnlySpan<byte>((void*)sourceAddress, size));
                _smallWrites = size <= SmallWriteSizeMax ? Math.Min(_smallWrites + 1, SmallWritesMin) : 0;
                if (_smallWrites == SmallWritesMin && position + size == complete) PrepareBlocks(segmentId, complete);
            }
            catch (Exception e)
            {
                WriteFailed?.Invoke(e);
                callback(IOError, 0, context);
                return;
            }

            callback(0, numBytesToWrite, context);
        });

    // The first write to an allocated block changes the file's extents, so its sync also commits the file system's journal: several blocks
    // for one. Zeros that are written behind the log's end, where zeros are anyway, pay that once for many small appends.
    private void PrepareBlocks(int segment, long end)
    {
        var begin = segment * SegmentSize;
        var (from, until) = (Math.Max(end, _preparedUntil), Math.Min(end + PreparedSize, begin + SegmentSize));
        if (from >= Math.Min(end + SmallWriteSizeMax, until)) return;

        // Block by block: the kernel would keep one write in one large page, and may count or write all of that for each append.
        for (var at = from; at < until; at = _preparedUntil)
        {
            _preparedUntil = Math.Min(until, (at | (BlockSize - 1)) + 1);
            _files.Write(segment, at - begin, Zeros.AsSpan(0, (int)(_preparedUntil - at)));
        }
    }

    // Reads do not wait behind writes, nor on the thread that asks.
    public override unsafe void ReadAsync(
        int segmentId, ulong sourceAddress, IntPtr destinationAddress, uint readLength, DeviceIOCompletionCallback callback,
        object context) =>
        ThreadPool.UnsafeQueueUserWorkItem(
            _ =>
            {
                try
                {
                    _files.Read(segmentId, (long)sourceAddress, new Span<byte>((void*)destinationAddress, (int)readLength));
                }
                catch (Exception e)
                {
                    ReadFailure = e;
                    callback(IOError, 0, context);
                    return;
                }

                callback(0, readLength, context);
            },
            null);

    public override void RemoveSegment(int segment) => _files.Remove(segment);

    public override void RemoveSegmentAsync(int segment, AsyncCallback callback, IAsyncResult result) => Enqueue(() =>
    {
        try
        {
            _files.Remove(segment);
        }
        catch (IOException)
        {
            // A segment that stays is removed when the log is opened the next time.
        }

        callback(result);
    });

    private void Enqueue(Action action)
    {
        lock (_work)
        {
            ObjectDisposedException.ThrowIf(_isEnding, this);
            _work.Enqueue(action);
            Monitor.Pulse(_work);
        }
    }

    // A monitor lets the thread sleep at once; the framework's collections look for work for a while first.
    private void Work()
    {
        while (Next() is { } action) action();
    }

    private Action? Next()
    {
        lock (_work)
        {
            while (_work.Count == 0 && !_isEnding) Monitor.Wait(_work);
            return _work.TryDequeue(out var action) ? action : null;
        }
    }

    public override void Dispose()
    {
        lock (_work)
        {
            if (_isEnding) return;
            _isEnding = true;
            Monitor.Pulse(_work);
        }

        _thread.Join();
    }
}

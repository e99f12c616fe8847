using FASTER.core;

namespace Cheops.Store.Table;

/// <summary>
/// FASTER's view of the table's segments. It works on the thread that asks, and never tells FASTER of an error, which
/// would wait for ever or read what is not there: a read that fails gives zeros, a write that fails is dropped, and the
/// table asks here what happened.
/// </summary>
internal sealed class TableDevice : StorageDeviceBase
{
    private readonly CheckedSegmentFiles _files;
    private List<(int Segment, long Offset, byte[] Bytes)>? _deferred;
    private int _readFailures;

    /// <param name="files">The table's segments.</param>
    /// <param name="first">
    /// The first of them: FASTER lets go of segments one by one from there on, not from the first that there ever was.
    /// </param>
    public TableDevice(CheckedSegmentFiles files, int first)
        : base("table", sectorSize: CheckedSegmentFiles.BlockSize, Devices.CAPACITY_UNSPECIFIED) =>
        (_files, startSegment) = (files, first);

    /// <summary>The first write that failed: after it nobody knows what is on the disk.</summary>
    public Exception? WriteFailure { get; private set; }

    /// <summary>The last read that failed.</summary>
    public Exception? ReadFailure { get; private set; }

    /// <summary>What is read waits until this has checked it, and fails when it will not; null when all is checked.</summary>
    public TableCheck? Check { get; set; }

    /// <summary>How many reads failed.</summary>
    public int ReadFailures => Volatile.Read(ref _readFailures);

    public override unsafe void WriteAsync(
        IntPtr sourceAddress, int segmentId, ulong destinationAddress, uint numBytesToWrite, DeviceIOCompletionCallback callback,
        object context)
    {
        var bytes = new ReadOnlySpan<byte>((void*)sourceAddress, (int)numBytesToWrite);
        if (_deferred is null) Write(segmentId, (long)destinationAddress, bytes);
        else _deferred.Add((segmentId, (long)destinationAddress, bytes.ToArray()));
        callback(0, numBytesToWrite, context);
    }

    /// <summary>Writes what an action asks for only after it has ended. FASTER must drop no page meanwhile.</summary>
    public void WriteAfter(Action flush)
    {
        var deferred = _deferred = [];
        try
        {
            flush();
        }
        finally
        {
            _deferred = null;
            foreach (var (segment, offset, bytes) in deferred) Write(segment, offset, bytes);
        }
    }

    private void Write(int segment, long offset, ReadOnlySpan<byte> bytes)
    {
        try
        {
            if (WriteFailure is null) _files.Write(segment, offset, bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            WriteFailure = e;
        }
    }

    public override unsafe void ReadAsync(
        int segmentId, ulong sourceAddress, IntPtr destinationAddress, uint readLength, DeviceIOCompletionCallback callback, object context)
    {
        var bytes = new Span<byte>((void*)destinationAddress, (int)readLength);
        try
        {
            if (Check?.Reaches((segmentId * _files.SegmentSize) + (long)sourceAddress + readLength) == false)
                throw new SegmentDamagedException("the requested data lie behind a damaged part of the table");
            _files.Read(segmentId, (long)sourceAddress, bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
            bytes.Clear();
            ReadFailure = e;
            Interlocked.Increment(ref _readFailures);
        }

        callback(0, readLength, context);
    }

    public override void RemoveSegment(int segment)
    {
        // Segments go when a checkpoint that does not need them is durable.
    }

    public override void RemoveSegmentAsync(int segment, AsyncCallback callback, IAsyncResult result) => callback(result);

    public override void Dispose()
    {
        // The files belong to the table.
    }
}

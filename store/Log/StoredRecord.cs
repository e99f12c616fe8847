using System.Buffers.Binary;
using Cheops.Proto.Operations;
using Cheops.Store.Log.Segments;

namespace Cheops.Store.Log;

/// <summary>Reads one record straight from the segments, since FASTER reads only in the background.</summary>
internal static class StoredRecord
{
    /// <returns>Null when no intact record begins at that position.</returns>
    /// <exception cref="IOException">The disk cannot be read.</exception>
    public static LogRecord? Read(ISegmentFiles files, OperationLogOptions options, long position)
    {
        var (segment, offset) = ((int)(position >> options.SegmentSizeBits), position & (options.SegmentSize - 1));

        // FASTER puts a length before each record, and no record spans two pages.
        var room = options.PageSize - (int)(position & (options.PageSize - 1)) - sizeof(int);
        if (room < LogRecord.HeaderSize) return null;

        Span<byte> prefix = stackalloc byte[sizeof(int)];
        files.Read(segment, offset, prefix);
        var length = BinaryPrimitives.ReadInt32LittleEndian(prefix);
        if (length < LogRecord.HeaderSize || length > room) return null;

        var bytes = GC.AllocateUninitializedArray<byte>(length);
        files.Read(segment, offset + sizeof(int), bytes);
        return LogRecord.Read(bytes, out var record) == LogRecordStatus.Understood ? record : null;
    }
}

using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Store.Log;

/// <summary>Sizes of an operation log. All logs of one data directory must be opened with the same page and segment size.</summary>
public sealed record OperationLogOptions
{
    /// <summary>
    /// Largest payload of one record: a body of <see cref="Bounds.BodyMemorySizeMax"/> with its head and ids; it fits on a page.
    /// </summary>
    internal const int LogPayloadSizeMax = 384 * 1024;

    /// <summary>Memory that holds the newest pages of the operation log, as a power of two (2 MiB).</summary>
    internal const int LogMemorySizeBits = 21;

    /// <summary>
    /// Size of one file of the operation log, as a power of two (4 MiB): what is no longer needed is given back in such pieces.
    /// </summary>
    internal const int LogSegmentSizeBits = 22;

    /// <summary>Bytes appended to the operation log that are not yet on stable storage; appends past it wait.</summary>
    internal const int LogInFlightSizeMax = 2 * LogPayloadSizeMax;

    /// <summary>Size of a page, as a power of two.</summary>
    public int PageSizeBits { get; init; } = Bounds.LogPageSizeBits;

    /// <summary>Memory for the newest pages, as a power of two; at least four pages.</summary>
    public int MemorySizeBits { get; init; } = LogMemorySizeBits;

    /// <summary>Size of a segment, as a power of two; at least a page.</summary>
    public int SegmentSizeBits { get; init; } = LogSegmentSizeBits;

    /// <summary>Bytes that may be appended and not yet durable; at most half of the memory.</summary>
    public int InFlightSizeMax { get; init; } = LogInFlightSizeMax;

    /// <summary>Bytes that are left for records of what was begun before; more than a page, since room is looked at by pages.</summary>
    public int ReserveSize { get; init; } = Bounds.LogReserveSize;

    /// <summary>Whether the records behind a damaged one are read into memory, and shown before the log is cut.</summary>
    public bool ReadsBehindDamage { get; init; }

    /// <summary>Bytes that are left for what gives disk back: a page, whatever the record before it wastes of another.</summary>
    internal int ReclaimingSize => 2 * PageSize;

    internal int PageSize => 1 << PageSizeBits;

    internal int SegmentSize => 1 << SegmentSizeBits;

    /// <summary>Largest payload: it fits on a page even behind the 64 bytes that begin the first one.</summary>
    internal int PayloadSizeMax => Math.Min(LogPayloadSizeMax, PageSize - LogRecord.HeaderSize - 128);

    internal void Check()
    {
        if (PageSizeBits is < 12 or > 24 || SegmentSizeBits < PageSizeBits || SegmentSizeBits > 30 ||
            MemorySizeBits < PageSizeBits + 2 || MemorySizeBits > 30 || InFlightSizeMax > 1 << (MemorySizeBits - 1)
            || ReserveSize <= PageSize)
        {
            throw new ArgumentException($"these sizes of an operation log do not go together: {this}");
        }
    }
}

using Cheops.Store.Log.Segments;

namespace Cheops.Store.Log;

/// <summary>
/// The room that the segments of a log give its appends: they are made ahead, with all their blocks, so that a full disk is met here and
/// nowhere else. Segments are made by one thread; whoever appends may ask meanwhile.
/// </summary>
/// <remarks>
/// A segment is not attempted while the disk reports less room than it takes: a failing <c>fallocate</c> holds all free blocks for a
/// moment, so other writers would fail.
/// </remarks>
internal sealed class LogRoom
{
    private readonly ISegmentFiles _files;
    private readonly OperationLogOptions _options;
    private long _reservedUntil;
    private bool _isFull;

    /// <summary>Knows of no segment but those before the one in which the log ends.</summary>
    /// <param name="files">The segments.</param>
    /// <param name="options">Their size, and what is kept for whom.</param>
    /// <param name="until">Where the log ends. That segment is looked at again: it is missing when the disk was full at the start.</param>
    public LogRoom(ISegmentFiles files, OperationLogOptions options, long until) =>
        (_files, _options, _reservedUntil) = (files, options, until >> options.SegmentSizeBits << options.SegmentSizeBits);

    /// <summary>Bytes for which segments can still be made. A disk may say that it has room, and give none: to this user, say.</summary>
    public long More => Volatile.Read(ref _isFull) ? 0 : _files.Room;

    /// <summary>Whether nothing can begin, since the disk had no room for the last segment that was tried.</summary>
    public bool IsFull(long tail) => Volatile.Read(ref _isFull) && !Has(RoomFor.Beginning, tail);

    /// <summary>Bytes between the end of the log and that of the last segment.</summary>
    public long LeftAfter(long tail) => Math.Max(0, Volatile.Read(ref _reservedUntil) - tail);

    /// <summary>Whether the segments that an append may reach are there, beside what is kept for others.</summary>
    public bool Has(RoomFor room, long tail) => Reach(tail) + LeftBy(room) <= Volatile.Read(ref _reservedUntil);

    /// <summary>Makes the segments that the next appends may reach, one ahead where there is room.</summary>
    /// <returns>Why an append for which there is no room is refused; null when there is room for all, and the reserve.</returns>
    public OperationLogException? Reserve(long tail)
    {
        var needed = Reach(tail) + LeftBy(RoomFor.Beginning);
        // A quarter of a segment before its end the next one is made, so that appends hardly ever wait for it.
        var wished = needed + (_options.SegmentSize / 4);
        try
        {
            while (_reservedUntil < wished)
            {
                var segment = (int)(_reservedUntil >> _options.SegmentSizeBits);
                _files.Reserve(segment);
                Volatile.Write(ref _reservedUntil, (segment + 1L) << _options.SegmentSizeBits);
            }

            Volatile.Write(ref _isFull, false);
        }
        catch (IOException e) when (_reservedUntil < needed)
        {
            Volatile.Write(ref _isFull, e is SegmentsFullException);
            return e is SegmentsFullException
                ? new OperationLogException(OperationLogError.Full, $"the operation log cannot grow: {e.Message}. Free some disk space", e)
                : new OperationLogException(OperationLogError.Failed, $"the operation log cannot grow: {e.Message}", e);
        }
        catch (IOException e)
        {
            // There is room for what is asked now; the next round tries again.
            Volatile.Write(ref _isFull, e is SegmentsFullException);
        }

        return null;
    }

    // How far an append can reach: to the end of the next page.
    private long Reach(long tail) => ((tail >> _options.PageSizeBits) + 2) << _options.PageSizeBits;

    private long LeftBy(RoomFor room) => room switch
    {
        RoomFor.Reclaiming => 0,
        RoomFor.Record => _options.ReclaimingSize,
        _ => _options.ReclaimingSize + _options.ReserveSize,
    };
}

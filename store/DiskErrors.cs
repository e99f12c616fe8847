using Cheops.Store.Bodies;
using Cheops.Store.Contents;
using Cheops.Store.Log;
using Cheops.Store.Log.Segments;
using Cheops.Store.Table;

namespace Cheops.Store;

/// <summary>Tells errors of this machine's disk from those of a connection, which are I/O errors as well.</summary>
public static class DiskErrors
{
    private const int NoSpaceLeft = 28, QuotaExceeded = 122; // ENOSPC, EDQUOT

    /// <summary>Whether the disk, or what is kept there, failed.</summary>
    public static bool IsOfDisk(Exception error) =>
        error is OperationLogException or ContentException or BodyStoreException or TableException or SegmentsFullException
            or SegmentsInUseException or UnauthorizedAccessException
        || IsOfFile(error);

    /// <summary>Whether there is no room.</summary>
    public static bool IsFull(Exception error) =>
        error is OperationLogException { Error: OperationLogError.Full } or ContentException { Error: ContentError.Full }
            or BodyStoreException { Error: BodyStoreError.Full }
            or TableException { Error: TableError.Full } or SegmentsFullException
        || (IsOfFile(error) && error.HResult is NoSpaceLeft or QuotaExceeded)
        || (error.InnerException is { } cause && IsFull(cause));

    // .NET hands the kernel's number on for files; what it says of sockets has its own, which are negative.
    private static bool IsOfFile(Exception error) =>
        error is FileNotFoundException or DirectoryNotFoundException || (error is IOException && error.HResult > 0);
}

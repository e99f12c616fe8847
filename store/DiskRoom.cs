using Cheops.Proto;

namespace Cheops.Store;

/// <summary>Tells whether a file system has room for small files and bodies, which reserve none ahead as the logs do.</summary>
/// <param name="directory">A directory on it.</param>
public sealed class DiskRoom(string directory)
{
    /// <summary>With less, an object of a fleet's edition may not fit.</summary>
    private const int FreeSizeMin = 1024 * 1024;

    private Task _asking = Task.CompletedTask;
    private volatile bool _isFull;

    /// <summary>Returns the last result, and asks the file system again in the background, since the question may hang too.</summary>
    public DiskState Check()
    {
        if (_asking.IsCompleted) _asking = Task.Run(() => _isFull = FreeBytes(directory, Environment.IsPrivilegedProcess) < FreeSizeMin);
        return _isFull ? DiskState.Full : DiskState.Working;
    }

    /// <summary>The free bytes of a directory's file system; very many where it does not tell.</summary>
    internal static long FreeBytes(string directory, bool withRootsReserve)
    {
        const long Unknown = long.MaxValue / 2;
        try
        {
            var disk = new DriveInfo(directory);
            return disk.TotalSize == 0 ? Unknown : withRootsReserve ? disk.TotalFreeSpace : disk.AvailableFreeSpace;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Unknown;
        }
    }
}

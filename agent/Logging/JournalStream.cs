using System.Globalization;
using System.Runtime.InteropServices;

namespace Cheops.Agent.Logging;

/// <summary>
/// Tells whether a stream goes to systemd's journal: <c>JOURNAL_STREAM</c> names the device and inode of the one that does
/// (systemd.exec(5)). The variable alone says nothing: whoever is started from a service has it too, wherever its output goes.
/// </summary>
internal static unsafe partial class JournalStream
{
    /// <summary>Standard error.</summary>
    public const int Error = 2;

    private const int EmptyPath = 0x1000; // AT_EMPTY_PATH: the descriptor itself
    private const uint Inode = 0x100; // STATX_INO

    // struct statx, the same on each architecture, which struct stat is not.
    private const int StatusSize = 256, MaskOffset = 0, InodeOffset = 32, DeviceMajorOffset = 136, DeviceMinorOffset = 140;

    /// <summary>Whether a descriptor is the stream that <paramref name="stream"/> names.</summary>
    /// <param name="stream">The value of <c>JOURNAL_STREAM</c>; null when it is not set.</param>
    /// <param name="descriptor">The descriptor.</param>
    public static bool Is(string? stream, int descriptor)
    {
        if (stream?.Split(':') is not [var device, var inode]) return false;
        var status = stackalloc byte[StatusSize];
        if (Status(descriptor, "", EmptyPath, Inode, status) != 0 || (*(uint*)(status + MaskOffset) & Inode) == 0) return false;
        return device == Print(DeviceOf(*(uint*)(status + DeviceMajorOffset), *(uint*)(status + DeviceMinorOffset)))
            && inode == Print(*(ulong*)(status + InodeOffset));
    }

    // Both parts of a device's number in one, as the C library has them (makedev(3)).
    private static ulong DeviceOf(ulong major, ulong minor) =>
        ((major & 0xFFFFF000) << 32) | ((major & 0xFFF) << 8) | ((minor & 0xFFFFFF00) << 12) | (minor & 0xFF);

    private static string Print(ulong number) => number.ToString(CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(int directory, string path, int flags, uint mask, byte* status);
}

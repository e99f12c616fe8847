using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Agent.Support;

/// <summary>A user and a group, to whom root gives the files that it writes for the agent.</summary>
internal readonly partial record struct UnixOwner(uint User, uint Group)
{
    private const int NameBufferSize = 1024 * 1024;
    private const int CurrentDirectory = -100, NoFollow = 0x100, WantsBasics = 0x7ff; // AT_FDCWD, AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS
    private const int StatusSize = 256, UserOffset = 20, GroupOffset = 24, ModeOffset = 28; // struct statx
    private const int TypeMask = 0xF000, Regular = 0x8000; // S_IFMT, S_IFREG

    /// <summary>The owner of a file or directory; null when it does not exist.</summary>
    public static UnixOwner? Of(string path) =>
        StatusOf(path, 0) is { } status ? new(BitConverter.ToUInt32(status, UserOffset), BitConverter.ToUInt32(status, GroupOffset)) : null;

    /// <summary>Whether something else than a regular file has a name: a directory, a link, a device.</summary>
    public static bool IsSpecial(string path) =>
        StatusOf(path, NoFollow) is { } status && (BitConverter.ToUInt16(status, ModeOffset) & TypeMask) != Regular;

    /// <summary>A user by name or number, with a group or else the user's own; null when either is unknown.</summary>
    public static unsafe UnixOwner? Named(string user, string? group = null)
    {
        fixed (byte* strings = new byte[NameBufferSize])
        {
            Entry entry;
            Entry* found;
            var isNumber = uint.TryParse(user, out var number);
            _ = isNumber
                ? GetUser(number, &entry, strings, NameBufferSize, &found)
                : GetUser(user, &entry, strings, NameBufferSize, &found);
            if (found is null && !isNumber) return null;
            var owner = found is null ? new UnixOwner(number, number) : new(entry.Id, entry.GroupOfUser);
            if (group is null || group == user) return owner;
            if (uint.TryParse(group, out number)) return owner with { Group = number };
            _ = GetGroup(group, &entry, strings, NameBufferSize, &found);
            return found is null ? null : owner with { Group = entry.Id };
        }
    }

    /// <summary>Makes this the owner of an open file.</summary>
    /// <exception cref="IOException">That is not allowed.</exception>
    public void Take(SafeFileHandle file, string path) => Require(ChangeOwner(file, User, Group), path);

    /// <summary>Makes this the owner of a directory.</summary>
    /// <exception cref="IOException">That is not allowed.</exception>
    public void Take(string directory) => Require(ChangeOwner(directory, User, Group), directory);

    private void Require(int result, string path)
    {
        if (result == 0) return;
        var reason = Marshal.GetLastPInvokeErrorMessage();
        throw new IOException($"{path} cannot be given to user {User} and group {Group}: {reason}");
    }

    private static byte[]? StatusOf(string path, int flags)
    {
        var status = new byte[StatusSize];
        return Status(CurrentDirectory, path, flags, WantsBasics, status) == 0 ? status : null;
    }

    // The first members of struct passwd, which struct group shares up to the id; the room after them is for the others.
    [StructLayout(LayoutKind.Sequential, Size = 128)]
    private struct Entry
    {
        public nint Name;
        public nint Password;
        public uint Id;
        public uint GroupOfUser;
    }

    [LibraryImport("libc", EntryPoint = "getpwnam_r", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int GetUser(string name, Entry* entry, byte* buffer, nint size, Entry** found);

    [LibraryImport("libc", EntryPoint = "getpwuid_r")]
    private static unsafe partial int GetUser(uint id, Entry* entry, byte* buffer, nint size, Entry** found);

    [LibraryImport("libc", EntryPoint = "getgrnam_r", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int GetGroup(string name, Entry* entry, byte* buffer, nint size, Entry** found);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(int directory, string path, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc", EntryPoint = "fchown", SetLastError = true)]
    private static partial int ChangeOwner(SafeFileHandle file, uint user, uint group);

    [LibraryImport("libc", EntryPoint = "chown", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwner(string path, uint user, uint group);
}

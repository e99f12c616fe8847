using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Cheops.Agent.Support;

/// <summary>What decides who may use a file: its owner, mode and access list. A symbolic link is not followed.</summary>
internal sealed partial record FileFacts(uint Owner, uint Group, int Mode, long Inode, byte[] AccessList)
{
    public const int Read = 4, Write = 2, Execute = 1;

    private const int NoSuchFile = 2, NoDirectory = 20; // ENOENT, ENOTDIR
    private const int WorkingDirectory = -100, NoFollow = 0x100, BasicFacts = 0x7ff; // statx(2)
    private const int OwnerAt = 20, GroupAt = 24, ModeAt = 28, InodeAt = 32, FactsSize = 256;
    private const int NamedUser = 2, OwnGroup = 4, NamedGroup = 8; // linux/posix_acl.h
    private const int ListHeadSize = 4, EntrySize = 8;
    private const string ListName = "system.posix_acl_access";

    public bool IsDirectory => Mode >> 12 == 4;

    public bool IsRegular => Mode >> 12 == 8;

    public bool IsLink => Mode >> 12 == 10;

    /// <summary>Whether new files in a directory get its group.</summary>
    public bool PassesGroupOn => (Mode & (int)UnixFileMode.SetGroup) != 0;

    /// <summary>The facts; null when there is no such file, or this process may not look.</summary>
    public static FileFacts? Of(string path) => Of(path, out _);

    /// <summary>The facts; null when there is no such file (<paramref name="isMissing"/>), or this process may not look.</summary>
    public static FileFacts? Of(string path, out bool isMissing)
    {
        Span<byte> facts = stackalloc byte[FactsSize];
        var hasFailed = Stat(WorkingDirectory, path, NoFollow, BasicFacts, facts) != 0;
        isMissing = hasFailed && Marshal.GetLastPInvokeError() is NoSuchFile or NoDirectory;
        if (hasFailed) return null;
        var list = new byte[Math.Max(0, GetAttribute(path, ListName, [], 0))];
        if (list.Length > 0 && GetAttribute(path, ListName, list, list.Length) != list.Length) list = [];
        return new(
            BitConverter.ToUInt32(facts[OwnerAt..]), BitConverter.ToUInt32(facts[GroupAt..]), BitConverter.ToUInt16(facts[ModeAt..]),
            BitConverter.ToInt64(facts[InodeAt..]), list);
    }

    /// <summary>Whether a process without capabilities has these rights, by the algorithm of acl(5).</summary>
    public bool Allows(uint user, IReadOnlyCollection<uint> groups, int rights)
    {
        if (user == Owner) return Has(Mode >> 6);

        // With a list, the group's bits are its mask. The kernel passes over a list whose mask is empty.
        var mask = (Mode >> 3) & 7;
        if (AccessList.Length == 0 || mask == 0) return Has(groups.Contains(Group) ? mask : Mode);
        var isInGroup = false;
        for (var at = ListHeadSize; at + EntrySize <= AccessList.Length; at += EntrySize)
        {
            // Entries for users come before those for groups.
            var (tag, granted) = (AccessList[at], AccessList[at + 2] & mask);
            var id = tag == OwnGroup ? Group : BinaryPrimitives.ReadUInt32LittleEndian(AccessList.AsSpan(at + 4));
            if (tag == NamedUser && id == user) return Has(granted);
            if (tag is not (OwnGroup or NamedGroup) || !groups.Contains(id)) continue;
            if (Has(granted)) return true;
            isInGroup = true;
        }

        return !isInGroup && Has(Mode);

        bool Has(int bits) => (bits & rights) == rights;
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8, SetLastError = true)]
    private static partial int Stat(int directory, string path, int flags, uint wanted, Span<byte> facts);

    [LibraryImport("libc", EntryPoint = "lgetxattr", StringMarshalling = StringMarshalling.Utf8)]
    private static partial nint GetAttribute(string path, string name, Span<byte> value, nint size);
}

using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Cheops.Agent.Support;

namespace Cheops.Agent.Api;

/// <summary>The users of this machine: whose a connection is, and who is in a group.</summary>
internal static partial class LocalUsers
{
    private const int NameBufferSize = 64 * 1024;
    private const int GroupsMax = 65_536;

    /// <summary>The user that this process runs as.</summary>
    public static int Own => (int)EffectiveUser();

    /// <summary>
    /// The user whose process holds the client's end of a connection; null when it is not on this machine, or closed already.
    /// </summary>
    /// <param name="client">The client's end.</param>
    /// <param name="own">The end that it is connected to.</param>
    public static int? Of(IPEndPoint client, IPEndPoint own)
    {
        // A client may have reached an IPv4 address through an IPv6 socket.
        var isV4 = client.Address.AddressFamily == AddressFamily.InterNetwork || client.Address.IsIPv4MappedToIPv6;
        var found = isV4 ? SocketTable.FindConnected(Read("tcp"), Plain(client), Plain(own)) : null;
        return (found ?? SocketTable.FindConnected(Read("tcp6"), Mapped(client), Mapped(own)))?.UserId;
    }

    private static IPEndPoint Plain(IPEndPoint end) =>
        new(end.Address.IsIPv4MappedToIPv6 ? end.Address.MapToIPv4() : end.Address, end.Port);

    private static IPEndPoint Mapped(IPEndPoint end) => new(end.Address.MapToIPv6(), end.Port);

    /// <summary>The text of a table in <c>/proc/net</c>; empty when there is none.</summary>
    public static byte[] Read(string table)
    {
        try
        {
            return File.ReadAllBytes($"/proc/net/{table}");
        }
        catch (IOException)
        {
            // No IPv6 in this kernel, or no /proc: nobody is known.
            return [];
        }
    }

    /// <summary>Whether there is such a group.</summary>
    /// <param name="group">Its name or number.</param>
    public static bool IsGroup(string group) => NumberOf(group) is not null;

    /// <summary>Whether a user is in a group, as the system's databases say now.</summary>
    /// <param name="user">The user's number.</param>
    /// <param name="group">The group's name or number.</param>
    public static unsafe bool IsIn(int user, string group)
    {
        if (NumberOf(group) is not { } wanted) return false;
        var buffer = new byte[NameBufferSize];
        fixed (byte* strings = buffer)
        {
            User entry;
            User* found;
            if (GetUser((uint)user, &entry, strings, buffer.Length, &found) != 0 || found is null) return false;
            var groups = new uint[GroupsMax];
            var count = groups.Length;
            fixed (uint* list = groups)
            {
                return GetGroups(entry.Name, entry.GroupId, list, &count) >= 0 && groups.AsSpan(0, count).Contains(wanted);
            }
        }
    }

    /// <summary>A user's number, name and first group; null when there is no such user.</summary>
    /// <param name="user">Its name or number.</param>
    public static unsafe (uint Id, string Name, uint Group)? Find(string user)
    {
        fixed (byte* strings = new byte[NameBufferSize])
        {
            User entry;
            User* found;
            var error = uint.TryParse(user, out var number)
                ? GetUser(number, &entry, strings, NameBufferSize, &found)
                : GetUser(user, &entry, strings, NameBufferSize, &found);
            return error != 0 || found is null ? null : (entry.UserId, Marshal.PtrToStringUTF8((nint)entry.Name)!, entry.GroupId);
        }
    }

    /// <summary>The groups of a process that starts as a user with a first group, as initgroups(3) sets them.</summary>
    public static unsafe uint[] GroupsOf(string user, uint first)
    {
        var groups = new uint[GroupsMax];
        var count = groups.Length;
        fixed (byte* name = Encoding.UTF8.GetBytes(user + '\0'))
        fixed (uint* list = groups)
        {
            return GetGroups(name, first, list, &count) >= 0 ? groups[..count] : [first];
        }
    }

    /// <summary>A group's number; null when there is no such group.</summary>
    /// <param name="group">Its name or number.</param>
    public static unsafe uint? NumberOf(string group)
    {
        if (uint.TryParse(group, out var number)) return number;
        var buffer = new byte[NameBufferSize * 16];
        fixed (byte* strings = buffer)
        {
            Group entry;
            Group* found;
            return GetGroup(group, &entry, strings, buffer.Length, &found) == 0 && found is not null ? entry.GroupId : null;
        }
    }

    // The first members of struct passwd and struct group (pwd.h(0p), grp.h(0p)); the room after them is for the others.
    [StructLayout(LayoutKind.Sequential, Size = 128)]
    private unsafe struct User
    {
        public byte* Name;
        public byte* Password;
        public uint UserId;
        public uint GroupId;
    }

    [StructLayout(LayoutKind.Sequential, Size = 64)]
    private unsafe struct Group
    {
        public byte* Name;
        public byte* Password;
        public uint GroupId;
    }

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint EffectiveUser();

    [LibraryImport("libc", EntryPoint = "getpwuid_r")]
    private static unsafe partial int GetUser(uint id, User* entry, byte* buffer, nint size, User** found);

    [LibraryImport("libc", EntryPoint = "getpwnam_r", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int GetUser(string name, User* entry, byte* buffer, nint size, User** found);

    [LibraryImport("libc", EntryPoint = "getgrnam_r", StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int GetGroup(string name, Group* entry, byte* buffer, nint size, Group** found);

    [LibraryImport("libc", EntryPoint = "getgrouplist")]
    private static unsafe partial int GetGroups(byte* user, uint group, uint* groups, int* count);
}

using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Agent.Support;

/// <summary>A user and a group, to whom root gives the files that it writes for the agent.</summary>
internal readonly partial record struct UnixOwner(uint User, uint Group)
{
    /// <summary>The owner of a directory, also behind a link; null when it does not exist.</summary>
    public static UnixOwner? Of(string directory) => FileFacts.Of(directory + "/.") is { } facts ? new(facts.Owner, facts.Group) : null;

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

    [LibraryImport("libc", EntryPoint = "fchown", SetLastError = true)]
    private static partial int ChangeOwner(SafeFileHandle file, uint user, uint group);

    [LibraryImport("libc", EntryPoint = "chown", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int ChangeOwner(string path, uint user, uint group);
}

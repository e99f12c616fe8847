using System.Text;
using Cheops.Store;

namespace Cheops.Agent.Support;

/// <summary>Tells a data directory from a copy of it, such as a backup that was put back.</summary>
/// <remarks>
/// The file <c>origin</c> holds its own inode number and time of birth, which a copy of a file does not keep. A snapshot of the whole disk
/// keeps both, and passes for the original.
/// </remarks>
internal static class DataOrigin
{
    /// <summary>The file's name in the data directory.</summary>
    public const string FileName = "origin";

    /// <summary>Whether the directory was copied since it was marked last. One that was never marked is taken for the original.</summary>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static bool IsCopy(DataDirectory data) =>
        data.Read(FileName) is [.., '\n'] marked && marked != $"{LinuxFile.IdentityOf(data.PathOf(FileName))}\n";

    /// <summary>Marks the directory as the original. The file is a new one each time, so that a backup's differs from it.</summary>
    /// <exception cref="IOException">The mark is not durable.</exception>
    public static void Mark(DataDirectory data)
    {
        var path = data.PathOf(FileName);
        data.Keep(FileName, "");
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write);
        RandomAccess.Write(file, Encoding.ASCII.GetBytes($"{LinuxFile.IdentityOf(path)}\n"), 0);
        LinuxFile.Sync(file);
    }
}

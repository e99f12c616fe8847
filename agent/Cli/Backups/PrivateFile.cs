using System.Security.Cryptography;
using Cheops.Agent.Support;
using Cheops.Store;

namespace Cheops.Agent.Cli.Backups;

/// <summary>Writes files with secrets, also as root into another user's directory.</summary>
internal static class PrivateFile
{
    public const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>The end of the name that a file has while it is written.</summary>
    public const string Unfinished = ".unfinished";

    /// <summary>Writes a file durably, whole or not at all. It follows no link, and has its owner and mode before its name.</summary>
    /// <exception cref="IOException">It is not written.</exception>
    public static void Write(string path, ReadOnlySpan<byte> content, UnixOwner? owner = null, UnixFileMode mode = OwnerOnly)
    {
        var beside = $"{path}.{RandomNumberGenerator.GetHexString(8, lowercase: true)}{Unfinished}";
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.Write,
            BufferSize = 0,
            UnixCreateMode = OwnerOnly,
        };
        try
        {
            using (var file = new FileStream(beside, options))
            {
                owner?.Take(file.SafeFileHandle, path);
                if (mode != OwnerOnly) File.SetUnixFileMode(file.SafeFileHandle, mode);
                file.Write(content);
                LinuxFile.Sync(file.SafeFileHandle);
            }

            File.Move(beside, path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (File.Exists(beside)) File.Delete(beside);
            throw new IOException($"{path} cannot be written: {e.Message.Replace(beside, path, StringComparison.Ordinal)}", e);
        }

        LinuxFile.SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
    }

    /// <summary>Makes a directory unless it exists. Everybody may pass through those that it makes above it, whatever the umask.</summary>
    public static void MakeDirectory(string path, UnixOwner? owner, UnixFileMode mode)
    {
        const UnixFileMode Usual = (UnixFileMode)0b111_101_101;
        path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Directory.Exists(path)) return;
        MakeDirectory(Path.GetDirectoryName(path)!, null, Usual);
        File.SetUnixFileMode(LinuxFile.MakeDirectory(path, mode), mode);
        owner?.Take(path);
    }
}

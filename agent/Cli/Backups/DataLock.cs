using Cheops.Agent.Support;

namespace Cheops.Agent.Cli.Backups;

/// <summary>Takes the lock of a data directory, as an agent does, but without making the directory an agent's data.</summary>
internal static class DataLock
{
    public const string FileName = "lock";

    private const int WouldBlock = 11; // EWOULDBLOCK, of flock(2)

    /// <summary>Takes it; null while an agent has it.</summary>
    /// <param name="directory">The directory, which exists.</param>
    /// <exception cref="IOException">Its file cannot be opened.</exception>
    public static FileStream? TryTake(string directory)
    {
        var path = Path.Combine(directory, FileName);
        try
        {
            if (File.Exists(path)) return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.None);
            var options = new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                Share = FileShare.None,
                UnixCreateMode = PrivateFile.OwnerOnly,
            };
            var made = new FileStream(path, options);
            if (Posix.EffectiveUser() == 0) UnixOwner.Of(directory)?.Take(made.SafeFileHandle, path);
            return made;
        }
        catch (IOException e) when (e.HResult == WouldBlock)
        {
            return null;
        }
    }

    /// <summary>Whether an agent runs with a directory.</summary>
    public static bool IsHeld(string directory)
    {
        if (!File.Exists(Path.Combine(directory, FileName))) return false;
        using var taken = TryTake(directory);
        return taken is null;
    }
}

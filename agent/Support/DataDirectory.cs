using System.Security.Cryptography;
using System.Text;
using Cheops.Store;

namespace Cheops.Agent.Support;

/// <summary>
/// The directory of an agent's durable state: made for its user alone, locked so that no two agents share it, and
/// marked with an incarnation, the random id that distinguishes these data from others of the same site.
/// </summary>
public sealed class DataDirectory : IDisposable
{
    private const int IncarnationLength = 32;
    private const int Locked = 11; // EWOULDBLOCK
    private const int ReadOnlyFileSystem = 30; // EROFS
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode FileOwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    // Agents up to 0.2.0 know no version of the data, but refuse an incarnation that is followed by anything.
    private const char Closed = ' ';

    private readonly FileStream _lock;
    private bool _isClosed;

    private DataDirectory(string path, FileStream @lock, string line, bool isNew) =>
        (Path, _lock, Incarnation, _isClosed, IsNew) = (path, @lock, line[..IncarnationLength], line.EndsWith(Closed), isNew);

    /// <summary>Its absolute path.</summary>
    public string Path { get; }

    /// <summary>The id of these data: 32 lower-case hexadecimal digits, made with them.</summary>
    public string Incarnation { get; private set; }

    /// <summary>Whether the incarnation was made just now.</summary>
    public bool IsNew { get; private set; }

    /// <summary>Something that peers know of is lost: from here on these are other data.</summary>
    /// <exception cref="IOException">The new incarnation is not durable: the old one must not be used either.</exception>
    public void Renew()
    {
        (Incarnation, IsNew) = (NewIncarnation(), true);
        WriteIncarnation(_isClosed);
    }

    /// <summary>Keeps agents of 0.2.0 and earlier from starting with these data. They would take replicants for local resources.</summary>
    /// <exception cref="IOException">That is not durable.</exception>
    public void CloseToEarlierVersions()
    {
        if (_isClosed) return;
        WriteIncarnation(isClosed: true);
        _isClosed = true;
    }

    private void WriteIncarnation(bool isClosed) =>
        LinuxFile.Replace(FileOf(Path), Encoding.ASCII.GetBytes(isClosed ? $"{Incarnation}{Closed}\n" : $"{Incarnation}\n"));

    /// <summary>Opens the directory; makes it when it is not there.</summary>
    /// <exception cref="IOException">
    /// It cannot be made, written or locked, or its incarnation is damaged; the message says what to do.
    /// </exception>
    public static DataDirectory Open(string path)
    {
        try
        {
            LinuxFile.MakeDirectory(path, OwnerOnly);
        }
        catch (IOException e) when (e.HResult == ReadOnlyFileSystem)
        {
            throw ReadOnly(path, e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException(
                $"the data directory {path} cannot be created: {e.Message}; create it, owned by the agent's user, or set CHEOPS_DATA", e);
        }

        var @lock = Lock(path);
        try
        {
            // The last agent may have been killed between giving a name and making it durable.
            LinuxFile.SyncDirectory(path);
            var incarnation = ReadIncarnation(path, out var isNew);
            return new DataDirectory(path, @lock, incarnation, isNew);
        }
        catch
        {
            @lock.Dispose();
            throw;
        }
    }

    /// <summary>The path of a file or directory in it.</summary>
    public string PathOf(string name) => System.IO.Path.Combine(Path, name);

    /// <summary>The text of a small file in it; empty when there is none.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public string Read(string name)
    {
        try
        {
            return File.Exists(PathOf(name)) ? File.ReadAllText(PathOf(name)) : "";
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>Keeps the text of a small file in it: after a crash it has this text, or the one before.</summary>
    /// <exception cref="IOException">It is not durable.</exception>
    public void Keep(string name, string text)
    {
        try
        {
            LinuxFile.Replace(PathOf(name), Encoding.ASCII.GetBytes(text));
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>Deletes a file in it.</summary>
    /// <exception cref="IOException">It may be there again after a crash.</exception>
    public void Delete(string name)
    {
        try
        {
            File.Delete(PathOf(name));
            LinuxFile.SyncDirectory(Path);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private static FileStream Lock(string path)
    {
        var file = LockOf(path);
        try
        {
            // Locked by flock(2) for as long as it is open: a crash frees it.
            return new FileStream(file, new FileStreamOptions
            {
                Mode = FileMode.OpenOrCreate,
                Access = FileAccess.ReadWrite,
                Share = FileShare.None,
                UnixCreateMode = FileOwnerOnly,
            });
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(
                $"the data directory {path} is not writable by this user; make the agent's user its owner, or set CHEOPS_DATA", e);
        }
        catch (IOException e) when (e.HResult == Locked)
        {
            throw new IOException(
                $"the data directory {path} is in use by another agent; stop that agent, or set CHEOPS_DATA to another directory", e);
        }
        catch (IOException e)
        {
            throw e.HResult == ReadOnlyFileSystem
                ? ReadOnly(path, e)
                : new IOException($"the data directory {path} cannot be locked: {e.Message}; check its disk, or set CHEOPS_DATA", e);
        }
    }

    private static IOException ReadOnly(string path, IOException cause) => new(
        $"the data directory {path} is on a file system that is read-only for the agent; under systemd it needs ReadWritePaths=, "
            + "and 'cheops check' prints the lines. Otherwise mount it for writing, or set CHEOPS_DATA",
        cause);

    private static string ReadIncarnation(string path, out bool isNew)
    {
        var file = FileOf(path);
        isNew = !File.Exists(file);
        if (isNew)
        {
            var made = NewIncarnation();
            LinuxFile.Replace(file, Encoding.ASCII.GetBytes(made + "\n"));
            return made;
        }

        var text = File.ReadAllText(file).TrimEnd('\n');
        if (text.TrimEnd(Closed) is { Length: IncarnationLength } id && id.All(char.IsAsciiHexDigitLower)) return text;
        throw new IOException(
            $"{file} is damaged; restore it from a backup, or remove the whole of {path}: "
                + "the site then starts as after a loss of its data");
    }

    /// <summary>Whether an agent has run with a directory.</summary>
    public static bool WasUsed(string path) => File.Exists(FileOf(path));

    /// <summary>The file that a running agent holds locked.</summary>
    public static string LockOf(string path) => System.IO.Path.Combine(path, "lock");

    /// <summary>The file that has the incarnation.</summary>
    public static string FileOf(string path) => System.IO.Path.Combine(path, "incarnation");

    private static string NewIncarnation() => RandomNumberGenerator.GetHexString(IncarnationLength, lowercase: true);

    /// <summary>Gives the directory free.</summary>
    public void Dispose() => _lock.Dispose();
}

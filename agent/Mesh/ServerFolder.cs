using System.Security.Cryptography;
using Cheops.Store;

namespace Cheops.Agent.Mesh;

/// <summary>
/// Where the files are that <c>nats-server</c> reads. Each start makes them anew, so they need no disk: once that is full, they go to a
/// folder in memory. Not at once by several.
/// </summary>
/// <param name="directory">The folder on the disk.</param>
internal sealed class ServerFolder(string directory)
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private string? _inMemory;

    /// <summary>Where files are written now.</summary>
    public string Now => _inMemory ?? directory;

    /// <summary>Replaces a file as a whole, since the server may read it at any time.</summary>
    /// <returns>Its path.</returns>
    /// <exception cref="IOException">It cannot be written.</exception>
    public string Write(string name, string text)
    {
        try
        {
            if (_inMemory is null) Directory.CreateDirectory(directory, OwnerOnly | UnixFileMode.UserExecute);
            return Replace(name, text);
        }
        catch (IOException e) when (_inMemory is null ? LinuxFile.IsFull(e) : e is DirectoryNotFoundException)
        {
            // Everybody may write there, so the name is one that nobody can have taken before.
            var spare = $"/dev/shm/cheops-{RandomNumberGenerator.GetHexString(32, lowercase: true)}";
            _inMemory = Directory.CreateDirectory(spare, OwnerOnly | UnixFileMode.UserExecute).FullName;
            return Replace(name, text);
        }
    }

    private string Replace(string name, string text)
    {
        var path = Path.Combine(Now, name);
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write, UnixCreateMode = OwnerOnly };
        using (var writer = new StreamWriter(path + ".new", options)) writer.Write(text);
        File.Move(path + ".new", path, overwrite: true);
        return path;
    }

    /// <summary>Deletes what is in memory.</summary>
    public void Release()
    {
        if (Directory.Exists(_inMemory)) Directory.Delete(_inMemory, recursive: true);
        _inMemory = null;
    }
}

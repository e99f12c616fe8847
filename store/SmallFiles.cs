using System.Collections.Concurrent;

namespace Cheops.Store;

/// <summary>Small files in one directory, each durable once it is written; without a directory, the same in memory.</summary>
/// <param name="path">The directory, made with the first file; null for memory.</param>
public sealed class SmallFiles(string? path)
{
    /// <summary>Makes the bytes that the disk gets of a file's content.</summary>
    public Func<byte[], byte[]> ToStored { get; init; } = static content => content;

    /// <summary>Undoes <see cref="ToStored"/>.</summary>
    public Func<byte[], byte[]> FromStored { get; init; } = static stored => stored;

    private readonly ConcurrentDictionary<string, byte[]> _inMemory = new(StringComparer.Ordinal);

    // Two writers of one name would share its temporary file.
    private readonly Lock[] _writing = [.. Enumerable.Range(0, 8).Select(static _ => new Lock())];

    /// <summary>The names of all.</summary>
    /// <exception cref="IOException">They cannot be read.</exception>
    public IEnumerable<string> Names => path is null ? _inMemory.Keys
        : !Directory.Exists(path) ? []
        : Directory.GetFiles(path).Select(file => Path.GetFileName(file))
            .Where(static name => !name.Contains('.', StringComparison.Ordinal));

    /// <summary>What a file has; empty when there is none.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public byte[] Read(string name)
    {
        if (path is null) return _inMemory.TryGetValue(name, out var stored) ? FromStored(stored) : [];
        try
        {
            return FromStored(File.ReadAllBytes(Path.Combine(path, name)));
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return [];
        }
    }

    /// <summary>Writes a file in place of the one before. Of concurrent writes, one stays whole.</summary>
    /// <exception cref="IOException">It is not durable.</exception>
    public void Write(string name, ReadOnlySpan<byte> content)
    {
        if (path is null)
        {
            _inMemory[name] = ToStored(content.ToArray());
            return;
        }

        LinuxFile.MakeDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        var stored = ToStored(content.ToArray());
        lock (_writing[(uint)name.GetHashCode(StringComparison.Ordinal) % _writing.Length])
            LinuxFile.Replace(Path.Combine(path, name), stored);
    }

    /// <summary>Removes a file; after a crash it may be there again.</summary>
    /// <exception cref="IOException">It cannot be removed.</exception>
    public void Remove(string name)
    {
        if (path is null) _inMemory.TryRemove(name, out _);
        else if (Directory.Exists(path)) File.Delete(Path.Combine(path, name));
    }
}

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

    // Two writers of one file would share its temporary file, and a rewrite would undo a write or a removal.
    private static readonly Lock[] Writing = [.. Enumerable.Range(0, 256).Select(static _ => new Lock())];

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
        var file = Path.Combine(path, name);
        lock (LockOf(file)) LinuxFile.Replace(file, ToStored(content.ToArray()));
    }

    /// <summary>Removes a file; after a crash it may be there again.</summary>
    /// <exception cref="IOException">It cannot be removed.</exception>
    public void Remove(string name)
    {
        if (path is null) _inMemory.TryRemove(name, out _);
        else if (Directory.Exists(path))
        {
            lock (LockOf(Path.Combine(path, name))) File.Delete(Path.Combine(path, name));
        }
    }

    /// <summary>Replaces the stored bytes of the files at and below a directory, while they are in use.</summary>
    /// <param name="directory">The directory.</param>
    /// <param name="change">Makes a file's new bytes; null leaves it.</param>
    /// <remarks>It meets the writes that were under way at the call, and removes what a crash has left of earlier ones.</remarks>
    /// <exception cref="IOException">A file cannot be read or written.</exception>
    public static void Rewrite(string directory, Func<byte[], byte[]?> change)
    {
        foreach (var writing in Writing)
        {
            writing.Enter();
            writing.Exit();
        }

        foreach (var found in Directory.Exists(directory) ? Directory.GetFiles(directory, "*", SearchOption.AllDirectories) : [])
        {
            var file = found.EndsWith(LinuxFile.Unfinished, StringComparison.Ordinal) ? found[..^LinuxFile.Unfinished.Length] : found;
            lock (LockOf(file))
            {
                if (file != found) File.Delete(found);
                else if (File.Exists(file) && change(File.ReadAllBytes(file)) is { } changed) LinuxFile.Replace(file, changed);
            }
        }
    }

    private static Lock LockOf(string file) => Writing[(uint)Path.GetFullPath(file).GetHashCode(StringComparison.Ordinal) % Writing.Length];
}

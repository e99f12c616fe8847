using System.Collections.Concurrent;
using Cheops.Proto;

namespace Cheops.Store.Contents;

/// <summary>
/// Bodies as files of one directory: a whole one under its hash, a partial one under its hash with <c>.part</c>, one
/// whose hash is not known yet under a name of chance with <c>.new</c>, which the next start removes.
/// </summary>
/// <remarks>A body gets its name when its bytes are on stable storage, so what has the name is whole.</remarks>
public sealed class FileContentStore : IContentStore
{
    /// <summary>Disk that all durably kept bodies together may take, whole and partial.</summary>
    private const long ContentTotalMax = 64L * 1024 * 1024 * 1024;

    private const string PartEnding = ".part", NewEnding = ".new";

    private readonly Lock _gate = new();
    // Taken before the gate, by whoever gives a body its name: what is known as whole has a durable one.
    private readonly Lock _naming = new();
    private readonly string _directory;
    private readonly TimeProvider _time;
    private readonly long _totalMax;
    private readonly Dictionary<ContentHash, ContentInfo> _whole = [];
    private readonly Dictionary<ContentHash, long> _partial = [];
    private readonly HashSet<ContentHash> _busy = [];
    private readonly IFileKeys? _keys;

    // The name of the key of each sealed file, by its path. Files are renamed under the gate, so that a look sees every name.
    private readonly ConcurrentDictionary<string, UInt128> _keyNames = new(StringComparer.Ordinal);
    private long _used;

    /// <summary>Opens the store in a directory.</summary>
    /// <param name="directory">Where it is; created when missing.</param>
    /// <param name="time">Tells when bodies are completed and opened.</param>
    /// <param name="totalMax">Bytes of all bodies together, whole and partial.</param>
    /// <param name="keys">Has a key for each file; null to store bodies in clear.</param>
    /// <exception cref="ContentException">The directory cannot be used.</exception>
    public FileContentStore(string directory, TimeProvider time, long totalMax = ContentTotalMax, IFileKeys? keys = null)
    {
        (_time, _totalMax, _keys) = (time, totalMax, keys);
        try
        {
            _directory = LinuxFile.MakeDirectory(directory);
            foreach (var file in new DirectoryInfo(_directory).EnumerateFiles()) Find(file);
            // Whoever gave the last name may have been killed before that was durable.
            LinuxFile.SyncDirectory(_directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Translated(e);
        }
    }

    /// <summary>Ends the wait for a new body when the disk stalls; null to wait however long.</summary>
    public IDiskHealth? Disk { get; init; }

    /// <summary>Bytes of all bodies at this moment, whole and partial.</summary>
    public long UsedBytes => Interlocked.Read(ref _used);

    private void Find(FileInfo file)
    {
        if (file.Name.EndsWith(NewEnding, StringComparison.Ordinal))
        {
            file.Delete();
            return;
        }

        var isPart = file.Name.EndsWith(PartEnding, StringComparison.Ordinal);
        if (!ContentHash.TryParse(file.Name.AsSpan()[..^(isPart ? PartEnding.Length : 0)], out var hash)) return;

        // A part in clear would be continued in clear. Like a body whose key is gone, it is fetched again.
        if (ContentFile.KeyNameOf(file.FullName, _keys) is not { } name || (isPart && name == 0 && _keys is not null))
        {
            file.Delete();
            return;
        }

        var size = file.Length - (name == 0 ? 0 : ContentFile.HeaderSize);
        if (name != 0) _keyNames[Path.Combine(_directory, file.Name)] = name;
        if (isPart) _partial[hash] = size;
        else _whole[hash] = new ContentInfo(hash, size, new DateTimeOffset(file.LastWriteTimeUtc));
        _used += size;
    }

    /// <inheritdoc/>
    public IReadOnlyCollection<UInt128> KeyNames
    {
        get
        {
            lock (_gate) return [.. _keyNames.Values];
        }
    }

    /// <inheritdoc/>
    public ContentWriter Create()
    {
        var path = Path.Combine(_directory, Path.GetRandomFileName() + NewEnding);
        var writer = new FileContentWriter(this, path, null, Bounds.ContentSizeMax, 0, isWhole: false);
        return Disk is null ? writer : new AbandonableWriter(writer, Disk);
    }

    /// <inheritdoc/>
    public ContentWriter Resume(ContentHash hash, long size)
    {
        if (size is < 0 or > Bounds.ContentSizeMax)
            throw new ContentException(ContentError.TooLarge, $"a body has at most {Bounds.ContentSizeMax} bytes, not {size}");
        lock (_gate)
        {
            if (_busy.Contains(hash)) throw new ContentException(ContentError.Busy, $"the body {hash} is being received already");
            // More than there can be: a crash left it.
            if (_partial.GetValueOrDefault(hash) > size) Remove(hash);
            _busy.Add(hash);
            var isWhole = _whole.ContainsKey(hash);
            var length = isWhole ? size : _partial.GetValueOrDefault(hash);
            return new FileContentWriter(this, PathOf(hash) + PartEnding, hash, size, length, isWhole);
        }
    }

    /// <inheritdoc/>
    public ContentReader? Open(ContentHash hash)
    {
        lock (_gate)
        {
            if (!_whole.TryGetValue(hash, out var info)) return null;
            try
            {
                var file = File.OpenHandle(
                    PathOf(hash), FileMode.Open, FileAccess.Read, FileShare.Read | FileShare.Delete, FileOptions.Asynchronous);
                Touch(info);
                return new FileContentReader(new ContentFile(file, KeyOf(PathOf(hash))), info.Size);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw Translated(e);
            }
        }
    }

    /// <inheritdoc/>
    public void Remove(ContentHash hash)
    {
        lock (_gate)
        {
            try
            {
                if (_whole.ContainsKey(hash)) Delete(PathOf(hash));
                if (_whole.Remove(hash, out var info)) Release(info.Size);
                if (!_busy.Contains(hash)) RemovePartial(hash);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw Translated(e);
            }
        }
    }

    /// <inheritdoc/>
    public IReadOnlyCollection<ContentInfo> List()
    {
        lock (_gate) return [.. _whole.Values];
    }

    /// <summary>Opens the file of a body that is being received. A new one gets a key of its own.</summary>
    internal ContentFile OpenToWrite(string path)
    {
        UInt128 name = 0;
        if (_keys is not null && !_keyNames.TryGetValue(path, out name)) _keyNames[path] = name = _keys.NewStoredName();
        var handle = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read, FileOptions.Asynchronous);
        var file = new ContentFile(handle, KeyOf(path));
        try
        {
            if (name != 0) file.WriteHeader(name);
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Deletes the file of a body, whose key is not needed from now on.</summary>
    internal void Delete(string path)
    {
        File.Delete(path);
        _keyNames.TryRemove(path, out _);
    }

    private byte[]? KeyOf(string path) => _keyNames.TryGetValue(path, out var name) ? _keys!.KeyOf(name) : null;

    /// <summary>Takes room for bytes that are about to be written.</summary>
    internal void Reserve(long count)
    {
        if (Interlocked.Add(ref _used, count) <= _totalMax) return;
        Release(count);
        throw new ContentException(ContentError.Full, $"the {_totalMax} bytes of disk for large bodies are all in use");
    }

    /// <summary>Gives room back.</summary>
    internal void Release(long count) => Interlocked.Add(ref _used, -count);

    /// <summary>Whether a body is kept whole.</summary>
    internal bool IsWhole(ContentHash hash)
    {
        lock (_gate) return _whole.ContainsKey(hash);
    }

    /// <summary>Gives a body on stable storage its name; its room stays taken, once.</summary>
    internal void Name(string path, ContentHash hash, long size)
    {
        lock (_naming)
        {
            lock (_gate)
            {
                if (_whole.TryGetValue(hash, out var info))
                {
                    Delete(path);
                    Release(size);
                    Touch(info);
                    return;
                }
            }

            File.Move(path, PathOf(hash), overwrite: true);
            lock (_gate)
            {
                if (_keyNames.TryRemove(path, out var name)) _keyNames[PathOf(hash)] = name;
            }

            try
            {
                LinuxFile.SyncDirectory(_directory);
            }
            catch (IOException)
            {
                Delete(PathOf(hash));
                throw;
            }

            lock (_gate) Touch(new ContentInfo(hash, size, default));
        }
    }

    /// <summary>The writer of a body whose hash was known is gone and leaves so many bytes, whose room is taken.</summary>
    internal void Leave(ContentHash hash, long length)
    {
        lock (_gate)
        {
            if (length > 0) _partial[hash] = length;
            else _partial.Remove(hash);
            _busy.Remove(hash);
        }
    }

    /// <summary>The exception for an error of the system.</summary>
    internal static ContentException Translated(Exception e) => e is IOException io && LinuxFile.IsFull(io)
        ? new ContentException(ContentError.Full, "the disk that keeps large bodies is full", e)
        : new ContentException(ContentError.Failed, $"a large body could not be stored or read: {e.Message}", e);

    private void Touch(ContentInfo info)
    {
        var now = _time.GetUtcNow();
        _whole[info.Hash] = info with { At = now };
        File.SetLastWriteTimeUtc(PathOf(info.Hash), now.UtcDateTime);
    }

    private void RemovePartial(ContentHash hash)
    {
        if (!_partial.TryGetValue(hash, out var length)) return;
        Delete(PathOf(hash) + PartEnding);
        _partial.Remove(hash);
        Release(length);
    }

    private string PathOf(ContentHash hash) => Path.Combine(_directory, hash.ToString());

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}

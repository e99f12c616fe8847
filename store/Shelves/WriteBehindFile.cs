using Microsoft.Win32.SafeHandles;

namespace Cheops.Store.Shelves;

/// <summary>
/// A file without a name that is written in the background, in order. Its users hold locks that requests need, so they must not wait for a
/// disk that hangs. What is not written yet is read from memory.
/// </summary>
/// <param name="directory">Where the file is made; created when first needed.</param>
internal sealed class WriteBehindFile(string directory) : IDisposable
{
    /// <summary>Bytes that may wait. A further write waits for them, up to <see cref="PatienceMs"/> and only once.</summary>
    private const int WaitingSizeMax = 256 * 1024;

    private const int PatienceMs = 1_000;

    /// <summary>Stands for the offset of a <see cref="Clear"/> among the writes.</summary>
    private const long Clearing = -1;

    private readonly Lock _gate = new();
    private readonly Queue<(long Offset, byte[] Bytes)> _waiting = new();
    private volatile SafeFileHandle? _file;
    private TaskCompletionSource? _writing;
    private bool _hasWriter;
    private long _waitingSize;
    private IOException? _failure;
    private bool _isLate;
    private bool _isClosed;

    /// <summary>Completes when what waits now is written, or has failed.</summary>
    public Task Idle
    {
        get
        {
            lock (_gate) return _writing?.Task ?? Task.CompletedTask;
        }
    }

    /// <summary>Takes bytes for a place. Places are reused whole, and never overlap. One thread writes at a time.</summary>
    /// <exception cref="IOException">Earlier bytes cannot be written, or not now. Those stay readable.</exception>
    public void Write(long offset, byte[] bytes)
    {
        Task? ahead;
        lock (_gate)
        {
            ahead = _waitingSize > WaitingSizeMax && !_isLate ? _writing?.Task : null;

            // All threads of the pool may be waiting for the caller's lock.
            if (ahead is not null && !_hasWriter)
                _ = Task.Factory.StartNew(WriteAll, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        var isInTime = ahead?.Wait(PatienceMs) != false;
        lock (_gate)
        {
            _isLate = (_isLate || !isInTime) && _waitingSize > WaitingSizeMax;
            var refusal = _failure ?? (_isLate ? new IOException($"the disk of {directory} completes no write") : null);
            if (refusal is null)
            {
                _waiting.Enqueue((offset, bytes));
                _waitingSize += bytes.Length;
            }

            BeginWriting();
            if (refusal is not null) throw new IOException(refusal.Message, refusal);
        }
    }

    /// <summary>Gives back all room of the file, in its turn among the writes. Places may lie otherwise from then on.</summary>
    public void Clear()
    {
        lock (_gate)
        {
            _waiting.Enqueue((Clearing, []));
            BeginWriting();
        }
    }

    /// <summary>Reads what was last written at a place.</summary>
    /// <exception cref="IOException">The disk has lost it.</exception>
    public void Read(long offset, Span<byte> bytes)
    {
        byte[]? newest = null;
        lock (_gate)
        {
            foreach (var waiting in _waiting)
            {
                if (waiting.Offset == offset) newest = waiting.Bytes;
            }
        }

        newest?.AsSpan(0, Math.Min(newest.Length, bytes.Length)).CopyTo(bytes);
        for (var done = 0; newest is null && done < bytes.Length;)
        {
            var read = RandomAccess.Read(_file!, bytes[done..], offset + done);
            done += read > 0 ? read : throw new IOException($"a file in {directory} is truncated");
        }
    }

    private void BeginWriting()
    {
        if (_writing is not null) return;
        _writing = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Task.Run(WriteAll);
    }

    private void WriteAll()
    {
        lock (_gate)
        {
            if (_hasWriter || _writing is null) return;
            _hasWriter = true;
        }

        try
        {
            while (Next() is var (offset, bytes))
            {
                using var write = DiskWrites.OfProcess.Begin();
                _file ??= LinuxFile.OpenUnlinked(directory, FileOptions.None);
                if (offset == Clearing) RandomAccess.SetLength(_file, 0);
                else RandomAccess.Write(_file, bytes, offset);
                lock (_gate) (_waitingSize, _failure) = (_waitingSize - _waiting.Dequeue().Bytes.Length, null);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            lock (_gate)
            {
                _failure = e as IOException ?? new IOException(e.Message, e);
                EndWriting();
            }
        }
    }

    private (long Offset, byte[] Bytes)? Next()
    {
        lock (_gate)
        {
            if (!_isClosed && _waiting.TryPeek(out var next)) return next;
            EndWriting();
            return null;
        }
    }

    private void EndWriting()
    {
        if (_isClosed) _file?.Dispose();
        _writing!.SetResult();
        (_writing, _hasWriter) = (null, false);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            if (_writing is null) _file?.Dispose();
        }
    }
}

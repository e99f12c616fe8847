using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Log.Segments;
using FASTER.core;

namespace Cheops.Store.Log;

/// <summary>The operation log on FASTER's log. One commit is under way at a time: what is appended meanwhile waits for the next.</summary>
/// <remarks>
/// A full disk never reaches FASTER: an append is admitted only when the segments it may need exist with all their blocks.
/// A write or sync that fails ends the appending for good, since after it nobody knows what is on the disk.
/// The type is long because appending, committing, giving back and closing share one gate, under which alone FASTER's log is changed. What
/// can be told without it has a type of its own: <see cref="LogRoom"/>, <see cref="CommitSlots"/>, <see cref="LogOpening"/>.
/// </remarks>
public sealed class FasterOperationLog : IOperationLog
{
    /// <summary>
    /// Milliseconds after a commit of the operation log until its slots tell of it. Damage of what was appended after that can be mistaken
    /// for what a crash left half written.
    /// </summary>
    internal const int LogSlotDelayMs = 100;

    /// <summary>Most appends that wait for room; further ones are refused.</summary>
    private const int LogAppendsWaitingMax = 8192;

    /// <summary>Milliseconds between two questions to a full disk whether it has room again, while nobody appends.</summary>
    private const int LogRoomRetryMs = 2_000;

    // A length before each record, and padding to 4 bytes after it.
    private const int FramingSize = 4 + 3;

    private readonly ISegmentFiles _files;
    private readonly OperationLogOptions _options;
    private readonly FasterLog _log;
    private readonly SegmentDevice _device;
    private readonly CommitSlots _slots;
    private readonly LogRoom _room;
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // All below is guarded by the gate, and so is every call of FASTER that changes the log.
    private readonly Lock _gate = new();
    private readonly Queue<WaitingAppend> _waiting = new();
    private TaskCompletionSource _committed = NewRound();
    private ulong _nextSequence;
    private ulong _beginSequence;
    private long _begin;
    private long _durableUntil;
    private long _durableBegin;
    private long _lastWanted = -1;
    private bool _isPosted;
    private bool _isCommitting;
    private Task _commit = Task.CompletedTask;
    private bool _closed;
    private bool _isSlotDue;
    private long _roomAskedAt;

    private readonly TimeProvider _time;
    private readonly ITimer _slotTimer;

    private FasterOperationLog(ISegmentFiles files, OperationLogOptions options, OpenedLog opened, TimeProvider time)
    {
        (_files, _options, _time) = (files, options, time);
        _slotTimer = time.CreateTimer(
            static log => ((FasterOperationLog)log!).KeepExtent(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        (_log, _device, _slots, Recovery) = (opened.Log, opened.Device, opened.Slots, opened.Recovery);
        (_begin, _durableBegin, _durableUntil) = (opened.At.Begin, opened.At.Begin, opened.At.Until);
        (_beginSequence, _nextSequence) = (opened.At.BeginSequence, opened.At.UntilSequence);
        _room = new LogRoom(files, options, opened.At.Until);
        _device.WriteFailed = Fail;
        _device.CompleteUntil = () => Tail;
        _slots.CommitFailed = Fail;
        _slots.Committed = Committed;
    }

    /// <summary>Opens a log, reading and checking every record; a log that does not exist begins empty. Blocks while it reads.</summary>
    /// <param name="files">The files under it; closed with the log.</param>
    /// <param name="visit">Sees every intact record.</param>
    /// <param name="options">Sizes; the defaults when null.</param>
    /// <param name="beforeRepair">
    /// Called before the files are changed when acknowledged records are lost, with what is lost, or when the log begins now, with
    /// null. When it throws, or the process ends, the next opening finds the same again.
    /// </param>
    /// <param name="time">When the slots are told how far the log goes; the system's when null.</param>
    /// <exception cref="OperationLogException">The log cannot be read, or not by this version.</exception>
    public static FasterOperationLog Open(
        ISegmentFiles files, LogRecordVisitor? visit = null, OperationLogOptions? options = null, Action<LogDamage?>? beforeRepair = null,
        TimeProvider? time = null)
    {
        options ??= new OperationLogOptions();
        options.Check();
        try
        {
            return new FasterOperationLog(
                files, options, LogOpening.Open(files, options, visit, beforeRepair), time ?? TimeProvider.System);
        }
        catch
        {
            files.Dispose();
            throw;
        }
    }

    /// <summary>Opens the log in a directory.</summary>
    /// <param name="directory">Where it is; created when missing.</param>
    /// <param name="visit">Sees every intact record.</param>
    /// <param name="options">Sizes; the defaults when null.</param>
    /// <param name="beforeRepair">
    /// Called before the files are changed when acknowledged records are lost, with what is lost, or when the log begins now, with
    /// null. When it throws, or the process ends, the next opening finds the same again.
    /// </param>
    /// <param name="time">When the slots are told how far the log goes; the system's when null.</param>
    /// <exception cref="OperationLogException">The log is in use, cannot be read, or not by this version.</exception>
    public static FasterOperationLog Open(
        string directory, LogRecordVisitor? visit = null, OperationLogOptions? options = null, Action<LogDamage?>? beforeRepair = null,
        TimeProvider? time = null)
    {
        options ??= new OperationLogOptions();
        ISegmentFiles files;
        try
        {
            files = new DiskSegmentFiles(directory, options.SegmentSize);
        }
        catch (SegmentsInUseException e)
        {
            throw new OperationLogException(OperationLogError.InUse, e.Message, e);
        }

        return Open(files, visit, options, beforeRepair, time);
    }

    /// <inheritdoc/>
    public LogRecovery Recovery { get; }

    /// <summary>Told when a read finds that a record has changed on the disk since the start.</summary>
    public Action? DamageFound { get; set; }

    /// <inheritdoc/>
    public long Begin => Volatile.Read(ref _durableBegin);

    /// <inheritdoc/>
    public long DurableUntil => Volatile.Read(ref _durableUntil);

    /// <inheritdoc/>
    public long Tail
    {
        get
        {
            lock (_gate) return _log.TailAddress;
        }
    }

    /// <inheritdoc/>
    public long Room
    {
        get
        {
            var more = _room.More;
            lock (_gate) return _room.LeftAfter(_log.TailAddress) + more;
        }
    }

    /// <summary>Returns whether the log has failed or is full, without waiting for the disk. A full log then looks for room.</summary>
    public DiskState CheckDisk()
    {
        lock (_gate)
        {
            if (_closed) return DiskState.Working;
            if (_failed.Task.IsCompleted) return DiskState.Failed;
            if (!_room.IsFull(_log.TailAddress)) return DiskState.Working;
            if (_time.GetElapsedTime(_roomAskedAt).TotalMilliseconds < LogRoomRetryMs) return DiskState.Full;
            _roomAskedAt = _time.GetTimestamp();
            Post();
            return DiskState.Full;
        }
    }

    /// <inheritdoc/>
    public long DiskBytes => (long)_files.List().Count << _options.SegmentSizeBits;

    /// <inheritdoc/>
    public ValueTask<long> AppendAsync(LogRecord record, CancellationToken cancellation = default) =>
        AppendAsync(record, RoomFor.Record, cancellation);

    /// <inheritdoc/>
    public ValueTask<long> AppendAsync(LogRecord record, RoomFor room, CancellationToken cancellation = default) =>
        AppendAsync(record, room, beginsSync: true, cancellation);

    /// <inheritdoc/>
    public ValueTask<long> AppendToBatchAsync(LogRecord record, RoomFor room, CancellationToken cancellation = default) =>
        AppendAsync(record, room, beginsSync: false, cancellation);

    private ValueTask<long> AppendAsync(LogRecord record, RoomFor room, bool beginsSync, CancellationToken cancellation)
    {
        if (record.Payload.Length > _options.PayloadSizeMax)
        {
            throw new OperationLogException(
                OperationLogError.TooLarge, $"a record carries at most {_options.PayloadSizeMax} bytes, not {record.Payload.Length}");
        }

        lock (_gate)
        {
            ThrowIfFailed();
            if (_waiting.Count == 0 && TryAppend(record, room, out var position))
            {
                if (beginsSync) Want(position);
                return ValueTask.FromResult(position);
            }

            if (_waiting.Count >= LogAppendsWaitingMax)
                throw new OperationLogException(OperationLogError.Busy, $"{_waiting.Count} appends wait for the disk already");
            var waiting = new WaitingAppend(record, room);
            _waiting.Enqueue(waiting);
            Post();
            return new ValueTask<long>(waiting.CompleteAsync(_gate, cancellation));
        }
    }

    /// <inheritdoc/>
    public async ValueTask WaitDurableAsync(long position, CancellationToken cancellation = default)
    {
        while (true)
        {
            Task round;
            lock (_gate)
            {
                if (position < _durableUntil) return;
                ThrowIfFailed();
                if (position >= _log.TailAddress) throw NoRecord(position);
                Want(position);
                round = _committed.Task;
            }

            await round.WaitAsync(cancellation);
        }
    }

    /// <inheritdoc/>
    public async ValueTask<LogRecord> ReadAsync(long position, CancellationToken cancellation = default)
    {
        if (position < Begin) throw NoRecord(position);
        await WaitDurableAsync(position, cancellation);
        // FASTER learns of a commit a moment after those who waited for it.
        if (_log.CommittedUntilAddress <= position) await _log.WaitForCommitAsync(position + 1, token: cancellation);
        var (bytes, length) = await _log.ReadAsync(position, token: cancellation);
        if (bytes is not null && LogRecord.Read(bytes.AsMemory(0, length), out var record) == LogRecordStatus.Understood) return record;
        if (position < Begin) throw NoRecord(position);
        if (_device.ReadFailure is null) DamageFound?.Invoke();
        throw new OperationLogException(
            _device.ReadFailure is null ? OperationLogError.Damaged : OperationLogError.Failed,
            $"the record at position {position} cannot be read: {_device.ReadFailure?.Message ?? "the record is damaged"}",
            _device.ReadFailure);
    }

    /// <inheritdoc/>
    public LogRecord ReadDurable(long position)
    {
        if (position < Begin || position >= DurableUntil) throw NoRecord(position);
        try
        {
            if (StoredRecord.Read(_files, _options, position) is { } record) return record;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            throw new OperationLogException(OperationLogError.Failed, $"the record at position {position} cannot be read: {e.Message}", e);
        }

        if (position < Begin) throw NoRecord(position);
        DamageFound?.Invoke();
        throw new OperationLogException(OperationLogError.Damaged, $"the record at position {position} is damaged");
    }

    /// <inheritdoc/>
    public async ValueTask TruncateAsync(long position, CancellationToken cancellation = default)
    {
        if (position <= Begin) return;
        var sequence = await SequenceAtAsync(position, cancellation);
        lock (_gate)
        {
            ThrowIfFailed();
            if (position > _begin)
            {
                _log.TruncateUntil(position);
                (_begin, _beginSequence) = (position, sequence);
            }

            Post();
        }

        while (true)
        {
            Task round;
            lock (_gate)
            {
                if (_durableBegin >= position) return;
                ThrowIfFailed();
                round = _committed.Task;
            }

            await round.WaitAsync(cancellation);
        }
    }

    private async ValueTask<ulong> SequenceAtAsync(long position, CancellationToken cancellation)
    {
        lock (_gate)
        {
            // Nothing is in flight: the sequence of the next record is that of the record that will be there.
            if (position == _durableUntil && position == _log.TailAddress) return _nextSequence;
        }

        try
        {
            return (await ReadAsync(position, cancellation)).Sequence;
        }
        catch (OperationLogException e) when (e.Error == OperationLogError.Damaged)
        {
            throw NoRecord(position);
        }
    }

    /// <summary>Appends if there is room in memory and the segments that the record may reach are there.</summary>
    private bool TryAppend(in LogRecord record, RoomFor room, out long position)
    {
        position = 0;
        var tail = _log.TailAddress;
        var size = record.Size + FramingSize;
        if (!_room.Has(room, tail)) return false;
        if (tail > _durableUntil && tail + size - _durableUntil > _options.InFlightSizeMax) return false;
        if (!_log.TryEnqueue(new Numbered(record with { Sequence = _nextSequence }), out position)) return false;
        _nextSequence++;
        return true;
    }

    private void ThrowIfFailed()
    {
        if (_closed) throw new OperationLogException(OperationLogError.Failed, "the operation log is closed");
        if (_failed.Task.IsCompleted) throw Failure();
    }

    private OperationLogException Failure() => new(
        OperationLogError.Failed,
        $"the disk of the operation log failed ({(_failed.Task.IsCompleted ? _failed.Task.Result.Message : "closed")}), "
        + "so nothing more is written. "
        + "Check the disk, and restart the agent",
        _failed.Task.IsCompleted ? _failed.Task.Result : null);

    private OperationLogException NoRecord(long position) =>
        new(OperationLogError.NoRecord, $"no record begins at position {position}; the log goes from {Begin} to {DurableUntil}");

    private static TaskCompletionSource NewRound() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Makes what was appended durable, and closes the log.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (_closed) return;
            _closed = true;
            RefuseWaiting();
        }

        await CommitRestAsync();
        await _slotTimer.DisposeAsync();
        if (!_failed.Task.IsCompleted) KeepExtent();
        RefuseAll();
        _log.Dispose();
        _device.Dispose();
        _files.Dispose();
    }

    // How appends become durable. 1. Whoever needs one posts a round to the device's thread. 2. The round admits who waits for room,
    // and has FASTER write what was appended. 3. CommitSlots syncs it, once for all. 4. Whoever waited goes on, and what was appended
    // meanwhile gets the next round. 5. A little later a slot tells how far the log goes now.

    // ---- 1. Under the gate. The end of a commit posts the next round itself.
    private void Want(long position)
    {
        _lastWanted = Math.Max(_lastWanted, position);
        if (!_isCommitting) Post();
    }

    private void Post()
    {
        if (_isPosted) return;
        _isPosted = true;
        _device.Post(Round);
    }

    // ---- 2. On the device's thread, which may block.
    private void Round()
    {
        try
        {
            CarryOutRound();
        }
#pragma warning disable CA1031 // Whatever it is, nothing becomes durable any more, and the thread is the device's.
        catch (Exception e)
#pragma warning restore CA1031
        {
            Fail(e);
        }
    }

    private void CarryOutRound()
    {
        int waiting;
        long tail;
        lock (_gate)
        {
            _isPosted = false;
            (waiting, tail) = (_waiting.Count, _log.TailAddress);
        }

        var refusal = _room.Reserve(tail);
        lock (_gate)
        {
            // Who came after the disk was asked is not refused by what it said.
            AdmitWaiting(refusal, waiting);
            if (!_isCommitting && !_failed.Task.IsCompleted) Commit();
        }
    }

    private void Commit()
    {
        var point = new LogExtent(0, _begin, _log.TailAddress, _beginSequence, _nextSequence);
        if (point.Until == _durableUntil && point.Begin == _durableBegin)
        {
            if (_waiting.Count > 0) Post();
            return;
        }

        _isCommitting = true;
        _slots.Next = point;
        _commit = _log.CommitAsync().AsTask();
        _ = _commit.ContinueWith(
            static (commit, log) => ((FasterOperationLog)log!).Fail(commit.Exception!.InnerException!),
            this, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
    }

    // ---- 4. By the thread that has synced.
    private void Committed(LogExtent point)
    {
        TaskCompletionSource round;
        lock (_gate)
        {
            _isCommitting = false;
            Volatile.Write(ref _durableUntil, point.Until);
            Volatile.Write(ref _durableBegin, point.Begin);
            (round, _committed) = (_committed, NewRound());
            if (_lastWanted >= point.Until || _begin > point.Begin || _waiting.Count > 0) Post();
            if (!_isSlotDue && !_closed)
                _isSlotDue = _slotTimer.Change(TimeSpan.FromMilliseconds(LogSlotDelayMs), Timeout.InfiniteTimeSpan);
        }

        round.TrySetResult();
    }

    // ---- 5. On a thread of the pool, which it blocks for the time of a sync.
    private void KeepExtent()
    {
        lock (_gate) _isSlotDue = false;
        try
        {
            _slots.Keep();
        }
        catch (IOException e)
        {
            Fail(e);
        }
    }

    private void AdmitWaiting(OperationLogException? refusal, int refusedMax)
    {
        for (var i = 0; _waiting.TryPeek(out var waiting); i++)
        {
            if (waiting.IsGivenUp)
            {
                _waiting.Dequeue();
            }
            else if (TryAppend(waiting.Record, waiting.Room, out var position))
            {
                _waiting.Dequeue();
                _lastWanted = position;
                waiting.Complete(position);
            }
            else if (refusal is not null && i < refusedMax && !_room.Has(waiting.Room, _log.TailAddress))
            {
                _waiting.Dequeue();
                waiting.Refuse(refusal);
            }
            else
            {
                return;
            }
        }
    }

    // What was appended before the log was closed. FASTER goes on for a moment after a commit is durable.
    private async Task CommitRestAsync()
    {
        while (true)
        {
            Task round;
            lock (_gate)
            {
                if (_failed.Task.IsCompleted || (!_isCommitting && _log.TailAddress == _durableUntil && _begin == _durableBegin)) break;
                round = _committed.Task;
                Post();
            }

            await round;
        }

        await Task.WhenAny(_commit, _failed.Task);
    }

    private void Fail(Exception failure)
    {
        _failed.TrySetResult(failure);
        RefuseAll();
    }

    /// <summary>Tells everybody who waits that the log failed, or is closed.</summary>
    private void RefuseAll()
    {
        TaskCompletionSource round;
        lock (_gate)
        {
            RefuseWaiting();
            round = _committed;
        }

        round.TrySetResult();
    }

    private void RefuseWaiting()
    {
        while (_waiting.TryDequeue(out var waiting)) waiting.Refuse(Failure());
    }

    /// <summary>A record on its way into the log's memory.</summary>
    private readonly struct Numbered(LogRecord record) : ILogEnqueueEntry
    {
        private readonly LogRecord _record = record;

        public int SerializedLength => _record.Size;

        public void SerializeTo(Span<byte> dest) => _record.Write(dest);
    }
}

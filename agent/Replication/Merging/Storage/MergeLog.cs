using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>
/// Seals frames and makes them durable, in their order. They wait in memory until somebody needs them on the disk, and then go as one
/// batch, which a crash leaves whole or not at all.
/// </summary>
internal sealed class MergeLog(MergeStorage storage, CredentialSeal seal, RandomBytes random, Keyring keyring) : IAsyncDisposable
{
    /// <summary>The kind of a record, and what is added to it for the first and for the last piece of a batch.</summary>
    public const byte Piece = 4, First = 1, Last = 2;

    /// <summary>What the key of the pieces is derived for.</summary>
    public const string Purpose = "cheops merge log 1";

    /// <summary>Small, since a frame is read back by whole pieces, and a piece that does not fit wastes the rest of its page.</summary>
    private const int PieceSize = 8 * 1024;

    private const int NonceSize = 12, TagSize = 16;

    /// <summary>Frames in one batch of <see cref="LeaveSegmentAsync"/>, about 100 kB.</summary>
    private const int FillersEach = 2_500;

    private readonly Lock _gate = new();
    private readonly BatchReader _reader = new(seal);
    private List<LogFrame> _waiting = [];
    private TaskCompletionSource? _next;
    private Task _last = Task.CompletedTask;
    private bool _isWriting;
    private int _holds;
    private IOperationLog? _log;
    private (KeySet Keys, AesGcm Cipher)? _cipher;
    private KeySet? _onlyKeys;
    private IOException? _failure;

    /// <summary>Why the last batch is not stored; null when it is. Its frames go with the next one.</summary>
    public IOException? Problem { get => _failure ?? field; private set; }

    /// <summary>Told once, when <see cref="Fail"/> has ended the log.</summary>
    public Action<string>? Failed { get; init; }

    /// <summary>The position of the last durable batch.</summary>
    public long LastBatch { get; private set; }

    public MergeStorage Storage => storage;

    /// <summary>Has the keys of the records' frames.</summary>
    public Keyring Keyring => keyring;

    public long Size => _log is null ? 0 : _log.Tail - _log.Begin;

    /// <summary>The sealing key that encrypts batches now.</summary>
    public KeySet Keys => seal.Keys.Current;

    /// <summary>Whether a former sealing key may open some of its files' bytes.</summary>
    /// <remarks>A start does not read what lies before the log's beginning, so it knows only whether there is such a key.</remarks>
    public bool HasFormerKey => _log is not null && seal.Keys is { Former.IsEmpty: false } keys && _onlyKeys != keys.Current;

    /// <inheritdoc cref="CredentialSeal.DeriveKey"/>
    public byte[] DeriveKey(string purpose) => seal.DeriveKey(purpose);

    /// <summary>Shows each stored frame, oldest first.</summary>
    /// <param name="visit">Sees a frame's bytes, which are valid during the call. It may <see cref="Read"/> earlier frames.</param>
    /// <param name="damaged">Told of damage first, before the log is cut there, with the frames of the whole batches behind it.</param>
    /// <returns>Whether frames may be lost that were durable.</returns>
    /// <exception cref="IOException">The log cannot be opened, or was sealed with another key.</exception>
    public bool Recover(Action<ReadOnlyMemory<byte>, LogFrame> visit, Action<LogDamage, List<ReadOnlyMemory<byte>>>? damaged = null)
    {
        if (!storage.Exists) return false;

        var batches = new BatchReader.Finder();
        var log = _log = storage.Open(Find, damage =>
        {
            if (damage is not null) damaged?.Invoke(damage, FramesIn(damage.Behind));
        });
        _reader.Visit(batches.Found, position => log.ReadDurable(position).Payload, visit);
        return log.Recovery.Damage is not null;

        // A start with another key ends before it has cut anything.
        void Find(long position, in LogRecord record, ReadOnlySpan<byte> payload)
        {
            if (batches.Found.Count == 0) _reader.Unseal(payload);
            batches.Visit(position, record, payload);
        }
    }

    /// <summary>The bytes of a frame that was appended or recovered, until a <see cref="TruncateAsync"/> passes it.</summary>
    /// <exception cref="IOException">The disk has lost it.</exception>
    public ReadOnlyMemory<byte> Read(LogFrame frame) => _reader.Read(frame, _log);

    /// <summary>Appends frames, all to one batch.</summary>
    public void Append(List<LogFrame> frames)
    {
        lock (_gate) _waiting.AddRange(frames);
    }

    /// <summary>Completes when all frames so far are durable.</summary>
    /// <exception cref="IOException">They are not.</exception>
    public Task SyncAsync()
    {
        Task durable;
        lock (_gate)
        {
            if (_failure is not null) return Task.FromException(_failure);
            if (_waiting.Count == 0) return _last;

            durable = (_next ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            if (_isWriting || _holds > 0) return durable;

            _isWriting = true;
        }

        _ = WriteAsync();
        return durable;
    }

    /// <summary>Begins no batch until <see cref="Release"/>, so that a crash leaves all frames until then or none.</summary>
    public void Hold()
    {
        lock (_gate) _holds++;
    }

    /// <summary>Ends a <see cref="Hold"/>.</summary>
    public void Release()
    {
        lock (_gate)
        {
            if (--_holds > 0 || _isWriting || _next is null) return;
            _isWriting = true;
        }

        _ = WriteAsync();
    }

    /// <summary>Makes nothing durable any more, since a transaction may be half done. The next start has what is durable.</summary>
    /// <returns>The error for the caller.</returns>
    public IOException Fail(string reason, IOException cause)
    {
        var failure = new OperationLogException(OperationLogError.Failed, reason, cause);
        lock (_gate)
        {
            if (_failure is not null) return failure;
            (_failure, _waiting) = (failure, []);
            _next?.SetException(failure);
            _next = null;
        }

        Failed?.Invoke(reason);
        return failure;
    }

    /// <summary>Fills the log up with batches that say nothing, until the last one shares no file with what was before.</summary>
    /// <exception cref="IOException">The log cannot be written.</exception>
    public async Task LeaveSegmentAsync()
    {
        await SyncAsync();
        var segment = SegmentOf(_log!.Tail);
        while (SegmentOf(LastBatch) <= segment)
        {
            Append([.. Enumerable.Repeat(StoreFrames.Filler, FillersEach).Select(static filler => new LogFrame(filler))]);
            await SyncAsync();
        }

        static long SegmentOf(long position) => position >> MergeStorage.Options.SegmentSizeBits;
    }

    /// <summary>Lets go of all batches before one.</summary>
    /// <param name="batch">The first one that stays.</param>
    /// <param name="onlyKeys">The sealing key that is the only one in the files from there on; null when that is not known.</param>
    public async Task TruncateAsync(long batch, KeySet? onlyKeys)
    {
        await _log!.TruncateAsync(batch);
        _onlyKeys = onlyKeys ?? _onlyKeys;
    }

    public async ValueTask DisposeAsync()
    {
        await SyncAsync().IgnoringErrors();
        if (_log is not null) await _log.DisposeAsync();
        _cipher?.Cipher.Dispose();
        _reader.Dispose();
        storage.Shelf?.Dispose();
    }

    private List<ReadOnlyMemory<byte>> FramesIn(IReadOnlyList<LogRecord> records)
    {
        var (batches, frames) = (new BatchReader.Finder(), new List<ReadOnlyMemory<byte>>());
        for (var at = 0; at < records.Count; at++) batches.Visit(at, records[at], records[at].Payload.Span);
        _reader.Visit(batches.Found, at => records[(int)at].Payload, (frame, _) => frames.Add(frame.ToArray()));
        return frames;
    }

    private async Task WriteAsync()
    {
        while (true)
        {
            List<LogFrame> frames;
            TaskCompletionSource durable;
            lock (_gate)
            {
                if (!(_isWriting = _next is not null && _holds == 0)) return;

                (frames, durable, _last, _waiting, _next) = (_waiting, _next!, _next!.Task, [], null);
            }

            try
            {
                LastBatch = await WriteAsync(frames);
                Problem = null;
                durable.SetResult();
            }
            catch (Exception e) when (e is IOException or ObjectDisposedException or UnauthorizedAccessException)
            {
                lock (_gate) _waiting.InsertRange(0, frames);
                durable.SetException(Problem = e as IOException ?? new IOException(e.Message, e));
            }
        }
    }

    private async Task<long> WriteAsync(List<LogFrame> frames)
    {
        keyring.RequireStored();
        _log ??= storage.Open(static (_, in _, _) => { }, null);
        var size = frames.Sum(static frame => sizeof(int) + frame.Size);
        var (batch, payload) = (ArrayPool<byte>.Shared.Rent(size), ArrayPool<byte>.Shared.Rent(NonceSize + TagSize + PieceSize));
        try
        {
            Join(frames, batch);
            var pieces = new long[(size + PieceSize - 1) / PieceSize];
            for (var at = 0; at < size; at += PieceSize)
            {
                var kind = Piece | (at == 0 ? First : 0) | (at + PieceSize >= size ? Last : 0);
                var length = Seal(batch.AsSpan(at..Math.Min(size, at + PieceSize)), payload);
                var record = new LogRecord { Group = default, Kind = (byte)kind, Payload = payload.AsMemory(0, length) };
                pieces[at / PieceSize] = await _log.AppendToBatchAsync(record, RoomFor.Record);
            }

            await _log.WaitDurableAsync(pieces[^1]);
            var (stored, offset) = (new StoredBatch(pieces, PieceSize), sizeof(int));
            foreach (var frame in frames)
            {
                frame.NoteStored(stored, offset);
                offset += frame.Size + sizeof(int);
            }

            return pieces[0];
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(batch);
            ArrayPool<byte>.Shared.Return(payload);
        }
    }

    // Each frame follows its length.
    private static void Join(List<LogFrame> frames, Span<byte> batch)
    {
        foreach (var frame in frames)
        {
            BinaryPrimitives.WriteInt32LittleEndian(batch, frame.Size);
            frame.Source.Bytes.Span.CopyTo(batch[sizeof(int)..]);
            batch = batch[(sizeof(int) + frame.Size)..];
        }
    }

    private int Seal(ReadOnlySpan<byte> clear, Span<byte> bytes)
    {
        random(bytes[..NonceSize]);
        CipherOf(Keys).Encrypt(bytes[..NonceSize], clear, bytes.Slice(NonceSize + TagSize, clear.Length), bytes.Slice(NonceSize, TagSize));
        return NonceSize + TagSize + clear.Length;
    }

    private AesGcm CipherOf(KeySet keys)
    {
        if (_cipher?.Keys == keys) return _cipher.Value.Cipher;
        _cipher?.Cipher.Dispose();
        _cipher = (keys, Cipher.For(keys.DeriveKey(Purpose)));
        return _cipher.Value.Cipher;
    }
}

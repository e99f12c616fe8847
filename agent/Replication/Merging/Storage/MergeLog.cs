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
    private const int PieceSize = 32 * 1024, NonceSize = 12, TagSize = 16;
    private const byte Piece = 4, First = 1, Last = 2;

    /// <summary>Frames in one batch of <see cref="LeaveSegmentAsync"/>, about 100 kB.</summary>
    private const int FillersEach = 2_500;

    private const string Purpose = "cheops merge log 1";

    private readonly Lock _gate = new();
    private List<ReadOnlyMemory<byte>> _waiting = [];
    private TaskCompletionSource? _next;
    private Task _last = Task.CompletedTask;
    private bool _isWriting;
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
    /// <param name="visit">Sees a frame, which is valid during the call.</param>
    /// <param name="damaged">Told of damage before the log is cut there, with the frames of the whole batches behind it.</param>
    /// <returns>Whether frames may be lost that were durable.</returns>
    /// <exception cref="IOException">The log cannot be opened, or was sealed with another key.</exception>
    public bool Recover(Action<ReadOnlyMemory<byte>> visit, Action<LogDamage, List<ReadOnlyMemory<byte>>>? damaged = null)
    {
        if (!storage.Exists) return false;

        var batch = new ArrayBufferWriter<byte>();
        ulong? next = null;
        _log = storage.Open((_, in record, payload) => Take(record, payload, visit), damage =>
        {
            if (damage is null) return;

            var behind = new List<ReadOnlyMemory<byte>>();
            foreach (var record in damage.Behind) Take(record, record.Payload.Span, frame => behind.Add(frame.ToArray()));
            damaged?.Invoke(damage, behind);
        });
        return _log.Recovery.Damage is not null;

        // A batch counts only with all its pieces.
        void Take(LogRecord record, ReadOnlySpan<byte> payload, Action<ReadOnlyMemory<byte>> show)
        {
            if ((record.Kind & First) != 0) batch.ResetWrittenCount();
            else if (record.Sequence != next) return;

            next = record.Sequence + 1;
            batch.Write(Unseal(payload));
            var reader = new EntryReader((record.Kind & Last) == 0 ? default : batch.WrittenMemory);
            while (reader.Bytes(int.MaxValue) is { IsEmpty: false } frame) show(frame);
        }
    }

    /// <summary>Appends frames, all to one batch.</summary>
    public void Append(List<ReadOnlyMemory<byte>> frames)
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
            if (_isWriting) return durable;

            _isWriting = true;
        }

        _ = WriteAsync();
        return durable;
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
            Append([.. Enumerable.Repeat(StoreFrames.Filler, FillersEach)]);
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
        storage.Shelf?.Dispose();
    }

    private async Task WriteAsync()
    {
        while (true)
        {
            List<ReadOnlyMemory<byte>> frames;
            TaskCompletionSource durable;
            lock (_gate)
            {
                if (!(_isWriting = _next is not null)) return;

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

    private async Task<long> WriteAsync(List<ReadOnlyMemory<byte>> frames)
    {
        keyring.RequireStored();
        _log ??= storage.Open(static (_, in _, _) => { }, null);
        var size = frames.Sum(static frame => sizeof(int) + frame.Length);
        var (batch, payload) = (ArrayPool<byte>.Shared.Rent(size), ArrayPool<byte>.Shared.Rent(NonceSize + TagSize + PieceSize));
        try
        {
            Join(frames, batch);
            var (first, last) = (0L, 0L);
            for (var at = 0; at < size; at += PieceSize)
            {
                var kind = Piece | (at == 0 ? First : 0) | (at + PieceSize >= size ? Last : 0);
                var length = Seal(batch.AsSpan(at..Math.Min(size, at + PieceSize)), payload);
                last = await _log.AppendAsync(new LogRecord { Group = default, Kind = (byte)kind, Payload = payload.AsMemory(0, length) });
                if (at == 0) first = last;
            }

            await _log.WaitDurableAsync(last);
            return first;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(batch);
            ArrayPool<byte>.Shared.Return(payload);
        }
    }

    // Each frame follows its length.
    private static void Join(List<ReadOnlyMemory<byte>> frames, Span<byte> batch)
    {
        foreach (var frame in frames)
        {
            BinaryPrimitives.WriteInt32LittleEndian(batch, frame.Length);
            frame.Span.CopyTo(batch[sizeof(int)..]);
            batch = batch[(sizeof(int) + frame.Length)..];
        }
    }

    private int Seal(ReadOnlySpan<byte> clear, Span<byte> bytes)
    {
        random(bytes[..NonceSize]);
        CipherOf(Keys).Encrypt(bytes[..NonceSize], clear, bytes.Slice(NonceSize + TagSize, clear.Length), bytes.Slice(NonceSize, TagSize));
        return NonceSize + TagSize + clear.Length;
    }

    private byte[] Unseal(ReadOnlySpan<byte> bytes) =>
        Cipher.Open(CipherOf(Keys), bytes) ?? seal.Keys.Open(Purpose, bytes) ?? throw new IOException(
            $"the data directory's 'merge' was sealed with another 'sealing.key': put that key back with its '{FormerKeysFile.Name}', "
            + "or remove 'merge', and the other sites send their records again");

    private AesGcm CipherOf(KeySet keys)
    {
        if (_cipher?.Keys == keys) return _cipher.Value.Cipher;
        _cipher?.Cipher.Dispose();
        _cipher = (keys, Cipher.For(keys.DeriveKey(Purpose)));
        return _cipher.Value.Cipher;
    }
}

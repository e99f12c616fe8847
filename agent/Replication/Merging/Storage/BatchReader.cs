using System.Buffers;
using System.Security.Cryptography;
using Cheops.Agent.Identity;
using Cheops.Proto.Operations;
using Cheops.Store.Log;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>Reads back what <see cref="MergeLog"/> has stored. Safe from any thread.</summary>
internal sealed class BatchReader(CredentialSeal seal) : IDisposable
{
    private readonly Lock _gate = new();
    private (KeySet Keys, AesGcm Cipher)? _cipher;

    // Records are mostly read in the order in which they were written, so the next one is likely in the same piece.
    private (long Position, byte[] Bytes) _last = (-1, []);

    /// <summary>Finds the batches among a log's records, in their order. A batch counts only with all its pieces.</summary>
    public sealed class Finder
    {
        private readonly List<long> _pieces = [];
        private ulong? _next;
        private int _pieceSize;

        public List<StoredBatch> Found { get; } = [];

        public void Visit(long position, in LogRecord record, ReadOnlySpan<byte> payload)
        {
            if ((record.Kind & MergeLog.First) != 0)
            {
                _pieces.Clear();
                _pieceSize = payload.Length - Cipher.HeadSize;
            }
            else if (record.Sequence != _next)
            {
                return;
            }

            _next = record.Sequence + 1;
            _pieces.Add(position);
            if ((record.Kind & MergeLog.Last) != 0) Found.Add(new([.. _pieces], _pieceSize));
        }
    }

    /// <summary>Shows each frame of some batches, with its bytes, which are valid during the call.</summary>
    /// <param name="batches">The batches.</param>
    /// <param name="payloadAt">Gives the record at a position.</param>
    /// <param name="visit">Sees the frames.</param>
    /// <exception cref="IOException">One cannot be read, or was sealed with another key.</exception>
    public void Visit(List<StoredBatch> batches, Func<long, ReadOnlyMemory<byte>> payloadAt, Action<ReadOnlyMemory<byte>, LogFrame> visit)
    {
        var bytes = new ArrayBufferWriter<byte>();
        foreach (var batch in batches)
        {
            bytes.ResetWrittenCount();
            foreach (var piece in batch.Pieces) bytes.Write(Unseal(payloadAt(piece).Span));

            var reader = new EntryReader(bytes.WrittenMemory);
            for (var offset = sizeof(int); reader.Bytes(int.MaxValue) is { IsEmpty: false } frame; offset += frame.Length + sizeof(int))
                visit(frame, new(batch, offset, frame.Length));
        }
    }

    /// <exception cref="IOException">The disk has lost the frame.</exception>
    public ReadOnlyMemory<byte> Read(LogFrame frame, IOperationLog? log)
    {
        var (batch, waiting) = frame.Source;
        if (batch is null) return waiting;

        var bytes = GC.AllocateUninitializedArray<byte>(frame.Size);
        for (var done = 0; done < bytes.Length;)
        {
            var (piece, within) = Math.DivRem(frame.Offset + done, batch.PieceSize);
            var part = PieceAt(batch.Pieces[piece], log!).AsSpan(within);
            part = part[..Math.Min(part.Length, bytes.Length - done)];
            part.CopyTo(bytes.AsSpan(done));
            done += part.Length;
        }

        return bytes;
    }

    /// <exception cref="IOException">The piece was sealed with another key.</exception>
    public byte[] Unseal(ReadOnlySpan<byte> piece)
    {
        lock (_gate)
        {
            var keys = seal.Keys;
            if (_cipher?.Keys != keys.Current)
            {
                _cipher?.Cipher.Dispose();
                _cipher = (keys.Current, Cipher.For(keys.Current.DeriveKey(MergeLog.Purpose)));
            }

            return Cipher.Open(_cipher.Value.Cipher, piece) ?? keys.Open(MergeLog.Purpose, piece) ?? throw new IOException(
                $"the data directory's 'merge' was sealed with another 'sealing.key': put that key back with its '{FormerKeysFile.Name}', "
                + "or remove 'merge', and the other sites send their records again");
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _cipher?.Cipher.Dispose();
            _cipher = null;
        }
    }

    private byte[] PieceAt(long position, IOperationLog log)
    {
        lock (_gate)
        {
            if (_last.Position == position) return _last.Bytes;
        }

        var bytes = Unseal(log.ReadDurable(position).Payload.Span);
        lock (_gate) _last = (position, bytes);
        return bytes;
    }
}

using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Store;

/// <summary>Encrypts the bytes of one file with AES-256 in counter mode (NIST SP 800-38A), so that any offset can be read.</summary>
/// <remarks>It does not show damage: a stored body is checked by its hash. No two files may have one key.</remarks>
internal sealed class KeyStream : IDisposable
{
    private const int BlockSize = 16, PieceSize = 64 * 1024;

    private readonly Aes _cipher = Aes.Create();

    public KeyStream(byte[] key) => _cipher.Key = key;

    /// <summary>Writes bytes to a file, encrypted as those at an offset of the stream.</summary>
    public async ValueTask WriteAsync(
        SafeFileHandle file, ReadOnlyMemory<byte> data, long offset, long fileOffset, CancellationToken cancellation)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(data.Length);
        try
        {
            data.CopyTo(buffer);
            Apply(buffer.AsSpan(0, data.Length), offset);
            using var write = DiskWrites.OfProcess.Begin();
            await RandomAccess.WriteAsync(file, buffer.AsMemory(0, data.Length), fileOffset, cancellation);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    /// <summary>Encrypts or decrypts, in place, the bytes at an offset of the stream.</summary>
    public void Apply(Span<byte> data, long offset)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(Math.Min(PieceSize, data.Length + (2 * BlockSize)));
        while (!data.IsEmpty)
        {
            var skipped = (int)(offset % BlockSize);
            var count = Math.Min(data.Length, PieceSize - skipped);
            var blocks = buffer.AsSpan(0, (skipped + count + BlockSize - 1) / BlockSize * BlockSize);
            for (var at = 0; at < blocks.Length; at += BlockSize)
                BinaryPrimitives.WriteInt128BigEndian(blocks[at..], (offset + at) / BlockSize);
            lock (_cipher) _cipher.EncryptEcb(blocks, blocks, PaddingMode.None);
            Xor(data[..count], blocks.Slice(skipped, count));
            data = data[count..];
            offset += count;
        }

        ArrayPool<byte>.Shared.Return(buffer);
    }

    private static void Xor(Span<byte> data, ReadOnlySpan<byte> pad)
    {
        var at = 0;
        for (; at + Vector<byte>.Count <= data.Length; at += Vector<byte>.Count)
            (new Vector<byte>(data[at..]) ^ new Vector<byte>(pad[at..])).CopyTo(data[at..]);
        for (; at < data.Length; at++) data[at] ^= pad[at];
    }

    public void Dispose() => _cipher.Dispose();
}

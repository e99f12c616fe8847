using System.Buffers.Binary;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Cheops.Store.Contents;

/// <summary>The open file of a body. It is sealed, unless the store has no keys or an earlier release has written it.</summary>
/// <remarks>A sealed file begins with 8 bytes that mark it, its key's name (16), and the first 8 bytes of that key's SHA-256.</remarks>
internal sealed class ContentFile(SafeFileHandle handle, byte[]? key) : IDisposable
{
    public const int HeaderSize = 32;

    private readonly KeyStream? _cipher = key is null ? null : new KeyStream(key);

    private static ReadOnlySpan<byte> Mark => [0x89, 0x43, 0x48, 0x53, 0xd3, 0x1a, 0x7f, 0x01];

    private int Start => _cipher is null ? 0 : HeaderSize;

    /// <summary>The name of a file's key; 0 when the file is not sealed, and null when the key is gone.</summary>
    public static UInt128? KeyNameOf(string path, IFileKeys? keys)
    {
        using var file = File.OpenHandle(path);
        var header = new byte[HeaderSize];
        if (RandomAccess.Read(file, header, 0) < HeaderSize || !header.AsSpan().StartsWith(Mark)) return 0;
        var name = BinaryPrimitives.ReadUInt128LittleEndian(header.AsSpan(Mark.Length));
        return keys is not null && header.AsSpan().SequenceEqual(HeaderOf(name, keys.KeyOf(name))) ? name : null;
    }

    public void WriteHeader(UInt128 name)
    {
        using var write = DiskWrites.OfProcess.Begin();
        RandomAccess.Write(handle, HeaderOf(name, key!), 0);
    }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> data, long offset, CancellationToken cancellation) =>
        _cipher?.WriteAsync(handle, data, offset, HeaderSize + offset, cancellation)
        ?? RandomAccess.WriteAsync(handle, data, offset, cancellation);

    public async ValueTask<int> ReadAsync(Memory<byte> destination, long offset, CancellationToken cancellation)
    {
        var count = await RandomAccess.ReadAsync(handle, destination, Start + offset, cancellation);
        _cipher?.Apply(destination.Span[..count], offset);
        return count;
    }

    /// <summary>Cuts the body at a length, and makes it durable.</summary>
    public void Finish(long length)
    {
        RandomAccess.SetLength(handle, Start + length);
        LinuxFile.Sync(handle);
    }

    public void Dispose()
    {
        handle.Dispose();
        _cipher?.Dispose();
    }

    private static byte[] HeaderOf(UInt128 name, byte[] key)
    {
        byte[] header = [.. Mark, .. new byte[16], .. SHA256.HashData(key).AsSpan(0, 8)];
        BinaryPrimitives.WriteUInt128LittleEndian(header.AsSpan(Mark.Length), name);
        return header;
    }
}

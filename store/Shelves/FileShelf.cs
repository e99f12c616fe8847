using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Security.Cryptography;

namespace Cheops.Store.Shelves;

/// <summary>
/// A shelf in a file without a name, so the kernel gives its room back however the process ends. The file's key is in memory alone, since
/// its blocks stay on the disk. A freed place is used again for bytes of about its size, and an empty shelf gives its room back.
/// </summary>
/// <param name="directory">Where the file is made; created when first needed.</param>
public sealed class FileShelf(string directory) : IShelf
{
    private const int TagSize = 16, NonceSize = 12, RoomMin = 256;

    /// <summary>Bytes that an empty shelf keeps, so that it does not give back and take its blocks for each record.</summary>
    private const int KeptSizeMax = 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Stack<long>> _freeByRoom = [];
    private readonly WriteBehindFile _file = new(directory);
    private AesGcm? _cipher;
    private long _lastNumber;
    private long _end;
    private int _count;

    /// <summary>Bytes that the file takes.</summary>
    public long DiskBytes => Volatile.Read(ref _end);

    /// <inheritdoc cref="WriteBehindFile.Idle"/>
    public Task Idle => _file.Idle;

    /// <inheritdoc/>
    public ShelfPlace Put(ReadOnlySpan<byte> bytes)
    {
        var (stored, room) = (new byte[bytes.Length + TagSize], RoomFor(bytes.Length));
        lock (_gate)
        {
            _cipher ??= new(RandomNumberGenerator.GetBytes(32), TagSize);
            var free = _freeByRoom.GetValueOrDefault(room) is { Count: > 0 } some ? some : null;
            var place = new ShelfPlace(++_lastNumber, free?.Peek() ?? _end, bytes.Length);
            _cipher.Encrypt(NonceOf(place, stackalloc byte[NonceSize]), bytes, stored.AsSpan(TagSize), stored.AsSpan(0, TagSize));
            _file.Write(place.Offset, stored);
            if (free is null) _end += room;
            else free.Pop();
            _count++;
            return place;
        }
    }

    /// <inheritdoc/>
    public byte[] Read(ShelfPlace place)
    {
        var (bytes, size) = (new byte[place.Size], place.Size + TagSize);
        var stored = ArrayPool<byte>.Shared.Rent(size);
        try
        {
            lock (_gate)
            {
                _file.Read(place.Offset, stored.AsSpan(0, size));
                _cipher!.Decrypt(
                    NonceOf(place, stackalloc byte[NonceSize]), stored.AsSpan(TagSize..size), stored.AsSpan(0, TagSize), bytes);
            }

            return bytes;
        }
        catch (CryptographicException e)
        {
            throw new IOException($"a file in {directory} is damaged", e);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(stored);
        }
    }

    /// <inheritdoc/>
    public void Free(ShelfPlace place)
    {
        lock (_gate)
        {
            var room = RoomFor(place.Size);
            if (!_freeByRoom.TryGetValue(room, out var free)) _freeByRoom[room] = free = [];
            free.Push(place.Offset);
            if (--_count > 0 || _end <= KeptSizeMax) return;

            _freeByRoom.Clear();
            _file.Clear();
            _end = 0;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _file.Dispose();
            _cipher?.Dispose();
        }
    }

    // There are four rooms for each power of two, so at most a fifth of one is unused.
    private static int RoomFor(int size)
    {
        var needed = Math.Max(size + TagSize, RoomMin);
        var step = 1 << (BitOperations.Log2((uint)needed) - 2);
        return (needed + step - 1) / step * step;
    }

    private static Span<byte> NonceOf(ShelfPlace place, Span<byte> nonce)
    {
        nonce.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(nonce, place.Number);
        return nonce;
    }
}

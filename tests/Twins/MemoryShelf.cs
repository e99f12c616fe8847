using Cheops.Store.Shelves;

namespace Cheops.Tests.Twins;

/// <summary>A shelf in memory, which can be made to fail.</summary>
public sealed class MemoryShelf : IShelf
{
    private readonly Dictionary<long, byte[]> _kept = [];
    private long _lastNumber;

    public bool IsFull { get; set; }

    public bool FailsReads { get; set; }

    public int Count => _kept.Count;

    public int Reads { get; private set; }

    public ShelfPlace Put(ReadOnlySpan<byte> bytes)
    {
        if (IsFull) throw new IOException("No space left on device");
        lock (_kept)
        {
            _kept[++_lastNumber] = bytes.ToArray();
            return new(_lastNumber, 0, bytes.Length);
        }
    }

    public byte[] Read(ShelfPlace place)
    {
        if (FailsReads) throw new IOException("Input/output error");
        lock (_kept)
        {
            Reads++;
            return [.. _kept[place.Number]];
        }
    }

    public void Free(ShelfPlace place)
    {
        lock (_kept)
        {
            if (!_kept.Remove(place.Number)) throw new InvalidOperationException($"{place} is freed twice");
        }
    }

    public void Dispose()
    {
    }
}

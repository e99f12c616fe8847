namespace Cheops.Store.Shelves;

/// <summary>Where some bytes are on a shelf. The default value stands for nowhere.</summary>
/// <param name="Number">Tells them from all others that the shelf has had; above 0.</param>
/// <param name="Offset">The shelf's own.</param>
/// <param name="Size">How many they are.</param>
public readonly record struct ShelfPlace(long Number, long Offset, int Size);

/// <summary>Keeps bytes out of memory until they are needed again. Nothing outlives the process.</summary>
/// <remarks>Safe from any thread. Calls may block.</remarks>
public interface IShelf : IDisposable
{
    /// <summary>Keeps bytes until their place is freed.</summary>
    /// <exception cref="IOException">The disk is full or fails. All other places are intact.</exception>
    ShelfPlace Put(ReadOnlySpan<byte> bytes);

    /// <summary>The bytes at a place that is not freed.</summary>
    /// <exception cref="IOException">The disk fails, or has other bytes.</exception>
    byte[] Read(ShelfPlace place);

    /// <summary>Gives a place back, once.</summary>
    void Free(ShelfPlace place);
}

using System.Buffers;
using System.Collections.Concurrent;
using System.Numerics;

namespace Cheops.Proto;

/// <summary>
/// Buffers for connections and heads. The shared pool of the runtime keeps some dozens of each size: with a thousand requests under way,
/// most would be made anew, and live long enough to be collected late. This one keeps a bounded number of bytes of each size.
/// </summary>
/// <remarks>
/// A connection has a buffer only while there are bytes to pass, so a thread takes the same few again and again: the last
/// that was given back comes first, since it is still in the processor's cache.
/// </remarks>
public static class BufferPool
{
    /// <summary>Most small buffers kept for use again.</summary>
    internal const int SmallBufferCountMax = 256;

    /// <summary>Most large buffers kept for use again.</summary>
    private const int LargeBufferCountMax = 64;

    /// <summary>Small buffers that a thread keeps for itself.</summary>
    private const int ThreadSmallBufferCountMax = 16;

    /// <summary>Large buffers that a thread keeps for itself.</summary>
    private const int ThreadLargeBufferCountMax = 2;

    // The powers of two from the least size to the small one, then the large one.
    private const int LeastPower = 7, SmallKind = 5, LargeKind = 6;

    private static readonly Shelf[] Shelves = [.. Enumerable.Range(0, LargeKind + 1).Select(static kind =>
        new Shelf(SizeOf(kind), CountOf(kind, SmallBufferCountMax, LargeBufferCountMax)))];

    [ThreadStatic]
    private static Stack?[]? Own;

    /// <summary>A buffer of at least <paramref name="size"/> bytes, with room for what a connection may go on to pass.</summary>
    public static byte[] Rent(int size) =>
        size <= Bounds.LargeBufferSize ? Take(size <= Bounds.SmallBufferSize ? SmallKind : LargeKind) : ArrayPool<byte>.Shared.Rent(size);

    /// <summary>A buffer of at least <paramref name="size"/> bytes and not much more, for what is kept while a request waits.</summary>
    public static byte[] RentTight(int size) => size <= Bounds.SmallBufferSize ? Take(KindOf(size)) : ArrayPool<byte>.Shared.Rent(size);

    /// <summary>Takes a buffer back.</summary>
    public static void Return(byte[] buffer)
    {
        if (buffer.Length == 0) return;
        if (buffer.Length is > Bounds.SmallBufferSize and not Bounds.LargeBufferSize)
        {
            ArrayPool<byte>.Shared.Return(buffer);
            return;
        }

        var kind = Math.Min(KindOf(buffer.Length), LargeKind);
        var own =
            (Own ??= new Stack?[LargeKind + 1])[kind] ??= new Stack(CountOf(kind, ThreadSmallBufferCountMax, ThreadLargeBufferCountMax));
        if (!own.TryPut(buffer)) Shelves[kind].Put(buffer);
    }

    private static byte[] Take(int kind) => Own?[kind]?.Take() ?? Shelves[kind].Take();

    private static int KindOf(int size) => BitOperations.Log2((uint)Math.Max(size - 1, 0) | ((1u << LeastPower) - 1)) + 1 - LeastPower;

    private static int SizeOf(int kind) => kind == LargeKind ? Bounds.LargeBufferSize : Bounds.SmallBufferSize >> (SmallKind - kind);

    // Of each size below the small one as many bytes are kept as of that.
    private static int CountOf(int kind, int small, int large) => kind == LargeKind ? large : small << (SmallKind - kind);

    // A thread's own.
    private sealed class Stack(int countMax)
    {
        private readonly Slot[] _slots = new Slot[countMax];
        private int _count;

        public byte[]? Take()
        {
            if (_count == 0) return null;
            ref var slot = ref _slots[--_count];
            var buffer = slot.Buffer;
            slot.Buffer = null;
            return buffer;
        }

        public bool TryPut(byte[] buffer)
        {
            if (_count == _slots.Length) return false;
            _slots[_count++].Buffer = buffer;
            return true;
        }

        // Whatever is put into an array of references has its type checked first.
        private struct Slot
        {
            public byte[]? Buffer;
        }
    }

    // What the threads share: where one receives and another sends, buffers would pile up on one side.
    private sealed class Shelf(int size, int countMax)
    {
        private readonly ConcurrentQueue<byte[]> _buffers = new();
        private int _count;

        public byte[] Take()
        {
            if (!_buffers.TryDequeue(out var buffer)) return GC.AllocateUninitializedArray<byte>(size);
            Interlocked.Decrement(ref _count);
            return buffer;
        }

        public void Put(byte[] buffer)
        {
            if (Interlocked.Increment(ref _count) <= countMax) _buffers.Enqueue(buffer);
            else Interlocked.Decrement(ref _count);
        }
    }
}

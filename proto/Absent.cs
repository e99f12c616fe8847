namespace Cheops.Proto;

/// <summary>Nothing, where <c>null</c> would silently become something.</summary>
public static class Absent
{
    /// <summary>
    /// No bytes at all, as opposed to empty ones. In <c>found ? bytes : null</c>, and wherever an array that is null is returned as memory,
    /// the compiler takes the conversion from arrays: the result is empty memory, and not null.
    /// </summary>
    public static ReadOnlyMemory<byte>? Bytes => null;
}

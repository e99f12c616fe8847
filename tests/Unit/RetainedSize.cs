using System.Reflection;
using System.Runtime.CompilerServices;

namespace Cheops.Tests.Unit;

/// <summary>How much memory an object keeps alive. The heap's size cannot tell: other threads and the runtime's pools change it.</summary>
internal static class RetainedSize
{
    private const BindingFlags Own = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    /// <summary>The bytes of all objects, which must be plain data, that are reached from <paramref name="root"/>.</summary>
    public static long Of(object root)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var left = new Stack<(object Value, bool IsOnHeap)>([(root, true)]);
        var sum = 0L;
        while (left.TryPop(out var next))
        {
            if (next.IsOnHeap && !seen.Add(next.Value)) continue;
            if (next.IsOnHeap) sum += SizeOf(next.Value);
            foreach (var (value, type) in PartsOf(next.Value))
            {
                if (value is not null && !type.IsPrimitive && !type.IsPointer) left.Push((value, !type.IsValueType));
            }
        }

        return sum;
    }

    // What a blank one of its kind takes. The first one also fills the caches of reflection.
    private static long SizeOf(object value)
    {
        GC.KeepAlive(BlankLike(value));
        var before = GC.GetAllocatedBytesForCurrentThread();
        GC.KeepAlive(BlankLike(value));
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private static object BlankLike(object value) => value switch
    {
        string text => new string(' ', text.Length),
        Array array => Array.CreateInstanceFromArrayType(array.GetType(), array.Length),
        _ => RuntimeHelpers.GetUninitializedObject(value.GetType()),
    };

    private static IEnumerable<(object? Value, Type Type)> PartsOf(object value)
    {
        if (value is Array array && value.GetType().GetElementType() is { IsPrimitive: false } element)
        {
            foreach (var one in array) yield return (one, element);
        }

        for (var type = value.GetType(); type is not null; type = type.BaseType)
        {
            foreach (var field in type.GetFields(Own)) yield return (field.GetValue(value), field.FieldType);
        }
    }
}

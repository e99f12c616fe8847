using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>Measures what an object keeps alive. The collector's own figures would include the tests that run at the same time.</summary>
internal static class Heap
{
    private const BindingFlags Declared = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly int HeaderSize = 2 * IntPtr.Size;
    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Fields = new();

    /// <summary>The bytes of all objects that a root reaches without passing a twin, which stands for a disk, a line or a clock.</summary>
    public static long HeldBy(object root)
    {
        var (seen, open, bytes) = (new HashSet<object>(ReferenceEqualityComparer.Instance), new Stack<object>([root]), 0L);
        while (open.TryPop(out var next))
        {
            if (next is MemberInfo or Thread || IsOfTests(next.GetType()) || !seen.Add(next)) continue;
            bytes += SizeOf(next);
            PushReferences(next, open);
        }

        return bytes;
    }

    private static bool IsOfTests(Type type) => type.Namespace?.StartsWith("Cheops.Tests", StringComparison.Ordinal) == true;

    private static long SizeOf(object one) => HeaderSize + one switch
    {
        string text => sizeof(int) + (sizeof(char) * (text.Length + 1L)),
        Array array => IntPtr.Size + (array.LongLength * InlineSizeOf(array.GetType().GetElementType()!)),
        _ => FieldsOf(one.GetType()).Sum(static field => InlineSizeOf(field.FieldType)),
    };

    private static int InlineSizeOf(Type type) => type.IsValueType ? RuntimeHelpers.SizeOf(type.TypeHandle) : IntPtr.Size;

    private static void PushReferences(object holder, Stack<object> open)
    {
        if (holder is Array array)
        {
            if (!MayRefer(array.GetType().GetElementType()!)) return;
            foreach (var element in array) Push(element, array.GetType().GetElementType()!);
            return;
        }

        foreach (var field in FieldsOf(holder.GetType()).Where(static field => MayRefer(field.FieldType)))
            Push(field.GetValue(holder), field.FieldType);

        // A struct's bytes are counted with its holder.
        void Push(object? value, Type declared)
        {
            if (value is null) return;
            if (declared.IsValueType) PushReferences(value, open);
            else open.Push(value);
        }
    }

    private static bool MayRefer(Type type) => type is { IsPrimitive: false, IsEnum: false, IsPointer: false, IsFunctionPointer: false }
        && (!type.IsValueType || FieldsOf(type).Any(static field => MayRefer(field.FieldType)));

    private static FieldInfo[] FieldsOf(Type type) =>
        Fields.GetOrAdd(type, static type => [.. type.GetFields(Declared), .. type.BaseType is { } above ? FieldsOf(above) : []]);
}

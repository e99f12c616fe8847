using System.Collections;
using System.Collections.Immutable;

namespace Cheops;

/// <summary>Operators of LINQ as plain loops. The compiler finds them before the framework's: this namespace encloses all.</summary>
/// <remarks>
/// The framework has a class for each kind of source and each operator that may follow, and Native AOT compiles them all for every
/// type of element. These yield the same, as lazily. They know no count and no index: a selector runs for each element that is passed.
/// </remarks>
public static class Sequences
{
    /// <summary>What the selector makes of each element.</summary>
    public static IEnumerable<TResult> Select<T, TResult>(this IEnumerable<T> source, Func<T, TResult> selector)
    {
        foreach (var element in source)
        {
            yield return selector(element);
        }
    }

    /// <summary>The elements for which the predicate holds.</summary>
    public static IEnumerable<T> Where<T>(this IEnumerable<T> source, Func<T, bool> predicate)
    {
        foreach (var element in source)
        {
            if (predicate(element))
            {
                yield return element;
            }
        }
    }

    /// <summary>The elements of what the selector makes of each element.</summary>
    public static IEnumerable<TResult> SelectMany<T, TResult>(this IEnumerable<T> source, Func<T, IEnumerable<TResult>> selector)
    {
        foreach (var element in source)
        {
            foreach (var inner in selector(element))
            {
                yield return inner;
            }
        }
    }

    /// <summary>The first elements. The source is not asked for one more.</summary>
    public static IEnumerable<T> Take<T>(this IEnumerable<T> source, int count)
    {
        var left = count;
        foreach (var element in count > 0 ? source : [])
        {
            yield return element;
            if (--left == 0)
            {
                yield break;
            }
        }
    }

    /// <summary>All but the first elements.</summary>
    public static IEnumerable<T> Skip<T>(this IEnumerable<T> source, int count)
    {
        var left = count;
        foreach (var element in source)
        {
            if (left > 0)
            {
                left--;
                continue;
            }

            yield return element;
        }
    }

    /// <summary>The elements of one sequence, and then those of another.</summary>
    public static IEnumerable<T> Concat<T>(this IEnumerable<T> first, IEnumerable<T> second)
    {
        foreach (var element in first) yield return element;
        foreach (var element in second) yield return element;
    }

    /// <summary>The elements, and then one more.</summary>
    public static IEnumerable<T> Append<T>(this IEnumerable<T> source, T last) => source.Concat(new[] { last });

    /// <summary>One element, and then the others.</summary>
    public static IEnumerable<T> Prepend<T>(this IEnumerable<T> source, T first) => new[] { first }.Concat(source);

    /// <summary>The elements that have a type.</summary>
    public static IEnumerable<T> OfType<T>(this IEnumerable source)
    {
        foreach (var element in source)
        {
            if (element is T typed) yield return typed;
        }
    }

    /// <summary>The first of each set of equal elements.</summary>
    public static IEnumerable<T> Distinct<T>(this IEnumerable<T> source, IEqualityComparer<T>? comparer = null)
    {
        var seen = new HashSet<T>(comparer);
        foreach (var element in source)
        {
            if (seen.Add(element)) yield return element;
        }
    }

    /// <summary>The distinct elements of two sequences.</summary>
    public static IEnumerable<T> Union<T>(this IEnumerable<T> first, IEnumerable<T> second) => first.Concat(second).Distinct();

    /// <summary>The elements from the last to the first.</summary>
    public static IEnumerable<T> Reverse<T>(this IEnumerable<T> source)
    {
        var elements = new List<T>(source);
        for (var at = elements.Count - 1; at >= 0; at--) yield return elements[at];
    }

    /// <summary>The last elements.</summary>
    public static IEnumerable<T> TakeLast<T>(this IEnumerable<T> source, int count)
    {
        var elements = new List<T>(source);
        for (var at = elements.Count - Math.Clamp(count, 0, elements.Count); at < elements.Count; at++) yield return elements[at];
    }

    /// <summary>A new array of the elements. The framework's operator compiles a pool of arrays for each type.</summary>
    public static T[] ToArray<T>(this IEnumerable<T> source)
    {
        if (source is not ICollection<T> counted) return new List<T>(source).ToArray();
        if (counted.Count is not (> 0 and var count)) return [];
        var elements = new T[count];
        counted.CopyTo(elements, 0);
        return elements;
    }

    /// <summary>The same without boxing.</summary>
    public static T[] ToArray<T>(this ImmutableArray<T> source) => source.AsSpan().ToArray();

    /// <summary>The elements in ascending order.</summary>
    public static SortedSequence<T> Order<T>(this IEnumerable<T> source, IComparer<T>? comparer = null) =>
        source.OrderBy(static element => element, comparer);

    /// <summary>The elements in the ascending order of a key.</summary>
    public static SortedSequence<T> OrderBy<T, TKey>(this IEnumerable<T> source, Func<T, TKey> keyOf, IComparer<TKey>? comparer = null) =>
        new(source, elements => ByKey(elements, keyOf, comparer));

    /// <summary>The elements in the descending order of a key.</summary>
    public static SortedSequence<T> OrderByDescending<T, TKey>(
        this IEnumerable<T> source, Func<T, TKey> keyOf, IComparer<TKey>? comparer = null) =>
        new(source, elements => Reversed(ByKey(elements, keyOf, comparer)));

    internal static Comparison<int> ByKey<T, TKey>(List<T> elements, Func<T, TKey> keyOf, IComparer<TKey>? comparer)
    {
        var keys = new TKey[elements.Count];
        for (var at = 0; at < keys.Length; at++) keys[at] = keyOf(elements[at]);
        return Comparing(keys, comparer ?? Comparer<TKey>.Default);
    }

    internal static Comparison<int> Either(Comparison<int> first, Comparison<int> second) =>
        (one, other) => first(one, other) is not 0 and var order ? order : second(one, other);

    internal static Comparison<int> Reversed(Comparison<int> order) => (one, other) => order(other, one);

    // Positions are sorted, so that one sort serves all types.
    internal static int[] Sorted(int count, Comparison<int> order)
    {
        var positions = new int[count];
        for (var at = 0; at < count; at++) positions[at] = at;
        Array.Sort(positions, Either(order, static (one, other) => one - other));
        return positions;
    }

    private static Comparison<int> Comparing<TKey>(TKey[] keys, IComparer<TKey> comparer) =>
        (one, other) => comparer.Compare(keys[one], keys[other]);
}

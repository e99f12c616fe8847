namespace Cheops;

/// <summary>Two operators of LINQ as plain loops. The compiler finds them before the framework's: this namespace encloses all.</summary>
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
}

using System.Collections;

namespace Cheops;

/// <summary>A sequence in the order of some keys, for <see cref="Sequences"/>. The sort is stable, and runs for each enumeration.</summary>
/// <param name="source">The elements.</param>
/// <param name="orderOf">Gives the comparison of the elements by their positions.</param>
public sealed class SortedSequence<T>(IEnumerable<T> source, Func<List<T>, Comparison<int>> orderOf) : IEnumerable<T>
{
    /// <summary>Orders the elements that are equal so far by one more key.</summary>
    public SortedSequence<T> ThenBy<TKey>(Func<T, TKey> keyOf, IComparer<TKey>? comparer = null) =>
        new(source, elements => Sequences.Either(orderOf(elements), Sequences.ByKey(elements, keyOf, comparer)));

    /// <summary>The same, with the largest key first.</summary>
    public SortedSequence<T> ThenByDescending<TKey>(Func<T, TKey> keyOf, IComparer<TKey>? comparer = null) =>
        new(source, elements => Sequences.Either(orderOf(elements), Sequences.Reversed(Sequences.ByKey(elements, keyOf, comparer))));

    /// <inheritdoc/>
    public IEnumerator<T> GetEnumerator()
    {
        var elements = new List<T>(source);
        foreach (var position in Sequences.Sorted(elements.Count, orderOf(elements))) yield return elements[position];
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

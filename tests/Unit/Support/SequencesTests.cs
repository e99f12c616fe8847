using CsCheck;

namespace Cheops.Tests.Unit.Support;

public sealed class SequencesTests
{
    [Fact]
    public void They_yield_what_the_frameworks_operators_do() =>
        Gen.Select(Gen.Int[0, 3].Array[0, 6], Gen.Int[-2, 8]).Sample((numbers, count) =>
        {
            Assert.Equal(Enumerable.Take(numbers, count), Sequences.Take(numbers, count));
            Assert.Equal(Enumerable.Skip(numbers, count), Sequences.Skip(numbers, count));
            Assert.Equal(Enumerable.SelectMany(numbers, Repeated), Sequences.SelectMany(numbers, Repeated));
            Assert.Equal(Enumerable.Concat(numbers, [count, 9]), Sequences.Concat(numbers, [count, 9]));
            Assert.Equal(Enumerable.Append(numbers, count), Sequences.Append(numbers, count));
            Assert.Equal(Enumerable.Prepend(numbers, count), Sequences.Prepend(numbers, count));
            Assert.Equal(Enumerable.Distinct(numbers), Sequences.Distinct(numbers));
            Assert.Equal(Enumerable.Union(numbers, [count, 1]), Sequences.Union(numbers, [count, 1]));
            Assert.Equal(Enumerable.Reverse(numbers), Sequences.Reverse(numbers));
            Assert.Equal(Enumerable.TakeLast(numbers, count), Sequences.TakeLast(numbers, count));
            Assert.Equal(numbers, Sequences.ToArray(numbers));
            Assert.Equal(numbers, Sequences.ToArray(Sequences.Skip(numbers, 0)));
            var mixed = Array.ConvertAll(numbers, number => number switch { 0 => null, 1 => (object)number, _ => $"{number}" });
            Assert.Equal(Enumerable.OfType<string>(mixed), Sequences.OfType<string>(mixed));

            static IEnumerable<int> Repeated(int number) => Enumerable.Repeat(number, number);
        });

    // Beyond 16 elements, the framework's sort of an array is no longer stable by itself.
    [Fact]
    public void They_sort_as_the_frameworks_operators_do_and_keep_the_order_of_equal_elements() =>
        Gen.Int[0, 999].Array[0, 60].Sample(numbers =>
        {
            var byText = Comparer<int>.Create(static (one, other) => string.CompareOrdinal($"{one}", $"{other}"));
            Assert.Equal(Enumerable.Order(numbers), Sequences.Order(numbers));
            Assert.Equal(Enumerable.Order(numbers, byText), Sequences.Order(numbers, byText));
            Assert.Equal(Enumerable.OrderByDescending(numbers, one => one % 3), Sequences.OrderByDescending(numbers, one => one % 3));
            Assert.Equal(
                Enumerable.OrderBy(numbers, one => one % 3).ThenByDescending(one => one % 2 == 0).ThenBy(one => one % 11, byText),
                Sequences.OrderBy(numbers, one => one % 3).ThenByDescending(one => one % 2 == 0).ThenBy(one => one % 11, byText));
        });

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void Take_asks_for_no_further_element(int count)
    {
        var asked = 0;
        Assert.Equal(count, Enumerable.Range(0, 9).Select(_ => asked++).Take(count).Count());
        Assert.Equal(count, asked);
    }
}

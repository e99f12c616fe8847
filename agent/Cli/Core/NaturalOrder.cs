namespace Cheops.Agent.Cli.Core;

/// <summary>Orders text by its characters, and numbers in it by their values: Site2 comes before Site10.</summary>
internal sealed class NaturalOrder : IComparer<string>
{
    public static readonly NaturalOrder Instance = new();

    public int Compare(string? x, string? y)
    {
        ReadOnlySpan<char> left = x, right = y;
        while (!left.IsEmpty && !right.IsEmpty)
        {
            var (leftLength, rightLength) = (Digits(left), Digits(right));
            if (leftLength == 0 || rightLength == 0) leftLength = rightLength = 1;
            var order = leftLength != rightLength ? leftLength - rightLength : left[..leftLength].SequenceCompareTo(right[..rightLength]);
            if (order != 0) return order;
            left = left[leftLength..];
            right = right[rightLength..];
        }

        return left.Length - right.Length;
    }

    private static int Digits(ReadOnlySpan<char> text)
    {
        var count = 0;
        while (count < text.Length && char.IsAsciiDigit(text[count])) count++;
        return count;
    }
}

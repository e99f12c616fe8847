namespace Cheops.Proto;

/// <summary>Remembers a pure function's results for the last texts, in constant memory. Safe from any thread, without a lock.</summary>
/// <param name="compute">The function.</param>
public sealed class Memo<T>(Func<string, T> compute)
{
    private const int Places = 256, TextLengthMax = 128;

    private readonly Entry?[] _entries = new Entry?[Places];

    private sealed record Entry(string Text, T Value);

    /// <summary>The function's result.</summary>
    public T Of(string text)
    {
        if (text.Length > TextLengthMax) return compute(text);
        ref var place = ref _entries[text.GetHashCode(StringComparison.Ordinal) & (Places - 1)];
        if (place is not { } entry || entry.Text != text) place = entry = new(text, compute(text));
        return entry.Value;
    }
}

namespace Cheops.Agent.Support;

/// <summary>What one piece of work holds of the <see cref="DocumentBudget"/>: the cost of the largest document that it has met.</summary>
/// <remarks>
/// Parsers are pure and cannot wait, so a text is covered where it enters memory. The share follows the asynchronous flow, and the layers
/// between the work and that place need not know of it. Outside a share, nothing waits.
/// </remarks>
internal sealed class DocumentShare : IDisposable
{
    /// <summary>What each byte of a document's text costs in copies and strings.</summary>
    private const int DocumentCostPerByte = 6;

    /// <summary>What each of its values costs in nodes and fields.</summary>
    private const int DocumentCostPerValue = 256;

    /// <summary>The cost up to which a document is not counted.</summary>
    internal const int DocumentCostFree = 512 * 1024;

    private static readonly AsyncLocal<DocumentShare?> Current = new(CountThreads);

    private readonly DocumentBudget _budget;
    private volatile bool _hasEnded;
    private volatile bool _hasClaimed;
    private int _threads;

    private DocumentShare(DocumentBudget budget) => _budget = budget;

    /// <summary>Whether the calling flow has a share that has not ended.</summary>
    public static bool IsOpen => Current.Value is { HasEnded: false };

    public bool HasEnded => _hasEnded;

    /// <summary>Whether its work is on a thread at this moment, and so waits for nothing but the processor.</summary>
    public bool IsComputing => Volatile.Read(ref _threads) > 0;

    /// <summary>Takes the rest of the calling asynchronous method out of its caller's share.</summary>
    internal static void Leave() => Current.Value = null;

    /// <summary>Use <see cref="DocumentBudget.Open"/>.</summary>
    internal static DocumentShare Begin(DocumentBudget budget) => Current.Value = new(budget);

    /// <summary>An estimate of the memory of the trees that one piece of work makes of a text in JSON or YAML.</summary>
    public static long CostOf(ReadOnlySpan<byte> text) =>
        CostOf(text.Length) + ((long)DocumentCostPerValue * text.CountAny((byte)',', (byte)'[', (byte)'{', (byte)'\n'));

    /// <summary>The least that a text of some size costs.</summary>
    public static long CostOf(long size) => DocumentCostPerByte * size;

    /// <summary>Completes when the calling flow may parse a text.</summary>
    public static Task CoverAsync(ReadOnlyMemory<byte> text) => IsOpen ? CoverAsync(CostOf(text.Span)) : Task.CompletedTask;

    /// <summary>Completes when the calling flow may use some bytes. Small documents are free, and never queue behind others.</summary>
    public static Task CoverAsync(long cost)
    {
        if (cost <= DocumentCostFree || Current.Value is not { } share) return Task.CompletedTask;
        share._hasClaimed = true;
        return share._budget.GrowAsync(share, cost);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _hasEnded = true;

        // A claim of another thread either sees the end, or is seen here.
        Interlocked.MemoryBarrier();
        if (_hasClaimed) _budget.Release(this);
    }

    private static void CountThreads(AsyncLocalValueChangedArgs<DocumentShare?> change)
    {
        if (change.PreviousValue is { } left) Interlocked.Decrement(ref left._threads);
        if (change.CurrentValue is { } entered) Interlocked.Increment(ref entered._threads);
    }
}

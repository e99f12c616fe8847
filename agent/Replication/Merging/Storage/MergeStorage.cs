using Cheops.Store.Log;
using Cheops.Store.Shelves;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>Where a site keeps the records of its mergeable replicants.</summary>
/// <param name="Open">
/// Opens their log, shows it to a visitor, and tells of damage before it cuts the log. It is not called before the site has a record.
/// </param>
/// <param name="Exists">Whether an earlier run has opened it.</param>
internal sealed record MergeStorage(Func<LogRecordVisitor, Action<LogDamage?>?, IOperationLog> Open, bool Exists)
{
    /// <summary>Bytes of deltas that a group keeps for sites that lag. Beyond that they get whole records.</summary>
    private const int MergeTailSizeMax = 2 * 1024 * 1024;

    /// <summary>Bytes by which the log of records grows at least before it is compacted.</summary>
    internal const int MergeLogSlack = 1024 * 1024;

    /// <summary>Bytes of a group's resting records that stay in memory for a few seconds. Decoded they take six times as much.</summary>
    private const int MergeInMemorySizeMax = 2 * 1024 * 1024;

    /// <summary>Records that a transfer reads or merges while it holds the group's lock once: some 10 ms.</summary>
    private const int MergeStepRecordsMax = 128;

    /// <summary>Small pages and segments, since the log is compacted often. They cannot change for a log that exists.</summary>
    public static OperationLogOptions Options { get; } = new()
    {
        PageSizeBits = 17,
        MemorySizeBits = 20,
        SegmentSizeBits = 20,
        InFlightSizeMax = 512 * 1024,
        ReserveSize = 512 * 1024,
        ReadsBehindDamage = true,
    };

    /// <summary>The name of the site's data. Another name than the log knows means that the journal may lack notes.</summary>
    public string Incarnation { get; init; } = "";

    /// <summary>Whether the data may be older than what the site has done.</summary>
    public bool IsCopy { get; init; }

    /// <summary>Takes the records that rest; with null, all stay in memory.</summary>
    public IShelf? Shelf { get; init; }

    /// <inheritdoc cref="MergeInMemorySizeMax"/>
    public int InMemorySizeMax { get; init; } = MergeInMemorySizeMax;

    /// <inheritdoc cref="MergeTailSizeMax"/>
    public int TailSizeMax { get; init; } = MergeTailSizeMax;

    /// <inheritdoc cref="MergeStepRecordsMax"/>
    public int StepRecordsMax { get; init; } = MergeStepRecordsMax;

    /// <inheritdoc cref="MergeLogSlack"/>
    public int LogSlack { get; init; } = MergeLogSlack;
}

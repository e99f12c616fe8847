using Cheops.Raft.Protocol;
using DotNext.IO;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;

namespace Cheops.Raft.Consensus;

/// <summary>An entry as DotNext sees it: its term. Its bytes never pass through DotNext.</summary>
internal sealed class RaftEntry(long term) : IRaftLogEntry
{
    /// <summary>The entry, where it is at hand.</summary>
    public LoggedEntry? Entry { get; init; }

    /// <inheritdoc/>
    public long Term { get; } = term;

    /// <inheritdoc/>
    public bool IsSnapshot => false;

    bool IDataTransferObject.IsReusable => true;

    long? IDataTransferObject.Length => Entry?.Bytes.Length ?? 0;

    ValueTask IDataTransferObject.WriteToAsync<TWriter>(TWriter writer, CancellationToken token) =>
        throw new NotSupportedException("entries are sent by the group's members");
}

/// <summary>Entries that have come from the leader.</summary>
internal sealed class ReceivedEntries(List<LoggedEntry> entries) : ILogEntryProducer<RaftEntry>
{
    private int _next;

    /// <inheritdoc/>
    public RaftEntry Current { get; private set; } = new(0);

    /// <inheritdoc/>
    public long RemainingCount => entries.Count - _next;

    /// <inheritdoc/>
    public ValueTask<bool> MoveNextAsync()
    {
        if (_next == entries.Count) return ValueTask.FromResult(false);
        var entry = entries[_next++];
        Current = new RaftEntry(entry.Term) { Entry = entry };
        return ValueTask.FromResult(true);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}

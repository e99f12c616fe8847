using System.Collections.Immutable;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// Holds the requests of a group's open operations in memory, within a budget. The others are read again from the group's log, or from
/// the table if a snapshot brought them. The group's lock guards this class too.
/// </summary>
internal sealed class OperationPayloadCache(GroupFounding founding, GroupRunnerParts parts, GuardedState group, GroupMember member)
{
    /// <summary>Bytes of operations' entries kept in memory, of all groups, so that they need not be read again.</summary>
    private const int OperationsKeptSizeMax = 8 * 1024 * 1024;

    private readonly Dictionary<OperationId, Operation> _cached = [];

    // For each operation that a snapshot brought, the number of its piece in the table.
    private readonly Dictionary<OperationId, int> _pieceNumbers = [];
    private long _cachedSize;

    /// <summary>The index of the snapshot whose pieces are still needed; 0 for none. This site's log lacks the entries up to it.</summary>
    public long RestoredAt { get; private set; }

    /// <summary>Adds an operation that is open from now on, and pins its blob.</summary>
    public void Add(Operation operation)
    {
        parts.Blobs.Retain(operation.BodyHash);
        var size = SizeOf(operation);
        if (_cachedSize + size > OperationsKeptSizeMax || !_cached.TryAdd(operation.Id, operation)) return;
        _cachedSize += size;
    }

    /// <summary>Adds those copies of an entry that the state has taken from it.</summary>
    public void AddCopies(ImmutableArray<Operation> copies, long index)
    {
        foreach (var copy in copies)
        {
            if (group.Now.TryFind(copy.Id, out var found) && found.Index == index) Add(copy);
        }
    }

    /// <summary>Drops a finished operation. The blob of a diverged one stays, since a person may retry it.</summary>
    /// <remarks>If the replicant has moved, a client that waits here submits the operation to the new group, and needs the blob.</remarks>
    public void Release(OperationState operation, bool isAwaited)
    {
        if (!operation.IsDiverged)
            parts.Blobs.Release(operation.View.BodyHash, isKept: operation.Decision == Decision.Moved && isAwaited);
        if (_cached.Remove(operation.Id, out var cached)) _cachedSize -= SizeOf(cached);
    }

    private static int SizeOf(Operation operation) => operation.Body.Length + operation.Headers.Length + 256;

    /// <summary>An operation's request, if it is in memory. The caller holds the group's lock.</summary>
    public Operation? Find(OperationId id) => _cached.GetValueOrDefault(id);

    /// <summary>Reads an operation's request.</summary>
    /// <exception cref="IOException">The group's log does not hold it any more, or cannot be read.</exception>
    public async ValueTask<Operation> ReadAsync(OperationState operation)
    {
        lock (group.Gate)
        {
            if (_cached.TryGetValue(operation.Id, out var cached)) return cached;
            if (_pieceNumbers.TryGetValue(operation.Id, out var number))
                return OperationIn(parts.Notes.RestoredPiece(founding.Id, RestoredAt, number));
        }

        var found = GroupEntry.Decode(await member.ReadAsync(operation.Index)) switch
        {
            ProposedEntry proposed => proposed.Operation,
            LapseEntry lapse => lapse.Operation,
            ClosingEntry closing => closing.Deletion,
            OpeningEntry opening => opening.Copies.FirstOrDefault(copy => copy.Id == operation.Id),
            AdoptedEntry adopted => adopted.Copies.FirstOrDefault(copy => copy.Id == operation.Id),
            _ => null,
        };
        return found?.Id == operation.Id
            ? found
            : throw new IOException($"entry {operation.Index} of the group's log is not the operation {operation.Id}");
    }

    private Operation OperationIn(byte[] piece) => SnapshotPiece.Decode(piece, founding.Sites) switch
    {
        SnapshotPiece.OpenOperation open => open.Operation,
        SnapshotPiece.OpenMove leaving => leaving.Closing.Deletion,
        _ => throw new IOException("a piece of a snapshot is not understood"),
    };

    // ---- the pieces of a snapshot ----

    /// <summary>The pieces of the snapshot at <paramref name="index"/> replace those of an earlier one.</summary>
    public void Restored(long index, IReadOnlyDictionary<OperationId, int> pieceNumbers)
    {
        RestoredAt = index;
        _pieceNumbers.Clear();
        foreach (var (id, number) in pieceNumbers) _pieceNumbers[id] = number;
    }

    /// <summary>Drops the pieces once no entry up to the snapshot's index is needed any more.</summary>
    public void ForgetRestored(long? oldestNeeded)
    {
        if (RestoredAt == 0 || oldestNeeded <= RestoredAt) return;
        parts.Notes.ForgetRestored(founding.Id);
        _pieceNumbers.Clear();
        RestoredAt = 0;
    }
}

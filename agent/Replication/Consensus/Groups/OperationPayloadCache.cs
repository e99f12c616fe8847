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

    // The wrapped keys that other members have given, in the place of those that this site could not open.
    private readonly Dictionary<OperationId, ReadOnlyMemory<byte>> _fetched = [];
    private long _cachedSize;

    /// <summary>The index of the snapshot whose pieces are still needed; 0 for none. This site's log lacks the entries up to it.</summary>
    public long RestoredAt { get; private set; }

    /// <summary>Adds an operation that is open from now on, and pins its blob.</summary>
    public void Add(Operation operation)
    {
        parts.Blobs.Retain(operation.BodyHash);
        var size = SizeOf(operation);
        if (operation.IsSealed || _cachedSize + size > OperationsKeptSizeMax || !_cached.TryAdd(operation.Id, operation)) return;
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
        if (!operation.IsDiverged) _fetched.Remove(operation.Id);
        if (_cached.Remove(operation.Id, out var cached)) _cachedSize -= SizeOf(cached);
    }

    private static int SizeOf(Operation operation) => operation.Body.Length + operation.Headers.Length + 256;

    /// <summary>An operation's request, if it is in memory. The caller holds the group's lock.</summary>
    public Operation? Find(OperationId id) => _cached.GetValueOrDefault(id);

    /// <summary>Reads an operation's request.</summary>
    /// <exception cref="KeyMissingException">The request is sealed, and this site cannot open it.</exception>
    /// <exception cref="IOException">The group's log does not hold it any more, or cannot be read.</exception>
    public async ValueTask<Operation> ReadAsync(OperationState operation)
    {
        lock (group.Gate)
        {
            if (_cached.TryGetValue(operation.Id, out var cached)) return cached;
        }

        var (request, part) = await ReadRecordedAsync(operation);
        return await OpenAsync(request, part);
    }

    /// <summary>Reads an operation's request; null when this site cannot open it.</summary>
    /// <exception cref="IOException">The group's log does not hold it any more, or cannot be read.</exception>
    public async ValueTask<Operation?> TryReadAsync(OperationState operation)
    {
        try
        {
            return await ReadAsync(operation);
        }
        catch (KeyMissingException)
        {
            return null;
        }
    }

    /// <summary>Reads the request of a move that is under way.</summary>
    /// <exception cref="KeyMissingException">The request is sealed, and this site cannot open it.</exception>
    public ValueTask<Operation> ReadAsync(MoveState move) => OpenAsync(move.Closing.Move, move.Closing.PartOf(move.Id, isResponse: false));

    /// <summary>The request of an open operation or move as it is recorded; null when there is none, or it is not sealed.</summary>
    /// <exception cref="IOException">The group's log cannot be read.</exception>
    public async ValueTask<(Operation Outline, SealedPart Part)?> ReadSealedAsync(OperationId id)
    {
        var (operation, move) = group.Read(now => (OpenIn(now, id), now.Moving.FirstOrDefault(open => open.Id == id)));
        var (outline, part) = operation is not null
            ? await ReadRecordedAsync(operation)
            : (move?.Closing.Move, move?.Closing.PartOf(id, isResponse: false));
        return part is null ? null : (outline!, WithFetched(part));
    }

    /// <summary>Reads an operation's request as it is recorded, with its sealed part if it has one.</summary>
    /// <exception cref="IOException">The group's log does not hold it any more, or cannot be read.</exception>
    public async ValueTask<(Operation Request, SealedPart? Part)> ReadRecordedAsync(OperationState operation)
    {
        var piece = group.Read(_ =>
            _pieceNumbers.TryGetValue(operation.Id, out var number) ? parts.Notes.RestoredPiece(founding.Id, RestoredAt, number) : null);
        var entry = GroupEntry.Decode(
            piece is null ? await member.ReadAsync(operation.Index) : member.Seals.FromStored(SnapshotPiece.EntryIn(piece)));
        var found = entry switch
        {
            ProposedEntry proposed => proposed.Operation,
            LapseEntry lapse => lapse.Operation,
            ClosingEntry closing => closing.Deletion,
            OpeningEntry opening => opening.Copies.FirstOrDefault(copy => copy.Id == operation.Id),
            AdoptedEntry adopted => adopted.Copies.FirstOrDefault(copy => copy.Id == operation.Id),
            _ => null,
        };
        return found?.Id == operation.Id
            ? (found, entry!.PartOf(found.Id, isResponse: false))
            : throw new IOException($"entry {operation.Index} of the group's log is not the operation {operation.Id}");
    }

    private async ValueTask<Operation> OpenAsync(Operation request, SealedPart? part)
    {
        if (part is null) return request;
        if (member.Seals.Open(request, WithFetched(part)) is { } opened) return opened;
        if (!member.Seals.IsReader || group.Read(now => OpenIn(now, part.Id) is null && now.Moving.All(move => move.Id != part.Id)))
            throw new KeyMissingException($"{parts.Site} has no key of the request of operation {part.Id}", isLost: true);

        var members = GroupReplicas.MembersOf(founding, parts).Append(parts.Groups.WitnessOf(founding)).OfType<string>();
        var fetched = await parts.Keys.FetchAsync(founding.Id, members, part);
        lock (group.Gate) _fetched[part.Id] = fetched.Keys;
        return member.Seals.Open(request, fetched)
            ?? throw new KeyMissingException($"the sealed request of operation {part.Id} is malformed", isLost: true);
    }

    private SealedPart WithFetched(SealedPart part) =>
        group.Read(_ => _fetched.TryGetValue(part.Id, out var keys) ? part with { Keys = keys } : part);

    private static OperationState? OpenIn(GroupState now, OperationId id) =>
        now.TryFind(id, out var found) && (!found.IsFinished || found.IsDiverged) ? found : null;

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

using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Captures and restores snapshots of a group: its replicants, marks, removed sites, open moves and open operations.</summary>
/// <remarks>
/// No entry of this site's log has the content of a restored snapshot. So the table stores the pieces of its open operations and moves
/// until they are over.
/// </remarks>
internal sealed class GroupSnapshots(
    GroupFounding founding, GroupRunnerParts parts, GuardedState group, OperationPayloadCache payloads, EntrySeals seals)
{
    /// <summary>A snapshot that was read and is not in force yet.</summary>
    /// <param name="Index">The index of the last entry that it covers.</param>
    /// <param name="State">The state that replaces the group's.</param>
    /// <param name="Records">The group's replicants.</param>
    /// <param name="PieceNumbers">For each operation, the number of its piece in the table.</param>
    /// <param name="StoredPieces">The number of pieces in the table.</param>
    internal sealed record Snapshot(
        long Index,
        GroupState State,
        IReadOnlyList<ReplicantRecord> Records,
        IReadOnlyDictionary<OperationId, int> PieceNumbers,
        int StoredPieces)
    {
        public IReadOnlyList<SnapshotPiece.Skips> Skips { get; init; } = [];
    }

    /// <summary>Yields the pieces of a snapshot of this moment.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> CaptureAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        // All pieces show one moment. Entries that are applied while they travel follow the snapshot, and do nothing to a state that
        // has them already.
        ImmutableArray<(OperationState State, ReadOnlyMemory<byte> Exported, ReadOnlyMemory<byte> Excerpts)> open;
        ImmutableArray<MoveState> moves;
        var pieces = new List<ReadOnlyMemory<byte>>();
        var isSealing = seals.IsSealing;
        lock (group.Gate)
        {
            open = [.. group.Now.Open.Select(one => (one, one.Export(!isSealing), isSealing ? one.ExportExcerpts() : default))];
            moves = [.. group.Now.Moving];
            foreach (var (site, index) in group.Now.Removed) pieces.Add(SnapshotPiece.Of(site, index));
            var (version, records) = (GroupReplicas.EntryVersionOf(founding, parts), new List<ReplicantRecord>());
            parts.Index.Visit(record =>
            {
                if (record.Group == founding.Id) records.Add(record);
                return true;
            });
            foreach (var record in records)
            {
                pieces.Add(SnapshotPiece.Of(record, version));
                if (version >= GroupEntry.SkipMarks && parts.Index.Skipped.Export(record) is { Count: > 0 } sites)
                    pieces.Add(SnapshotPiece.Of(new SnapshotPiece.Skips(record.Key, sites)));
            }

            parts.Notes.VisitMoves(founding.Id, marks => pieces.Add(SnapshotPiece.Of(marks)));
        }

        foreach (var move in moves) pieces.Add(SnapshotPiece.Of(move.Closing, move.Index));
        foreach (var piece in pieces) yield return piece;
        foreach (var (operation, exported, excerpts) in open)
        {
            cancellation.ThrowIfCancellationRequested();
            var entry = await EntryOfAsync(operation, isSealing);
            if (!excerpts.IsEmpty) entry = entry with { Parts = entry.Parts.Add(seals.Seal(operation.Id, isResponse: true, excerpts)) };
            yield return SnapshotPiece.Of(entry, exported);
        }
    }

    // A request is sealed anew, since the site that needs a snapshot has often lost its key too.
    private async ValueTask<GroupEntry> EntryOfAsync(OperationState operation, bool isSealing)
    {
        var (request, part) = group.Read(_ => payloads.Find(operation.Id)) is { } cached
            ? (cached, null)
            : await payloads.ReadRecordedAsync(operation);
        if (seals.Open(request, part) is not { } whole) return new ProposedEntry(request) { Parts = [part!] };
        return !isSealing ? new ProposedEntry(whole)
            : seals.Seal(new ProposedEntry(whole)) ?? throw new IOException($"operation {operation.Id} cannot be sealed");
    }

    /// <summary>Reads a snapshot, and stores its operations and moves. They count only after <see cref="WriteToTable"/>.</summary>
    /// <exception cref="IOException">A piece is malformed, or the table cannot be written.</exception>
    public async Task<Snapshot> ReadAsync(long index, IAsyncEnumerable<ReadOnlyMemory<byte>> pieces, CancellationToken cancellation)
    {
        var (records, skips) = (new List<ReplicantRecord>(), new List<SnapshotPiece.Skips>());
        var notes = parts.Notes;
        var state = new GroupState(parts.Site, founding.Sites, key => notes.MovesOf(founding.Id, key));
        var pieceNumbers = new Dictionary<OperationId, int>();
        var count = 0;
        await foreach (var piece in pieces.WithCancellation(cancellation))
        {
            var id = Import(piece.ToArray(), state, records, skips);
            if (piece.Span[0] is not ((byte)'O' or (byte)'C')) continue;
            if (id is { } operation) pieceNumbers[operation] = count;
            notes.SaveRestoredPiece(founding.Id, index, count++, SnapshotPiece.Convert(piece, seals.ToStored).Span);
        }

        // A witness follows no replicant's changes, so it would keep each one for good as it was in the snapshot.
        if (!founding.Sites.Contains(parts.Site)) records.Clear();
        return new Snapshot(index, state, records, pieceNumbers, count) { Skips = skips };
    }

    /// <summary>Replaces the group's replicants in the table by the snapshot's. The caller holds the group's lock.</summary>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="dropping">Told of each replicant that the snapshot lacks, before the table drops it.</param>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void WriteToTable(Snapshot snapshot, Action<ReplicantRecord, GroupState> dropping)
    {
        var keys = snapshot.Records.Select(record => record.Key).ToHashSet();
        var deleted = new List<ReplicantRecord>();
        parts.Index.Visit(record =>
        {
            if (record.Group != founding.Id || keys.Contains(record.Key)) return true;

            // A replicant that is deleted elsewhere stays in the table until this site has deleted its replica.
            if (!snapshot.State.QueueOf(record.Key).Any(operation => operation.IsOpenAt(parts.Site))) deleted.Add(record);
            return true;
        });
        foreach (var record in deleted)
        {
            dropping(record, snapshot.State);
            parts.Index.Remove(founding.Id, record.Key);
        }

        // With an old witness a snapshot has no versions. A new one makes tags fail, and none pass that is outdated.
        foreach (var record in snapshot.Records) parts.Index.Import(record.Version > 0 ? record : record.BroughtAt(snapshot.Index));
        foreach (var operation in snapshot.State.Open.Where(operation => !keys.Contains(operation.Key)))
            RecordIfDue(operation, snapshot.State);
        foreach (var (key, sites) in snapshot.Skips)
        {
            if (parts.Index.Find(founding.Id, key) is { } record) parts.Index.Skipped.Import(record, sites);
        }

        parts.Notes.SaveRemoved(founding.Id, snapshot.State.Removed, snapshot.State.Absences);
        parts.Notes.SaveRestored(founding.Id, snapshot.Index, snapshot.StoredPieces);
    }

    // The sender has deleted the replicant. Without a record this site would create its replica, and then skip the deletion.
    private void RecordIfDue(OperationState create, GroupState state)
    {
        if (create.IsAcceptedCreate && create.Makes == create.Id && create.IsOpenAt(parts.Site) && state.DeletionAfter(create) is not null
            && create.Decider != parts.Site && create.ResultAt(create.Decider) is { } made)
        {
            var localId = made.LocalId.Length > 0 ? made.LocalId : create.Key.MetaId;
            parts.Index.Create(founding.Id, create.View, create.Decider, localId, made.Identity, followsDeletion: true);
        }
    }

    /// <summary>After a start, loads the operations and moves of a snapshot that an earlier run has restored.</summary>
    /// <remarks>Unless the replay begins right after the snapshot, it never became durable or its operations are over.</remarks>
    public void LoadStored(long replayFrom)
    {
        if (parts.Notes.RestoredOf(founding.Id) is not { } restored || restored.Index + 1 != replayFrom) return;
        var pieceNumbers = new Dictionary<OperationId, int>();
        for (var number = 0; number < restored.Count; number++)
        {
            var piece = SnapshotPiece.Convert(parts.Notes.RestoredPiece(founding.Id, restored.Index, number), seals.FromStored);
            if (Import(piece, group.Now, [], []) is { } id) pieceNumbers[id] = number;
        }

        payloads.Restored(restored.Index, pieceNumbers);
    }

    // Returns the id of the operation whose request the piece carries; null for other pieces.
    private OperationId? Import(
        ReadOnlyMemory<byte> piece, GroupState state, List<ReplicantRecord> records, List<SnapshotPiece.Skips> skips)
    {
        switch (SnapshotPiece.Decode(piece, founding.Sites))
        {
            case SnapshotPiece.Created created:
                records.Add(created.Replicant);
                return null;
            case SnapshotPiece.Skips skipped:
                skips.Add(skipped);
                return null;
            case SnapshotPiece.MoveMarks marks:
                parts.Index.SaveMoves(founding.Id, marks.Moves);
                state.Import(marks.Moves);
                return null;
            case SnapshotPiece.Removed removed:
                state.ImportRemoved(removed.Site, removed.Index);
                return null;
            case SnapshotPiece.OpenMove move:
                state.Import(move.Index, move.Closing);
                return move.Closing.Deletion.Id;
            case SnapshotPiece.OpenOperation open:
                if (seals.Open(open.Parts.FirstOrDefault(static part => part.IsResponse)) is { } texts) open.State.ImportExcerpts(texts);
                var request = seals.Open(open.Operation, open.Parts.FirstOrDefault(static part => !part.IsResponse));
                lock (group.Gate)
                {
                    payloads.Add(request ?? open.Operation);
                    state.Import(open.State);
                    return open.State.Id;
                }

            default:
                throw new IOException("a piece of a snapshot is not understood");
        }
    }
}

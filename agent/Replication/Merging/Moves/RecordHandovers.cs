using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Moves;

/// <summary>What a handover asks of a replicant's record. The caller holds the group's lock.</summary>
/// <remarks>Open conflicts do not move: they stay listed at the replicant's former sites.</remarks>
internal static class RecordHandovers
{
    /// <inheritdoc cref="IHandoverSide.StateOf"/>
    /// <remarks>Each delta replaces its site's progress, so sites with the same progresses have the same record.</remarks>
    public static string? StateOf(RecordStore store, Handover handover)
    {
        if (store.Find(handover.Key) is not { Record: var record } slot) return "";
        if (slot is not { IsWorking: false, Intent: null } || store.Turns.IsTaken(slot.Key)) return null;

        // Replicas that stay different must not keep a site from leaving.
        var mayDiffer = record.ProgressOf(store.Site).Deviates(Deviation.Reordered | Deviation.Stale | Deviation.Unverified);
        if (mayDiffer && handover.From.All(handover.To.Contains)) return null;
        return string.Join(' ', store.Sites.Select(site => record.ProgressOf(site).Dot).Select(static dot => $"{dot.Writer}.{dot.Number}"));
    }

    /// <inheritdoc cref="IHandoverSide.HasTaken"/>
    public static bool HasTaken(RecordStore store, Handover handover) => store.Find(handover.Key)?.Record is { } record
        && record.Edits.Any(change => IsOf(change.Replicant, handover, moves: 1)
            && (!change.Replicant!.LocalIds.ContainsKey(store.Site) || record.ProgressOf(store.Site).Passed.Covers(change.Dot)));

    /// <summary>Turns a record's conflicts into notes, which outlive the replicant here, and takes all its values out.</summary>
    /// <returns>Whether the replicant is still to be ended. Its name may be a later one's by now.</returns>
    public static bool KeepConflicts(RecordStore store, Handover handover)
    {
        if (store.Find(handover.Key)?.Record is not { } record) return false;
        if (record.Base is null) return true;
        if (!IsOf(record.ReplicaOf(store.Site)?.Replicant, handover) && !record.Edits.Any(change => IsOf(change.Replicant, handover)))
            return false;

        store.Edit(handover.Key, edit =>
        {
            foreach (var conflict in Conflict.In(record))
            {
                if (record.Find(conflict.Note.Dot) is not null) edit.Add(conflict.Note);
            }

            foreach (var change in record.Edits)
            {
                foreach (var value in change.Values) edit.Remove(new(change.Dot, value.Path));
            }
        });
        return true;
    }

    private static bool IsOf(ReplicantRecord? replicant, Handover handover, int moves = 0) =>
        replicant?.CreatedBy == handover.Record.CreatedBy && replicant.Moves == handover.Record.Moves + moves;
}

using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Detects two writers who keep overwriting each other, such as tools at two sites that each apply a manifest of their own. Both clients
/// get a warning, and the operator gets one line in the log. No write is refused for it.
/// </summary>
internal sealed class WriteConflictDetector(ReplicationContext context, RecentChanges recent)
{
    /// <summary>Two writers are reported as a conflict if each overwrites the other twice within this time.</summary>
    private const long ConflictTimeMaxMs = 6 * 3_600_000;

    private readonly ExpiringMap<ReplicantKey, ImmutableArray<string>> _reported =
        new(Bounds.RecentChangesMax, TimeSpan.MaxValue, context.Time);

    /// <summary>A writer has repeated a change that somebody had reverted.</summary>
    /// <returns>The conflict; null when no other writer repeats a change too.</returns>
    public WritersConflict? NoteReverted(ReplicantKey key)
    {
        if (CurrentWriters(key) is not { } writers) return null;
        var conflict = new WritersConflict(key, writers);
        if (!_reported.TryGet(key, out var before) || !before.SequenceEqual(writers)) context.Events.Publish(conflict);
        _reported.Set(key, writers);
        return conflict;
    }

    /// <summary>The writers of a conflict that was reported and still goes on; null for none.</summary>
    public ImmutableArray<string>? WritersOf(ReplicantKey key)
    {
        if (!_reported.TryGet(key, out _)) return null;
        if (CurrentWriters(key) is { } writers) return writers;
        _reported.Remove(key);
        return null;
    }

    /// <summary>The replicants whose reported conflict still goes on.</summary>
    public IEnumerable<ReplicantKey> Contested() =>
        _reported.ToArray().Select(static one => one.Key).Where(key => WritersOf(key) is not null);

    /// <summary>Finds two writers whose last four changes alternate between two requests.</summary>
    /// <param name="changes">A replicant's last changes, oldest first.</param>
    /// <returns>The last change of each, the newer first; null when there are none.</returns>
    public static (RecentChange Last, RecentChange Before)? FindAlternation(RecentChange[] changes)
    {
        if (changes is not [.., var last]) return null;
        foreach (var other in changes.Where(change => change.Fingerprint != last.Fingerprint && change.Writer != last.Writer).Reverse())
        {
            RecentChange[] theirs = [.. changes.Where(change => change.Repeats(last) || change.Repeats(other)).TakeLast(4)];
            if (theirs is [var first, var second, var third, _] && first.Repeats(other) && second.Repeats(last) && third.Repeats(other)
                && last.AtUnixMs - first.AtUnixMs <= ConflictTimeMaxMs)
            {
                return (last, other);
            }
        }

        return null;
    }

    private ImmutableArray<string>? CurrentWriters(ReplicantKey key) =>
        FindAlternation(recent.Of(key)) is var (last, other)
        && context.Time.GetUtcNow().ToUnixTimeMilliseconds() - last.AtUnixMs < ConflictTimeMaxMs
            ? [.. new[] { last.Writer, other.Writer }.Order(StringComparer.Ordinal)]
            : null;
}

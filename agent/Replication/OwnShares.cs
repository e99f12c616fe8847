using System.Collections.Concurrent;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

/// <summary>
/// Tells the group what this site has given itself of something divided, as its autoscaler does: that is done here at once, also while the
/// site is cut off, and then read from the service and written into the group's log, so that totals and later divisions are right.
/// </summary>
/// <param name="parts">What replication is made from.</param>
/// <param name="groups">The groups.</param>
/// <param name="index">The replicants.</param>
/// <param name="read">Reads this site's share of the first total; null where it has none.</param>
/// <param name="divide">Changes how a replicant is divided.</param>
/// <param name="closing">Ends it.</param>
internal sealed class OwnShares(
    SiteReplicationParts parts, ReplicaGroups groups, ResourceIndex index, Func<ReplicantRecord, string, CancellationToken, Task<long?>> read,
    Func<ReplicantRecord, Division, CancellationToken, Task> divide, CancellationToken closing)
{
    private readonly ConcurrentDictionary<ReplicantKey, ReplicantRecord> _changed = new();
    private Task _telling = Task.CompletedTask;

    /// <summary>This site's share may have changed: by those who belong to the site, or to its service's default.</summary>
    public void Note(ReplicantRecord record) => _changed[record.Key] = record;

    /// <summary>Tells what was changed since. Nobody waits for it.</summary>
    public void Tick()
    {
        if (_telling.IsCompleted && !_changed.IsEmpty) _telling = TellAsync();
    }

    private async Task TellAsync()
    {
        foreach (var (key, noted) in _changed)
        {
            if (!_changed.TryRemove(key, out _) || groups.Find(noted.Group) is not { Group: { } group } runner) continue;
            try
            {
                using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.OperationWaitMaxMs), parts.Time);
                using var both = CancellationTokenSource.CreateLinkedTokenSource(bound.Token, closing);

                // Whose number it is, is known once all is done here that the group has asked for.
                await group.BarrierAsync(both.Token);
                if (runner.Look(state => state.QueueOf(key).Any(one => one.IsOpenAt(parts.Site))))
                {
                    _changed.TryAdd(key, noted);
                    continue;
                }

                if (index.Find(noted.Group, key) is not { } record || Division.Parse(record.Shares) is not { Totals: [{ Name: var field }, ..] } division) continue;
                if (await read(record, field, both.Token) is { } share && share != division.At(parts.Site).ShareOf(parts.Site, field))
                    await divide(record, new Division([], []) { Own = [new Named(parts.Site, share)] }, both.Token);
            }
            catch (Exception e) when (e is IOException or GroupException or MoveException or OperationCanceledException)
            {
                // The site goes on with what it has, and the others learn it later.
                _changed.TryAdd(key, noted);
                await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMaxMs), parts.Time, closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
                if (closing.IsCancellationRequested) return;
            }
        }
    }
}

using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Mesh;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

/// <summary>
/// Divides anew what was divided between other sites than those that it should be now: 1. one was added or removed; 2. one has been silent for so
/// long that the others take over its share (<c>CHEOPS_TAKE_OVER_AFTER</c>); 3. such a one is back, and has done what it had missed.
/// </summary>
/// <remarks>
/// Whoever leads a replicant's group does it, so that of two parts of a cut the one with the majority decides, by what its leader hears. A site that was taken
/// over never carries out that it has nothing: <see cref="Division.At"/>.
/// </remarks>
/// <param name="parts">What replication is made from.</param>
/// <param name="groups">The groups.</param>
/// <param name="index">The replicants.</param>
/// <param name="silent">Who is silent, and for how long.</param>
/// <param name="divide">Changes how a replicant is divided.</param>
/// <param name="closing">Ends it.</param>
internal sealed class ShareTakers(
    SiteReplicationParts parts, ReplicaGroups groups, ResourceIndex index, SilentSites silent, Func<ReplicantRecord, Division, CancellationToken, Task> divide, CancellationToken closing)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(Bounds.FollowPauseMaxMs);

    private readonly Dictionary<string, long> _ledElsewhere = new(StringComparer.Ordinal);
    private readonly List<ReplicantKey> _failed = [];
    private List<ReplicantRecord> _left = [];
    private string[] _lost = [];
    private string _looked = "";
    private Task _taking = Task.CompletedTask;

    /// <summary>Looks whether there is something to divide anew. Nobody waits for what comes of it.</summary>
    public void Tick()
    {
        if (!_taking.IsCompleted) return;
        _lost = parts.TakeOverAfter is { } after ? silent.For(after) : [];
        _taking = TakeAsync();
    }

    private async Task TakeAsync()
    {
        try
        {
            // All are looked through after the start, when sites have changed, and now and then while one is taken over: more may be divided by then.
            var turn = _lost.Length == 0 ? 0 : (long)(parts.Time.GetElapsedTime(0) / Pause);
            var look = string.Create(CultureInfo.InvariantCulture, $"{index.DividedMoves} {groups.Sum(static one => one.Look(static state => state.Removed.Count))} {turn} {string.Join(' ', _lost)}");
            if (look != _looked) _left = parts.Profiles.ServiceNames.Any(index.HasDivided) ? index.AllDivided() : [];
            _looked = look;
            _left.RemoveAll(one => groups.Find(one.Group) is not null && Wanted(one) is null && Division.Parse(index.Find(one.Group, one.Key)?.Shares ?? "") is not { Away.IsEmpty: false });
            _failed.RemoveAll(key => !_left.Exists(one => one.Key == key));
            foreach (var record in _left.Where(one => Wanted(one) is not null).OrderBy(one => _failed.IndexOf(one.Key)).ToArray())
            {
                using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.OperationWaitMaxMs), parts.Time);
                using var both = CancellationTokenSource.CreateLinkedTokenSource(bound.Token, closing);
                if (!await IsLedHereAsync(record, both.Token) || Wanted(record) is not var (now, before, after)) continue;

                // Behind the others, should it fail.
                _failed.Remove(record.Key);
                _failed.Add(record.Key);
                await divide(now, after.Since(before).KeepingWeights(), both.Token);
                _failed.Remove(record.Key);
                Tell(record.Key, before, after);
            }
        }
        catch (Exception e) when (e is IOException or GroupException or MoveException or OperationCanceledException)
        {
            // After a while, at one of the next ticks.
            if (closing.IsCancellationRequested) return;
            parts.Warn($"replication: what is divided is not divided anew yet between the sites that it has now: {e.Message}");
            await Task.Delay(Pause, parts.Time, closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        }
    }

    // The replicant as it is now, its division, and the one that it should have; null when that is the same.
    private Tuple<ReplicantRecord, Division, Division>? Wanted(ReplicantRecord one)
    {
        if (index.Find(one.Group, one.Key) is not { } record || Division.Parse(record.Shares) is not { } division || groups.Find(one.Group) is not { } runner || !MayBeTakenOver(record)) return null;
        var wanted = division.For(runner.SitesNow);
        ImmutableArray<string> away = [.. wanted.Sites.Where(site => wanted.Away.Contains(site) ? !IsBack(runner, one.Key, site) : IsLost(site))];
        if (!away.SequenceEqual(wanted.Away)) wanted = wanted.ByWeights() with { Away = away };
        return ReferenceEquals(wanted, division) ? null : Tuple.Create(record, division, wanted);
    }

    private bool IsThere(string site) => parts.Mesh.Sites.Any(one => one.Name == site && Nearness.IsThere(one));

    // One that speaks another version is not silent.
    private bool IsLost(string site) => _lost.Contains(site) && parts.Mesh.Sites.Any(one => one.Name == site && one.State is (SiteState.Down or SiteState.Unknown));

    // Until then what it has may be older than its share.
    private bool IsBack(GroupRunner runner, ReplicantKey key, string site) => IsThere(site) && !runner.Look(state => state.QueueOf(key).Any(one => one.IsOpenAt(site)));

    // Of work that is done once, such as a Job's, nobody knows how much a site has done that is gone.
    private bool MayBeTakenOver(ReplicantRecord one) => parts.Profiles.For(one.Key.Service).Resources.GetValueOrDefault(one.Resource) is { Divisible: [_] };

    // Asking wakes the group, so it is not done all the time.
    private async Task<bool> IsLedHereAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        if (groups.Find(record.Group) is not { Group: { } group } runner) return false;
        var now = index.Find(record.Group, record.Key) ?? record;
        var having = runner.SitesNow.RemoveAll(site => !now.LocalIds.ContainsKey(site));
        var asking = $"{record.Group} {string.Join(' ', having)}";
        if (_ledElsewhere.TryGetValue(asking, out var asked) && parts.Time.GetElapsedTime(asked) < Pause) return false;
        try
        {
            await group.BarrierAsync(cancellation);

            // A witness has none of it, nor has a site that has lost its share: then the first that has one and is there decides.
            if (group.Status.Leader is { Length: > 0 } leader && (having.Contains(leader) ? leader : parts.Mesh.Sites.FirstThere(having)) == parts.Site) return true;
        }
        catch (GroupException)
        {
            // No majority is reached: if there is one elsewhere, it decides.
        }

        _ledElsewhere[asking] = parts.Time.GetTimestamp();
        return false;
    }

    private void Tell(ReplicantKey key, Division before, Division after)
    {
        var shares = string.Join(", ", after.Sites.Select(site => string.Create(CultureInfo.InvariantCulture, $"{site}={after.ShareOf(site, after.Totals[0].Name)}")));
        if (after.Away.Except(before.Away).ToArray() is { Length: > 0 } lost) parts.Warn($"{string.Join(" and ", lost)} has been silent for {WrittenTime.Of(parts.TakeOverAfter!.Value)}: the other sites have taken over its share of {key}, now {shares}");
        if (before.Away.Intersect(after.Sites).Except(after.Away).ToArray() is { Length: > 0 } back) parts.Warn($"{string.Join(" and ", back)} is back, and has its share of {key} again: {shares}");
    }
}

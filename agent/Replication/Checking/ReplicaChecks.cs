using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Runs the comparisons of all fields that commands ask for, and remembers the last result.</summary>
internal sealed class ReplicaChecks(ReplicationContext context, ReplicaNotes notes, FullComparison comparison, ReplicaJudge judge)
{
    /// <summary>Most replicants whose replicas are compared concurrently.</summary>
    internal const int ConcurrentChecksMax = 8;

    /// <summary>How long a list of replicants shows the result of a probe without probing again.</summary>
    internal const int ListProbeAgeMs = 30_000;

    /// <summary>The same for a probe that could not compare every site's replica.</summary>
    internal const int ListProbeRetryMs = 1_000;

    /// <summary>Most replicants that are probed for one list.</summary>
    private const int ListProbesMax = 64;

    private readonly Lock _gate = new();
    private readonly ExpiringMap<ReplicantKey, LastCheck> _last = new(Bounds.RecentChangesMax, TimeSpan.MaxValue, context.Time);
    private readonly Dictionary<ReplicantKey, Task> _refreshes = [];

    /// <param name="sites">What is known of each site. That is older than the check for a site that it could not ask.</param>
    /// <param name="at">When the check began.</param>
    /// <param name="isConclusive">Whether it has compared every site's replica.</param>
    private sealed class LastCheck(ReplicaCheck[] sites, DateTimeOffset at, bool isConclusive)
    {
        public ReplicaCheck[] Sites => sites;

        public DateTimeOffset At => at;

        public bool IsDue(DateTimeOffset now) => IsOlder(now, isConclusive ? ListProbeAgeMs : ListProbeRetryMs);

        public bool HasStaleFinding(DateTimeOffset now) =>
            IsOlder(now, ListProbeAgeMs) && Array.Exists(sites, static check => check.IsWrong);

        private bool IsOlder(DateTimeOffset now, int ms) => (now - at).TotalMilliseconds > ms;
    }

    /// <summary>The last check of a site's replica; null when none is remembered.</summary>
    public ReplicaCheck? LastAt(ReplicantKey key, string site) => _last.Find(key)?.Sites.FirstOrDefault(check => check.Site == site);

    /// <summary>Drops the last checks of the replicas that a command has changed.</summary>
    /// <param name="key">The replicant.</param>
    /// <param name="but">The sites that the command may have left as they were. What is known of them stands until a comparison.</param>
    public void Forget(ReplicantKey key, string[] but)
    {
        lock (_gate)
        {
            if (_last.Find(key) is { } last && Array.FindAll(last.Sites, check => but.Contains(check.Site)) is { Length: > 0 } kept)
                _last.Set(key, new(kept, last.At, isConclusive: false));
            else
                _last.Remove(key);
        }

        if (but.Length > 0 || notes.Tally.HasExample(key)) context.Events.Publish(new ReplicaSuspected(key));
    }

    /// <summary>Checks replicants that are about to be shown, the suspect and the stale ones first. It waits for a moment only.</summary>
    public async Task RefreshAsync(IEnumerable<ReplicantRecord> shown)
    {
        var now = context.Time.GetUtcNow();
        ReplicantRecord[] due =
        [
            .. from record in shown
               let last = _last.Find(record.Key)
               where record.LocalIds.ContainsKey(context.Site) && last?.IsDue(now) != false
               orderby last?.HasStaleFinding(now) != true, last?.At
               select record,
        ];
        if (due.Length == 0) return;
        using var deadline = context.DeadlineIn(Math.Min(context.TimeoutMs(Timeouts.ListProbeMs, 2), Timeouts.ApiMs - 1_000));
        try
        {
            await ForEachAsync(due.Take(ListProbesMax), record => StartOrJoinAsync(record, now)).OrCancelled(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            // The checks go on, and the next listing shows their results.
        }
    }

    /// <summary>Checks replicants, and returns the results for all their sites.</summary>
    public async Task<IEnumerable<ReplicaCheck>> CheckAsync(IEnumerable<ReplicantRecord> records) =>
        (await CheckAsync(records, context.Closing)).Results.SelectMany(result => result.Sites);

    /// <summary>Checks replicants, several at a time, until all are done or until the cancellation.</summary>
    /// <remarks><paramref name="withData"/> reads all data below the items, which costs too much for periodic checks.</remarks>
    public async Task<(ImmutableArray<(ReplicantRecord Record, ImmutableArray<ReplicaCheck> Sites)> Results, bool IsComplete)> CheckAsync(
        IEnumerable<ReplicantRecord> records, CancellationToken cancellation, bool withData = false, CommandProgress? progress = null)
    {
        var results = new ConcurrentQueue<(ReplicantRecord, ImmutableArray<ReplicaCheck>)>();
        try
        {
            await ForEachAsync(records, async record =>
            {
                cancellation.ThrowIfCancellationRequested();
                if (progress is { IsAbandoned: true }) throw new OperationCanceledException();
                progress?.Watch(record.Key.ToString());
                results.Enqueue((record, await CheckAndRememberAsync(record, withData, progress?.IsUnlimited == true, cancellation)));
                progress?.Unwatch(record.Key.ToString());
                progress?.Advance();
            });
            return ([.. results], true);
        }
        catch (OperationCanceledException) when (!context.Closing.IsCancellationRequested)
        {
            return ([.. results], false);
        }
    }

    // Parallel.ForEachAsync would leave the caller's context, which the simulation cannot follow.
    private static Task ForEachAsync(IEnumerable<ReplicantRecord> records, Func<ReplicantRecord, Task> check)
    {
        var left = new ConcurrentQueue<ReplicantRecord>(records);
        return Task.WhenAll(Enumerable.Range(0, Math.Min(left.Count, ConcurrentChecksMax)).Select(async _ =>
        {
            await Scheduling.Yield();
            while (left.TryDequeue(out var record)) await check(record);
        }));
    }

    // A check may outlast many listings, and their number must not multiply the load on a slow link or service.
    private Task StartOrJoinAsync(ReplicantRecord record, DateTimeOffset listedAt)
    {
        lock (_gate)
        {
            if (_refreshes.TryGetValue(record.Key, out var running)) return running;
            return _last.Find(record.Key)?.IsDue(listedAt) == false ? Task.CompletedTask : _refreshes[record.Key] = RunAsync();
        }

        async Task RunAsync()
        {
            await Scheduling.Yield();
            try
            {
                context.Closing.ThrowIfCancellationRequested();
                await CheckAndRememberAsync(record, withData: false, isUnlimited: false, context.Closing);
            }
            finally
            {
                lock (_gate) _refreshes.Remove(record.Key);
            }
        }
    }

    // The previous result holds for a site that cannot be asked now, also one that has come in during this check.
    private async Task<ImmutableArray<ReplicaCheck>> CheckAndRememberAsync(
        ReplicantRecord record, bool withData, bool isUnlimited, CancellationToken cancellation)
    {
        var now = context.Time.GetUtcNow();
        var checks = await comparison.CompareAsync(record, withData, isUnlimited, cancellation);
        if (checks.Any(static check => check.State == ReplicaState.Differs) && await FindEqualAsync(record) is var equal)
            checks = [.. checks.Select(check => equal.Contains(check.Site) ? new(check.Site, ReplicaState.Same) : check)];
        lock (_gate)
        {
            var known = checks.Select(check =>
                (check.State == ReplicaState.Unknown ? LastAt(record.Key, check.Site) : null) ?? check with { At = now });
            _last.Set(record.Key, new([.. known], now, checks.All(static check => check.State == ReplicaState.Same || check.IsWrong)));
        }

        // Whoever compares all fields may see a difference first, or its end.
        if (checks.Any(static check => check.IsWrong) != notes.Tally.HasExample(record.Key))
            context.Events.Publish(new ReplicaSuspected(record.Key));
        return checks;
    }

    // A wrapper has the service's own values, and nothing tells them from users'. Only what users have written can be compared then.
    private async Task<ImmutableArray<string>> FindEqualAsync(ReplicantRecord record) =>
        notes.Of(record).Has(NoteMarks.OtherForm)
        && await judge.JudgeAsync(record.Key) is { Finding: null, IsPostponed: false, Verdict: not null } judgement
        && judgement.Compared.Contains(context.Site)
            ? judgement.Compared
            : [];
}

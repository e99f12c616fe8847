using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Compares the other sites' replicas with this site's, changes nothing, and remembers the last result.</summary>
/// <remarks>
/// A verdict uses it where a member has 0.2.0. Such an agent needs a <c>Digests.Samples</c> other than 0, or it compares every minute.
/// </remarks>
internal sealed class ReplicaChecks(ReplicationContext context, GroupRegistry groups, LocalInstance instance, ReplicaProbe probe)
{
    /// <summary>Most replicants whose replicas are compared concurrently.</summary>
    internal const int ConcurrentChecksMax = 8;

    /// <summary>How long a list of replicants shows the result of a probe without probing again.</summary>
    internal const int ListProbeAgeMs = 30_000;

    /// <summary>The same for a probe that could not compare every site's replica.</summary>
    internal const int ListProbeRetryMs = 1_000;

    /// <summary>Most replicants that are probed for one list.</summary>
    private const int ListProbesMax = 64;

    private static readonly byte[] NoFields = "{}"u8.ToArray();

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

    /// <summary>Told the result of each comparison. After a command, it has only the sites that may be as they were.</summary>
    public Action<ReplicantKey, ReplicaCheck[]>? Checked { get; set; }

    /// <summary>Names the sites whose replicas are equal to this site's although their reads differ.</summary>
    public Func<ReplicantRecord, Task<ImmutableArray<string>>>? FindEqual { get; set; }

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

        Checked?.Invoke(key, Array.ConvertAll(but, static site => new ReplicaCheck(site, ReplicaState.Unknown)));
        if (but.Length > 0) context.Events.Publish(new ReplicaSuspected(key));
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
        var checks = await CompareAsync(record, withData, isUnlimited, cancellation);
        if (checks.Any(static check => check.State == ReplicaState.Differs) && FindEqual is { } find && await find(record) is var equal)
            checks = [.. checks.Select(check => equal.Contains(check.Site) ? new(check.Site, ReplicaState.Same) : check)];
        lock (_gate)
        {
            var known = checks.Select(check =>
                (check.State == ReplicaState.Unknown ? LastAt(record.Key, check.Site) : null) ?? check with { At = now });
            _last.Set(record.Key, new([.. known], now, checks.All(static check => check.State == ReplicaState.Same || check.IsWrong)));
        }

        Checked?.Invoke(record.Key, [.. checks]);
        return checks;
    }

    /// <summary>Compares all fields of a replicant, and remembers nothing.</summary>
    public async Task<ImmutableArray<ReplicaCheck>> CompareAsync(
        ReplicantRecord record, bool withData, bool isUnlimited, CancellationToken cancellation)
    {
        var group = groups.Find(record.Group);
        var (sites, backlog) = (group?.Sites ?? [.. record.LocalIds.Keys], group?.BacklogOf(record.Key));
        var recorded = sites.ToDictionary(site => site, site => FromRecord(record, backlog, site));
        string[] asked = [.. sites.Where(site => recorded[site] is null)];
        if (asked.Length == 0) return [.. sites.Select(site => recorded[site]!)];

        using var documents = context.Documents.OpenUnlessWithin();
        var (described, unread) = await DescribeAsync(record, withData, cancellation);
        if (described.Content is not null && !IsUnconfirmed(context.Site)) asked = [.. asked.Except([context.Site])];
        foreach (var observed in await probe.ObserveAsync(described with { IsUnlimited = isUnlimited }, asked))
        {
            // A resource that shows no identity has none to be confirmed.
            var check = IsUnconfirmed(observed.Site) && observed.Identity is not ("" or ResourceIdentity.ByName)
                ? new(observed.Site, ReplicaState.Unconfirmed)
                : FromObservation(observed);

            if (check.IsGone && context.ResourceOf(record) is { ExpiresIf.IsEmpty: false })
                check = check with { Detail = $"{check.Detail}. It may have expired after its run, which a repair would repeat" };

            // Without this site's content, the others can say only that they have a replica.
            recorded[observed.Site] = check.State == ReplicaState.Same && unread is not null
                ? new(observed.Site, ReplicaState.Unknown, unread)
                : check;
        }

        return [.. sites.Select(site => recorded[site] ?? new ReplicaCheck(site, ReplicaState.Same))];

        bool IsUnconfirmed(string site) => ReplicaCheck.RecordedState(record, backlog, site) == ReplicaState.Unconfirmed
            || (site == context.Site && record.HasLostIdentity(context));
    }

    /// <summary>Compares another site's replica, whatever operations wait there.</summary>
    public async Task<ReplicaObservation> ObserveAsync(ReplicantRecord record, string site, CancellationToken cancellation)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        var (described, _) = await DescribeAsync(record, withData: false, cancellation);
        return (await probe.ObserveAsync(described, [site]))[0];
    }

    // The reason is null where the content is read, and where this site's own state says why it is not.
    private async Task<(ContentProbe Probe, string? WhyUnread)> DescribeAsync(
        ReplicantRecord record, bool withData, CancellationToken cancellation)
    {
        var (site, resource) = (context.Site, context.ResourceOf(record));
        var reader = instance.Operations.Read(Principal.OperatorOf(record, context.ProfileOf(record.Key)), record);

        // The body's size stays 0, as released agents send it.
        reader = reader with { HasBody = true, Body = NoFields };
        var exists = new ContentProbe(reader, Comparison.GivenFields, null);
        if (!record.LocalIds.TryGetValue(site, out var localId))
            return (exists, $"{site} has no replica to compare with: run the command at {string.Join(" or ", record.LocalIds.Keys)}");

        var query = new ContentQuery(reader, localId) { OfUser = instance.Contents.UserQuery(resource, record), WithData = withData };
        var read = await instance.Contents.ReadAsync(query, cancellation);

        // A read that the deadline has aborted says nothing about the service.
        if (read.Content is null) cancellation.ThrowIfCancellationRequested();
        if (read.Content is not { } content)
            return (exists, read.IsGone ? null : $"the replica cannot be read at {site}: {read.Reply.Describe()}");
        reader = reader with { Replicant = read.Key };
        if (record.IsTerminating || read.IsOtherThan(record, context) || context.IsTerminating(reader, read.Reply.Response!))
            return (exists with { Described = reader }, null);

        // Released agents take each site's own values for differences, so they compare only what clients name and write.
        var item = JsonTree.BytesOf(content.Item);
        if (AdoptedRecord.IsNamedByClients(resource, record.Key.MetaId) && resource is not { Copy.Headers.Length: > 0 })
            reader = reader with { Body = context.RulesOf(reader).Resources.WithoutControllerFields(item, item) };
        return (new(reader, Comparison.GivenFields, content), null);
    }

    // Null when only a comparison can say more.
    private static ReplicaCheck? FromRecord(ReplicantRecord record, ReplicantBacklog? backlog, string site)
    {
        if (backlog?.OpenAt(site) is > 0 and var behind) return new(site, ReplicaState.Behind, $"{Plural.Of(behind, "operation")} pending");
        var state = ReplicaCheck.RecordedState(record, backlog, site);
        return state is ReplicaState.Awaited or ReplicaState.Missing ? new(site, state) { IsGone = state == ReplicaState.Missing } : null;
    }

    private static ReplicaCheck FromObservation(ReplicaObservation observed) => observed switch
    {
        { Condition: ReplicaCondition.Missing, IsReplica: true, IsGone: false } =>
            new(observed.Site, ReplicaState.Missing, "not found, or hidden from an agent without CHEOPS_SERVICE_CREDENTIAL"),
        { Condition: ReplicaCondition.Missing } => new(observed.Site, ReplicaState.Missing, "not found") { IsGone = observed.IsGone },
        { Condition: ReplicaCondition.Unknown or ReplicaCondition.Refused } => new(observed.Site, ReplicaState.Unknown, observed.Detail),
        { IsReplica: false } => new(observed.Site, ReplicaState.Missing, "another resource has its name") { IsGone = observed.IsGone },
        { Condition: ReplicaCondition.Same } => new(observed.Site, ReplicaState.Same),
        _ => new(observed.Site, ReplicaState.Differs, observed.Detail),
    };
}

using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Compares the other sites' replicas with this site's, changes nothing, and remembers the last result.</summary>
internal sealed class ReplicaChecks(ReplicationContext context, GroupRegistry groups, LocalInstance instance, ReplicaProbe probe)
{
    private static readonly byte[] NoFields = "{}"u8.ToArray();

    private readonly ExpiringMap<ReplicantKey, ReplicaCheck[]> _last = new(Bounds.RecentChangesMax, TimeSpan.MaxValue, context.Time);

    /// <summary>The last check of a site's replica, if it found the replica missing or different; else null.</summary>
    public ReplicaCheck? LastWrongAt(ReplicantKey key, string site) =>
        _last.Find(key)?.FirstOrDefault(check => check.Site == site && check.IsWrong);

    /// <summary>Checks replicants that are about to be shown, the suspect and the stale ones first. It waits for a moment only.</summary>
    public async Task RefreshAsync(IEnumerable<ReplicantRecord> shown)
    {
        var now = context.Time.GetUtcNow();
        ReplicantRecord[] due =
        [
            .. from record in shown
               let last = _last.Find(record.Key)
               where record.LocalIds.ContainsKey(context.Site)
               where last is null || last.Any(check => (now - check.At).TotalMilliseconds > Bounds.ListProbeAgeMs)
               orderby last?.Any(check => check.IsWrong) != true, last?.Min(check => check.At)
               select record,
        ];
        if (due.Length == 0) return;
        using var deadline = context.DeadlineIn(Bounds.ListProbeWaitMs);
        try
        {
            await CheckAsync(due.Take(Bounds.ListProbesMax)).OrCancelled(deadline.Token);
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
    public async Task<(ImmutableArray<(ReplicantRecord Record, ImmutableArray<ReplicaCheck> Sites)> Results, bool IsComplete)> CheckAsync(
        IEnumerable<ReplicantRecord> records, CancellationToken cancellation)
    {
        var left = new ConcurrentQueue<ReplicantRecord>(records);
        var results = new ConcurrentQueue<(ReplicantRecord, ImmutableArray<ReplicaCheck>)>();
        try
        {
            // Parallel.ForEachAsync would leave the caller's context, which the simulation cannot follow.
            await Task.WhenAll(Enumerable.Range(0, Math.Min(left.Count, Bounds.ConcurrentChecksMax)).Select(async _ =>
            {
                await Scheduling.Yield();
                while (left.TryDequeue(out var record))
                {
                    cancellation.ThrowIfCancellationRequested();
                    results.Enqueue((record, await CheckAndRememberAsync(record, cancellation)));
                }
            }));
            return ([.. results], true);
        }
        catch (OperationCanceledException) when (!context.Closing.IsCancellationRequested)
        {
            return ([.. results], false);
        }
    }

    // The previous result holds for a site that cannot be asked now.
    private async Task<ImmutableArray<ReplicaCheck>> CheckAndRememberAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        var (previous, now) = (_last.Find(record.Key) ?? [], context.Time.GetUtcNow());
        var checks = await CompareAsync(record, cancellation);
        _last.Set(record.Key, [.. checks.Select(check =>
            previous.FirstOrDefault(old => check.State == ReplicaState.Unknown && old.Site == check.Site) ?? check with { At = now })]);
        return checks;
    }

    private async Task<ImmutableArray<ReplicaCheck>> CompareAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        var group = groups.Find(record.Group);
        var (sites, backlog) = (group?.Sites ?? [.. record.LocalIds.Keys], group?.BacklogOf(record.Key));
        var recorded = sites.ToDictionary(site => site, site => FromRecord(record, backlog, site));
        if (!record.LocalIds.TryGetValue(context.Site, out var localId))
        {
            var advice = $"{context.Site} has no replica to compare with: run it at {string.Join(" or ", record.LocalIds.Keys)}";
            return [.. sites.Select(site => recorded[site] ?? new ReplicaCheck(site, ReplicaState.Unknown, advice))];
        }

        string[] asked = [.. sites.Where(site => recorded[site] is null)];
        var observations = asked.Length == 0
            ? []
            : await probe.ObserveAsync(await DescribeAsync(record, localId, cancellation), Comparison.GivenFields, asked);
        return [.. sites.Select(site => recorded[site] ?? FromObservation(observations.First(observation => observation.Site == site)))];
    }

    // A resource whose id the service chooses, such as a server, is mostly the service's own work. Only its existence is checked.
    private async Task<Operation> DescribeAsync(ReplicantRecord record, string localId, CancellationToken cancellation)
    {
        var reader = instance.Operations.Read(Principal.CreatorOrOperator(record, context.ProfileOf(record.Key)), record);

        // The body's size stays 0, as released agents send it.
        reader = reader with { HasBody = true, Body = NoFields };
        if (!AdoptedRecord.IsNamedByClients(context.ResourceOf(record), record.Key.MetaId)) return reader;

        var (reply, served) = await instance.Versions.ReadAsync(reader, record.Key, localId, cancellation);
        var rules = context.RulesOf(reader).Resources;
        var body = reply.Response is { Status: 200 } own
            ? instance.Ids.ToMeta(served, served.ItemPath(localId), rules.WithoutControllerFields(own.Body, own.Body))
            : NoFields;
        return reader with { Replicant = served, Body = body };
    }

    // Null when only a comparison can say more.
    private static ReplicaCheck? FromRecord(ReplicantRecord record, ReplicantBacklog? backlog, string site)
    {
        if (backlog?.OpenAt(site) is > 0 and var behind) return new(site, ReplicaState.Behind, $"{behind} operations wait there");
        var state = ReplicaCheck.RecordedState(record, backlog, site);
        return state is ReplicaState.Known or ReplicaState.KnownByNameOnly ? null : new(site, state);
    }

    private static ReplicaCheck FromObservation(ReplicaObservation observed) => observed switch
    {
        { Condition: ReplicaCondition.Missing } => new(observed.Site, ReplicaState.Missing, "it is gone"),
        { Condition: ReplicaCondition.Unknown or ReplicaCondition.Refused } => new(observed.Site, ReplicaState.Unknown, observed.Detail),
        { IsReplica: false } => new(observed.Site, ReplicaState.Missing, "another thing has its name"),
        { Condition: ReplicaCondition.Same } => new(observed.Site, ReplicaState.Same),
        _ => new(observed.Site, ReplicaState.Differs, observed.Detail),
    };
}

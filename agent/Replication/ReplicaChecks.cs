using System.Collections.Concurrent;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

/// <summary>
/// Tells whether replicas are what they should be: compares those of the other sites with the ones here, and changes nothing. What it found
/// last is remembered.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="replication">Its replication.</param>
/// <param name="time">The clock.</param>
internal sealed class ReplicaChecks(string site, SiteReplication replication, TimeProvider time)
{
    private readonly ConcurrentDictionary<ReplicantKey, Checked[]> _found = [];

    /// <summary>Answers <c>POST …/replicants/check</c>.</summary>
    /// <param name="named">The one replicant to look at; null for all.</param>
    /// <param name="service">Of all, only this service's; empty for each.</param>
    /// <param name="limit">At most so many.</param>
    public async Task<ApiAnswer> AnswerAsync(ReplicantRecord? named, string service, int limit)
    {
        var checks = new List<ReplicantRecord>();
        if (named is not null) checks.Add(named);
        else
        {
            replication.Index.Visit(record =>
            {
                if (service.Length == 0 || record.Key.Service == service) checks.Add(record);
                return checks.Count <= limit;
            });
        }

        using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.CheckTimeMaxMs), time);
        var found = new SortedDictionary<string, (ReplicantRecord Record, IReadOnlyList<Checked> Sites)>(StringComparer.Ordinal);
        var isLate = false;
        try
        {
            // Not Parallel.ForEachAsync, which leaves the caller's context.
            var left = new ConcurrentQueue<ReplicantRecord>(checks.Take(limit));
            await Task.WhenAll(Enumerable.Range(0, Bounds.ChecksUnderWayMax).Select(async _ =>
            {
                await Task.CompletedTask.ConfigureAwait(
                    ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
                while (left.TryDequeue(out var record))
                {
                    bound.Token.ThrowIfCancellationRequested();
                    var sites = await CheckAsync(record, bound.Token);
                    lock (found) found[$"{record.Key} {record.Group}"] = (record, sites);
                }
            }));
        }
        catch (OperationCanceledException)
        {
            isLate = true;
        }

        return ApiAnswer.Json(200, json =>
        {
            json.WriteString("site", site);
            json.WriteBoolean("more", isLate || checks.Count > limit);
            json.WriteStartArray("replicants");
            lock (found)
            {
                foreach (var (record, sites) in found.Values) Write(json, record, sites);
            }

            json.WriteEndArray();
        });
    }

    /// <summary>How a site's replica was when it was last looked at.</summary>
    internal sealed record Checked(string Site, string State, string Detail = "")
    {
        /// <summary>When that was.</summary>
        public DateTimeOffset At { get; init; }

        /// <summary>Whether the site has something else than it should, or nothing.</summary>
        public bool IsWrong => State is "differs" or "missing";
    }

    private static void Write(Utf8JsonWriter json, ReplicantRecord record, IReadOnlyList<Checked> sites)
    {
        json.WriteStartObject();
        json.WriteString("service", record.Key.Service);
        json.WriteString("path", $"{record.Key.Collection}/{record.Key.MetaId}");
        json.WriteStartObject("sites");
        foreach (var one in sites)
        {
            json.WriteStartObject(one.Site);
            json.WriteString("state", one.State);
            if (one.Detail.Length > 0) json.WriteString("detail", one.Detail);
            json.WriteEndObject();
        }

        json.WriteEndObject();
        json.WriteEndObject();
    }

    // ---- what was found last ------------------------------------------------------------------------------------------------

    /// <summary>What was found of a site's replica when that was last looked at; null when it was as it should be, or nobody looked.</summary>
    public Checked? WrongAt(ReplicantKey key, string member) => _found.GetValueOrDefault(key)?.FirstOrDefault(one => one.Site == member && one.IsWrong);

    /// <summary>Looks at replicants that are to be shown: first at those that were not as they should be, and not again at what was just looked at.</summary>
    /// <remarks>Whoever asks waits a moment; what takes longer is known the next time.</remarks>
    public async Task RefreshAsync(IEnumerable<ReplicantRecord> shown)
    {
        var now = time.GetUtcNow();
        ReplicantRecord[] due =
        [
            .. from record in shown
               let found = _found.GetValueOrDefault(record.Key)
               where record.LocalIds.ContainsKey(site) && (found is null || found.Any(one => (now - one.At).TotalMilliseconds > Bounds.ShownLookAgeMs))
               orderby found?.Any(one => one.IsWrong) != true, found?.Min(one => one.At)
               select record,
        ];
        if (due.Length == 0) return;
        using var over = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.ShownLookWaitMs), time);
        try
        {
            await LookAsync(due.Take(Bounds.ShownLooksMax)).OrCancelled(over.Token);
        }
        catch (OperationCanceledException)
        {
            // The looks go on.
        }
    }

    /// <summary>Looks at replicants, some beside each other, and remembers what is found.</summary>
    public async Task<Checked[]> LookAsync(IEnumerable<ReplicantRecord> records)
    {
        var all = new List<Checked>();
        foreach (var some in records.Chunk(Bounds.ChecksUnderWayMax))
        {
            foreach (var sites in await Task.WhenAll(some.Select(record => CheckAsync(record, replication.Closing)))) all.AddRange(sites);
        }

        return [.. all];
    }

    // Of a site that does not tell now, what was found before holds.
    private async Task<IReadOnlyList<Checked>> CheckAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        var (before, now) = (_found.GetValueOrDefault(record.Key), time.GetUtcNow());
        var sites = await CompareAsync(record, cancellation);
        if (_found.Count >= Bounds.RecentChangesMax) _found.Clear();
        _found[record.Key] = [.. sites.Select(one => (one.State == "unknown" ? before?.FirstOrDefault(old => old.Site == one.Site) : null) ?? one with { At = now })];
        return sites;
    }

    // What the log tells needs no look: a site that still has something to do is behind, and no more can be said of it.
    private async Task<IReadOnlyList<Checked>> CompareAsync(ReplicantRecord record, CancellationToken cancellation)
    {
        var runner = replication.Groups.Find(record.Group);
        var members = runner?.Founding.Sites ?? [.. record.LocalIds.Keys];
        var told = members.ToDictionary(member => member, member => Told(runner, record, member));
        string[] looked = [.. members.Where(member => told[member] is null)];
        if (!record.LocalIds.ContainsKey(site))
            return [.. members.Select(member => told[member] ?? new Checked(member, "unknown", $"{site} has no replica to compare with: run it at {string.Join(" or ", record.LocalIds.Keys)}"))];
        var seen = looked.Length == 0 ? [] : await replication.CheckAsync(record, looked, cancellation);
        return [.. members.Select(member => told[member] ?? Judge(seen.First(one => one.Site == member)))];
    }

    private static Checked? Told(GroupRunner? runner, ReplicantRecord record, string member)
    {
        if (runner?.Look(state => state.QueueOf(record.Key).Count(one => one.IsOpenAt(member))) is > 0 and var behind) return new Checked(member, "behind", $"{behind} operations wait there");
        return ReplicationStatus.StateOf(runner, record, member) is ("missing" or "awaited" or "unconfirmed") and var state ? new Checked(member, state) : null;
    }

    private static Checked Judge(SeenAt seen) => seen switch
    {
        { Kind: LookKind.Missing } => new Checked(seen.Site, "missing", "it is gone"),
        { Kind: LookKind.Unknown or LookKind.Refused } => new Checked(seen.Site, "unknown", seen.Detail),
        { IsReplica: false } => new Checked(seen.Site, "missing", "another thing has its name"),
        { Kind: LookKind.Same } => new Checked(seen.Site, "same"),
        _ => new Checked(seen.Site, "differs", seen.Detail),
    };
}

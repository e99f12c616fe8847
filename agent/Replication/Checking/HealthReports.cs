using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Shares findings and alerts between sites. Heartbeats carry the digest of this site's report, and a site fetches another's report when
/// that digest changes. So a link at rest carries nothing for it.
/// </summary>
/// <remarks>A site without a common group gets only the names of the unreachable sites, which the mesh tells of anyway.</remarks>
internal sealed class HealthReports : AgentServer
{
    private static readonly AgentCall<NoContent, HealthReport> Fetch = new(new("cheops.findings", requestSizeMax: 0), "/")
    {
        ServesAnyPath = true,
        Request = Codec.None,
        Response = new(static report => report.Encode(), HealthReport.Decode),

        // The report has only the findings of the groups and services that the two sites share.
        Right = CallRights.AnySite,
        Limits = new(HealthReport.SizeMax, Bounds.SlowProbeTimeMaxMs),
        TimeoutCoversLink = true,
        OnlyIfUp = true,
        Feature = PeerFeature.Checks,
    };

    private readonly Lock _gate = new();
    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ReplicaNotes _notes;
    private readonly LeftOutSites _leftOut;
    private readonly WorkQueue<string> _queue;
    private volatile ImmutableSortedDictionary<string, HealthReport> _reports =
        ImmutableSortedDictionary.Create<string, HealthReport>(StringComparer.Ordinal);
    private volatile HealthReport _own = HealthReport.Empty;
    private ImmutableArray<(GroupId Group, string Site)> _digestedLeftOut = [];
    private (int Changes, int Unchecked, HealthReport Own)? _digested;
    private long _digest;

    public HealthReports(ReplicationContext context, GroupRegistry groups, ReplicaNotes notes, LeftOutSites leftOut)
        : base(Fetch.Endpoint, context.Mesh)
    {
        (_context, _groups, _notes, _leftOut) = (context, groups, notes, leftOut);
        _queue = context.NewQueue<string>(FetchAsync, new(Bounds.HeartbeatMs, Bounds.SamplePauseMs), isConcurrent: true);
        foreach (var (site, stored) in notes.StoredReports())
        {
            if (HealthReport.Decode(stored) is { } report) _reports = _reports.SetItem(site, report);
        }

        Publish();
        context.Events.Subscribe<ReplicaDeleted>(deleted => Forget(deleted.Replicant.Key));
    }

    /// <summary>The last report of each other site that had anything to tell.</summary>
    public IReadOnlyDictionary<string, HealthReport> OfOthers => _reports;

    /// <summary>Takes what this site's own alerts say: those that no other site can see, and the sites that it cannot reach.</summary>
    public void Tell(ImmutableArray<SharedAlert> alerts, ImmutableArray<string> unreachable)
    {
        var own = _own;
        if (!own.Alerts.SequenceEqual(alerts) || !own.Unreachable.SequenceEqual(unreachable))
            _own = new() { Alerts = [.. alerts.Take(HealthReport.ListedMax)], Unreachable = [.. unreachable.Take(HealthReport.ListedMax)] };
    }

    public void Tick()
    {
        Announce();
        var sites = _context.Mesh.Sites;
        foreach (var gone in _reports.Keys.Where(
            name => sites.Named(name) is null && !_groups.All.Any(group => group.RemainingSites.Contains(name))))
            Store(gone, HealthReport.Empty);
        foreach (var site in sites.Where(static site => site is { IsSelf: false, State: SiteState.Up }))
        {
            // A metered link carries no digest while there is nothing to tell.
            var digest = site.Has(PeerFeature.Checks) && site.Digests.Samples != 0 ? site.Digests.Samples : Digests.Quiet;
            if (digest == _reports.GetValueOrDefault(site.Name, HealthReport.Empty).Digest) continue;
            if (site.Has(PeerFeature.Checks))
                _queue.Add(site.Name, site.IsMetered && _reports.ContainsKey(site.Name) ? Bounds.SamplePauseMs : 0);
            else Store(site.Name, HealthReport.Empty);
        }

        _queue.Tick();
        JudgeLeftOut();
    }

    /// <summary>Begins or ends the warning of a site that is back without its data. The groups must be open.</summary>
    public void JudgeLeftOut() => _leftOut.Judge(_reports.Values.SelectMany(static report => report.LeftOut));

    /// <summary>Fetches the reports that have findings anew, so that the status shows at once what a command has changed.</summary>
    public Task RefreshAsync() =>
        Task.WhenAll(
            _reports.Where(static one => !one.Value.Counts.IsEmpty).Select(async one => await FetchAsync(one.Key).IgnoringErrors()));

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Fetch.HandledBy((site, _) => ReportFor(site))];

    private HealthReport ReportFor(string site)
    {
        var digest = Announce();
        var shared = _groups.All.Where(group => group.Sites.Contains(site)).Select(static group => group.Id).ToHashSet();
        var report = shared.Count > 0 ? Describe(shared.Contains, site) : new() { Unreachable = _own.Unreachable };
        return report with { Digest = digest, LeftOut = _leftOut.GroupsWithout(site) };
    }

    private HealthReport Describe(Func<GroupId, bool> isShared, string? reader) => _own with
    {
        Unchecked = _notes.Tally.Unchecked,
        Counts =
        [
            .. _notes.Tally.Counts().Where(one => isShared(one.Group)).GroupBy(static one => one.Site)
                .OrderBy(static site => site.Key, StringComparer.Ordinal).Take(HealthReport.ListedMax)
                .Select(static site => (site.Key, site.Sum(static one => one.Count))),
        ],
        Findings =
        [
            .. _notes.Tally.Examples().Where(one => isShared(one.Group)
                && (reader is null || _context.Mesh.WhyNotAmong(one.Key.Service, reader, [_context.Site]) is null))
                    .Take(HealthReport.ListedMax),
        ],
    };

    // An agent of 0.2.0 compares its samples every minute with a site that announces 0.
    private long Announce()
    {
        var leftOut = _leftOut.All();
        lock (_gate)
        {
            var now = (_notes.Tally.Changes, _notes.Tally.Unchecked, _own);
            if (_digested is { } before && (before.Changes, before.Unchecked) == (now.Changes, now.Unchecked)
                && ReferenceEquals(before.Own, now._own) && leftOut.SequenceEqual(_digestedLeftOut))
                return _digest;
            var report = Describe(static _ => true, null) with { LeftOut = [.. leftOut.Select(static one => one.Group)] };
            var digest = report.IsEmpty
                ? Digests.Quiet
                : Digests.Of(new EntryWriter().Small(now.Changes).Append(report.Encode().Span).Written.Span) | 2;
            (_digested, _digestedLeftOut, _digest) = (now, leftOut, digest);
            _context.Mesh.Announce(digests => digests with { Samples = digest });
            return digest;
        }
    }

    private async Task<WorkResult> FetchAsync(string site)
    {
        await Scheduling.Yield();
        var result = await _context.Agents.SendAsync(site, Fetch.With(NoContent.Value), _context.Closing);
        if (result.Value is not { } report) return result.Outcome == CallOutcome.Down ? WorkResult.Done : WorkResult.Retry;
        Store(site, report);
        JudgeLeftOut();
        return WorkResult.Done;
    }

    // The report loses its digest, so the next tick fetches it again. A finding that its site still has then returns.
    private void Forget(ReplicantKey deleted)
    {
        lock (_gate)
        {
            foreach (var (site, report) in _reports)
            {
                if (report.Without(deleted) is { } rest) Store(site, rest with { Digest = 0 });
            }
        }
    }

    // A link that is down says nothing after a restart, so the unreachable sites are not stored.
    private void Store(string site, HealthReport report)
    {
        lock (_gate)
        {
            var (former, durable) = (_reports.GetValueOrDefault(site, HealthReport.Empty), Durable(report));
            _reports = report is { IsEmpty: true, Digest: Digests.Quiet } ? _reports.Remove(site) : _reports.SetItem(site, report);
            Publish();
            if (durable.Encode().Span.SequenceEqual(Durable(former).Encode().Span)) return;
            _notes.StoreReport(site, durable.IsEmpty ? default : durable.Encode().Span);
        }

        static HealthReport Durable(HealthReport report) => report with { Digest = 0, Unreachable = [] };
    }

    private void Publish()
    {
        var findings = new Dictionary<ReplicantKey, Finding>();
        foreach (var one in _reports.Values.SelectMany(static report => report.Findings)) findings.TryAdd(one.Key, one.Finding);
        _notes.SetReported(findings);
    }
}

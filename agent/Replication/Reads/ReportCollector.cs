using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Reads;

/// <summary>At an agent without data, collects the other sites' reports, and ends the <see cref="StartHold"/> when they suffice.</summary>
/// <remarks>
/// A report counts once this site has caught up with each group in it, since only then does the index have the replicants. One report may
/// name no group although another would, so every linked site is asked. While requests are held, so is each site that a report names.
/// A group that has removed this site is in no report. The health reports name it, and <c>LeftOutSites</c> warns until the site is
/// readmitted.
/// </remarks>
/// <param name="context">The site.</param>
/// <param name="groups">Its groups.</param>
/// <param name="noteReported">Records durably that the next start needs no reports.</param>
internal sealed class ReportCollector(ReplicationContext context, GroupRegistry groups, Action noteReported)
{
    /// <summary>How long after its start an agent without data holds requests while it waits for other sites' reports.</summary>
    internal const int StartHoldMaxMs = 5_000;

    /// <summary>How often such an agent looks for new links, and at how far it has caught up.</summary>
    internal const int ReportPollMs = 50;

    /// <summary>How long one attempt to get a site's report may take, and one to catch up with its groups.</summary>
    internal const int ReportTimeMaxMs = 5_000;

    /// <summary>How long an agent that gives no report is allowed for telling of its groups.</summary>
    private const int OlderReportTimeMs = 2 * Bounds.HeartbeatMs;

    private static readonly Backoff Retries = new(Bounds.FollowPauseMinMs, Bounds.FollowPauseMaxMs);

    // The result is null for a site that went away before its report counted.
    private readonly Dictionary<string, Task<SiteReport?>> _asked = new(StringComparer.Ordinal);

    public StartHold Hold { get; } = new(context.Site);

    /// <summary>Runs until the reports suffice, or the agent shuts down. The time of the hold counts from this call.</summary>
    public async Task RunAsync()
    {
        try
        {
            await CollectAsync();
            Hold.End();
            if (groups.All.Any()) await groups.CheckpointAsync();
            noteReported();
        }
        catch (OperationCanceledException) when (context.Closing.IsCancellationRequested)
        {
            // The next start asks again.
        }
        catch (IOException e)
        {
            context.Events.Publish(new HousekeepingFailed(e.Message));
        }
        finally
        {
            Hold.Release();
        }
    }

    private async Task CollectAsync()
    {
        var begun = context.Time.GetTimestamp();
        while (true)
        {
            var sites = context.Mesh.Sites;
            foreach (var site in sites.Where(IsLinked))
            {
                if (_asked.GetValueOrDefault(site.Name) is null or { IsCompletedSuccessfully: true, Result: null })
                    _asked[site.Name] = HearAsync(site.Name);
            }

            Task[] unheard = [.. _asked.Values.Where(static asked => !asked.IsCompleted)];
            if (AreSufficient(sites)) return;
            if (Hold.IsHolding && context.Time.GetElapsedTime(begun).TotalMilliseconds >= StartHoldMaxMs)
            {
                Hold.Release();
                if (AreSufficient(sites)) return;
                context.Events.Publish(new ReplicantsUnknown());
            }

            if (unheard is []) await PauseAsync(ReportPollMs);
            else await Task.WhenAny(unheard).OrCancelled(TimeSpan.FromMilliseconds(ReportPollMs), context.Time, context.Closing).Ended();
            context.Closing.ThrowIfCancellationRequested();
        }
    }

    private bool AreSufficient(ImmutableArray<SiteStatus> sites)
    {
        var reports = _asked.Keys.Select(ReportOf).OfType<SiteReport>().ToList();
        var named = reports.SelectMany(static report => report.Sites).ToHashSet(StringComparer.Ordinal);
        var awaited = sites.Where(site => IsLinked(site) || (Hold.IsHolding && !site.IsOccasional && named.Contains(site.Name)));
        return reports.Count > 0 && awaited.All(site => site.IsSelf || ReportOf(site.Name) is not null);
    }

    private SiteReport? ReportOf(string site) =>
        _asked.GetValueOrDefault(site) is { IsCompletedSuccessfully: true } asked ? asked.Result : null;

    // Asking the idle sites of a large mesh would make a link to each.
    private static bool IsLinked(SiteStatus? site) => site is { IsSelf: false, IsIdle: false, State: SiteState.Up };

    // Each attempt asks anew, because a group may have removed this site meanwhile.
    private async Task<SiteReport?> HearAsync(string site)
    {
        for (var pause = Retries.After(0); IsLinked(context.Mesh.Sites.Named(site)); pause = Retries.After(pause))
        {
            try
            {
                var report = await AskAsync(site);
                if (await TryCatchUpAsync(site, report)) return report;
            }
            catch (Exception e) when (e is IOException or TimeoutException)
            {
                // The link has failed, or a group has no majority.
            }

            await PauseAsync(pause);
        }

        return null;
    }

    private async Task<SiteReport> AskAsync(string site)
    {
        var result = await context.Agents.SendAsync(site, SiteReporter.Fetch.With(NoContent.Value));
        if (result.ThrowIfLost().Value is { } report) return report;

        // An agent of 0.2.0 or earlier gives no report. It tells of its groups unasked, within a heartbeat of seeing this site.
        if (context.Mesh.Sites.Named(site) is not { } older || context.Mesh.WhyNotAmong(null, site, [context.Site]) is not null)
            return SiteReport.Nothing;
        if (older.HoldsReplicants) await PauseAsync(context.TimeoutMs(OlderReportTimeMs, 6, [site]));
        var shared = groups.All.Where(group => group.Sites.Contains(context.Site)).Select(static group => group.Id);
        return new([.. shared], [.. older.RoundTripsFromThere.Keys]);
    }

    private async Task<bool> TryCatchUpAsync(string site, SiteReport report)
    {
        using var deadline = context.GroupDeadlineIn(ReportTimeMaxMs, context.Closing);
        try
        {
            await Task.WhenAll(report.Groups.Select(async id =>
            {
                while (groups.Find(id) is not { IsReady: true } group || !await HasAllAsync(group))
                    await Task.Delay(TimeSpan.FromMilliseconds(ReportPollMs), context.Time, deadline.Token);
            }));
            return true;
        }
        catch (OperationCanceledException) when (!context.Closing.IsCancellationRequested)
        {
            return false;
        }

        async Task<bool> HasAllAsync(ISiteGroup group) =>
            !group.RemainingSites.Contains(context.Site) || await group.HasAllOfAsync(site, deadline.Token);
    }

    private Task PauseAsync(int ms) => Task.Delay(TimeSpan.FromMilliseconds(ms), context.Time, context.Closing);
}

using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Health;

/// <summary>The words for a site whose disk takes no writes, at that site and at the others.</summary>
internal static class DiskAlerts
{
    private const string Full = "CheopsDiskFull";

    public static AlertText Describe(Reading disk) => disk[Gauges.State] switch
    {
        "full" => new(
            $"the disk of {disk.Site} is full, so the other sites go on without it",
            $"Free some space in CHEOPS_DATA at {disk.Site}. The site then catches up by itself.",
            "cheops sites"),
        "stalled" => new(
            $"the disk of {disk.Site} is stalled, so the other sites go on without it",
            $"Check the disk and the kernel's log at {disk.Site}. The site catches up by itself once a write completes.",
            "cheops sites"),
        _ => new(
            $"the disk of {disk.Site} has failed, so the other sites go on without it",
            $"Check the disk and the kernel's log at {disk.Site}. Then restart its agent, or replace the disk and run 'cheops restore'.",
            "cheops sites"),
    };

    /// <summary>A site with a full disk records nothing, so it lags, and its groups accept no changes there.</summary>
    public static IEnumerable<SiteEvent> EventsIn(Vitals now)
    {
        var sites = Gauges.DiskUnwritable.Read(now).Where(static disk => disk[Gauges.State] == "full").Select(static disk => disk.Site);
        var nearlyFull = now.Replication.Members.Where(static member => member.Alerts.Any(static alert => alert.Name == Full))
            .Select(static member => member.Site);
        var own = now.Disk?.FreeBytes < AlertRules.DiskFullSize ? new[] { now.Site } : [];
        return own.Union(sites).Union(nearlyFull).Select(site => EventOf(now, site, isUnwritable: sites.Contains(site)));
    }

    private static SiteEvent EventOf(Vitals now, string site, bool isUnwritable)
    {
        var disk = site == now.Site ? now.Disk : null;
        return new(SiteEvent.DiskFull, site, $"the disk of {site} is full", disk is null ? "" : $"{disk.FreeBytes >> 20} MiB are free")
        {
            Advice = $"Free some space in CHEOPS_DATA at {site}. On a full disk it refuses replicated changes, "
                + "and it catches up by itself afterwards.",
            Commands = [disk is null ? "cheops sites" : Shell.Command("df -h", disk.Directory)],
            Explains = alert => alert.IsReportOf(site, Full) || (site == now.Site && alert.Is(Gauges.DiskFree))
                || (isUnwritable && FollowsFromNoWrites(alert, site, now)),
        };
    }

    private static bool FollowsFromNoWrites(Alert alert, string site, Vitals now) => alert.Is(Gauges.DiskUnwritable, site)
        || alert.Is(Gauges.LagSeconds, site) || (site == now.Site && (alert.Is(Gauges.UnavailableGroups) || alert.Is(Gauges.LagSeconds)));
}

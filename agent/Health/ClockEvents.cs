using Cheops.Proto;

namespace Cheops.Agent.Health;

/// <summary>Finds the wrong clock by the majority of the linked sites, and the alerts that only it has raised.</summary>
internal static class ClockEvents
{
    private const double DaySeconds = 86_400;
    private const string SetIt = "timedatectl set-ntp true", ShowIt = "timedatectl status";
    private const string Why = "Certificates and merges depend on it.";

    public static IEnumerable<SiteEvent> In(Vitals now)
    {
        var offsets = Gauges.ClockOffset.Read(now).ToList();
        var skewed = offsets.FindAll(static one => Math.Abs(one.Value) > AlertRules.ClockAlertSeconds);
        var alike = skewed.GroupBy(static one => one.Value > 0).MaxBy(static side => side.Count())?.ToList() ?? [];
        if (alike.Count > 1 && 2 * alike.Count > offsets.Count + 1)
            return [OfThisSite(now, alike.OrderBy(static one => one.Value).ElementAt(alike.Count / 2).Value)];
        return skewed.Select(one => OfOther(now, one.Site, one.Value, isKnown: skewed.Count < offsets.Count)).Concat(BehindIssuers(now));
    }

    private static SiteEvent OfThisSite(Vitals now, double offset) =>
        new(SiteEvent.WrongClock, now.Site, $"the clock of {now.Site} is {Difference(-offset)} the other sites' clocks")
        {
            Advice = $"Set the clock here. {Why}",
            Commands = [SetIt],
            Explains = alert => alert.Is(Gauges.ClockOffset) || IsOnlyBy(alert, offset),
        };

    private static SiteEvent OfOther(Vitals now, string site, double offset, bool isKnown) =>
        new(SiteEvent.WrongClock, site, $"the clock of {site} is {Difference(offset)} the clock of {now.Site}")
        {
            Advice = isKnown ? $"Set the clock of {site}: run '{SetIt}' there. {Why}" : $"Run '{SetIt}' at the site that is wrong. {Why}",
            Commands = [ShowIt],
            Explains = alert => alert.Is(Gauges.ClockOffset, site)
                || ((alert.Is(Gauges.LagSeconds) || alert.Reading[Gauges.Subject] == site) && IsOnlyBy(alert, offset))
                || (offset > AlertRules.CertificateAlertSeconds && alert.IsReportOf(site, "CheopsCertificateExpired")),
        };

    // Sites without a link cannot compare their clocks. But no certificate lasts longer than it was issued for.
    private static IEnumerable<SiteEvent> BehindIssuers(Vitals now)
    {
        var early = now.Certificates.Where(end => end.Setting == CertificateEnd.Invited && EarlySeconds(end) > DaySeconds).ToList();
        if (early is not [var first, ..]) yield break;
        var behind = $"the clock of {now.Site} is at least {AlertRules.Duration(EarlySeconds(first))} behind";
        yield return new(SiteEvent.WrongClock, now.Site, behind, $"the certificate that {first.Subject} has issued is not valid yet")
        {
            Advice = $"Set the clock here. If it is right, the clock of {first.Subject} was ahead: set that, and invite this site again.",
            Commands = [SetIt],
            Explains = alert => early.Exists(end => alert.Is(Gauges.LinkUp, end.Subject)),
        };

        double EarlySeconds(CertificateEnd end) => (end.At - now.At).TotalSeconds - (Bounds.SiteCertificateDays * DaySeconds);
    }

    // Whether an alert would not hold by the other clock.
    private static bool IsOnlyBy(Alert alert, double offset) => alert.Is(Gauges.CertificateExpiry)
        ? !alert.Rule.HoldsFor(alert.Reading with { Value = alert.Reading.Value - offset })
        : alert.Is(Gauges.LagSeconds) && !alert.Rule.HoldsFor(alert.Reading with { Value = alert.Reading.Value + offset });

    private static string Difference(double ahead) => $"{AlertRules.Duration(Math.Abs(ahead))} {(ahead > 0 ? "ahead of" : "behind")}";
}

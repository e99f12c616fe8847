using System.Text;
using Cheops.Agent.Api.Contracts;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Planning;

/// <summary>Writes the figures behind the order of <c>fastest</c>, for <see cref="ScopeExplanation"/>.</summary>
internal static class SpeedText
{
    public static void Append(StringBuilder text, List<SiteSpeed> speeds)
    {
        foreach (var speed in speeds)
        {
            text.Append("speed    ").Append(speed.Site).Append(": ").Append(speed.IsAway ? "takes no requests" : Print(speed.CountedMs));
            if (speed.Count == 0) text.Append(speed.IsAway ? "" : ", estimated: no recent requests");
            else text.Append(", from ").Append(speed.Count).Append(speed.Count == 1 ? " request" : " requests");
            if (speed.Count > 0) text.Append(", the last ").Append((int)(speed.AgeMs / 1000)).Append(" s ago");
            if (speed.Failures > 0) text.Append(", ").Append(speed.Failures).Append(" failed");
            if (speed.StalledMs > 0) text.Append(", no response for ").Append(Print(speed.StalledMs));
            text.Append('\n');
        }
    }

    public static SpeedInfo InfoOf(SiteSpeed speed) => new()
    {
        Site = speed.Site,
        Available = !speed.IsAway,
        CountedMs = speed.IsAway ? null : Math.Round(speed.CountedMs, 3),
        Requests = speed.Count,
        Failures = speed.Failures,
        MedianMs = speed.Count > speed.Failures ? Math.Round(speed.MedianMs, 3) : null,
        StalledMs = speed.StalledMs > 0 ? Math.Round(speed.StalledMs, 3) : null,
        AgeSeconds = speed.Count > 0 ? Math.Round(speed.AgeMs / 1000, 3) : null,
    };

    private static string Print(double ms) => ScopePrinter.PrintDuration(TimeSpan.FromTicks((long)Math.Round(ms * 10) * 1000));
}

using System.Text;
using System.Text.Json;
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
            if (speed.Count == 0) text.Append(speed.IsAway ? "" : ", estimated: not asked of late");
            else text.Append(", by ").Append(speed.Count).Append(speed.Count == 1 ? " request" : " requests");
            if (speed.Count > 0) text.Append(" until ").Append((int)(speed.AgeMs / 1000)).Append(" s ago");
            if (speed.Failures > 0) text.Append(", ").Append(speed.Failures).Append(" failed");
            if (speed.StalledMs > 0) text.Append(", no response for ").Append(Print(speed.StalledMs));
            text.Append('\n');
        }
    }

    public static void Write(Utf8JsonWriter json, List<SiteSpeed> speeds)
    {
        if (speeds.Count == 0) return;
        json.WriteStartArray("speeds");
        foreach (var speed in speeds)
        {
            json.WriteStartObject();
            json.WriteString("site", speed.Site);
            json.WriteBoolean("available", !speed.IsAway);
            if (!speed.IsAway) json.WriteNumber("countedMs", Math.Round(speed.CountedMs, 3));
            json.WriteNumber("requests", speed.Count);
            json.WriteNumber("failures", speed.Failures);
            if (speed.Count > speed.Failures) json.WriteNumber("medianMs", Math.Round(speed.MedianMs, 3));
            if (speed.StalledMs > 0) json.WriteNumber("stalledMs", Math.Round(speed.StalledMs, 3));
            if (speed.Count > 0) json.WriteNumber("ageSeconds", Math.Round(speed.AgeMs / 1000, 3));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static string Print(double ms) => ScopePrinter.PrintDuration(TimeSpan.FromTicks((long)Math.Round(ms * 10) * 1000));
}

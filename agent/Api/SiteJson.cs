using System.Text.Json;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Api;

/// <summary>One site as JSON, every figure with its age.</summary>
internal static class SiteJson
{
    public static void Write(Utf8JsonWriter json, SiteStatus site, DateTimeOffset now, TimeSpan silentAfter)
    {
        json.WriteStartObject();
        json.WriteString("name", site.Name);
        json.WriteBoolean("self", site.IsSelf);
        json.WriteString("state", AgentApi.StateOf(site, now, silentAfter));
        if (site.IsProven is { } isProven) json.WriteBoolean("proven", isProven);
        if (site.InvitedBy.Length > 0) json.WriteString("invitedBy", site.InvitedBy);
        if (site.Dissents) json.WriteBoolean("honoursThisSite", false);
        if (site.Through.Length > 0) json.WriteString("through", site.Through);
        if (site.Reason.Length > 0) json.WriteString("reason", site.Reason);
        if (!site.IsSelf) WriteAge(json, "heardSecondsAgo", site.HeardAt, now);
        if (site.RoundTrip is { } roundTrip && !site.IsSelf)
        {
            json.WriteNumber("roundTripMs", Math.Round(roundTrip.TotalMilliseconds, 3));
            WriteAge(json, "roundTripSecondsAgo", site.RoundTripAt, now);
        }

        if (!site.IsSelf) WriteLink(json, site);
        json.WriteStartObject("services");
        foreach (var (service, version) in site.Services.OrderBy(pair => pair.Key, StringComparer.Ordinal)) json.WriteString(service, version);
        json.WriteEndObject();
        if (!site.Troubles.IsEmpty)
        {
            json.WriteStartObject("notAnswering");
            foreach (var (service, reason) in site.Troubles.OrderBy(pair => pair.Key, StringComparer.Ordinal)) json.WriteString(service, reason);
            json.WriteEndObject();
        }

        if (site is { IsSelf: false, EntryVersion: > 0 }) WriteGrant(json, "allows", site.Grant);
        if (!site.IsSelf) WriteGrant(json, "allowedHere", site.Granted);
        if (site.AgentVersion.Length > 0) json.WriteString("agentVersion", site.AgentVersion);
        json.WriteEndObject();
    }

    private static void WriteLink(Utf8JsonWriter json, SiteStatus site)
    {
        if (site.Counts is { } counts)
        {
            json.WriteNumber("sentBytes", counts.Sent);
            json.WriteNumber("receivedBytes", counts.Received);
            json.WriteNumber("drops", counts.Drops);
        }

        if (site.ClockOffset is { } offset) json.WriteNumber("clockOffsetSeconds", offset.TotalSeconds);
        if (!site.RoundTripsFromThere.IsEmpty)
        {
            json.WriteStartObject("roundTripsMs");
            foreach (var to in site.RoundTripsFromThere.Keys.Order(StringComparer.Ordinal))
                json.WriteNumber(to, Math.Round(site.RoundTripsFromThere[to].TotalMilliseconds, 3));
            json.WriteEndObject();
        }

        if (site.AwayFromThere.IsEmpty) return;
        json.WriteStartArray("unreachable");
        foreach (var name in site.AwayFromThere) json.WriteStringValue(name);
        json.WriteEndArray();
    }

    private static void WriteGrant(Utf8JsonWriter json, string name, Grant grant)
    {
        json.WriteStartObject(name);
        foreach (var service in grant.Levels.Keys.Append(Grant.Others).Distinct().Order(StringComparer.Ordinal))
            json.WriteString(service, Grant.WordOf(grant.Of(service)));
        json.WriteEndObject();
    }

    private static void WriteAge(Utf8JsonWriter json, string name, DateTimeOffset? at, DateTimeOffset now)
    {
        if (at is { } known) json.WriteNumber(name, Math.Round(Math.Max(0, (now - known).TotalSeconds), 3));
        else json.WriteNull(name);
    }
}

using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Health;

/// <summary>The route behind <c>cheops status</c> and the dashboard's first line. It asks no service and no other site.</summary>
internal sealed class StatusApi(string site, string version, Func<Vitals> vitals) : IApiSection
{
    public const string Path = "/_cheops/v1/status";

    /// <inheritdoc/>
    public ImmutableArray<string> Paths => [Path];

    /// <inheritdoc/>
    public ValueTask<ApiAnswer> AnswerAsync(ApiRequest request) => new(request switch
    {
        { Path: not Path } => ApiAnswer.Failure(site, 404, "not-found", "There is nothing here", $"{Path} has nothing below it"),
        { Method: HttpMethod.Get or HttpMethod.Head } => ApiAnswer.Json(200, json => Write(json, vitals())),
        _ => ApiAnswer.Failure(
            site, 405, "method-not-allowed", "The status is only read", $"{Path} takes GET and HEAD",
            new FieldLines().Add("Allow"u8, "GET, HEAD")),
    });

    private void Write(Utf8JsonWriter json, Vitals now)
    {
        var alerts = AlertRules.Holding(now);
        json.WriteString("site", site);
        json.WriteString("time", now.At);
        json.WriteString("version", version);
        json.WriteBoolean("ok", alerts.Count == 0);
        json.WriteString("summary", alerts.Count == 0 ? AllIsWell(now) : NeedsAttention(alerts));
        json.WriteStartArray("waiting");
        foreach (var member in now.Replication.Members.Where(static member => member.Pending.Count > 0))
        {
            json.WriteStartObject();
            json.WriteString("site", member.Site);
            json.WriteNumber("operations", member.Pending.Count);
            json.WriteNumber("oldestSeconds", member.Pending.AgeSeconds(now.At));
            json.WriteString("command", "cheops operations");
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("alerts");
        foreach (var alert in alerts) Write(json, alert);
        json.WriteEndArray();
    }

    private static void Write(Utf8JsonWriter json, Alert alert)
    {
        json.WriteStartObject();
        json.WriteString("name", alert.Rule.Name);
        json.WriteString("severity", alert.Rule.Severity);
        json.WriteString("topic", alert.Rule.Topic);
        if (alert.Reading.Site is { Length: > 0 } peer) json.WriteString("peer", peer);
        json.WriteString("summary", alert.Text.Summary);
        json.WriteString("advice", alert.Text.Advice);
        json.WriteStartArray("commands");
        foreach (var command in alert.Text.Commands) json.WriteStringValue(command);
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private string AllIsWell(Vitals now)
    {
        if (now.Sites.Length <= 1) return $"All is well at {site}, which has no other site yet.";
        var idle = now.Sites.Count(static one => one.IsIdle);
        var up = now.Sites.Length - idle;
        var waiting = now.Replication.Members.Sum(static member => member.Pending.Count);
        return $"All is well at {site}: {up} of {now.Sites.Length} sites up, {(idle > 0 ? $"{idle} idle, " : "")}"
            + (waiting == 0 ? "nothing waits." : $"{AlertRules.Count(waiting, "operation", "operations")} under way.");
    }

    private string NeedsAttention(List<Alert> alerts)
    {
        var critical = alerts.Count(static alert => alert.Rule.IsCritical);
        string[] counts =
        [
            critical > 0 ? AlertRules.Count(critical, "critical alert", "critical alerts") : "",
            critical < alerts.Count ? AlertRules.Count(alerts.Count - critical, "warning", "warnings") : "",
        ];
        return $"Attention is needed at {site}: {string.Join(" and ", counts.Where(static count => count.Length > 0))}.";
    }
}

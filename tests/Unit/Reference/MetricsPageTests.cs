using System.Reflection;
using System.Text.RegularExpressions;
using Cheops.Agent.Health;
using Cheops.Agent.Logging;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Tracing;
using Cheops.Tests.Unit.Architecture;
using Microsoft.Extensions.Logging;

namespace Cheops.Tests.Unit.Reference;

/// <summary>Generates <c>docs/reference/metrics.md</c>, and holds its lists to the code.</summary>
public sealed class MetricsPageTests
{
    private static readonly (string Names, string Text)[] Events =
    [
        ("AlertResolved", "when an alert ends. `alert` has its name"),
        ("AlertsNotEvaluated", "when the agent cannot read its data to evaluate the alerts"),
        ("Started Draining Ended Reloaded", "when the agent starts, begins to stop, has stopped, and has reloaded its settings"),
        ("NotStarted NotReloaded", "when a start or a reload fails, with the reason"),
        ("OperationFailed OperationInDoubt", "for each operation, at the site where it has failed or is in doubt"),
        ("OperationWaiting", "when a site cannot execute an operation yet, with the reason"),
        ("DataDamaged GroupUnreadable ChangeInterrupted ScopeNotFollowed EntrySkipped EntryIncomplete", "for each incident"),
        ("ConflictFound", "for each change that has lost in a merge"),
        ("DriftDetected ReplicaLapsed", "when replicas are found missing or different"),
        ("DriftRepaired", "when `CHEOPS_DRIFT=repair` has repaired a replica, or cannot"),
        ("OwnValuesMade", "once for a kind for which each site generates its own value. List the field in `handedOn` or `siteSpecific`"),
        ("ReplicantsUnknown", "when an agent that has started without data begins to serve requests with a warning"),
        ("WitnessMissing", "when a pair of sites has no witness"),
        ("TraceExportFailed TraceExportRecovered",
            "once when exports of traces begin to fail, with the reason, and once when they work again"),
        ("RequestFailed",
            "for each request that the agent has refused or failed, unless its client aborted it. `reason` is the error type"),
        ("LinesDropped", "when the log's reader was too slow, with the number of lines dropped"),
    ];

    private static readonly (string Names, string Text)[] Attributes =
    [
        ("cheops.site", "the site that recorded the span"),
        ("cheops.service", "the service"),
        ("cheops.scope", "the scope, if the request has one"),
        ("cheops.peer", "the other site of a call between sites"),
        ("cheops.error", "the type of the error with which Cheops refuses a request (4xx)"),
        ("cheops.replicant", "the replicant's path"),
        ("cheops.operation.id", "the id that `cheops operations` shows"),
        ("cheops.operation.operator", "`&`, `&&`, `&~` or `%`"),
        ("cheops.operation.origin", "the site at which the write entered"),
        ("cheops.operation.role",
            "`deciding` at the site whose service accepts or refuses the change for all, and `following` at the others"),
        ("cheops.operation.attempt", "the attempt's number since the agent started"),
        ("cheops.operation.outcome", "`applied`, `skipped`, `failed`, `in-doubt` or `retry`"),
        ("error.type", "for a failure: the status code, or the type of Cheops' own error"),
        ("http.request.method http.request.method_original http.response.status_code http.route url.full url.path url.scheme",
            "as in OpenTelemetry's HTTP conventions"),
        ("client.address server.address server.port network.protocol.version user_agent.original",
            "as in OpenTelemetry's HTTP conventions"),
        ("rpc.system rpc.service rpc.method rpc.grpc.status_code",
            "of a gRPC call, whose span is named after its method. Its status code is the one that stands for its gRPC code"),
    ];

    [Fact]
    public async Task The_page_is_current() => GeneratedFile.AssertCurrent(
        "metrics.md",
        GeneratedFile.FirstLine("the agent's alerts, metrics, log events and spans")
        + string.Join("\n\n", "# Metrics and alerts", Alerts(), Metrics(await ServedMetrics.ReadAsync()), Log(), Traces()) + "\n");

    [Fact]
    public async Task No_metric_of_the_source_is_missing() => Assert.Equal(
        AgentSource.Find(@"""(\w+_\w+)"",\s+MetricKind\.", AgentSource.Files.Values)
            .Concat(AgentSource.Find(@"Gauge \w+ = new\(\s*""(\w+)""", AgentSource.Files.Values)).Order(StringComparer.Ordinal),
        (await ServedMetrics.ReadAsync()).Select(metric => metric.Name));

    [Fact]
    public void Each_named_event_exists()
    {
        var notices = Product.AgentTypes.Where(type => type.IsSubclassOf(typeof(Notice))).Select(type => type.Name);
        var others = AgentSource.Find(@"(?:EventName = |LogLevel\.\w+, (?:""log"", )?)""(\w+)""", AgentSource.Files.Values);
        Assert.Empty(NamesOf(Events).Except(notices).Except(others));
    }

    [Fact]
    public void The_attributes_are_those_that_spans_get()
    {
        var constants = typeof(HttpSpans).GetFields(BindingFlags.Public | BindingFlags.Static).Select(one => (string)one.GetValue(null)!);
        var literals = AgentSource.Find(@"\bSet\(\s*""([a-z_]+\.[a-z_.]+)""", AgentSource.Files.Values);
        Assert.Equal(constants.Union(literals).Order(StringComparer.Ordinal), NamesOf(Attributes).Order(StringComparer.Ordinal));
    }

    private static IEnumerable<string> NamesOf((string Names, string Text)[] rows) => rows.SelectMany(row => row.Names.Split(' '));

    private static string Code(IEnumerable<string> names) => string.Join(", ", names.Select(name => $"`{name}`"));

    private static string Rows((string Names, string Text)[] rows) =>
        string.Join('\n', rows.Select(row => $"| {Code(row.Names.Split(' '))} | {row.Text} |"));

    // The agent's texts are plain: commands stand in single quotes, and names in nothing.
    private static string Marked(string text) =>
        Regex.Replace(text, @"(?<!\w)'([^']+)'|(\b(?:CHEOPS_\w+|cheops_\w+|Cheops[A-Z]\w+)|&~|--\w+)", "`$1$2`");

    private static string Alerts() => $"""
        ## Alerts

        `cheops status`, the dashboard, the log and Prometheus share these alerts. Evaluating them sends no request to a service or site.
        `cheops explain ALERT` prints an alert's description.

        `cheops status` and the dashboard show an alert as soon as it holds, and Prometheus has it as pending. When the alert fires,
        the agent logs it and Prometheus notifies.

        The package has the rules for Prometheus in `/usr/share/cheops/prometheus-alerts.yml`, the archive under
        `/usr/local/share/cheops`, and the source in `scripts/`. Every site of a group reports the group's operations, so group the alerts
        by `alertname` and `cheops_member` in Alertmanager.

        {string.Join("\n\n", AlertKinds.All.Select(Alert))}
        """;

    private static string Alert(AlertKind kind)
    {
        var rule = Array.Find(AlertRules.All, one => one.Name == kind.Name);
        var fires = kind.For == TimeSpan.Zero ? "at once" : $"after {kind.For.TotalMinutes} min";
        return $"""
            ### {kind.Name}

            Severity: {kind.Severity}. Fires {fires}{(rule is null ? "" : $": `{rule.Expression}`")}.

            {Marked(kind.Meaning)}

            **What to do:** {Marked(kind.Advice)}
            """;
    }

    private static string Metrics(ServedMetric[] metrics) => $"""
        ## Metrics

        `GET /metrics` at `CHEOPS_API_LISTEN` (default `127.0.0.1:7070`) serves these metrics in Prometheus' text format.
        The label `cheops_peer` names the other end of a link, and `cheops_member` any site, this one included.
        `cheops_service` is `@links` for requests from other sites. Request metrics follow OpenTelemetry's names.
        The `cheops_trace_` metrics exist only while tracing is on.

        | metric | type | labels | meaning |
        |---|---|---|---|
        {string.Join('\n', metrics.Select(one => $"| `{one.Name}` | {one.Type} | {Code(one.Labels)} | {Marked(one.Help)} |"))}
        """;

    private static string Log() => $"""
        ## Log

        The agent writes one line for each event, as `name=value` pairs: `time`, `level`, `part`, `event`, `msg`, then the event's own
        values. Under systemd the journal adds the time instead.

        ```
        {SampleLine()}
        ```

        The agent evaluates the alerts every 5 s. An alert that fires is an event with the alert's name. Other notable events:

        | event | written |
        |---|---|
        {Rows(Events)}

        Another site gets one line when it goes down, and one when it is up again. If one site refuses another, both log the reason.

        The log omits values whose name suggests a secret. It also omits a service's text, which `cheops operations` and
        `cheops fleets NAME --site SITE` show.
        `CHEOPS_LOG=debug` adds all output of `nats-server`.
        """;

    private static string SampleLine() => new LineFormat(forJournal: false).Format(
        new(2027, 1, 1, 12, 0, 0, TimeSpan.Zero), LogLevel.Error, "alerts", "CheopsOperationFailed",
        "1 operation has failed at Site2; see 'cheops operations'", null, null).TrimEnd();

    private static string Traces() => $"""
        ## Traces

        With `OTEL_EXPORTER_OTLP_ENDPOINT` set, the agent exports traces by OTLP over HTTP. [Settings](settings.md) has all variables.
        This trace shows a change to a replicant of `Site1 & Site2` while Site2 is down:

        ```
        PUT /v1/items/ID         Site1  server
        └─ record update         Site1  producer
           ├─ execute update     Site1  consumer  applied
           │  └─ PUT             Site1  client    200
           └─ execute update     Site2  consumer  applied   when Site2 is up again
              └─ PUT             Site2  client    200
        ```

        The trace context is stored with the operation, so it survives restarts. An operation that no traced request has caused, such as
        an automatic repair, has a trace whose id is the operation's id.

        | span | kind | covers |
        |---|---|---|
        | `GET`, or `GET /route` where the profile names the path | server | a request at one agent, up to the end of its response |
        | `GET` | client | a call to a service or another site. For a client's request, the span ends with the response's headers |
        | `record create`, `update`, `delete` | producer | the moment at which a write becomes an operation |
        | `execute create`, `update`, `delete`, `repair`, `move` | consumer | one attempt to execute an operation at one site |

        | attribute | value |
        |---|---|
        {Rows(Attributes)}

        Spans have paths, client addresses and `User-Agent`. They have no queries, bodies, user names or other headers.
        The resource attribute `service.instance.id` has the site's name.

        ### Trace context

        - The agent continues the trace of a client's `traceparent` and `tracestate` (W3C Trace Context), and passes both to the service.
          No other propagation format is supported.
        - A service's own calls join the trace if the service passes `traceparent` on. A service that creates spans must pass `tracestate`
          too. Otherwise its calls for a replicated change may get the scope of the client's request, or none.
        - The agent adds the member `cheops` to `tracestate`, which has at most 32 members and 512 characters. A longer one first loses
          its members of more than 128 characters, the longest first, and then those at its end.
        - The agent keeps the `random` flag, sets `sampled` by its sampler, and clears undefined flags. A trace that the agent begins has
          no `random` flag.
        - The agent changes no header of a signed S3 request. The service's spans then appear beside the agent's, not beneath them.
        - A site whose tracing is off records nothing, and passes the context on. If such a site executes a change with a scope for other
          services, its service's spans lack their parent.

        ### Export

        - No request waits for the collector. Spans wait in memory, and a full queue drops new ones. A site that is often down should
          export to a local collector that queues on disk.
        - An export is retried after a connection error, a timeout, 429, 502, 503 or 504. The pause grows from 1 to 30 s, or follows
          `Retry-After`. An agent that stops exports for at most 4 s more.
        - The agent supports neither gRPC nor an HTTP proxy, and exports no metrics or logs by OTLP.
        - A watch or a tunnel is exported when it ends.
        - Of an operation's attempts at one site, the first 8 have spans, then the 16th, the 32nd and so on, and the last. After 8 attempts
          that reached the service, most further calls are marked as not sampled. An attempt shows at most 64 calls.
        - A backend that samples whole traces, or closes them after some minutes, may show a late execution separately. Search by the
          trace's id or by `cheops.operation.id`. Times are from each site's own clock.
        - The agents' own traffic has no spans: heartbeats, votes, log transfers, periodic checks, preflights and the API. Only a
          preflight's calls to the service appear.
        """;
}

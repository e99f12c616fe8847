using static Cheops.Agent.Settings.AppliedBy;

namespace Cheops.Agent.Settings;

/// <summary>The <see cref="SettingDescriptions"/> of the variables about traces.</summary>
internal static class TraceDescriptions
{
    public static SettingSection Traces() => new(
        "Traces",
        [
            new("OTEL_EXPORTER_OTLP_ENDPOINT", Restart, "none", "https://collector.example:4318",
                "The collector's URL. Setting it turns tracing on."u8,
                """
                The agent sends OTLP over HTTP, and appends `/v1/traces` to the URL. It appends nothing to
                `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT`. An invalid URL turns tracing off.

                No request waits for the collector. While the collector is down:

                - Spans wait in memory, and a full queue drops new spans.
                - An export is retried after a connection error, a timeout, 429, 502, 503 or 504. The pause grows from 1 to 30 s, or follows
                  `Retry-After`.
                - An agent that is stopping exports for at most 4 s more.
                - The log has the event `TraceExportFailed` once, with the reason. It has `TraceExportRecovered` when exports work again.
                - `cheops_trace_spans_dropped_total` counts lost spans by `reason`: `queue_full`, `export_failed`, or `rejected` by the
                  collector. `cheops_trace_spans_exported_total` counts accepted spans.

                A site that is often cut off should export to a collector of its own that queues on disk.
                """u8),
            new("OTEL_TRACES_EXPORTER", Restart, "none", "none",
                "`otlp` turns tracing on, and `none` turns it off."u8,
                "With `otlp` and no endpoint, traces go to `http://localhost:4318`."u8),
            new("OTEL_SDK_DISABLED", Restart, "`false`", "true",
                "`true` turns tracing off."u8, []),
            new("OTEL_EXPORTER_OTLP_PROTOCOL", Restart, "`http/protobuf`", "http/json",
                "The encoding of exports: `http/protobuf` or `http/json`."u8,
                "With `grpc`, the agent warns and sends `http/protobuf`. Use the collector's port 4318, not 4317."u8),
            new("OTEL_EXPORTER_OTLP_HEADERS", Restart, "none", "Authorization=Bearer%20TOKEN",
                "The headers of each export."u8,
                "The form is `name=value,…`, percent-encoded. The agent never logs or shows them."u8),
            new("OTEL_EXPORTER_OTLP_COMPRESSION", Restart, "`none`", "gzip",
                "The compression of exports: `none` or `gzip`."u8, []),
            new("OTEL_EXPORTER_OTLP_TIMEOUT", Restart, "`10000`", "5000",
                "The time for one attempt to export, in milliseconds."u8,
                "With `0`, only `OTEL_BSP_EXPORT_TIMEOUT` limits an attempt."u8),
            new("OTEL_EXPORTER_OTLP_CERTIFICATE", Restart, "the system's CAs", "/etc/cheops/collector-ca.crt",
                "The CA of an `https` collector."u8,
                "The agent reads the file for each connection."u8),
            new("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", Restart, "none", "/etc/cheops/collector-client.crt",
                "The client certificate for an `https` collector."u8,
                "Set it together with `OTEL_EXPORTER_OTLP_CLIENT_KEY`. The agent reads both files for each connection."u8),
            new("OTEL_EXPORTER_OTLP_CLIENT_KEY", Restart, "none", "/etc/cheops/collector-client.key",
                "The private key of the client certificate for the collector."u8, []),
            new("OTEL_SERVICE_NAME", Restart, "`cheops`", "cheops-edge",
                "The `service.name` of spans."u8,
                "The site's name is in `service.instance.id`."u8),
            new("OTEL_RESOURCE_ATTRIBUTES", Restart, "none", "deployment.environment.name=production",
                "Further resource attributes of spans."u8,
                "The form is `name=value,…`, percent-encoded."u8),
            new("OTEL_TRACES_SAMPLER", Restart, "`parentbased_always_on`", "parentbased_traceidratio",
                "Which traces are recorded."u8,
                """
                The samplers are `always_on`, `always_off` and `traceidratio`. With `parentbased_` before the name, a caller's decision
                takes precedence.
                """u8),
            new("OTEL_TRACES_SAMPLER_ARG", Restart, "`1`", "0.05",
                "The share of traces that `traceidratio` records, from 0 to 1."u8, []),
            new("OTEL_BSP_SCHEDULE_DELAY", Restart, "`5000`", "1000",
                "How long a span waits for its batch to fill, in milliseconds."u8, []),
            new("OTEL_BSP_EXPORT_TIMEOUT", Restart, "`30000`", "60000",
                "The time after which a batch is dropped, in milliseconds."u8,
                "The time includes retries. With `0`, a batch is never dropped for its age."u8),
            new("OTEL_BSP_MAX_QUEUE_SIZE", Restart, "`2048`", "8192",
                "How many spans may wait for export, up to 262,144."u8, []),
            new("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", Restart, "`512`", "256",
                "How many spans one export has at most."u8, []),
        ]);
}

using System.Buffers;
using System.Text.Json;
using Cheops.Agent.Settings;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Tracing;

/// <summary>Writes OTLP's <c>ExportTraceServiceRequest</c>, and reads its response.</summary>
internal sealed class OtlpEncoder
{
    private const int KnowsIfRemote = 0x100, IsRemote = 0x200, StatusError = 2;

    private readonly List<SpanValue> _resource;
    private readonly SpanValue _site;
    private readonly string _version;
    private readonly bool _isJson;

    public OtlpEncoder(TraceSettings settings, string site, string version)
    {
        (_site, _version, _isJson) = (new(HttpSpans.Site, site), version, settings.IsJson);
        _resource =
        [
            new("service.name", "cheops"), new("service.version", version), new("service.instance.id", site), _site,
            new("telemetry.sdk.name", "cheops"), new("telemetry.sdk.language", "dotnet"), new("telemetry.sdk.version", version),
        ];
        foreach (var given in settings.Resource)
        {
            _resource.RemoveAll(known => known.Name == given.Name);
            _resource.Add(new(given.Name, given.Value));
        }
    }

    public string MediaType => _isJson ? "application/json" : "application/x-protobuf";

    public ReadOnlyMemory<byte> Encode(List<TraceSpan> spans)
    {
        if (!_isJson) return Write(new OtlpProtobufWriter(), spans);
        var output = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(output);
        return Write(new OtlpJsonWriter(output, json), spans);
    }

    /// <summary>How many spans a successful response says that the collector has rejected.</summary>
    public long RejectedIn(ReadOnlyMemory<byte> response) => _isJson ? RejectedInJson(response) : RejectedInProtobuf(response.Span);

    private static long RejectedInProtobuf(ReadOnlySpan<byte> response)
    {
        for (var outer = new ProtobufReader(response); outer.TryRead(out var number, out var partialSuccess, out _);)
        {
            for (var inner = new ProtobufReader(partialSuccess); number == 1 && inner.TryRead(out var field, out _, out _);)
            {
                if (field == 1) return (long)inner.Varint;
            }
        }

        return 0;
    }

    private static long RejectedInJson(ReadOnlyMemory<byte> response)
    {
        try
        {
            using var document = JsonDocument.Parse(response);
            var count = Member(Member(document.RootElement, "partialSuccess"), "rejectedSpans");
            return long.TryParse(count.ToString(), out var rejected) ? rejected : 0;
        }
        catch (JsonException)
        {
            return 0;
        }

        static JsonElement Member(JsonElement of, string name) =>
            of.ValueKind == JsonValueKind.Object && of.TryGetProperty(name, out var member) ? member : default;
    }

    private ReadOnlyMemory<byte> Write(OtlpWriter writer, List<TraceSpan> spans)
    {
        writer.BeginList("resourceSpans");
        writer.Begin(1);
        writer.Begin(1, "resource");
        WriteAttributes(writer, 1, _resource);
        writer.End();

        writer.BeginList("scopeSpans");
        writer.Begin(2);
        writer.Begin(1, "scope");
        writer.Text(1, "name", "cheops");
        writer.Text(2, "version", _version);
        writer.End();
        writer.BeginList("spans");
        foreach (var span in spans) WriteSpan(writer, span);
        writer.EndList();
        writer.End();
        writer.EndList();

        writer.End();
        writer.EndList();
        return writer.Complete();
    }

    private void WriteSpan(OtlpWriter writer, TraceSpan span)
    {
        writer.Begin(2);
        writer.Id(1, "traceId", span.Context.TraceId, 16);
        writer.Id(2, "spanId", span.Context.ParentId, 8);
        if (span.State.Length > 0) writer.Text(3, "traceState", span.State);
        if (span.ParentId != 0) writer.Id(4, "parentSpanId", span.ParentId, 8);
        writer.Text(5, "name", span.Name);
        writer.Enum(6, "kind", (int)span.Kind);
        writer.Fixed64(7, "startTimeUnixNano", span.Start);
        writer.Fixed64(8, "endTimeUnixNano", span.End);
        WriteAttributes(writer, 9, [_site, .. span.Attributes]);
        if (span.Error is { } description)
        {
            writer.Begin(15, "status");
            if (description.Length > 0) writer.Text(2, "message", description);
            writer.Enum(3, "code", StatusError);
            writer.End();
        }

        writer.Fixed32(16, "flags", span.Context.Flags | KnowsIfRemote | (span.HasRemoteParent ? IsRemote : 0));
        writer.End();
    }

    private static void WriteAttributes(OtlpWriter writer, int number, List<SpanValue> attributes)
    {
        writer.BeginList("attributes");
        foreach (var attribute in attributes)
        {
            writer.Begin(number);
            writer.Text(1, "key", attribute.Name);
            writer.Begin(2, "value");
            if (attribute.Text is { } text) writer.Text(1, "stringValue", text);
            else writer.Number(3, "intValue", attribute.Number);
            writer.End();
            writer.End();
        }

        writer.EndList();
    }
}

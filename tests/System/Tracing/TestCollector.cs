using System.Collections.Concurrent;
using System.IO.Compression;
using Cheops.Tests.Otlp;
using Cheops.Tests.System.Harness;
using OpenTelemetry.Proto.Trace.V1;

namespace Cheops.Tests.System.Tracing;

/// <summary>Receives OTLP over HTTP, and decodes it by OpenTelemetry's schema.</summary>
internal sealed class TestCollector : IAsyncDisposable
{
    private readonly RestService _service;

    public TestCollector() => _service = new RestService(ReceiveAsync);

    public int Port => _service.Port;

    public ConcurrentQueue<Span> Spans { get; } = [];

    /// <summary>The heads of all exports, also of those that were not accepted.</summary>
    public ConcurrentQueue<WireHead> Heads { get; } = [];

    /// <summary>What it does in place of accepting an export; null for nothing.</summary>
    public Func<RestCall, Task>? Fault { get; set; }

    /// <summary>Has a site export to it, without delay.</summary>
    public void SetUp(Site site) =>
        (site.Settings["OTEL_EXPORTER_OTLP_ENDPOINT"], site.Settings["OTEL_BSP_SCHEDULE_DELAY"]) = (_service.Url, "10");

    /// <summary>The spans from a root down to one span. A span whose parent is missing has a <c>?</c> in that place.</summary>
    public string PathTo(Span span)
    {
        var values = span.Attributes.ByName();
        var own = $"{values["cheops.site"]} {span.Kind.ToString().ToLowerInvariant()} {span.Name} {values["cheops.service"]}";
        if (span.ParentSpanId.IsEmpty) return own;
        var parent = Spans.SingleOrDefault(other => other.TraceId == span.TraceId && other.SpanId == span.ParentSpanId);
        return $"{(parent is null ? "?" : PathTo(parent))} > {own}";
    }

    /// <summary>Waits for the span at the end of a path, in one trace or in any.</summary>
    public async Task<Span> FindAsync(string? trace, params string[] path)
    {
        Span? found = null;
        var wanted = string.Join(" > ", path);
        await Wait.UntilAsync(
            $"the collector has\n{wanted}",
            () => (found = Candidates().FirstOrDefault(span => PathTo(span) == wanted)) is not null,
            more: () => string.Join('\n', Candidates().Select(PathTo)));
        return found!;

        IEnumerable<Span> Candidates() => Spans.Where(span => trace is null || span.TraceId.Hex() == trace);
    }

    public ValueTask DisposeAsync() => _service.DisposeAsync();

    private async Task ReceiveAsync(RestCall call)
    {
        var body = await call.Reader.ReadBodyAsync(call.Head);
        var fault = Fault;
        Heads.Enqueue(call.Head);
        if (fault is not null)
        {
            await fault(call);
            return;
        }

        if (call.Head["Content-Encoding"] == "gzip")
        {
            using var plain = new MemoryStream();
            await using (var gzip = new GZipStream(new MemoryStream(body), CompressionMode.Decompress)) await gzip.CopyToAsync(plain);
            body = plain.ToArray();
        }

        var isJson = call.Head["Content-Type"] == "application/json";
        var export = isJson ? Exports.FromJson(body) : Exports.FromProtobuf(body);
        foreach (var span in export.ResourceSpans.SelectMany(one => one.ScopeSpans).SelectMany(one => one.Spans)) Spans.Enqueue(span);
        await call.AnswerAsync(200, isJson ? "{}" : "", ("Content-Type", call.Head["Content-Type"]!));
    }
}

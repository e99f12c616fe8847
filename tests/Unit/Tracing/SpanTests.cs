using System.Text;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Traces;
using Cheops.Agent.Tracing;
using Cheops.Agent.Workflows;
using Cheops.Proto.Operations;
using Cheops.Tests.Otlp;
using Cheops.Tests.Unit.Scopes;
using Cheops.Tests.Unit.Workflows;
using Google.Protobuf;
using Microsoft.Extensions.Time.Testing;
using OpenTelemetry.Proto.Collector.Trace.V1;
using OtlpSpan = OpenTelemetry.Proto.Trace.V1.Span;

namespace Cheops.Tests.Unit.Tracing;

public sealed class SpanTests
{
    private const string Trace = "0af7651916cd43dd8448eb211c80319c", Caller = $"00-{Trace}-b7ad6b7169203331-01";

    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeSeconds(1_700_000_000));
    private readonly Random _random = new(1);
    private readonly SpanQueue _queue = new(1000);
    private readonly Tracer _tracer;
    private readonly WorkflowTable _table;

    public SpanTests() => (_tracer, _table) = (new(new(1, true), _queue, _time, NewId), new(_time, NewId, TestProfiles.Set));

    [Theory]
    [InlineData(0, 0, 0)]
    [InlineData(0.1, 900, 1100)]
    [InlineData(1, 10_000, 10_000)]
    public void A_ratio_takes_its_share_of_the_traces_that_a_larger_one_takes(double ratio, int least, int most)
    {
        var (sampler, larger) = (new Sampler(ratio, followsParent: true), new Sampler(Math.Min(1, 2 * ratio), followsParent: true));
        var taken = Enumerable.Range(0, 10_000).Select(_ => new TraceParent(NewId().Value, 0, 0)).Where(sampler.Samples).ToList();
        Assert.InRange(taken.Count, least, most);
        Assert.All(taken, root => Assert.True(larger.Samples(root)));
    }

    [Theory]
    [InlineData(0, true, Caller, true)]
    [InlineData(0, false, Caller, false)]
    [InlineData(1, true, $"00-{Trace}-b7ad6b7169203331-00", false)]
    [InlineData(1, false, $"00-{Trace}-b7ad6b7169203331-00", true)]
    [InlineData(0, true, $"00-{Trace}-8448eb211c80319c-01", false)]
    public void A_caller_decides_unless_it_is_an_agent_that_does_not_trace(double ratio, bool follows, string caller, bool isSampled)
    {
        var span = new Tracer(new(ratio, follows), _queue, _time, NewId).BeginServer(Encoding.ASCII.GetBytes(caller), default);
        span.Finish();
        Assert.Equal($"00-{Trace}-{span.Context.ParentId:x16}-0{(isSampled ? 1 : 0)}", span.Context.ToString());
        Assert.Equal(isSampled ? 1 : 0, _queue.Take(10).Count);
    }

    [Theory]
    [InlineData(0, true, "03", "03")]
    [InlineData(1, true, "02", "02")]
    [InlineData(0, false, "03", "02")]
    [InlineData(1, false, "02", "03")]
    [InlineData(1, true, "ff", "03")]
    [InlineData(1, true, "fc", "00")]
    public void The_random_flag_outlives_any_decision_and_unknown_flags_are_cleared(double ratio, bool follows, string got, string sent)
    {
        var tracer = new Tracer(new(ratio, follows), _queue, _time, NewId);
        var server = tracer.BeginServer(Encoding.ASCII.GetBytes(Caller[..^2] + got), default);
        var child = tracer.BeginChild(SpanKind.Client, server);
        var later = tracer.Continue(SpanKind.Consumer, child.Context, "");
        Assert.All([server, child, later], span => Assert.EndsWith($"-{sent}", span.Context.ToString(), StringComparison.Ordinal));
        server.Name = "GET";
        server.Finish();
        var export = Exports.FromProtobuf(Encoder("http/protobuf").Encode([server]).ToArray());
        Assert.Equal(0x300u | Convert.ToUInt32(sent, 16), export.ResourceSpans[0].ScopeSpans[0].Spans[0].Flags);
    }

    [Theory]
    [InlineData(0xff, "03")]
    [InlineData(0x06, "02")]
    public void An_agent_that_does_not_trace_keeps_the_known_flags(byte got, string sent)
    {
        var context = WorkflowFields.ParentIn(Begin("Site1", Caller).Workflow, new(1, 1, got));
        Assert.EndsWith($"-{sent}", context.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_full_queue_drops_and_counts()
    {
        var filled = _queue.WhenAtLeast(1000);
        for (var i = 0; i < 1003; i++)
        {
            Assert.Equal(i >= 1000, filled.IsCompleted);
            _tracer.BeginServer(default, default).Finish();
        }

        Assert.Equal((600, 400, 3), (_queue.Take(600).Count, _queue.Take(600).Count, _queue.Dropped));
    }

    [Theory]
    [InlineData("http/protobuf")]
    [InlineData("http/json")]
    public void An_export_is_what_the_schema_says(string protocol)
    {
        var server = _tracer.BeginServer(Encoding.ASCII.GetBytes(Caller), "cheops=1, vendor=1"u8);
        HttpSpans.SetMethod(server, "PURGE"u8);
        server.Set("text", "Zürich \"\n").Set("long", new string('x', 1000)).Set("zero", 0).Set("negative", -5).SetStatus(404);
        var client = _tracer.BeginChild(SpanKind.Client, server);
        _tracer.Describe(client, "GET"u8, "/a?token=secret"u8, "shop", "Site2");
        client.SetStatus(404);
        _time.Advance(TimeSpan.FromMilliseconds(3));
        server.Finish();
        client.Finish();

        var body = Encoder(protocol).Encode(_queue.Take(10)).ToArray();
        var export = Assert.Single((protocol == "http/json" ? Exports.FromJson(body) : Exports.FromProtobuf(body)).ResourceSpans);
        var resource = export.Resource.Attributes.ByName();
        Assert.Equal(["edge", "Site1", "a,b"], [resource["service.name"], resource["cheops.site"], resource["region"]]);
        var spans = Assert.Single(export.ScopeSpans).Spans;
        var (first, second, values) = (spans[0], spans[1], spans[0].Attributes.ByName());
        Assert.Equal((Trace, "b7ad6b7169203331", "vendor=1"), (first.TraceId.Hex(), first.ParentSpanId.Hex(), first.TraceState));
        Assert.Equal(("HTTP", OtlpSpan.Types.SpanKind.Server, 0x301u, null), (first.Name, first.Kind, first.Flags, first.Status));
        Assert.Equal((1_700_000_000_000_000_000ul, 1_700_000_000_003_000_000ul), (first.StartTimeUnixNano, first.EndTimeUnixNano));
        Assert.Equal(
            ["_OTHER", "Zürich \"\n", new string('x', TraceSpan.TraceValueLengthMax), 0L, -5L],
            [values["http.request.method"], values["text"], values["long"], values["zero"], values["negative"]]);
        Assert.Equal((first.SpanId, OtlpSpan.Types.SpanKind.Client, 0x101u), (second.ParentSpanId, second.Kind, second.Flags));
        Assert.Equal(OpenTelemetry.Proto.Trace.V1.Status.Types.StatusCode.Error, second.Status.Code);
        Assert.Equal("cheops://Site2/a", second.Attributes.ByName()["url.full"]);
    }

    [Fact]
    public void Rejected_spans_are_read_from_a_response()
    {
        var partial = new ExportTraceServiceResponse { PartialSuccess = new() { RejectedSpans = 300, ErrorMessage = "too old" } };
        Assert.Equal(300, Encoder("http/protobuf").RejectedIn(partial.ToByteArray()));
        Assert.Equal(300, Encoder("http/json").RejectedIn(Encoding.UTF8.GetBytes(JsonFormatter.Default.Format(partial))));
        foreach (var other in new[] { "", "{}", "[1]", """{"partialSuccess":null}""", "\n\u007f\b" })
        {
            Assert.Equal(0, Encoder("http/protobuf").RejectedIn(Encoding.UTF8.GetBytes(other)));
            Assert.Equal(0, Encoder("http/json").RejectedIn(Encoding.UTF8.GetBytes(other)));
        }
    }

    [Fact]
    public void The_calls_of_requests_in_one_trace_tell_each_its_own_workflow()
    {
        var (first, second) = (Begin("glance: Site2", Caller), Begin("glance: Site3", Caller));
        foreach (var (server, workflow) in new[] { first, second, first, (first.Server, null!) })
            Assert.Same(workflow, _table.Match(new Fields(("traceparent", CallOf(server, workflow)))).Workflow);
    }

    [Fact]
    public void An_operation_in_the_trace_of_a_workflow_is_not_taken_for_it()
    {
        var (server, client) = Begin("Site1 & Site2", caller: "");
        var own = _table.Adopt(NewId(), ScopeParserTests.Parse("glance: Site3"), TestProfiles.Plain, Fields.None, trace: server.Context)!;
        var ofService = (server.Context with { ParentId = 7 }).ToString();
        Assert.Same(client, _table.Match(new Fields(("traceparent", ofService))).Workflow);
        Assert.Same(own, _table.Match(new Fields(("traceparent", CallOf(server, own)))).Workflow);
        Assert.Same(own, _table.Match(new Fields(("traceparent", ofService), ("tracestate", $"cheops={own.Id}"))).Workflow);
        Assert.Equal(MatchKind.None, _table.Match(new Fields(("traceparent", CallOf(server, null)))).Kind);
        Assert.Equal(MatchKind.None, _table.Match(new Fields(("traceparent", ofService), ("tracestate", "cheops=none"))).Kind);

        _table.Finish(own);
        _time.Advance(TimeSpan.FromDays(1));
        _table.Sweep();
        Assert.Equal(MatchKind.Gone, _table.Match(new Fields(("traceparent", CallOf(server, own)))).Kind);
    }

    [Fact]
    public void Of_many_attempts_few_are_exported_and_the_last_always()
    {
        var (spans, operation) = (new OperationSpans(_tracer), NewOperation().WithHeader(OperationTrace.Header, $"{Caller} vendor=1"));
        var told = new List<bool>();
        for (var number = 1; number <= 100; number++)
        {
            using var attempt = spans.Begin(operation, decides: false)!;
            Assert.Null(spans.Begin(operation, decides: false));
            var call = spans.BeginCall(operation, workflow: null)!;
            told.Add(call.Sent.IsSampled);
            call.End(number <= 80 ? 0 : number < 100 ? 503 : 200, hasReached: number > 80);
            if (number == 100) attempt.Conclude("applied", isError: false);
        }

        var exported = _queue.Take(1000);
        var attempts = exported.FindAll(span => span.Kind == SpanKind.Consumer);
        Assert.Equal(
            [1, 2, 3, 4, 5, 6, 7, 8, 16, 32, 64, 100],
            attempts.Select(span => span.Attributes.Single(one => one.Name == "cheops.operation.attempt").Number));
        Assert.Equal(attempts.Select(span => span.Context.ParentId), exported.Except(attempts).Select(span => span.ParentId));
        Assert.All(attempts, span => Assert.Equal((0xb7ad6b7169203331, "vendor=1"), (span.ParentId, span.State)));
        Assert.Equal(80 + OperationSpans.TraceAttemptsShown + 1, told.Count(isSampled => isSampled));
    }

    [Theory]
    [InlineData("")]
    [InlineData("00-nonsense")]
    public void An_operation_without_a_context_has_its_id_as_its_trace(string stored)
    {
        var (spans, operation) = (new OperationSpans(_tracer), NewOperation().WithHeader(OperationTrace.Header, stored));
        Assert.Null(spans.BeginCall(operation, workflow: null));
        spans.Begin(operation, decides: true)!.Dispose();
        var span = Assert.Single(_queue.Take(10));
        Assert.Equal((operation.Id.Value, 0ul), (span.Context.TraceId, span.ParentId));
    }

    private static OtlpEncoder Encoder(string protocol) => new(
        TraceSettingsTests.Read(
            "TRACES_EXPORTER=otlp", $"EXPORTER_OTLP_PROTOCOL={protocol}", "SERVICE_NAME=edge",
            "RESOURCE_ATTRIBUTES=service.name=other,region=a%2Cb").Tracing!,
        "Site1",
        "1.2.3");

    private Operation NewOperation() => new()
    {
        Id = new(NewId().Value),
        Kind = OperationKind.Update,
        Origin = "Site1",
        Replicant = new("shop", "/items", "a"),
        Resource = "items",
        Method = "PUT",
        Target = "/items/a",
    };

    private WorkflowId NewId() => new(new UInt128((ulong)_random.NextInt64(), (ulong)_random.NextInt64()));

    private string CallOf(TraceSpan server, Workflow? workflow) => _tracer.BeginChild(SpanKind.Client, server, workflow).Context.ToString();

    private (TraceSpan Server, Workflow Workflow) Begin(string scope, string caller)
    {
        var server = _tracer.BeginServer(Encoding.ASCII.GetBytes(caller), default);
        var fields = new Fields(("traceparent", caller));
        var workflow = _table.Begin(ScopeParserTests.Parse(scope), TestProfiles.Plain, fields, _tracer.WorkflowIdOf(server)).Workflow;
        _tracer.Enter(server, workflow, isNew: true);
        return (server, workflow);
    }
}

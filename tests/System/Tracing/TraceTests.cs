using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Cheops.Tests.Otlp;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Merging;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System.Tracing;

/// <summary>Agents that export to one collector. "front" calls "back", and passes on the one header that its query names.</summary>
public sealed class TraceTests : IAsyncLifetime
{
    private const string Trace = "0af7651916cd43dd8448eb211c80319c", Dropped = "cheops_trace_spans_dropped_total";

    private static readonly (string, string) Caller = ("traceparent", $"00-{Trace}-b7ad6b7169203331-01");

    private readonly TestCollector _collector = new();
    private readonly List<RestService> _services = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _collector.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
    }

    [Fact]
    public async Task One_trace_follows_a_request_and_its_sub_request_also_through_a_site_that_does_not_trace()
    {
        await using var mesh = await Mesh.StartAsync(3, site => SetUp(site, traces: site.Name != "Site2"));
        var front = mesh[1].Of("front");
        foreach (var header in new[] { "traceparent", "X-Request-ID" })
        {
            var answer = await Client.GetAsync(
                front, $"/a?secret=1&{header}", "{front: Site3, back: Site1}", ("Authorization", "Bearer secret"));
            var back = await _collector.FindAsync(
                Text(answer.Json, "traceparent").Split('-')[1],
                "Site1 server GET front", "Site1 client GET front", "Site3 server GET front", "Site3 client GET front",
                "Site3 server GET back", "Site3 client GET back", "Site1 server GET back", "Site1 client GET back");
            Assert.Equal($"00-{back.TraceId.Hex()}-{back.SpanId.Hex()}-01", Text(answer.Json.GetProperty("back"), "traceparent"));
            var values = back.Attributes.ByName();
            Assert.Equal(["front: Site3, back: Site1", 200L], [values["cheops.scope"], values["http.response.status_code"]]);

            answer = await Client.GetAsync(front, $"/b?{header}", "{front: Site2, back: Site3}");
            await _collector.FindAsync(
                Text(answer.Json, "traceparent").Split('-')[1],
                "Site1 server GET front", "Site1 client GET front", "Site3 server GET back", "Site3 client GET back");
        }

        // A client's trace is continued, with or without a scope, and also where it enters at a site that does not trace.
        var plain = await Client.GetAsync(front, "/c?traceparent", null, Caller, ("tracestate", "vendor=1"));
        Assert.Equal("cheops=none,vendor=1", Text(plain.Json, "tracestate"));
        await _collector.FindAsync(Trace, "?", "Site1 server GET front", "Site1 client GET front", "Site1 server GET back");
        await Client.GetAsync(mesh[2].Of("back"), "/", "Site3", Caller);
        Assert.Equal("b7ad6b7169203331", (await _collector.FindAsync(Trace, "?", "Site3 server GET back")).ParentSpanId.Hex());
        Assert.DoesNotContain("secret", string.Concat(_collector.Spans));
        Assert.DoesNotContain(_collector.Spans, span => span.Attributes.ByName()["cheops.service"] is not ("front" or "back"));

        await Task.WhenAll(Enumerable.Range(0, 81).Select(async i =>
        {
            var (at, first, second) = (1 + (i % 3), $"Site{1 + (i / 3 % 3)}", $"Site{1 + (i / 9 % 3)}");
            var answer = await Client.GetAsync(mesh[at].Of("front"), "/?traceparent", $"{{front: {first}, back: {second}}}", Caller);
            Assert.Equal((first, second), (Text(answer.Json, "site"), Text(answer.Json.GetProperty("back"), "site")));
        }));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_change_is_executed_in_its_trace_at_a_site_that_was_down_while_all_others_restart(string symbol)
    {
        await using var sites = await NumbersSites.StartAsync(3, 3, site => SetUp(site, traces: site.Name != "Site2"));
        var (mesh, scope) = (sites.Mesh, $"{{numbers: Site1 {symbol} Site2 {symbol} Site3, back: Site1}}");
        var calls = new ConcurrentQueue<(WireHead Head, string? Back)>();
        foreach (var number in new[] { 1, 2, 3 })
        {
            sites.Of(number).Behaviour = async (call, execute) =>
            {
                var back = await Client.GetAsync(mesh[number].Of("back"), "/", null, ("traceparent", call.Head["traceparent"]!));
                if (call.Method is "POST" or "PUT") calls.Enqueue((call.Head, back.Status == 200 ? back.Site : back.Body));
                var (status, body) = execute();
                await call.AnswerJsonAsync(status, body);
            };
        }

        var created = await Client.PostAsync(mesh[1].Of("numbers"), "/v1/things", """{"key":"a","value":"1"}""", scope);
        Assert.True(created.Status == 201, created.Body);
        string[] create = ["Site1 server POST /v1/things numbers", "Site1 producer record create numbers"];
        await _collector.FindAsync(null, [.. create, "Site1 consumer execute create numbers", "Site1 client POST numbers"]);
        await _collector.FindAsync(
            null,
            [
                .. create, "Site3 consumer execute create numbers", "Site3 client POST numbers", "Site3 server GET back",
                "Site3 client GET back", "Site1 server GET back",
            ]);
        await sites.QuietAsync();
        string?[] reached = [.. calls.Select(call => call.Back)];
        Assert.True(reached is ["Site1", "Site1", "Site1"], $"{string.Join('\n', reached)}\n{mesh.Logs()}");
        Assert.Single(calls.Select(call => call.Head["traceparent"]!.Split('-')[1]).Distinct());

        // This change has no scope, so the service's own calls have none either.
        await mesh[3].KillAsync();
        await Task.WhenAll(mesh[1].SeesAsync("Site3", "down"), mesh[2].SeesAsync("Site3", "down"));
        var path = $"/v1/things/{NumbersSites.MetaIdOf(created)}";
        var changed = await Client.SendAsync(
            HttpMethod.Put, mesh[1].Of("numbers"), path, null, """{"key":"a","value":"2"}""", Caller, ("tracestate", "vendor=1"));
        Assert.True(changed.Status == 200, changed.Body);
        string[] update = ["?", "Site1 server PUT /v1/things/{id} numbers", "Site1 producer record update numbers"];
        var first = await _collector.FindAsync(Trace, [.. update, "Site1 consumer execute update numbers"]);
        await Wait.UntilAsync("Site2 has the change", () => sites.ThingAt(2, "a").Value == "2");
        await Task.WhenAll(mesh[1].KillAsync(), mesh[2].KillAsync());

        // The first attempt there meets a service that is not ready.
        var (ready, attempts) = (sites.Of(3).Behaviour!, 0);
        sites.Of(3).Behaviour = (call, execute) =>
            call.Method == "PUT" && ++attempts == 1 ? call.AnswerJsonAsync(503, "{}") : ready(call, execute);
        await Task.WhenAll(mesh.Sites.Select(site => site.StartAsync()));
        await _collector.FindAsync(
            Trace,
            [
                .. update, "Site3 consumer execute update numbers", "Site3 client PUT numbers", "Site3 server GET back",
                "Site3 client GET back",
            ]);
        await Wait.UntilAsync("the last attempt is exported", () => Attempts().Any(one => one["cheops.operation.outcome"] is "applied"));
        Assert.Equal(["retry", "applied"], Attempts().Select(one => one["cheops.operation.outcome"]));
        Assert.All(Attempts(), one => Assert.Equal(first.Attributes.ByName()["cheops.operation.id"], one["cheops.operation.id"]));
        Assert.Equal("2", sites.ThingAt(3, "a").Value);
        Assert.EndsWith(",vendor=1", calls.Last().Head["tracestate"]);
        Assert.All(calls, call => Assert.Null(call.Head["Cheops-Trace"]));

        IEnumerable<Dictionary<string, object>> Attempts() => _collector.Spans.Where(span => span.Name == "execute update")
            .Select(span => span.Attributes.ByName()).Where(values => values["cheops.site"] is "Site3");
    }

    [Fact]
    public async Task A_site_that_does_not_trace_stores_the_context_for_the_sites_that_get_shares()
    {
        await using var mesh = await Mesh.StartAsync(3, site =>
        {
            if (site.Name != "Site2") _collector.SetUp(site);
            _services.Add(new RestService(new Shop(1).AnswerAsync));
            site.Services.Add(new FrontedService("shop", _services[^1].Url, 18000));
            File.WriteAllText(site.Settings["CHEOPS_PROFILES"] = Path.Combine(site.Directory, "shop.json"), """
                {"profile": "shop", "services": {"shop": {"resources": {"orders": {"collection": "/v1/orders", "divisible": "count"}}}}}
                """);
        });
        var created = await Client.PostAsync(mesh[2].Of("shop"), "/v1/orders", """{"count":6}""", "Site1 % Site2 % Site3", Caller);
        Assert.True(created.Status == 201, created.Body);
        foreach (var site in new[] { "Site1", "Site3" })
        {
            await _collector.FindAsync(Trace, "?", $"{site} consumer execute create shop", $"{site} client POST shop");
            var execution = await _collector.FindAsync(Trace, "?", $"{site} consumer execute create shop");
            Assert.Equal("b7ad6b7169203331", execution.ParentSpanId.Hex());
            Assert.Equal("%", execution.Attributes.ByName()["cheops.operation.operator"]);
        }
    }

    [Fact]
    public async Task A_collector_that_hangs_or_fails_holds_up_neither_requests_nor_the_end()
    {
        await using var mesh = await Mesh.StartAsync(1, site =>
        {
            SetUp(site, traces: true);
            site.Settings["OTEL_EXPORTER_OTLP_HEADERS"] = "Authorization=Bearer%20secret";
            site.Settings["OTEL_EXPORTER_OTLP_TIMEOUT"] = site.Settings["OTEL_BSP_EXPORT_TIMEOUT"] = "0";
            site.Settings["OTEL_BSP_MAX_QUEUE_SIZE"] = "10";
        });
        var site = mesh[1];

        // No timeout ends this export, so a request that waited for it would never return.
        var released = new TaskCompletionSource();
        _collector.Fault = async call =>
        {
            await released.Task;
            await call.AnswerAsync(503, "Bearer secret", ("Retry-After", "1"));
        };
        await RequestsAsync(1);
        await Wait.UntilAsync("an export hangs", () => !_collector.Heads.IsEmpty);
        await RequestsAsync(49);
        Assert.InRange(await site.MetricAsync(Dropped, "queue_full"), 87, 89);
        Assert.Equal(("POST /v1/traces HTTP/1.1", "Bearer secret"), _collector.Heads.Select(Sent).Single());

        // A 503 is retried, and a 400 is not.
        _collector.Fault = null;
        released.SetResult();
        await Wait.UntilAsync("each span is exported or counted", async () =>
            await site.MetricAsync("cheops_trace_spans_exported_total") == _collector.Spans.Count
            && _collector.Spans.Count + await site.MetricAsync(Dropped, "queue_full") == 100);
        await Wait.UntilAsync("the recovery is logged", () => site.Log.Contains("TraceExportRecovered", StringComparison.Ordinal));
        _collector.Fault = call => call.AnswerAsync(400);
        await RequestsAsync(3);
        await Wait.UntilAsync("refused spans are counted", async () => await site.MetricAsync(Dropped, "export_failed") == 6);

        var before = _collector.Heads.Count;
        _collector.Fault = call => call.GoneAsync();
        await RequestsAsync(1);
        await Wait.UntilAsync("an export hangs", () => _collector.Heads.Count > before);
        site.Agent.Signal(Daemon.SigTerm);
        Assert.Equal(0, await site.Agent.WaitAsync());
        Assert.Equal((2, 1), (site.Log.Split("TraceExportFailed").Length - 1, site.Log.Split("TraceExportRecovered").Length - 1));
        Assert.DoesNotContain("secret", site.Log);

        static (string, string?) Sent(WireHead head) => (head.StartLine, head["Authorization"]);

        async Task RequestsAsync(int count)
        {
            for (var i = 0; i < count; i++) Assert.Equal(200, (await Client.GetAsync(site.Of("back"), "/")).Status);
        }
    }

    [Fact]
    public async Task The_end_flushes_the_spans_that_wait()
    {
        await using var site = new Site("Site1", Places.NewAddress());
        SetUp(site, traces: true);
        await site.StartAsync();

        // The first export takes long on a busy machine, since the test's own code is compiled for it.
        await Client.GetAsync(site.Of("back"), "/first");
        await Wait.UntilAsync("two spans arrive", () => _collector.Spans.Count == 2, more: () => site.Log);
        await site.KillAsync();

        site.Settings["OTEL_BSP_SCHEDULE_DELAY"] = "3600000";
        await site.StartAsync();
        await Client.GetAsync(site.Of("back"), "/last");
        site.Agent.Signal(Daemon.SigTerm);
        Assert.Equal(0, await site.Agent.WaitAsync());
        await Wait.UntilAsync("the last two spans arrive", () => _collector.Spans.Count == 4, more: () => site.Log);
    }

    [Fact]
    public async Task Settings_come_from_a_file_and_a_signed_request_keeps_its_headers()
    {
        await using var site = new Site("Site1", Places.NewAddress()) { Reloads = true };
        await MeshCertificates.IssueAsync(site.Directory, ("collector", "127.0.0.1"), ("agent", site.Address));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var presented = EndTlsAsync(listener, site.Directory);
        SetUp(site, traces: true);
        (site.Settings["OTEL_BSP_SCHEDULE_DELAY"], site.Settings["OTEL_BSP_MAX_EXPORT_BATCH_SIZE"]) = ("3600000", "2");
        site.Settings["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = $"https://{listener.LocalEndpoint}/in?key=secret";
        site.Settings["OTEL_EXPORTER_OTLP_COMPRESSION"] = "gzip";
        site.Settings["OTEL_EXPORTER_OTLP_CERTIFICATE"] = Path.Combine(site.Directory, "ca.crt");
        site.Settings["OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE"] = Path.Combine(site.Directory, "agent.crt");
        site.Settings["OTEL_EXPORTER_OTLP_CLIENT_KEY"] = Path.Combine(site.Directory, "agent.key");
        site.Settings["OTEL_EXPORTER_OTLP_PROTOCOL"] = "grpc";
        var check = await site.CheopsAsync("check");
        check.Succeeded();
        Assert.Contains("4318", check.Error);
        Assert.Contains($"traces are exported to https://{listener.LocalEndpoint}/in\n", check.Output);

        site.Settings["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/json";
        await site.StartAsync();
        var signature = ("Authorization", "AWS4-HMAC-SHA256 Credential=a/20260101/eu/s3/aws4_request, SignedHeaders=host;traceparent");
        var signed = await Client.GetAsync(site.Of("back"), "/bucket/key", null, Caller, ("tracestate", "vendor=1"), signature);
        Assert.Equal((Caller.Item2, "vendor=1"), (Text(signed.Json, "traceparent"), Text(signed.Json, "tracestate")));
        await Wait.UntilAsync("two spans arrive", () => _collector.Spans.Count == 2, more: () => site.Log);
        site.Agent.Signal(Daemon.SigTerm);
        Assert.Equal(0, await site.Agent.WaitAsync());
        var head = Assert.Single(_collector.Heads);
        Assert.Equal(
            ("POST /in?key=secret HTTP/1.1", "application/json", "gzip"), (head.StartLine, head["Content-Type"], head["Content-Encoding"]));
        Assert.Equal("CN=agent", await Wait.ForAsync(presented, "the connection ends"));
    }

    private static string Text(JsonElement json, string name) => json.GetProperty(name).GetString()!;

    // Passes one connection on to the collector, and returns the subject of its client certificate.
    private async Task<string?> EndTlsAsync(TcpListener listener, string directory)
    {
        using var own = X509Certificate2.CreateFromPemFile($"{directory}/collector.crt", $"{directory}/collector.key");
        while (true)
        {
            using var accepted = await listener.AcceptTcpClientAsync();
            await using var tls = new SslStream(accepted.GetStream(), false, (_, presented, _, _) => presented?.Issuer == own.Issuer);
            try
            {
                await tls.AuthenticateAsServerAsync(own, clientCertificateRequired: true, checkCertificateRevocation: false);
            }
            catch (IOException)
            {
                // On a busy machine the agent gives a handshake up, and connects again.
                continue;
            }

            using var plain = new TcpClient("127.0.0.1", _collector.Port);
            await Task.WhenAny(tls.CopyToAsync(plain.GetStream()), plain.GetStream().CopyToAsync(tls));
            return tls.RemoteCertificate?.Subject;
        }
    }

    private void SetUp(Site site, bool traces)
    {
        if (traces) _collector.SetUp(site);
        Add("back", 18001, _ => Task.FromResult<JsonElement?>(null));
        Add("front", 18002, async call =>
        {
            var header = call.Target.Split('?', '&').Last();
            return (await Client.GetAsync(site.Of("back"), "/", null, (header, call.Head[header]!))).Json;
        });

        void Add(string name, int port, Func<RestCall, Task<JsonElement?>> ask)
        {
            _services.Add(new RestService(async call =>
            {
                var (traceparent, tracestate, back) = (call.Head["traceparent"], call.Head["tracestate"], await ask(call));
                await call.AnswerJsonAsync(200, JsonSerializer.Serialize(new { site = site.Name, traceparent, tracestate, back }));
            }));
            site.Services.Add(new FrontedService(name, _services[^1].Url, port));
        }
    }
}

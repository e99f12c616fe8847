using System.Text;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Http2;

/// <summary>curl, nghttp and python3-h2 speak HTTP/2, before a service of HTTP/1.1.</summary>
public sealed class Http2ClientTests : IAsyncLifetime
{
    private readonly TaskCompletionSource _begun = new(), _released = new();
    private RestService _service = null!;
    private Mesh _mesh = null!;

    private Site Here => _mesh[1];

    private string Secure => $"https://{Here.Address}:18001/";

    public async Task InitializeAsync()
    {
        _service = new RestService(ServeAsync);
        Site[] sites = [new("Site1", Places.NewAddress()) { Reloads = true }, new("Site2", Places.NewAddress())];
        await MeshCertificates.IssueAsync(sites[0].Directory, ("Site1", sites[0].Address));
        foreach (var site in sites) site.Services.AddRange([new("shop", _service.Url, 18000), new("safe", _service.Url, 18001)]);
        sites[0].Settings["CHEOPS_TLS_CERT_SAFE"] = Path.Combine(sites[0].Directory, "site1.crt");
        sites[0].Settings["CHEOPS_TLS_KEY_SAFE"] = Path.Combine(sites[0].Directory, "site1.key");
        _mesh = await Mesh.StartAsync(sites);
    }

    public async Task DisposeAsync()
    {
        _released.TrySetResult();
        await _mesh.DisposeAsync();
        await _service.DisposeAsync();
    }

    [Fact]
    public async Task ALPN_chooses_HTTP_2_only_for_a_client_without_another_offer_until_it_is_preferred()
    {
        Assert.Equal("1.1 200", await CurlAsync(Secure));
        var alone = await Commands.RunAsync(["nghttp", "-v", "-H", "scope: Site2", Secure]);
        Assert.Matches("(?s)negotiated protocol: h2.*:status: 200.*cheops-site: Site2", alone.Succeeded().Output);
        Here.Reload("CHEOPS_PREFER_HTTP2", "on");
        await Wait.UntilAsync("curl gets HTTP/2", async () => await CurlAsync(Secure) == "2 200");
        Assert.Equal("1.1 200", await CurlAsync("--http1.1", Secure));
    }

    [Fact]
    public async Task A_plain_request_at_a_TLS_port_is_told_and_logged_and_the_API_keeps_to_HTTP_1()
    {
        Assert.Equal("1.1 400", await CurlAsync($"http://{Here.Address}:18001/"));
        await Wait.UntilAsync("the log tells of it", () => Here.Log.Contains("tls-required"));
        Assert.Equal("2 200", await CurlAsync("--http2-prior-knowledge", $"{Here.Of("shop")}"));
        Assert.Equal("1.1 200", await CurlAsync("--http2", $"{Here.Of("shop")}"));
        Assert.Equal("0 000", await CurlAsync("--http2-prior-knowledge", $"{Here.ApiUrl}/metrics"));
    }

    [Theory]
    [InlineData("Site1", "Site1")]
    [InlineData("Site2", "Site2")]
    [InlineData("Site1 ; Site2", "Site1")]
    public async Task A_large_body_goes_both_ways_and_an_early_refusal_reaches_its_client(string scope, string site)
    {
        var file = Path.Combine(Here.Directory, "upload");
        await File.WriteAllTextAsync(file, string.Concat(Enumerable.Range(0, 600_000)));
        string[] upload =
            ["curl", "-sS", "--noproxy", "*", "--http2-prior-knowledge", "-H", $"Scope: {scope}", "--data-binary", $"@{file}"];
        var echoed = await Commands.RunAsync([.. upload, "-w", "%header{cheops-site}", $"{Here.Of("shop")}echo"]);
        Assert.True(await File.ReadAllTextAsync(file) + site == echoed.Succeeded().Output, "the body has changed");
        Assert.Equal("too large", (await Commands.RunAsync([.. upload, $"{Here.Of("shop")}refuse"])).Succeeded().Output);
    }

    [Fact]
    public async Task Another_codec_agrees_and_floods_are_refused_while_other_clients_are_served()
    {
        (await Commands.RunAsync(GrpcTests.Python("frames.py", Here.Address, "18000", "floods"))).Succeeded();
        (await Commands.RunAsync(GrpcTests.Python("frames.py", Here.Address, "18000", "headers"))).Succeeded();
        Assert.Equal(6, await Here.MetricAsync("cheops_http_refusals_total", "reason=\"Http2Flood\""));
        Assert.InRange(Here.Log.Split('\n').Count(line => line.Contains("RequestFailed")), 6, 12);
    }

    [Fact]
    public async Task A_stopping_agent_says_GOAWAY_and_finishes_what_is_under_way()
    {
        await using var client =
            Daemon.Start(["stdbuf", "-oL", "nghttp", "-v", $"{Here.Of("shop")}slow"], new Dictionary<string, string>());
        await Wait.ForAsync(Task.WhenAny(_begun.Task), "the service has the request");
        Here.Agent.Signal(Daemon.SigTerm);
        await Wait.UntilAsync("the client has GOAWAY", () => client.Log.Contains("recv GOAWAY"), more: () => client.Log);
        _released.SetResult();
        Assert.Equal((0, 0), (await client.WaitAsync(), await Here.Agent.WaitAsync()));
        Assert.Contains(":status: 200", client.Log);
    }

    private static async Task<string> CurlAsync(params string[] arguments) => (await Commands.RunAsync(
        ["curl", "-sk", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_version} %{http_code}", .. arguments])).Output;

    private async Task ServeAsync(RestCall call)
    {
        if (call.Target == "/slow")
        {
            _begun.SetResult();
            await _released.Task;
        }

        if (call.Target == "/refuse")
        {
            await call.WriteAsync("HTTP/1.1 413 No\r\nContent-Length: 9\r\n\r\ntoo large");
            await call.Reader.ReadBodyAsync(call.Head);
            return;
        }

        var values = Enumerable.Range(0, 200).Select(i => call.Head[$"x-{i}"]).TakeWhile(value => value is not null);
        var body =
            call.Target == "/echo" ? await call.Reader.ReadBodyAsync(call.Head) : Encoding.Latin1.GetBytes(string.Join('\n', values));
        await call.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {body.Length}\r\n\r\n");
        await call.Stream.WriteAsync(body);
    }
}

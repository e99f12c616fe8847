using Cheops.Tests.Otlp;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Tracing;

namespace Cheops.Tests.System.Http2;

/// <summary>Debian's python3-grpcio and etcd, as clients and as services.</summary>
public sealed class GrpcTests : IAsyncLifetime
{
    private readonly Site[] _sites = [new("Site1", Places.NewAddress()), new("Site2", Places.NewAddress())];
    private readonly List<Daemon> _services = [];
    private readonly TestCollector _collector = new();

    private Site Here => _sites[0];

    private Site There => _sites[1];

    private string Ca => Path.Combine(Here.Directory, "ca.crt");

    public async Task InitializeAsync()
    {
        await MeshCertificates.IssueAsync(Here.Directory, [.. _sites.Select(site => (site.Name, site.Address))]);
        Mesh.Link(_sites);
    }

    public async Task DisposeAsync()
    {
        foreach (var service in _services) await service.DisposeAsync();
        foreach (var site in _sites) await site.DisposeAsync();
        await _collector.DisposeAsync();
    }

    internal static string[] Python(string script, params string[] arguments) =>
        ["/usr/bin/python3", "-B", Path.Combine(Places.Repository, "tests", "Applications", "grpc", script), .. arguments];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_kind_of_call_reaches_both_sites_and_is_counted_and_traced_with_its_status(bool isSecure)
    {
        foreach (var site in _sites) _collector.SetUp(site);
        await StartShopsAsync(isSecure);
        foreach (var (site, service) in _sites.Zip(_services))
        {
            (await Commands.RunAsync(Python("calls.py", [$"{Here.Address}:18000", site.Name, "all", .. isSecure ? [Ca] : (string[])[]])))
                .Succeeded();
            await Wait.UntilAsync(
                "the service has seen both calls end", () =>
                    service.Log.Contains("ended: cancelled") && service.Log.Contains("ended: late"));
        }

        const string Count = "http_server_request_duration_seconds_count";
        Assert.Equal(2, await Here.MetricAsync(Count, "http_response_status_code=\"404\",rpc_grpc_status_code=\"5\""));
        Assert.Equal(2, await Here.MetricAsync(Count, "http_response_status_code=\"500\",rpc_grpc_status_code=\"15\""));
        Assert.Equal(2, await Here.MetricAsync("cheops_http_connections_total", "cheops_service=\"shop\""));
        var span = await _collector.FindAsync(
            null, "Site1 server shop.Shop/News shop", "Site1 client shop.Shop/News shop", "Site2 server shop.Shop/News shop");
        Assert.Equal(["grpc", 15L], [span.Attributes.ByName()["rpc.system"], span.Attributes.ByName()["rpc.grpc.status_code"]]);
        Assert.Empty((await There.AlertsAsync()).Except(["CheopsCertificateExpiring"]));
        if (isSecure) Assert.Matches("^FAILED_PRECONDITION .*tls-required", await CallAsync("Site2"));
    }

    [Fact]
    [Trait("Needs", "releases")]
    public async Task A_site_of_the_last_release_is_named_as_too_old_and_passed_over()
    {
        There.Program = [Releases.Executable(Releases.Fourth)];
        await StartShopsAsync(isSecure: false);
        Assert.Matches("^UNAVAILABLE .*upgrade Site2", await CallAsync("Site2"));
        Assert.StartsWith("OK Site1", await CallAsync("Site2 ; Site1"));
    }

    [Fact]
    public async Task Etcdctl_writes_and_watches_at_another_site_fails_over_and_is_not_replicated()
    {
        foreach (var site in _sites)
        {
            var (url, peer) = ($"https://{site.Address}:8000", $"http://{site.Address}:8001");
            _services.Add(Daemon.Start(
                ["etcd", "--data-dir", Path.Combine(site.Directory, "etcd"), "--listen-client-urls", url, "--advertise-client-urls", url,
                    "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", $"default={peer}",
                    "--cert-file", File(site, "crt"), "--key-file", File(site, "key")],
                new Dictionary<string, string>()));
            Front(site, isSecure: true);
        }

        Here.Settings["CHEOPS_SCOPED_LISTENERS_SHOP"] =
            $"{Here.Address}:18002=Site2,{Here.Address}:18003=Site1 & Site2,{Here.Address}:18004=Site1 ; Site2";
        await Wait.UntilAsync("etcd is ready", () => _services.TrueForAll(etcd => etcd.Log.Contains("ready to serve")));
        await StartAsync();

        await using var watch = Daemon.Start(Etcdctl(18002, "watch", "--rev", "1", "tea"), new Dictionary<string, string>());
        (await Commands.RunAsync(Etcdctl(18002, "put", "tea", "green"))).Succeeded();
        await Wait.UntilAsync("the watch shows the value", () => watch.Log.Contains("green"), more: () => watch.Log);
        (await Commands.RunAsync(Etcdctl(18003, "put", "tea", "black"))).Failed(1, "FailedPrecondition", "grpc-not-replicated");
        Assert.Equal(["", "tea\ngreen\n"], [await GetAsync(18000), await GetAsync(18002)]);

        // The same port serves etcd's REST API.
        var rest = await Commands.RunAsync(["curl", "-sS", "--noproxy", "*", "--cacert", Ca, $"https://{Here.Address}:18002/version"]);
        Assert.Contains("etcdserver", rest.Succeeded().Output);

        _services[0].Signal(Daemon.SigKill);
        await _services[0].WaitAsync();
        Assert.Equal("tea\ngreen\n", await GetAsync(18004));

        async Task<string> GetAsync(int port) => (await Commands.RunAsync(Etcdctl(port, "get", "tea"))).Succeeded().Output;
    }

    private string[] Etcdctl(int port, params string[] arguments) =>
        ["etcdctl", "--cacert",
            Ca, "--endpoints", $"https://{Here.Address}:{port}", "--command-timeout", "50s", "--dial-timeout", "50s", .. arguments];

    private string File(Site site, string ending) => Path.Combine(Here.Directory, $"{site.Name.ToLowerInvariant()}.{ending}");

    private void Front(Site site, bool isSecure)
    {
        site.Services.Add(new FrontedService("shop", $"{(isSecure ? "https" : "http")}://{site.Address}:8000", 18000));
        if (!isSecure) return;
        (site.Settings["CHEOPS_TLS_CERT"], site.Settings["CHEOPS_TLS_KEY"]) = (File(site, "crt"), File(site, "key"));
        site.Settings["CHEOPS_UPSTREAM_CA"] = Ca;
    }

    private async Task StartShopsAsync(bool isSecure)
    {
        foreach (var site in _sites)
        {
            string[] tls = isSecure ? [File(site, "crt"), File(site, "key")] : [];
            _services.Add(Daemon.Start(Python("shop.py", [site.Name, $"{site.Address}:8000", .. tls]), new Dictionary<string, string>()));
            Front(site, isSecure);
        }

        await Wait.UntilAsync(
            "the shops are ready", () => _services.TrueForAll(shop => shop.Log.Contains("ready")), more: () => _services[0].Log);
        await StartAsync();
    }

    private async Task StartAsync()
    {
        await Task.WhenAll(_sites.Select(site => site.StartAsync()));
        await Mesh.Of(_sites).LinkedAsync();
    }

    private async Task<string> CallAsync(string scope) =>
        (await Commands.RunAsync(Python("calls.py", $"{Here.Address}:18000", scope, "one"))).Succeeded().Output;
}

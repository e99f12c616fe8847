using System.Text.Json;
using Cheops.Tests.System.Harness;
using PuppeteerSharp;

namespace Cheops.Tests.System.Dashboard;

/// <summary>Three agents with some replicants, and Chromium. Each test leaves them as it found them: all is well.</summary>
public sealed class DashboardSites : IAsyncLifetime
{
    /// <summary>A name for Site1 that its agent does not know as its own, as a reader at another machine would use.</summary>
    internal const string OtherName = "dashboard.test";

    /// <summary>An item whose name a shell or a browser would execute.</summary>
    internal const string OddName = "it's;$(false)&<img src=x onerror=alert(1)>\u202E";

    private readonly List<ItemsService> _services = [];
    private Mesh? _mesh;
    private IBrowser? _browser;

    internal Mesh Mesh => _mesh!;

    internal ItemsService Of(int site) => _services[site - 1];

    public async Task InitializeAsync()
    {
        _mesh = await Mesh.StartAsync(3, site =>
        {
            _services.Add(new ItemsService(site.Address));
            site.Services.Add(new FrontedService("items", _services[^1].Url, 18000));
        });
        var path = Environment.GetEnvironmentVariable("PATH")!.Split(':').Select(folder => Path.Combine(folder, "chromium"));
        _browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = path.FirstOrDefault(File.Exists) ?? throw new InvalidOperationException("chromium is not in PATH"),
            Timeout = (int)Wait.Long.TotalMilliseconds,
            Args =
            [
                "--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
                $"--host-resolver-rules=\"MAP {OtherName} {Mesh[1].Address}, MAP * ~NOTFOUND, EXCLUDE 127.*\"",
                .. Environment.IsPrivilegedProcess ? (string[])["--no-sandbox"] : [],
            ],
        });
        await PutAsync(1, "tea", 3, "Site1 & Site2 & Site3");
        await PutAsync(1, "coffee", 5, "Site1 & Site2");
        await PutAsync(1, "mate", 7, "Site1 &~ Site3");
        await PutAsync(1, OddName, 1, "Site1 & Site2");
        await Wait.UntilAsync("the replicas are there", () => Of(3).PriceOf("mate") == 7 && Of(2).PriceOf(OddName) == 1, more: Mesh.Logs);
    }

    public async Task DisposeAsync()
    {
        if (_browser is not null) await _browser.DisposeAsync();
        if (_mesh is not null) await _mesh.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
    }

    /// <summary>Opens a view of Site1's page, or of that at <paramref name="root"/>.</summary>
    internal Task<Tab> OpenAsync(string view, string? root = null) => Tab.OpenAsync(_browser!, root ?? $"{Mesh[1].ApiUrl}/", view);

    internal async Task<Answer> PutAsync(int site, string name, int price, string? scope = null, string note = "")
    {
        var body = JsonSerializer.Serialize(new { price, note });
        var answer = await Client.SendAsync(HttpMethod.Put, Mesh[site].Of("items"), $"/v1/items/{Uri.EscapeDataString(name)}", scope, body);
        Assert.True(answer.Status is >= 200 and < 300, $"{answer.Status}: {answer.Body}\n{Mesh.Logs()}");
        return answer;
    }

    /// <summary>Runs a command line in a shell at Site1.</summary>
    internal async Task<Ran> RunAsync(string line) =>
        (await Commands.ShellAsync($"cheops() {{ '{Places.Cheops}' \"$@\"; }}\n{line}", Mesh[1].Environment())).Succeeded();

    /// <summary>How many requests the services have got, and how many the agents have got from each other.</summary>
    internal async Task<(int Services, double Sites)> RequestsAsync() => (
        _services.Sum(service => service.Requests),
        (await Task.WhenAll(Mesh.Sites.Select(site => site.MetricAsync("cheops_http_responses_total", "@links")))).Sum());
}

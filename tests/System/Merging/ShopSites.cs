using System.Text;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Merging;

/// <summary>Sites with a <see cref="Shop"/> each, which all replicate with <c>&amp;~</c>.</summary>
public abstract class ShopSites : IAsyncLifetime
{
    private static readonly HttpClient Http = Client.New(Wait.Long);

    private readonly List<Shop> _shops = [];
    private readonly List<RestService> _services = [];

    private protected Mesh Mesh { get; private set; } = null!;

    private protected string Everywhere => string.Join(" &~ ", Mesh.Sites.Select(site => site.Name));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        if (Mesh is not null) await Mesh.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
    }

    private protected Shop ShopOf(int site) => _shops[site - 1];

    private protected async Task StartAsync(int count, Action<Site>? setUp = null) => Mesh = await Mesh.StartAsync(count, site =>
    {
        _shops.Add(new Shop(1000 * (_shops.Count + 1)));
        _services.Add(new RestService(_shops[^1].AnswerAsync, site.Address));
        site.Services.Add(new FrontedService("shop", _services[^1].Url, 18000));
        setUp?.Invoke(site);
    });

    /// <summary>Sends a request that must succeed. The body is JSON with single quotes.</summary>
    private protected async Task<Answer> SendAsync(int site, string method, string path, string? body = null, string? scope = null)
    {
        var answer = await Client.SendAsync(new HttpMethod(method), Mesh[site].Of("shop"), path, scope, body?.Replace('\'', '"'));
        Assert.True(answer.Status is 200 or 201, $"{method} {path} at Site{site}: {answer.Status} {answer.Body}");
        return answer;
    }

    private protected Task CreateAsync(int site, string item, string body) => SendAsync(site, "PUT", $"/v1/items/{item}", body, Everywhere);

    private protected Task PutAsync(int site, string item, string body) => SendAsync(site, "PUT", $"/v1/items/{item}", body);

    private protected Task PatchAsync(int site, string item, string body) => SendAsync(site, "PATCH", $"/v1/items/{item}", body);

    private protected Task ActAsync(int site, string action, string body = "{}") => SendAsync(site, "POST", $"/v1/items/{action}", body);

    private protected Task DeleteAsync(int site, string item) => SendAsync(site, "DELETE", $"/v1/items/{item}");

    private protected async Task UploadAsync(int site, string file, string content)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, new Uri(Mesh[site].Of("shop"), $"/v1/files/{file}"));
        request.Content = new StringContent(content, Encoding.UTF8, "application/octet-stream");
        request.Headers.Add("Scope", Everywhere);
        using var answer = await Http.SendAsync(request);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    /// <summary>Waits for an item's fields in the services of Site1 and Site2.</summary>
    private protected Task BothHaveAsync(string item, string pattern) =>
        SharedCut.BothShowAsync(pattern, site => Task.FromResult(ShopOf(site)[$"/v1/items/{item}"]), Mesh.Logs);
}

using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Lists of three sites as one, through three agents: also long ones, and while a site goes away.</summary>
[Trait("Tier", "first")]
public sealed class JoinedListTests : IAsyncLifetime
{
    private const int Count = 4_000;

    private readonly List<RestService> _services = [];
    private Mesh _mesh = null!;

    public async Task InitializeAsync() => _mesh = await Mesh.StartAsync(3, site =>
    {
        var things = string.Join(
            ',', Enumerable.Range(0, Count).Select(i => $$"""{"id":"{{site.Name}}-{{i}}","text":"{{new string('x', 500)}}"}"""));
        var service = new RestService(
            call => call.AnswerJsonAsync(200, call.Target == "/long" ? $"[{things}]" : $$"""{"things":[{"id":"{{site.Name}}"}]}"""));
        _services.Add(service);
        site.Services.Add(new FrontedService("shop", service.Url, 18001));
    });

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
    }

    // On a busy machine a site may take longer than a list waits for it.
    private async Task<Answer> WholeAsync(string path)
    {
        Answer answer = null!;
        await Wait.UntilAsync($"all sites answer {path}", async () =>
            (answer = await Client.GetAsync(_mesh[1].Of("shop"), path, null, ("Cheops-Partial", "refuse"))).Status == 200);
        return answer;
    }

    [Fact]
    public async Task AListOfAllSitesIsWholeAndSaysWhoIsMissing()
    {
        var shop = _mesh[1].Of("shop");
        var things = await WholeAsync("/@Site1+Site3/things");
        Assert.Equal("""{"things":[{"id":"Site1"},{"id":"Site3"}]}""", things.Body);

        var long3 = await WholeAsync("/@everywhere/long");
        var ids = long3.Json.EnumerateArray().Select(thing => thing.GetProperty("id").GetString()).ToArray();
        Assert.Equal(Enumerable.Range(1, 3).SelectMany(k => Enumerable.Range(0, Count).Select(i => $"Site{k}-{i}")), ids);

        await _mesh[2].KillAsync();
        await _mesh[1].SeesAsync("Site2", "down");
        var rest = await Client.GetAsync(shop, "/things", "everywhere");
        Assert.Equal("""{"things":[{"id":"Site1"},{"id":"Site3"}]}""", rest.Body);
        Assert.Contains("this list omits Site2", rest.Fields["Warning"], StringComparison.Ordinal);
        (await Client.GetAsync(shop, "/things", "everywhere", ("Cheops-Partial", "refuse"))).Problem(503, "forward", true);
    }
}

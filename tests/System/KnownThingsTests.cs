using System.Collections.Concurrent;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>
/// What is made for two sites and lives at the first, through two agents: also once its site is gone and the other was started again.
/// </summary>
public sealed class KnownThingsTests : IAsyncLifetime
{
    private readonly List<RestService> _services = [];
    private Mesh _mesh = null!;

    public async Task InitializeAsync() => _mesh = await Mesh.StartAsync(2, site =>
    {
        var things = new ConcurrentDictionary<string, string>();
        var service = new RestService(async call =>
        {
            var body = await call.BodyAsync();
            var path = call.Method == "POST" ? $"{call.Target}/7" : call.Target;
            if (call.Method is "POST" or "PUT") things[path] = body;
            if (call.Target.EndsWith("/things", StringComparison.Ordinal) && call.Method == "GET")
                await call.AnswerJsonAsync(200, $$"""{"things":[{{string.Join(',', things.Values)}}]}""");
            else if (things.TryGetValue(path, out var thing)) await call.AnswerJsonAsync(200, thing);
            else await call.AnswerJsonAsync(404, "{}");
        });
        _services.Add(service);
        site.Services.Add(new FrontedService("shop", service.Url, 18001));
    });

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
    }

    [Fact]
    public async Task ItIsFoundWithoutAScopeAndReadAsItWasWhileItsSiteIsGone()
    {
        var made = await Client.PostAsync(_mesh[2].Of("shop"), "/things", """{"id":"7","v":1}""", "Site1 + Site2");
        Assert.Equal((200, "Site1", false), (made.Status, made.Plan, made.Fields.ContainsKey("Warning")));
        Assert.Equal("""{"id":"7","v":1}""", (await Client.GetAsync(_mesh[2].Of("shop"), "/things/7")).Body);
        Assert.Equal(200, (await Client.SendAsync(HttpMethod.Put, _mesh[2].Of("shop"), "/things/7", null, """{"id":"7","v":2}""")).Status);
        await Wait.UntilAsync(
            "Site2 has heard the change",
            async () => (await StolenDisk.OfAsync(_mesh[2])).OpenKnown().Contains("\"v\":2", StringComparison.Ordinal));

        await _mesh[1].KillAsync();
        await _mesh[2].KillAsync();
        await _mesh[2].StartAsync();
        await _mesh[2].ReadyAsync();
        var read = await Client.GetAsync(_mesh[2].Of("shop"), "/things/7");
        Assert.Equal((200, """{"id":"7","v":2}"""), (read.Status, read.Body));
        Assert.Matches("cached.*Site1", read.Fields["Warning"]);
        Assert.Equal("""{"things":[{"id":"7","v":2}]}""", (await Client.GetAsync(_mesh[2].Of("shop"), "/things")).Body);
        (await Client.SendAsync(HttpMethod.Put, _mesh[2].Of("shop"), "/things/7", null, "{}")).Problem(503, "forward", true);
    }
}

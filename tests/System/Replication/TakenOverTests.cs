using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>The others take over what a silent site had of something divided, and give it up when it is back.</summary>
public sealed class TakenOverTests : IAsyncLifetime
{
    private const string Service = "orders";
    private const string Order = "/v1/orders/tea";
    private const string Profile = """
        { "profile": "orders", "services": { "orders": { "resources": {
            "orders": { "collection": "/v1/orders", "id": "name", "idChosenBy": "client", "divisible": "quantity" } } } } }
        """;

    private readonly List<RestService> _services = [];
    private readonly List<List<int>> _quantities = [];
    private Mesh _mesh = null!;

    public async Task InitializeAsync() => _mesh = await Mesh.StartAsync(3, site =>
    {
        var had = new List<int>();
        JsonNode? order = null;
        var service = new RestService(async call =>
        {
            var said = call.Method == "GET" ? null : JsonNode.Parse(await call.BodyAsync())!;
            int status;
            lock (had)
            {
                status = order is null && call.Method != "POST" ? 404 : call.Method == "POST" ? 201 : 200;
                if (call.Method == "POST") order = said;
                else if (said is not null && order is not null) order["quantity"] = (int)said["quantity"]!;
                if (said is not null) had.Add((int)said["quantity"]!);
            }

            await call.AnswerJsonAsync(status, order?.ToJsonString() ?? "{}");
        });
        _services.Add(service);
        _quantities.Add(had);
        site.Services.Add(new FrontedService(Service, service.Url, 18000));
        var profile = Path.Combine(site.Directory, "orders.json");
        File.WriteAllText(profile, Profile);
        site.Settings["CHEOPS_PROFILES"] = profile;
        site.Settings["CHEOPS_TAKE_OVER_AFTER"] = "1s";
    });

    public async Task DisposeAsync()
    {
        await _mesh.DisposeAsync();
        foreach (var service in _services) await service.DisposeAsync();
    }

    private string Shares()
    {
        return string.Join(' ', _quantities.Select(Last));

        static string Last(List<int> had)
        {
            lock (had) return had.Count == 0 ? "-" : $"{had[^1]}";
        }
    }

    private Task HaveAsync(string shares) =>
        Wait.UntilAsync($"the sites have {shares}", () => Shares() == shares, more: () => $"{Shares()}\n{_mesh.Logs()}");

    [Fact]
    public async Task WhatAKilledSiteHadTheOthersHaveUntilItIsBack()
    {
        var made = await Client.PostAsync(_mesh[1].Of(Service), "/v1/orders", """{"name":"tea","quantity":6}""", "everywhere");
        Assert.True(made.Status == 201, $"{made.Status}: {made.Body}\n{_mesh.Logs()}");
        await HaveAsync("2 2 2");

        // Its application goes on with what it has.
        await _mesh[3].KillAsync();
        await HaveAsync("3 3 2");
        Assert.Equal(6, (await Client.GetAsync(_mesh[2].Of(Service), Order)).Json.GetProperty("quantity").GetInt32());
        Assert.Contains(
            "taken over the share of Site3", (await _mesh[1].CheopsAsync("replicants")).Succeeded().Output, StringComparison.Ordinal);

        await _mesh[3].StartAsync();
        await HaveAsync("2 2 2");
        lock (_quantities[2]) Assert.Equal([2], _quantities[2].Distinct());
        Assert.Contains("Site3 is up again", _mesh[1].Log + _mesh[2].Log, StringComparison.Ordinal);
    }
}

using System.Text;
using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Fleets;

/// <summary>An office, and the shops that have joined it, each with a <see cref="ShelfService"/>.</summary>
public abstract class Chain : IAsyncLifetime
{
    private readonly Dictionary<Site, ShelfService> _shelves = [];

    private protected Site Office { get; private set; } = null!;

    public async Task InitializeAsync() => await (Office = NewSite("office")).StartAsync();

    public async Task DisposeAsync()
    {
        foreach (var (site, shelf) in _shelves)
        {
            await site.DisposeAsync();
            await shelf.DisposeAsync();
        }
    }

    private protected ShelfService At(Site site) => _shelves[site];

    private protected string Logs() => string.Join("\n", _shelves.Keys.Select(site => $"==== {site.Name}\n{site.Log}"));

    private protected Site NewSite(string name, string? line = null)
    {
        var site = new Site(name, Places.NewAddress()) { Reloads = true };
        var shelf = _shelves[site] = new(site.Address, firstNumber: 100 * _shelves.Count);
        site.Services.Add(new("shop", shelf.Url, 18080));
        site.Settings["CHEOPS_MESH_LISTEN"] = site.MeshAddress;
        site.Settings["CHEOPS_ADMINS"] = "office,spare";
        site.Settings["CHEOPS_ALLOW"] = "office=write,spare=write";
        if (line is not null) site.Settings["CHEOPS_JOIN"] = line;
        return site;
    }

    private protected async Task<string> RunAsync(Site site, params string[] words)
    {
        var ran = await site.CheopsAsync(words);
        Assert.True(ran.ExitCode == 0, $"{ran.All}\n{Logs()}");
        return ran.Output.Trim();
    }

    private protected Task<string> InviteShopsAsync(int count = 9) =>
        RunAsync(Office, "invite", "shop-*", "--count", $"{count}", "--label", "kind=shop");

    private protected async Task<Site> JoinAsync(Site site)
    {
        await site.StartAsync();
        await Office.SeesAsync(site.Name, "up");
        await site.SeesAsync(Office.Name, "up");
        return site;
    }

    private protected Task<Site> JoinAsync(string name, string line) => JoinAsync(NewSite(name, line));

    private protected Task UntilAsync(string what, Func<bool> holds) => Wait.UntilAsync(what, holds, more: Logs);

    private protected async Task<JsonNode> UntilFleetAsync(Site site, string what, Func<JsonNode, bool> holds)
    {
        JsonNode? fleet = null;
        await Wait.UntilAsync(
            what,
            async () => holds(fleet = JsonNode.Parse(await site.Api.GetStringAsync($"{site.ApiUrl}/_cheops/v1/fleets/till"))!),
            more: () => $"{fleet}\n{Logs()}");
        return fleet!;
    }

    private protected static async Task<(int Status, string Text)> SendAsync(
        Site site, string method, string path, string? scope, string? body = null, string? token = null)
    {
        using var request = new HttpRequestMessage(new(method), new Uri(site.Of("shop"), path));
        if (body is not null) request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        if (scope is not null) request.Headers.Add("Scope", scope);
        if (token is not null) request.Headers.Authorization = new("Bearer", token);
        using var response = await site.Api.SendAsync(request);
        return ((int)response.StatusCode, $"{await response.Content.ReadAsStringAsync()}\n{response.Headers}");
    }

    private protected async Task<string> ExpectAsync(
        int status, Site site, string method, string path, string? scope, string? body = null, string? token = null)
    {
        var (actual, text) = await SendAsync(site, method, path, scope, body, token);
        Assert.True(actual == status, $"{method} {path} at {site.Name}: {actual} {text}\n{Logs()}");
        return text;
    }
}

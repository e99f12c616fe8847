using System.Text.Json.Nodes;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Proto.Scopes;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Guards;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>An office and two sites that may become its shops, each with a <see cref="Shelf"/>. The office writes the fleet till.</summary>
[InSimulatedTime]
public abstract class SimulatedChain : IAsyncLifetime
{
    protected const string Office = "office", Shop = "shop-1", OtherShop = "shop-2";
    protected const string Till = "fleet(till, kind=shop)", Tea = "/v1/items/tea", Note = "/v1/notes/n";

    private const string Json = "Content-Type: application/json\r\n";

    private static readonly string[] Names = [Office, Shop, OtherShop];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private readonly Dictionary<string, Shelf> _shelves = [];
    private CredentialSeal _seal = null!;

    private protected SimulatedSites Sites { get; private set; } = null!;

    /// <summary>An admin site beside the office, from the start; null for none.</summary>
    protected string? SecondAdmin { get; set; }

    /// <summary>What the sites have logged of their fleets.</summary>
    protected List<string> Told { get; } = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(Sites[name].Errors);
        await Sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>Starts the sites, with the resources of a profile or without one. A shop's ids begin at 101 or 201.</summary>
    /// <param name="resources">The profile's resources.</param>
    /// <param name="service">The other members of its service, each with a comma.</param>
    protected async Task StartAsync(string? resources = null, string service = "")
    {
        var profile = resources is null ? BuiltInProfiles.Find("rest")! : ProfileReaderTests.Read(
            $"{{'profile':'shop','services':{{'shop':{{{service}'resources':{{{resources}}}}}}}}}".Replace('\'', '"'));
        Sites = new(profile, new MemoryBodyStore(), Names);
        foreach (var name in Names)
        {
            var shelf = _shelves[name] = new(Sites.Time, firstNumber: 100 * _shelves.Count);
            var member = new InvitedSite(name, Names) { SecondAdmin = SecondAdmin };
            Sites[name].Fleets = member.Surroundings(Sites.Time) with { Tell = Told.Add };
            Sites[name].Services["shop"] = async asked =>
            {
                var words = asked.FirstLine.Split(' ');
                var (status, body) = await shelf.AnswerAsync(words[0], words[1], asked.Field("Authorization"), asked.Content);
                return SimulatedSites.Answer(status, body, Json);
            };
        }

        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        await Sites.ReplicateAsync(1, _seal);
    }

    protected Shelf At(string site) => _shelves[site];

    protected void MakeShops(params string[] sites) =>
        Sites[Office].Fleets!.Labels.Sign(sites.ToDictionary(static site => site, static _ => Labels.Parse("kind=shop")!));

    protected void CutShop(bool isCut) => Sites.Hears = (one, other) => !isCut || one == other || (one != Shop && other != Shop);

    /// <summary>Sends a request to the office with the fleet's scope, and returns the body and the head of the response.</summary>
    protected Task<string> WriteAsync(int status, string method, string path, string body = "") =>
        ExpectAsync(status, Office, method, path, Till, body);

    protected async Task<string> ExpectAsync(int status, string site, string method, string path, string? scope, string body = "")
    {
        var fields = (scope is null ? "" : $"Scope: {scope}\r\n") + (body.Length > 0 ? Json : "");
        var answer = await Sites.WithTimeAsync(Sites[site].AskAsync("shop", method, path, fields, body.Replace('\'', '"')));
        Assert.True(answer.FirstLine.Split(' ')[1] == $"{status}", $"{method} {path} at {site}: {answer}");
        return $"{answer.Content}\n{answer.Head}";
    }

    protected static string IdIn(string response) => $"{JsonNode.Parse(response.Split('\n')[0])!["id"]}";

    /// <summary>The values of a field in all of a site's resources, in order.</summary>
    protected string[] ValuesAt(string site, string field) => [.. At(site).Things.Values.Select(thing => $"{thing[field]}").Order()];

    protected string IncidentsAt(string site) => string.Join('\n', Sites[site].Incidents.All.Select(static one => one.Summary));

    protected Task UntilAsync(string what, Func<bool> holds) => Sites.UntilAsync(what, holds);

    private protected async Task<FleetInfo> UntilFleetAsync(string site, string what, Func<FleetInfo, bool> holds)
    {
        var fleets = Sites[site].Replication!.Fleets.Site;
        await UntilAsync(what, () => fleets.Find("till") is { } fleet && holds(FleetInfos.Of(fleets.Parts, fleet)));
        return FleetInfos.Of(fleets.Parts, fleets.Find("till")!);
    }

    /// <summary>Waits until the office has signed all writes, and each shop is ready with them.</summary>
    protected Task RolledOutAsync() => UntilFleetAsync(
        Office,
        "all shops are ready",
        static fleet => fleet.State == FleetInfo.IsStable && fleet.Waves!.All(one => one.Ready == one.Sites));
}

using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Fleets;
using Cheops.Agent.Replication;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>A person who labels sites, gives commands and reads the status, all through the agents' API.</summary>
internal sealed class FleetAdministrator(World world, Tills tills, FleetClients clients)
{
    private const string Fleet = $"fleets/{Tills.FleetName}";

    /// <summary>Each command returns whether the agent has carried it out.</summary>
    public async Task<bool> LabelAsync(string by, string site, int? wave)
    {
        tills.History.Add(new Labelled(site, wave));
        var labels = $"kind={(wave is null ? "depot" : "shop")},wave={(wave < FleetScenario.LastWave ? wave : null)}";
        return await CommandAsync(by, "labels", ("labels", labels), site);
    }

    public Task<bool> TakeAsync(string site) => CommandAsync(site, $"{Fleet}/take");

    public Task<bool> ProceedAsync(string site)
    {
        tills.History.Add(new Proceeded());
        return CommandAsync(site, $"{Fleet}/proceed");
    }

    public Task<bool> RepairAsync(string by, string site)
    {
        tills.History.Add(new Repaired(site));
        return CommandAsync(by, "replicants/mend", ("site", site));
    }

    public Task<bool> CheckAsync(string site) => CommandAsync(site, "replicants/check");

    /// <summary>Restores a site's first conflict, and dismisses the others.</summary>
    /// <returns>The restored one; null for none.</returns>
    public async Task<Restored?> EndConflictsAsync(string site)
    {
        if (await ConflictsAsync(site) is not [var (id, item, value), ..]) return null;
        var restored = new Restored(item, value);
        tills.History.Add(restored);
        await CommandAsync(site, $"conflicts/{id}/restore");
        var isDone = (await ConflictsAsync(site)).TrueForAll(one => one.Id != id);
        await CommandAsync(site, "conflicts/dismiss");
        return isDone ? restored : null;
    }

    /// <summary>What all members have and tell now.</summary>
    public async Task<(List<AuthorAtRest> Authors, List<ShopAtRest> Sites)> LookAsync()
    {
        var (authors, sites) = (new List<AuthorAtRest>(), new List<ShopAtRest>());
        foreach (var site in tills.Members.Names.ToList())
        {
            var fleet = (await AskAsync(site, HttpMethod.Get, "fleets")).Body?["fleets"]?.AsArray().FirstOrDefault();
            if (fleet?["waves"] is not null) authors.Add(AuthorOf(site, fleet));
            sites.Add(new(site, WaveOf(site), tills[site].Values)
            {
                Head = ((string?)fleet?["author"] ?? "", (long?)fleet?["edition"] ?? 0),
                State = (string?)fleet?["here"]?["state"],
                Edition = (long?)fleet?["here"]?["edition"] ?? 0,
                Conflicts = (long?)fleet?["conflicts"] > 0 ? (await ConflictsAsync(site)).ConvertAll(one => (one.Item, one.Value)) : [],
            });
        }

        return (authors, sites.ConvertAll(site => site with
        {
            DiffersInNotes = authors is [{ Site: var author }] && tills[site.Site].Notes.Any(own =>
                tills.Members.DraftAt(author, own.Item, "value") is not null
                && tills.Members.DraftAt(author, own.Item, "note") != own.Note),
        }));
    }

    /// <summary>Puts each site's status into the story.</summary>
    public async Task TellStatusAsync()
    {
        foreach (var site in tills.Members.Names.ToList())
        {
            var values = string.Join(' ', tills[site].Values.Select(one => $"{one.Item}={one.Value}"));
            var (_, told) = await AskAsync(site, HttpMethod.Get, "fleets");
            world.Tell(site, null, $"has {values}, and tells {told?["fleets"]?.ToJsonString()}");
        }
    }

    private static AuthorAtRest AuthorOf(string site, JsonNode fleet) => new(
        site, (string)fleet["state"]!,
        fleet["waves"]!.AsArray().ToDictionary(
            wave => int.TryParse((string?)wave!["wave"], out var number) ? number : FleetScenario.LastWave,
            wave => ((int)wave!["sites"]!, (string?)wave["state"] != "waiting")),
        fleet["sites"]!.AsArray().ToDictionary(one => (string)one!["site"]!, one => (string)one!["state"]!));

    private static FleetsApi FleetsApiOf(SiteReplication replication) =>
        new(replication.Fleets.Site.Parts.Trust, replication.Fleets.Site.Parts.Labels, () => replication.Fleets.Commands);

    private int? WaveOf(string site) => world.SiteNamed(site).Replication?.Fleets.Site.Parts.Labels.Of(site) is { } labels
        && labels["kind"] == "shop"
            ? int.TryParse(labels["wave"], out var wave) ? wave : FleetScenario.LastWave
            : null;

    private async Task<List<(string Id, string Item, string? Value)>> ConflictsAsync(string site) =>
    [
        .. from conflict in (await AskAsync(site, HttpMethod.Get, "conflicts", ("look", "0"))).Body?["conflicts"]?.AsArray() ?? []
           let text = (string)conflict["lost"]!["value"]!
           let lost = text.StartsWith('{') ? JsonNode.Parse(text) : null
           select ((string)conflict["id"]!, Stores.NameIn(lost) ?? clients.ItemAt((string)conflict["path"]!) ?? "",
               (string?)lost?["spec"]!["value"]),
    ];

    public async Task<bool> CommandAsync(string site, string path, (string Name, string Value) parameter = default, string body = "")
    {
        var command = $"{path} {parameter.Value} {body}".TrimEnd();
        world.Tell(site, null, $"a person says {command}");
        var (status, told) = await AskAsync(site, HttpMethod.Post, path, parameter, body);
        var problems = told?["detail"] ?? told?["problems"] ?? told?["failed"];
        world.Tell(site, null, $"a person gets {status} for {command}: {problems?.ToJsonString()}");
        return status == 200;
    }

    private async Task<(int Status, JsonNode? Body)> AskAsync(
        string site, HttpMethod method, string path, (string Name, string Value) parameter = default, string body = "")
    {
        var query = ImmutableDictionary<string, string>.Empty;
        if (parameter.Name is not null) query = query.Add(parameter.Name, parameter.Value!);
        var request = new ApiRequest(method, $"/_cheops/v1/{path}", query, MayChange: true) { Body = Encoding.UTF8.GetBytes(body) };
        var isOfFleets = path == "labels" || path.StartsWith("fleets", StringComparison.Ordinal);
        return await world.SiteNamed(site).AskApiAsync(request, isOfFleets ? FleetsApiOf : null) is { } answer
            ? (answer.Status, JsonNode.Parse(answer.Body.ToArray()))
            : default;
    }
}

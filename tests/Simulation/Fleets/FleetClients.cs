using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>The clients of a fleet, which write over HTTP.</summary>
internal sealed class FleetClients(World world, Tills tills)
{
    private readonly Dictionary<string, string> _paths = [];
    private int _waiting;

    public bool AreQuiet => _waiting == 0;

    /// <summary>The item that clients know by a path; null for none.</summary>
    public string? ItemAt(string path) =>
        tills.Plan.ChoosesIds ? _paths.LastOrDefault(one => one.Value == path).Key : path.Split('/')[^1];

    /// <summary>Returns the status; 0 for no response.</summary>
    public async Task<int> WriteAsync(WriteFleet write)
    {
        var (id, item) = ($"write{write.Number}", write.Item);
        var path = tills.Plan.ChoosesIds ? _paths.GetValueOrDefault(item) : $"{Till.Items}/{item}";
        var (name, spec) = ($"\"name\":\"{item}\"", $$"""
            "spec":{"value":"{{id}}"}
            """);
        var whole = tills.Plan.ChoosesIds ? $"{{{name},{spec}}}" : $"{{\"metadata\":{{{name}}},{spec}}}";
        var (method, target, body) = write.Verb switch
        {
            FleetVerb.Create => ("POST", Till.Items, whole),
            FleetVerb.Delete => ("DELETE", path, ""),
            _ => !tills.Plan.ChoosesIds && write.Number % 2 == 0 ? ("PUT", path, whole) : ("PATCH", path, $"{{{spec}}}"),
        };
        if (target is null || !world.SiteNamed(write.Site).IsUp) return 0;

        tills.History.Add(new Asked(id, item, write.User, write.Verb == FleetVerb.Delete)
        {
            IsOfOtherTenant = write.IsOfOtherTenant,
            IsBad = write.IsBad,
        });
        tills.Rights.OnAsked(DeedOf(id, item, write.User, write.Site));
        var scope = $"{Tills.Service}: fleet({Tills.FleetName}{(write.NamesLabels ? ", kind=shop" : "")})";
        var first = $"{method} {target}{(write.IsOfOtherTenant ? $"?{Till.OtherTenant}" : "")}";
        if (await SendAsync(write.Site, item, id, write.User, first, body, ("Scope", scope)) is not { } response) return 0;

        var told = response.Body.Length > 0 ? JsonNode.Parse(response.Body) : null;
        tills.History.Add(new Answered(id, response.Status, (bool?)told?["retrySafe"] == true));
        if (response.Status == 201 && told?["id"] is { } made) _paths[item] = $"{Till.Items}/{made}";
        return response.Status;
    }

    /// <summary>Patches a note at an author that has its draft's value, since any other would pass for the note's user's.</summary>
    public async Task NoteAsync(NoteOnItem note)
    {
        var (id, item) = ($"note{note.Number}", note.Item);
        var path = tills.Plan.ChoosesIds ? _paths.GetValueOrDefault(item) : $"{Till.Items}/{item}";
        var site = FleetScenario.Admins.FirstOrDefault(admin => tills.Members.DraftAt(admin, item, "value") is { } value
            && tills[admin].Values.Contains((item, value)));
        if (path is null || site is null || !AreQuiet) return;

        tills.Rights.OnAsked(DeedOf(id, item, Tills.Annotator, site));
        var scope = ("Scope", $"{Tills.Service}: fleet({Tills.FleetName})");
        await SendAsync(site, item, id, Tills.Annotator, $"PATCH {path}", $$"""{"spec":{"note":"{{id}}"} }""", scope);
    }

    /// <summary>Changes an item at a site without a scope.</summary>
    public async Task ChangeLocallyAsync(string site, string item, string value)
    {
        if (tills[site].PathOf(item) is { } path)
            await SendAsync(site, item, value, "eve", $"PATCH {path}", $$"""{"spec":{"value":"{{value}}"} }""");
    }

    // A follower deletes as one of the item's writers, so a deletion counts as a change.
    private SafeDeed DeedOf(string id, string item, string user, string site) =>
        new(id, item, SafeAct.Change, Tills.SenderOf(user), site, world.Scenario.Sites, NamesSites: true);

    public async Task<Message?> SendAsync(
        string site, string item, string id, string user, string first, string body, params (string, string)[] more)
    {
        _waiting++;
        world.Tell(site, item, $"{user} asks {id}: {first}");
        var type = first.StartsWith("PATCH", StringComparison.Ordinal) ? "application/merge-patch+json" : "application/json";
        var request = Message.Encode($"{first} HTTP/1.1", body,
            [("Host", Tills.Service), ("Content-Type", type), ("Authorization", $"Bearer {user}"),
             ("X-Operation", id), ("X-Thing", item), .. more]);
        var response = await Exchanges.AskAsync(world, site, Tills.Service, id, request);
        world.Tell(site, item, $"{user} gets {response?.Status} for {id} {(response is { Status: >= 400 } ? response.Body : "")}");
        _waiting--;
        return response;
    }
}

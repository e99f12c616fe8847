using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// The clients of the <see cref="Farms"/>: of each herd one, which does one thing after the other at any of its sites; and people who list
/// what several sites have.
/// </summary>
internal sealed class HerdClients(World world, Farms farms, HerdOperators operators)
{
    private const int PagesMax = 200;

    private readonly Life _life = world.NewLife("herd clients");
    private readonly Dictionary<string, Task> _last = new(StringComparer.Ordinal);
    private int _waiting;

    /// <summary>Whether nobody waits for an answer, or for a turn.</summary>
    public bool AreQuiet => _waiting == 0;

    /// <summary>How many changes of herds were accepted.</summary>
    public int Accepted { get; private set; }

    /// <summary>How many lists were read to their end.</summary>
    public int Lists { get; private set; }

    /// <summary>Begins what a client does, when it is done with what it does now.</summary>
    public void Begin(AskOfHerd ask) => Begin(ask.Herd, () => AskAsync(ask, _last.GetValueOrDefault(ask.Herd, Task.CompletedTask)));

    /// <summary>Begins to list.</summary>
    public void Begin(ListHerds ask) => Begin($"list {ask.Number}", () => ListAsync(ask));

    private void Begin(string what, Func<Task> begin) =>
        _life.Run(() => world.Watch($"client of {what}", _last[what] = CountedAsync(begin)));

    private async Task CountedAsync(Func<Task> begin)
    {
        _waiting++;
        try
        {
            await begin();
        }
        finally
        {
            _waiting--;
        }
    }

    // ---- a herd -----------------------------------------------------------------------------------------------------------

    private async Task AskAsync(AskOfHerd ask, Task before)
    {
        await before;
        var (judge, makes) = (farms.JudgeOf(ask.Herd), ask.Act == HerdAct.Make);
        if (makes == judge.IsThere || (makes && operators.AreBusyWith(ask.Herd))) return;

        // Nobody names it before it was told to be there, nor where it is not known yet.
        var site = makes ? world.SiteNamed(ask.Site) : farms.SiteKnowing(ask.Herd, ask.Site);
        if (site is not { IsUp: true }) return;
        var (deed, sites) = (new HerdDeed($"h{ask.Number}", ask.Act, ask.Heads), world.Scenario.Herds[ask.Herd]);
        var spec = new JsonObject();
        if (deed.Counts) spec["heads"] = ask.Heads;
        if (deed.Marks) spec["mark"] = deed.Id;
        var (method, target) = ask.Act switch
        {
            HerdAct.Make => ("POST", Farms.Herds),
            HerdAct.Replace => ("PUT", $"{Farms.Herds}/{ask.Herd}"),
            HerdAct.Remove => ("DELETE", $"{Farms.Herds}/{ask.Herd}"),
            _ => ("PATCH", $"{Farms.Herds}/{ask.Herd}"),
        };
        var body = ask.Act == HerdAct.Remove
            ? ""
            : (ask.Act is HerdAct.Make or HerdAct.Replace
                ? new JsonObject { ["name"] = ask.Herd, ["spec"] = spec }
                : new JsonObject { ["spec"] = spec }).ToJsonString();
        var scope = makes ? string.Join(Farms.IsDivided(ask.Herd) ? " % " : " & ", sites) : "";
        judge.OnAsked(deed);
        world.Tell(site.Name, ask.Herd, $"a client asks {deed.Id}: {method} {target} {{{scope}}} {body}");
        var answer = await Exchanges.AskAsync(world, site.Name, Farms.Service, deed.Id, Message.Encode(
            $"{method} {target} HTTP/1.1", body,
            [("Host", Farms.Service), ("Connection", "close"),
                ("Content-Type", method == "PATCH" ? "application/merge-patch+json" : "application/json"), ("Accept", "application/json"),
                ("X-Operation", deed.Id), ("X-Thing", ask.Herd),
                .. scope.Length > 0 ? [("Scope", $"{Farms.Service}: {scope}")] : Array.Empty<(string, string)>()]));
        judge.OnTold(deed, Clients.ToldBy(answer));
        world.Tell(site.Name, ask.Herd, $"the client of {deed.Id} {Clients.Describe(answer)}: {deed.Told.ToString().ToLowerInvariant()}");

        if (deed.Told == Told.Accepted) Accepted++;

        // Whoever says how many there are to be is told that there are as many, and not how many this site has of them.
        if (deed.Told == Told.Accepted && deed.Counts && (long?)JsonNode.Parse(answer!.Body)!["spec"]!["heads"] is { } told
            && told != ask.Heads)
            world.Violate("clients are told of the whole", $"{deed.Id} on {ask.Herd} asks for {ask.Heads}, and is told {told}");
    }

    // ---- lists ------------------------------------------------------------------------------------------------------------

    /// <summary>Lists all that there is at a site, when all is at rest: each herd is shown once, whole.</summary>
    public void ListAtRest(string site) => Begin($"the last list at {site}", async () =>
    {
        var shown = new Dictionary<string, long>();
        await ListAsync(new ListHerds(0, 0, site, [.. world.Scenario.Sites.Where(one => !world.Places.Lost.Contains(one))], 0),
            (name, heads) => shown[name] = heads);
        foreach (var (herd, heads) in shown.Where(one => world.Scenario.Herds.ContainsKey(one.Key) && one.Value != farms.HeadsOf(one.Key)))
            world.Violate("people see the whole", $"{herd} has {farms.HeadsOf(herd)} heads, and is listed at {site} with {heads}");
    });

    private Task ListAsync(ListHerds ask) => ListAsync(ask, static (_, _) => { });

    // Follows the list's own way to go on.
    private async Task ListAsync(ListHerds ask, Action<string, long> see)
    {
        if (!world.SiteNamed(ask.Site).IsUp) return;
        var (names, missing, began, isWhole, after) = (new List<string>(), new HashSet<string>(), world.Now, false, "");
        var (scope, places) = (string.Join(" % ", ask.Scope), farms.KnownPlaces());
        for (var page = 0; page < PagesMax && !isWhole; page++)
        {
            var query = string.Join('&',
                ((string[])[ask.Limit > 0 ? $"limit={ask.Limit}" : "", after.Length > 0 ? $"after={Uri.EscapeDataString(after)}" : ""])
                    .Where(one => one.Length > 0));
            var answer = await Exchanges.AskAsync(world, ask.Site, Farms.Service, $"list {ask.Number}", Message.Encode(
                $"GET {Farms.Herds}{(query.Length > 0 ? "?" : "")}{query} HTTP/1.1", "",
                [("Host", Farms.Service), ("Connection", "close"), ("Accept", "application/json"),
                    ("Scope", $"{Farms.Service}: {scope}")]));
            world.Tell(ask.Site, null, $"somebody lists {scope}, page {page + 1}, and {Clients.Describe(answer)}");
            if (answer is not { Status: 200 } || Parse(answer.Body) is not { } body) break;
            var warnings = answer.Fields.Where(field => field.Name.Equals("Warning", StringComparison.OrdinalIgnoreCase))
                .Select(field => field.Value).ToArray();
            missing.UnionWith(ask.Scope.Where(site => warnings.Any(one => one.Contains($" omits {site},", StringComparison.Ordinal)
                || one.Contains($" omits {site}:", StringComparison.Ordinal))));
            if (warnings.Any(one => one.Contains("more site", StringComparison.Ordinal))) missing.UnionWith(ask.Scope);
            foreach (var one in body["herds"]!.AsArray())
            {
                names.Add(one!["name"]!.ToString());
                see(names[^1], (long)one["spec"]!["heads"]!);
            }

            after = (string?)body["next"] ?? "";
            isWhole = after.Length == 0;
        }

        if (isWhole) Lists++;
        var moving = farms.KnownPlaces().Where(one => one.Value is null || places[one.Key] != one.Value).Select(one => one.Key).ToHashSet();

        // What has come and gone again since is nowhere else than before.
        moving.UnionWith(farms.Presences.Where(one => one.Until >= began && one.Until != long.MaxValue).Select(one => one.Name));
        foreach (var wrong in ListJudge.Judge(
            new JoinedList(names, ask.Scope, missing, began, world.Now, isWhole) { Moving = moving, Allowances = world.Allowances },
            farms.Presences))
            world.Violate(wrong.Promise, $"{wrong.Detail}, asked at {ask.Site} (list {ask.Number})");
    }

    // One that broke off in the middle is no JSON, and nobody takes it for whole.
    private static JsonNode? Parse(string text)
    {
        try
        {
            return JsonNode.Parse(text);
        }
        catch (System.Text.Json.JsonException)
        {
            return null;
        }
    }
}

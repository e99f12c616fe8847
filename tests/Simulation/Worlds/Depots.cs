using System.Text.Json;
using Cheops.Agent.Identity;
using Cheops.Proto.Operations;
using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>
/// A second application, with an instance at each site: boxes and crates, whose names clients choose. It tells each from another of its
/// name by a uid, takes trials of boxes but not of crates, knows who asks, and finishes some of its work later: until then it refuses
/// changes.
/// </summary>
/// <remarks>In calm worlds it does not look itself whether a change means what is there, so that agents must.</remarks>
internal sealed class Depots(World world)
{
    /// <summary>The service's name.</summary>
    public const string Service = "depot";

    /// <summary>How things begin that can be tried.</summary>
    public const string Tried = "box";

    /// <summary>How things begin that cannot: what is sent as a trial is carried out.</summary>
    public const string Untried = "crate";

    private const string OpenApi = """{"paths":{"/v1/boxes":{"post":{"parameters":[{"name":"dryRun","in":"query"}]}}}}""";

    // Between looking whether something is still the replica, and changing it.
    private const long LookedMs = 1_000;

    private readonly Dictionary<(string Site, string Name), Box> _boxes = [];
    private readonly Dictionary<string, string> _deeds = new(StringComparer.Ordinal);
    private readonly Random _chance = world.ChanceFor("depots");
    private readonly string _closedTo = world.Scenario.Sites[^1];
    private int _uids;

    /// <summary>One thing.</summary>
    private sealed record Box(string Uid, string Value, long MadeAt, bool IsOfSite, long BusyUntil);

    /// <summary>Judges what happens.</summary>
    public BoxJudge Judge { get; } = new(world.Allowances);

    /// <summary>Whether nothing goes wrong in a world.</summary>
    public static bool IsCalm(Scenario scenario) =>
        scenario is { LeaderLostPerMille: 0, Loss: 0, Duplication: 0 }
        && scenario.Steps.All(step => step is Ask or AskOfBox or AskOfOffer or Meddle or ReadLog or AskOfHerd or ListHerds
            or AskOfSafe or OwnSafe or LoseSafe or Entitle);

    /// <summary>Whether a collection is one of its.</summary>
    public static bool Has(string path) =>
        path.StartsWith("/v1/boxes", StringComparison.Ordinal) || path.StartsWith("/v1/crates", StringComparison.Ordinal);

    /// <summary>What its profile says.</summary>
    public static string ProfileOf(Scenario scenario)
    {
        const string rest = """ "rest": { "status": "state", "values": ["ready"] }, "siteSpecific": ["uid", "state"] """;
        var guards = scenario.DepotsLook ? "\"guard\": \"uid\", \"deletionGuard\": \"uid\"," : "";
        var kind = $""" "id": "name", "idChosenBy": "client", "naturalKey": ["name"], "sameness": "uid", {guards} {rest}""";
        return $$"""
            { "profile": "d", "services": { "{{Service}}": { "trial": { "query": "?dryRun=All", "openApi": "/openapi" }, "resources": {
                "boxes": { "collection": "/v1/boxes", {{kind}} }, "crates": { "collection": "/v1/crates", {{kind}} } } } } }
            """;
    }

    /// <summary>The sites that refuse something for good.</summary>
    public IReadOnlyList<string> RefusedBy(AskOfBox ask) =>
        [
            .. world.Scenario.Boxes[ask.Box]
                .Where(site => IsClosed(site, ask) || (ask.Act == BoxAct.MakeUnwanted && site == Unwanting(ask.Box))),
        ];

    /// <summary>Whether a site does not take whoever asks.</summary>
    public bool IsClosed(string site, AskOfBox ask) => ask.IsStranger && site == _closedTo;

    /// <summary>The site that refuses a box that is not wanted everywhere.</summary>
    public string Unwanting(string box) => world.Scenario.Boxes[box][1];

    /// <summary>Somebody at a site has a box of that name there from now on, whatever there was.</summary>
    public void PutOwn(string site, string box)
    {
        world.Tell(site, box, $"somebody there makes a {box} of the site's own");
        _boxes[(site, box)] = new Box(NewUid(site), "own", world.Now, IsOfSite: true, 0);
        Judge.OnMeddled(site, box);
    }

    /// <summary>Whether what has a name at a site is the site's own.</summary>
    public bool IsOfSite(string site, string box) => _boxes.TryGetValue((site, box), out var there) && there.IsOfSite;

    // ---- what agents tell -------------------------------------------------------------------------------------------------

    /// <summary>An operation is proposed.</summary>
    public void OnProposed(Operation operation)
    {
        if (operation.Replicant.Service == Service && GroupLogs.NameOf(operation) is { } deed) _deeds[operation.Id.ToString()] = deed;
    }

    /// <summary>
    /// What is wrong with how far an agent tells that operations are. Who has decided one has answered when its service has.
    /// </summary>
    public IEnumerable<string> JudgeTold(string here, JsonElement operations) =>
        from operation in operations.EnumerateArray()
        where _deeds.ContainsKey(operation.GetProperty("id").GetString()!)
        from site in operation.GetProperty("sites").EnumerateObject()
        where site.Name != operation.GetProperty("decider").GetString() && site.Value.GetProperty("step").GetString() == "applied"
        let lie = Judge.JudgeApplied(site.Name, _deeds[operation.GetProperty("id").GetString()!], world.Now)
        where lie is not null
        select $"{here} tells: {lie}";

    // ---- the service ------------------------------------------------------------------------------------------------------

    /// <summary>What the instance at a site answers; null to what is asked of the other application.</summary>
    public (int Status, string Body)? Answer(string site, Message asked)
    {
        var parts = asked.First.Split(' ');
        var (method, target) = (parts[0], parts[1].Split('?'));
        if (target[0] != "/openapi" && !Has(target[0])) return null;
        var user = asked.Field("Authorization")?.Split(' ')[^1];
        if (user is null) return (401, """{"error":"who are you?"}""");
        if (user == Stranger && site == _closedTo && !world.Scenario.KnowsStrangers) return (401, """{"error":"who are you?"}""");
        if (target[0] == "/openapi") return (200, OpenApi);
        if (user == Stranger && site == _closedTo) return (403, """{"error":"you may not"}""");
        var deed = asked.Field("X-Operation") ?? "";
        var isTrial = target.Length > 1 && target[1].Contains("dryRun=All", StringComparison.Ordinal);
        var answer = (method, target[0].Split('/')) switch
        {
            ("POST", [_, _, var collection]) => Make(site, deed, isTrial, isTrial && collection == "boxes", asked.Body),
            ("GET", [_, _, var collection]) => (200, "["
                + string.Join(',', _boxes.Where(
                    one => one.Key.Site == site && collection.StartsWith(one.Key.Name.TrimEnd([.. "0123456789"]), StringComparison.Ordinal))
                    .Select(one => Show(one.Key.Name, one.Value)))
                + "]"),
            (_, [_, _, _, var name]) when !_boxes.ContainsKey((site, name)) => (404, """{"error":"there is none"}"""),
            ("GET", [_, _, _, var name]) => (200, Show(name, _boxes[(site, name)])),
            (_, [_, _, _, var name]) => Change(site, name, method, deed, isTrial, asked.Body),
            _ => (405, """{"error":"not allowed"}"""),
        };
        world.Tell(site, deed.Length > 0 ? asked.Field("X-Thing") : null,
            $"its depot answers {answer.Item1} to {user}, {deed}: {method} {parts[1]}");
        return answer;
    }

    /// <summary>The user whom one site does not let in.</summary>
    public const string Stranger = "bob";

    private (int, string) Make(string site, string deed, bool isTrial, bool isOnlyTried, string body)
    {
        using var sent = JsonDocument.Parse(body);
        var name = sent.RootElement.GetProperty("name").GetString()!;
        if (_boxes.ContainsKey((site, name))) return (409, """{"error":"there is one","reason":"AlreadyExists"}""");
        if (sent.RootElement.TryGetProperty("notAt", out var refusing) && refusing.GetString() == site)
            return (422, """{"error":"it is not wanted here"}""");
        var box = new Box(NewUid(site), sent.RootElement.GetProperty("value").GetString()!, world.Now, IsOfSite: false, BusyUntil());
        if (isOnlyTried) return (201, Show(name, box));
        _boxes[(site, name)] = box;
        return Done(site, deed, isTrial, name, box, 201);
    }

    private (int, string) Change(string site, string name, string method, string deed, bool isTrial, string body)
    {
        var box = _boxes[(site, name)];
        using var sent = JsonDocument.Parse(body.Length > 0 ? body : "{}");
        if (sent.RootElement.TryGetProperty("uid", out var uid) && uid.GetString() != box.Uid)
            return (409, """{"error":"it is another one"}""");
        if (method == "DELETE") _boxes.Remove((site, name));
        else if (box.BusyUntil > world.Now) return (409, """{"error":"something else is under way"}""");
        else _boxes[(site, name)] = box = box with { Value = sent.RootElement.GetProperty("value").GetString()!, BusyUntil = BusyUntil() };
        return Done(site, deed, isTrial, name, method == "DELETE" ? box with { BusyUntil = 0 } : box, 200);
    }

    private (int, string) Done(string site, string deed, bool isTrial, string name, Box box, int status)
    {
        var isTouched = box.IsOfSite && (world.Scenario.DepotsLook || world.Now - box.MadeAt > LookedMs * TimeSpan.TicksPerMillisecond);
        Judge.OnDone(new BoxDone(world.Now, site, deed, isTrial, isTouched, Math.Max(world.Now, box.BusyUntil)));
        return (box.BusyUntil > world.Now ? 202 : status, Show(name, box));
    }

    private long BusyUntil() => _chance.Next(3) > 0 ? 0 : world.Now + (_chance.Next(50, 8_000) * TimeSpan.TicksPerMillisecond);

    private string NewUid(string site) => $"{site}-{++_uids}";

    private string Show(string name, Box box) =>
        $$"""{"name":"{{name}}","uid":"{{box.Uid}}","value":"{{box.Value}}","""
        + $"\"state\":\"{(box.BusyUntil > world.Now ? "busy" : "ready")}\"}}";

    /// <summary>Each site's own credential, which its depot lets do everything.</summary>
    internal sealed class Credentials : IServiceCredentials
    {
        /// <inheritdoc/>
        public bool Has(string service) => service == Service;

        /// <inheritdoc/>
        public string WhyNone(string service) => "there is none";

        /// <inheritdoc/>
        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation) =>
            new("Authorization: Bearer root\r\n"u8.ToArray());
    }
}

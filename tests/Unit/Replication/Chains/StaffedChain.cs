using System.Text.Json.Nodes;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Translation.Documents;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A chain whose services know users, take JSON Patches, and may have dry runs. A token is its user's name.</summary>
public abstract class StaffedChain : SimulatedChain
{
    protected const string Admin = "admin", Dev = "dev", Steps = "application/json-patch+json";

    private const string Tried = "{'parameters':[{'name':'dryRun','in':'query'}]}";

    private static readonly string[] Staff = [Admin, Dev, "ops", .. Enumerable.Range(0, 32).Select(static number => $"user{number}")];

    /// <summary>A write that a shop is asked for. Without a resource, <paramref name="Before"/> is null.</summary>
    protected sealed record Write(string User, string Method, JsonObject? Before, JsonObject After)
    {
        public bool Changes(string field) => !JsonNode.DeepEquals(Before?[field], After[field]);
    }

    /// <summary>The status with which the shops refuse a write; null where they do not.</summary>
    protected Func<Write, int?> Refusal { get; set; } = static write => write.User == Dev ? 403 : null;

    /// <summary>Whether a change of nothing gets 404 whoever asks.</summary>
    protected bool LooksUpFirst { get; set; }

    /// <summary>Whether the office's gateway responds to writes with 504, and does not pass them on.</summary>
    protected bool DropsWrites { get; set; }

    /// <summary>Each field that a shop has changed in an existing resource, as <c>SITE USER FIELD</c>.</summary>
    protected List<string> Changed { get; } = [];

    protected async Task OpenAsync(bool hasDryRuns = false, string item = "{'name':'tea','price':5,'shelf':'a'}", string maker = Admin)
    {
        await StartAsync(
            "'items':{'collection':'/v1/items','id':'name','idChosenBy':'client'},'orders':{'collection':'/v1/orders','id':'id'}",
            "'whoami':{'path':'/whoami','field':'name'}," + (hasDryRuns ? "'trial':{'query':'?dryRun=All','openApi':'/api'}," : ""));
        foreach (var site in (string[])[Office, Shop, OtherShop])
        {
            At(site).Tokens = Staff.ToDictionary(static user => user);
            Sites[site].Services["shop"] = asked => ServeAsync(site, asked);
            KnowAt(site, Staff);
        }

        MakeShops(Shop);
        await AsAsync(maker, "POST", item, "/v1/items");
        await SettledAsync();
    }

    protected void KnowAt(string site, params string[] users)
    {
        var lines = string.Join('\n', users.Select(static user => $"*:{user} Authorization: Bearer {user}"));
        Sites[site].Policy = Sites[site].Policy with { StandIns = SitePolicy.Open.StandIns.Add("shop", StandInFile.Parse(lines, out _)!) };
    }

    /// <summary>Writes at the office with the fleet's scope, and returns the body and the head of the response.</summary>
    protected async Task<string> AsAsync(
        string user, string method, string body, string path = Tea, string type = "application/json", int? status = null,
        string at = Office)
    {
        var fields = $"Scope: {Till}\r\nContent-Type: {type}\r\nAuthorization: Bearer {user}\r\n";
        var answer = await Sites.WithTimeAsync(Sites[at].AskAsync("shop", method, path, fields, body.Replace('\'', '"')));
        Assert.True(answer.FirstLine.Split(' ')[1] == $"{status ?? (method == "POST" ? 201 : 200)}", $"{method} {path}: {answer}");
        return $"{answer.Content}\n{answer.Head}";
    }

    /// <summary>Waits until a shop has come as far as it can with the newest edition, and returns its state and its reason.</summary>
    protected async Task<string> SettledAsync(string shop = Shop, string author = Office)
    {
        var fleet = Sites[author].Replication!.Fleets.Site.Find("till")!;
        await UntilAsync("the writes are signed", () => !fleet.Author!.HasUnsigned);
        await UntilFleetAsync(shop, $"{shop} has the edition", one => one.Here?.Edition == fleet.Head.Newest.Number);
        await Sites.PassAsync(500);
        var here = (await UntilFleetAsync(shop, $"{shop} has ended", static one => one.Here!.State != "working")).Here!;
        return $"{here.State} {here.Detail}".Trim();
    }

    private protected Task<FleetInfo[]> RepairAsync(string shop = Shop) =>
        Sites.WithTimeAsync(Sites[shop].Replication!.Fleets.Commands.RepairHereAsync(""));

    /// <summary>Some fields of a site's tea, as JSON with single quotes; a dash for one that it lacks.</summary>
    protected string TeaAt(string site, params string[] fields) =>
        string.Join(' ', fields.Select(field => At(site).Things.GetValueOrDefault(Tea)?[field]?.ToJsonString().Replace('"', '\'') ?? "-"));

    private static string Answer(int status, string body = "{}") =>
        SimulatedSites.Answer(status, body.Replace('\'', '"'), "Content-Type: application/json\r\n");

    private async Task<string?> ServeAsync(string site, Asked asked)
    {
        var (method, target, body) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1], asked.Content);
        if (target == "/api")
            return Answer(200, $"{{'paths':{{'/v1/items':{{'post':{Tried}}},'/v1/items/{{name}}':{{'put':{Tried},'patch':{Tried}}}}}}}");
        if (method is "POST" or "PUT" or "PATCH")
        {
            if (site == Office && DropsWrites) return Answer(504);
            var write = WriteOf(site, method, target.Split('?')[0], asked);
            if (write.Before is null && method != "POST" && LooksUpFirst) return Answer(404);
            if (site != Office && Refusal(write) is { } refusal) return Answer(refusal);
            if (write.Before is null && method != "POST") return Answer(404);
            if (target.Contains("dryRun", StringComparison.Ordinal)) return Answer(write.After.Count == 0 ? 422 : 200);
            var names = write.Before?.Concat(write.After).Select(static one => one.Key).Distinct() ?? [];
            Changed.AddRange(names.Where(name => site != Office && name is not ("id" or "created_at") && write.Changes(name))
                .Select(name => $"{site} {write.User} {name}"));
            (method, body) = (method == "POST" ? method : "PUT", write.After.ToJsonString());
        }

        var (status, json) = await At(site).AnswerAsync(method, target, asked.Field("Authorization"), body);
        return SimulatedSites.Answer(status, json, "Content-Type: application/json\r\n");
    }

    private Write WriteOf(string site, string method, string path, Asked asked)
    {
        var before = At(site).Things.GetValueOrDefault(path);
        var sent = asked.Field("Content-Type") != "application/x-www-form-urlencoded" ? JsonNode.Parse(asked.Content)!
            : new JsonObject(asked.Content.Split('&').Select(static one =>
                KeyValuePair.Create(one.Split('=')[0], JsonNode.Parse(one.Split('=')[1]))));
        var after = method != "PATCH" ? sent.AsObject()
            : sent is JsonArray steps ? JsonPatch.Apply(before ?? [], steps)!
            : MergePatch.Apply(before ?? [], sent.AsObject());
        return new(asked.Field("Authorization")?.Split(' ')[^1] ?? "", method, before, after);
    }
}

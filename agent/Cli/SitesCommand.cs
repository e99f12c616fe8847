using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops sites</c>: what the agent knows of the sites, every figure with its age.</summary>
internal static class SitesCommand
{
    public static readonly Command Command = new()
    {
        Name = "sites",
        Summary = "list the sites: who is there, how far, heard from when",
        Details = """
            States: up; draining; down (not heard from within the bound); silent (was up, and the last word is too old to
            count); unknown (never heard from); incompatible (speaks a newer protocol); idle (has no link now, since one is
            made when it is needed).
            A site that is not reached directly is linked through another one, which cannot read what passes.
            A site of CHEOPS_PEERS is unproven: its link does not prove its name. To change that: cheops invite SITE.
            Where CHEOPS_ALLOW narrows a site's rights, REASON says what that site allows this one, and what it is allowed here.
            A service that does not answer is shown with the reason within seconds.
            """,
        Options = [CommonOptions.Output, CommonOptions.Api, CommonOptions.EnvFile],
        Examples = ["cheops sites", "cheops sites --api 127.0.1.1:7070", "cheops sites -o json | jq '.sites[] | select(.state != \"up\")'"],
        Run = RunAsync,
    };

    private static async Task<int> RunAsync(Invocation invocation)
    {
        if (ApiClient.From(invocation, out var mistake) is not { } client) return invocation.Fail(ExitCode.Mistake, mistake);
        var reply = await client.GetAsync(AgentApi.SitesPath);
        if (reply.Status != 200) return invocation.Fail(ExitCode.Failed, reply.Reason());
        Print(invocation, reply.Body);
        return ExitCode.Ok;
    }

    /// <summary>Prints the API's list of sites.</summary>
    internal static void Print(Invocation invocation, string body)
    {
        if (Screen.IsUsedBy(invocation)) Screen.Print(invocation, body, null, Draw);
        else invocation.Out.Write(invocation.WantsJson ? body : Table(body));
    }

    private static void Draw(Screen screen, JsonElement root)
    {
        var table = new TerminalTable(screen.Columns(6, "SITE", "STATE", "LINK", "ROUND TRIP", "HEARD", "SERVICES", "AGENT"))
        {
            CutColumn = 5,
        };
        var unreachable = "";
        foreach (var site in root.GetProperty("sites").EnumerateArray())
        {
            var (name, state, isSelf) = (Text(site, "name"), Text(site, "state"), site.GetProperty("self").GetBoolean());
            var isReachable = SiteStates.IsReachable(state);
            var row = table.Add(screen.Columns<Styled>(
                6,
                name,
                new(state, state is "up" or "idle" ? Style.Plain : isReachable ? Style.Warning : Style.Error),
                isSelf ? "this site" : LinkOf(site, isReachable && state != "idle"),
                isReachable && Number(site, "roundTripMs") is { } ms ? string.Create(CultureInfo.InvariantCulture, $"{ms:0.0} ms") : "-",
                isSelf ? "-" : Number(site, "heardSecondsAgo") is { } seconds ? $"{Core.Age.OfSeconds(seconds)} ago" : "never",
                ServicesOf(site, withVersions: screen.IsWide),
                Text(site, "agentVersion")));
            if (ApiJson.Has(site, "reason")) row.Note(Text(site, "reason"), isReachable ? Style.Warning : Style.Error);
            foreach (var trouble in TroublesOf(site)) row.Note(trouble, Style.Error);
            foreach (var rights in RightsOf(site)) row.Note(rights, Style.Quiet);
            if (!isReachable && !isSelf && unreachable.Length == 0) unreachable = name;
        }

        screen.Add(table, "No sites.");
        if (unreachable.Length == 0) return;
        screen.Text.Line();
        screen.Advise($"To see why {unreachable} is unreachable:", screen.Command("ping", unreachable));
    }

    private static string LinkOf(JsonElement site, bool isLinked) =>
        !isLinked ? "none"
        : (ApiJson.Has(site, "through") ? $"through {Text(site, "through")}" : "direct") + (IsUnproven(site) ? ", unproven" : "");

    private static bool IsUnproven(JsonElement site) => site.TryGetProperty("proven", out var proven) && !proven.GetBoolean();

    private static string ServicesOf(JsonElement site, bool withVersions)
    {
        var services = site.GetProperty("services").EnumerateObject()
            .Select(one => withVersions && one.Value.GetString() is { Length: > 0 } version ? $"{one.Name} {version}" : one.Name);
        return string.Join(", ", services) is { Length: > 0 } list ? list : "-";
    }

    private static IEnumerable<string> TroublesOf(JsonElement site) =>
        ApiJson.Members(site, "notAnswering").Select(one => $"{one.Name} does not answer: {one.Value.GetString()}");

    private static string[] RightsOf(JsonElement site) =>
        [.. Narrowed(site, "allows", "allows this site"), .. Narrowed(site, "allowedHere", "allowed here")];

    internal static string Table(string body)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            var rows = document.RootElement.GetProperty("sites").EnumerateArray().Select(Row).ToArray();
            return TextTable.Format(["SITE", "STATE", "ROUND TRIP", "HEARD", "SERVICES", "AGENT", "REASON"], rows);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException)
        {
            throw new ApiUnreachableException("what answers is no agent: it lists no sites", e);
        }
    }

    private static string[] Row(JsonElement site)
    {
        var isSelf = site.GetProperty("self").GetBoolean();
        return
        [
            site.GetProperty("name").GetString()!,
            site.GetProperty("state").GetString()!,
            Number(site, "roundTripMs") is { } ms ? string.Create(CultureInfo.InvariantCulture, $"{ms:0.0##} ms ({Age(Number(site, "roundTripSecondsAgo"))})") : "-",
            isSelf ? "this site" : Age(Number(site, "heardSecondsAgo")),
            ServicesOf(site, withVersions: true),
            Text(site, "agentVersion"),
            ReasonOf(site),
        ];
    }

    private static string ReasonOf(JsonElement site)
    {
        var all = new List<string>();
        if (Text(site, "through") is var through and not "-") all.Add($"through {through}");
        if (Text(site, "reason") is var reason and not "-") all.Add(reason);
        all.AddRange(TroublesOf(site));
        if (IsUnproven(site)) all.Add("unproven");
        all.AddRange(RightsOf(site));
        return all.Count == 0 ? "-" : string.Join("; ", all);
    }

    // Nothing is said where all services may be written.
    private static string[] Narrowed(JsonElement site, string name, string words)
    {
        if (!site.TryGetProperty(name, out var grant)) return [];
        var levels = new List<string>();
        foreach (var level in grant.EnumerateObject())
            levels.Add(level.Name == Grant.Others ? level.Value.GetString()! : $"{level.Name} {level.Value.GetString()}");
        return levels is ["write"] ? [] : [$"{words}: {string.Join(", ", levels)}"];
    }

    private static double? Number(JsonElement site, string name) =>
        site.TryGetProperty(name, out var value) && value.ValueKind == JsonValueKind.Number ? value.GetDouble() : null;

    private static string Text(JsonElement site, string name) => site.TryGetProperty(name, out var value) ? value.GetString() ?? "-" : "-";

    private static string Age(double? seconds) => seconds switch
    {
        null => "never",
        < 120 => string.Create(CultureInfo.InvariantCulture, $"{seconds:0.0} s ago"),
        < 7200 => string.Create(CultureInfo.InvariantCulture, $"{seconds / 60:0} min ago"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{seconds / 3600:0} h ago"),
    };
}

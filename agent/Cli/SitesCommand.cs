using System.Globalization;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Mesh;

namespace Cheops.Agent.Cli;

/// <summary><c>cheops sites</c>: what the agent knows of the sites, every figure with its age.</summary>
internal static class SitesCommand
{
    public static readonly Command Command = new()
    {
        Name = "sites",
        Summary = "list the sites with their states, links and services",
        Details = """
            The states of a site:
              up            The link works.
              idle          The site has no link now. A link is opened when a request needs one.
              draining      The site's agent is stopping, and accepts no new requests.
              down          This site has no working link to the site. 'cheops ping SITE' shows why.
              silent        The site's last heartbeat is too old. A terminal shows this as down.
              unknown       The site has not been heard from since this agent started.
              incompatible  The site has a newer link protocol. Upgrade this site.

            LINK is direct, through another site, or none. A site that relays a link cannot read it. A link to a
            site of CHEOPS_PEERS is unproven: it does not prove the site's name. 'cheops invite SITE' changes
            that.

            The lines below a site give the reason for its state, its labels, services that do not respond, and
            restrictions by CHEOPS_ALLOW. In a pipe, the column REASON has them. -o wide adds the versions of
            services and agents.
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
        Print(invocation, reply);
        return ExitCode.Ok;
    }

    /// <summary>Prints the API's list of sites.</summary>
    internal static void Print(Invocation invocation, ApiReply reply)
    {
        if (Screen.IsUsedBy(invocation)) Screen.Print<SitesResponse>(invocation, reply, null, Draw);
        else invocation.Out.Write(invocation.WantsJson ? reply.Body : Table(reply));
    }

    private static void Draw(Screen screen, SitesResponse list)
    {
        var table = new TerminalTable(screen.Columns(6, "SITE", "STATE", "LINK", "ROUND TRIP", "HEARD", "SERVICES", "AGENT"))
        {
            CutColumn = 5,
        };
        var unreachable = "";
        foreach (var site in list.Sites)
        {
            var (name, state, isSelf) = (site.Name, SiteStates.WordFor(site.State, screen.IsTerminal), site.Self);
            var isReachable = SiteStates.IsReachable(state);
            var row = table.Add(screen.Columns<Styled>(
                6,
                name,
                new(state, state is "up" or "idle" ? Style.Plain : isReachable ? Style.Warning : Style.Error),
                isSelf ? "this site" : LinkOf(site, isReachable && state != "idle"),
                isReachable && site.RoundTripMs is { } ms ? string.Create(CultureInfo.InvariantCulture, $"{ms:0.0} ms") : "-",
                isSelf ? "-" : site.HeardSecondsAgo?.Seconds is { } seconds ? $"{Core.Age.OfSeconds(seconds)} ago" : "never",
                ServicesOf(site, withVersions: screen.IsWide),
                ApiText.Text(site.AgentVersion)));
            if (site.Labels is { } labels) row.Note($"labels {labels}");
            if (site.Reason is { } reason) row.Note(reason, isReachable ? Style.Warning : Style.Error);
            foreach (var trouble in TroublesOf(site)) row.Note(trouble, Style.Error);
            foreach (var rights in RightsOf(site)) row.Note(rights, Style.Quiet);
            if (!isReachable && !isSelf && unreachable.Length == 0) unreachable = name;
        }

        screen.Add(table, "No sites.");
        if (unreachable.Length == 0) return;
        screen.Text.Line();
        screen.Advise($"To see why there is no link to {unreachable}:", screen.Command("ping", unreachable));
    }

    private static string LinkOf(SiteInfo site, bool isLinked) =>
        !isLinked ? "none" : (site.Through is { } relay ? $"through {relay}" : "direct") + (site.Proven == false ? ", unproven" : "");

    private static string ServicesOf(SiteInfo site, bool withVersions)
    {
        var services = site.Services.Keys
            .Select(name => withVersions && site.Services[name] is { Length: > 0 } version ? $"{name} {version}" : name)
            .Concat((site.WithoutInstance ?? []).Select(static name => $"{name} (no instance)"));
        return string.Join(", ", services) is { Length: > 0 } list ? list : "-";
    }

    private static IEnumerable<string> TroublesOf(SiteInfo site)
    {
        if (site.Disk is { } disk) yield return disk == "failed" ? "its disk has failed" : $"its disk is {disk}";
        foreach (var (service, reason) in site.NotAnswering ?? []) yield return $"{service} does not respond: {reason}";
    }

    private static string[] RightsOf(SiteInfo site) =>
        [.. Narrowed(site.Allows, "allows this site"), .. Narrowed(site.AllowedHere, "allowed here")];

    internal static string Table(ApiReply reply) => TextTable.Format(
        ["SITE", "STATE", "ROUND TRIP", "HEARD", "SERVICES", "AGENT", "REASON"],
        [.. reply.Read<SitesResponse>("the server is not an agent: it lists no sites").Sites.Select(Row)]);

    private static string[] Row(SiteInfo site) =>
    [
        site.Name,
        site.State,
        site.RoundTripMs is { } ms ? string.Create(CultureInfo.InvariantCulture, $"{ms:0.0##} ms ({Age(site.RoundTripSecondsAgo)})") : "-",
        site.Self ? "this site" : Age(site.HeardSecondsAgo),
        ServicesOf(site, withVersions: true),
        ApiText.Text(site.AgentVersion),
        ReasonOf(site),
    ];

    private static string ReasonOf(SiteInfo site)
    {
        var all = new List<string>();
        if (site.Labels is { } labels) all.Add($"labels {labels}");
        if (site.Through is { } relay) all.Add($"through {relay}");
        if (site.Reason is { } reason) all.Add(reason);
        all.AddRange(TroublesOf(site));
        if (site.Proven == false) all.Add("unproven");
        all.AddRange(RightsOf(site));
        return all.Count == 0 ? "-" : string.Join("; ", all);
    }

    // Nothing is said where all services may be written.
    private static string[] Narrowed(Dictionary<string, string>? grant, string words)
    {
        if (grant is null) return [];
        var levels = new List<string>();
        foreach (var (service, level) in grant) levels.Add(service == Grant.Others ? level : $"{service} {level}");
        return levels is ["write"] ? [] : [$"{words}: {string.Join(", ", levels)}"];
    }

    private static string Age(SecondsAgo? age) => age?.Seconds switch
    {
        null => "never",
        < 120 and var seconds => string.Create(CultureInfo.InvariantCulture, $"{seconds:0.0} s ago"),
        < 7200 and var seconds => string.Create(CultureInfo.InvariantCulture, $"{seconds / 60:0} min ago"),
        var seconds => string.Create(CultureInfo.InvariantCulture, $"{seconds / 3600:0} h ago"),
    };
}

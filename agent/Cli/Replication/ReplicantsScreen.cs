using System.Text.Json;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;

namespace Cheops.Agent.Cli.Replication;

/// <summary>The lists of replicants for a person: <c>cheops replicants</c>, its <c>check</c> and its <c>at-risk</c>.</summary>
internal static class ReplicantsScreen
{
    public static void List(Screen screen, JsonElement root, SiteStates sites)
    {
        var rows = new List<Listed>();
        foreach (var one in root.GetProperty("replicants").EnumerateArray())
        {
            screen.Expect(Text(one, "metaId"));
            rows.Add(new(one, ReplicaCondition.AllOf(one, sites)));
        }

        // Paths are arguments of commands, so they are never cut. The sites' names give way instead.
        var troubled = rows.FindAll(static row => row.Status.Text.Length > 0);
        var table = Table(screen, rows, troubled.Count > 0, withSites: true);
        if (table.Width > screen.Width) table = Table(screen, rows, troubled.Count > 0, withSites: false);
        screen.Add(table, $"No replicants at {Text(root, "site")}.");
        screen.AddIfCut(root, "replicants");
        if (troubled.Count == 0) return;

        var first = (troubled.Find(static row => row.Status.Style == Style.Error) ?? troubled[0]).Json;
        var unready = troubled.FindAll(static row => !row.Replicas.TrueForAll(static one => one.IsReady)).Count;
        screen.Text.Line();
        screen.Advise(
            $"{(unready > 0 ? $"Not ready: {unready} of {Screen.Count(rows.Count, "replicant")}. " : "")}For details and what to do:",
            screen.Command("replicants", screen.Path(Raw(first, "path")), "-s", Raw(first, "service")));
    }

    /// <summary>What a check has found; nothing if all is as it should be.</summary>
    public static void Findings(Screen screen, JsonElement root)
    {
        var (table, repair) = (new TerminalTable("SERVICE", "PATH", "SITE", "STATE"), "");
        foreach (var one in root.GetProperty("replicants").EnumerateArray()) screen.Expect(Raw(one, "path").Split('/')[^1]);
        foreach (var one in root.GetProperty("replicants").EnumerateArray())
        {
            foreach (var at in one.GetProperty("sites").EnumerateObject())
            {
                var (state, path) = (Text(at.Value, "state"), screen.Path(Raw(one, "path")));
                if (state == "same") continue;
                var isWrong = state is "differs" or "missing";
                var row = table.Add(Text(one, "service"), path, at.Name, new(state, isWrong ? Style.Error : Style.Warning));
                if (Has(at.Value, "detail")) row.Note(Text(at.Value, "detail"));
                if (isWrong && repair.Length == 0 && at.Name != Text(root, "site"))
                    repair = screen.Command("replicants repair", path, "-s", Raw(one, "service"));
            }
        }

        if (table.Count > 0) screen.Text.Append(table.Render(screen.Width)).Line();
        if (repair.Length == 0) return;
        screen.Advise("If this site's replica is right, give the others the same:", repair);
        screen.Text.Line();
    }

    public static void AtRisk(Screen screen, JsonElement root)
    {
        var (table, site) = (new TerminalTable("SERVICE", "RESOURCE", "RELIES ON", "AWAY") { CutColumn = 1 }, Text(root, "site"));
        var (lender, command) = ("", "");
        foreach (var resource in root.GetProperty("resources").EnumerateArray())
        {
            foreach (var need in resource.GetProperty("reliesOn").EnumerateArray())
            {
                var needed = $"{Text(need, "service")} {screen.Path(Text(need, "path"))}";
                table.Add(Text(resource, "service"), screen.Path(Text(resource, "path")), needed, new(Text(need, "site"), Style.Error));
                if (lender.Length == 0) (lender, command) = (Text(need, "site"), ReplicantScreen.AddSiteCommand(need, site));
            }
        }

        screen.Add(table, $"Nothing at {site} relies on a site that is away.");
        screen.AddIfCut(root, "resources");
        if (lender.Length == 0) return;
        screen.Text.Line();
        screen.Advise($"A replica here ends the risk. When {lender} is back, run there:", command);
    }

    private static TerminalTable Table(Screen screen, List<Listed> rows, bool withStatus, bool withSites)
    {
        var count = withStatus ? 6 : 5;
        var table = new TerminalTable(
            screen.Columns(count, "SERVICE", "PATH", withSites ? "SITES" : "OPERATOR", "READY", "AGE", "STATUS", "REPLICAS"));
        foreach (var row in rows)
        {
            var symbol = Text(row.Json, "operator");
            table.Add(screen.Columns<Styled>(
                count,
                Text(row.Json, "service"),
                screen.Path(Text(row.Json, "path")),
                withSites ? string.Join($" {symbol} ", row.Replicas.ConvertAll(static one => one.Site)) : symbol,
                ReplicaCondition.Ready(row.Replicas),
                screen.AgeOf(row.Json, "createdAt"),
                row.Status,
                screen.IsWide ? ReplicantsCommand.ReplicasOf(row.Json) : ""));
        }

        return table;
    }

    private sealed class Listed(JsonElement json, List<ReplicaCondition> replicas)
    {
        public JsonElement Json => json;

        public List<ReplicaCondition> Replicas => replicas;

        /// <summary>The worst that is to say of the replicant; empty for nothing.</summary>
        public Styled Status { get; } = StatusOf(json, replicas.FindAll(static one => !one.IsReady));

        private static Styled StatusOf(JsonElement json, List<ReplicaCondition> unready) =>
            (unready.Find(static one => one.Word.Style == Style.Error) ?? unready.FirstOrDefault()) is { } worst
                ? new($"{worst.Site} {worst.Word.Text}{(unready.Count > 1 ? $" (+{unready.Count - 1})" : "")}", worst.Word.Style)
                : new(Has(json, "rivals") ? "writers conflict" : Has(json, "movingTo") ? "moving" : "", Style.Warning);
    }
}

using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli.Replication;

/// <summary>The lists of replicants for a person: <c>cheops replicants</c>, its <c>check</c> and its <c>at-risk</c>.</summary>
internal static class ReplicantsScreen
{
    public static void List(Screen screen, ReplicantsResponse list, SiteStates sites)
    {
        var rows = new List<Listed>();
        foreach (var one in list.Replicants)
        {
            screen.Expect(Text(one.MetaId));
            rows.Add(new(one, ReplicaCondition.AllOf(one, sites)));
        }

        // Paths are arguments of commands, so they are never cut. The sites' names give way instead.
        var troubled = rows.FindAll(static row => row.Status.Text.Length > 0);
        var table = Table(screen, rows, troubled.Count > 0, withSites: true);
        if (table.Width > screen.Width) table = Table(screen, rows, troubled.Count > 0, withSites: false);
        screen.Add(table, $"No replicants at {Text(list.Site)}.");
        screen.AddIfCut(list.More, "replicants");
        if (troubled.Count == 0) return;

        var first = (troubled.Find(static row => row.Status.Style == Style.Error) ?? troubled[0]).Replicant;
        var unready = troubled.FindAll(static row => !row.Replicas.TrueForAll(static one => one.IsReady)).Count;
        screen.Text.Line();
        screen.Advise(
            $"{(unready > 0 ? $"Not ready: {unready} of {Screen.Count(rows.Count, "replicant")}. " : "")}For details and what to do:",
            screen.Command("replicants", screen.Path(first.Path), "-s", first.Service));
    }

    /// <summary>What a check has found; nothing if all is as it should be.</summary>
    public static void Findings(Screen screen, CheckResponse list)
    {
        var (table, repair) = (new TerminalTable("SERVICE", "PATH", "SITE", "STATE"), "");
        var wrong = list.Replicants.SelectMany(static one => one.Finding?.Wrong ?? []).Distinct().ToList();
        foreach (var one in list.Replicants) screen.Expect(one.Path.Split('/')[^1]);
        foreach (var one in list.Replicants)
        {
            foreach (var (site, found) in one.Sites)
            {
                var (state, path) = (found.State, screen.Path(one.Path));
                if (state == "same") continue;
                var isWrong = state is "differs" or "missing";
                var row = table.Add(one.Service, path, site, new(state, isWrong ? Style.Error : Style.Warning));
                if (found.Detail is { } detail) row.Note(detail);
                if (isWrong && repair.Length == 0 && site != list.Site && one.Finding is not { Wrong: [_, ..] })
                    repair = screen.Command("replicants repair", path, "-s", one.Service);
            }
        }

        if (table.Count > 0) screen.Text.Append(table.Render(screen.Width)).Line();
        foreach (var site in wrong)
            screen.Advise(
                $"{Text(site)} has wrong replicas. To repair them:", screen.Command("replicants repair", "--site", site));
        if (repair.Length > 0) screen.Advise("If this site's replica is right, give the others the same:", repair);
        if (repair.Length > 0 || wrong.Count > 0) screen.Text.Line();
    }

    public static void AtRisk(Screen screen, AtRiskResponse list)
    {
        var (table, site) = (new TerminalTable("SERVICE", "RESOURCE", "DEPENDS ON", "DOWN") { CutColumn = 1 }, Text(list.Site));
        var (lender, command) = ("", "");
        foreach (var resource in list.Resources)
        {
            foreach (var need in resource.ReliesOn)
            {
                var needed = $"{need.Service} {screen.Path(Text(need.Path))}";
                table.Add(resource.Service, screen.Path(Text(resource.Path)), needed, new(need.Site, Style.Error));
                if (lender.Length == 0) (lender, command) = (need.Site, ReplicantScreen.AddSiteCommand(need.Service, need.Path, site));
            }
        }

        screen.Add(table, $"Nothing at {site} depends on a site that is down.");
        screen.AddIfCut(list.More, "resources");
        if (lender.Length == 0) return;
        screen.Text.Line();
        screen.Advise($"A replica here ends the risk. When {lender} is up, run there:", command);
    }

    private static TerminalTable Table(Screen screen, List<Listed> rows, bool withStatus, bool withSites)
    {
        var count = withStatus ? 6 : 5;
        var table = new TerminalTable(
            screen.Columns(count, "SERVICE", "PATH", withSites ? "SITES" : "OPERATOR", "READY", "AGE", "STATUS", "REPLICAS"));
        foreach (var row in rows)
        {
            var symbol = row.Replicant.Operator;
            table.Add(screen.Columns<Styled>(
                count,
                row.Replicant.Service,
                screen.Path(Text(row.Replicant.Path)),
                withSites ? string.Join($" {symbol} ", row.Replicas.ConvertAll(static one => one.Site)) : symbol,
                ReplicaCondition.Ready(row.Replicas),
                screen.AgeOf(row.Replicant.CreatedAt),
                row.Status,
                screen.IsWide ? ReplicantsCommand.ReplicasOf(row.Replicant) : ""));
        }

        return table;
    }

    private sealed class Listed(ReplicantInfo replicant, List<ReplicaCondition> replicas)
    {
        public ReplicantInfo Replicant => replicant;

        public List<ReplicaCondition> Replicas => replicas;

        /// <summary>The worst that is to say of the replicant; empty for nothing.</summary>
        public Styled Status { get; } = StatusOf(replicant, replicas.FindAll(static one => !one.IsReady));

        private static Styled StatusOf(ReplicantInfo replicant, List<ReplicaCondition> unready) =>
            (unready.Find(static one => one.Word.Style == Style.Error) ?? unready.FirstOrDefault()) is { } worst
                ? new($"{worst.Site} {worst.Word.Text}{(unready.Count > 1 ? $" (+{unready.Count - 1})" : "")}", worst.Word.Style)
                : new(replicant.Rivals is not null ? "writers conflict" : replicant.MovingTo is not null ? "moving" : "", Style.Warning);
    }
}

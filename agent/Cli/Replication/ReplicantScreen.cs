using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Text;
using static Cheops.Agent.Cli.Core.ApiText;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants PATH</c>: one replicant, and the command for each thing that is wrong with it.</summary>
internal static class ReplicantScreen
{
    private const string Indent = "  ";

    public static void Describe(Screen screen, ReplicantResponse replicant, SiteStates sites)
    {
        var replicas = ReplicaCondition.AllOf(replicant, sites);
        screen.Add(Summary(screen, replicant, replicas), "");
        Section("Sites", Sites(replicant, replicas));
        if (replicant.Finding?.Values is { } values) Section("Values", Values(values));
        Section("Operations", OperationsScreen.Table(screen, replicant.Operations, Indent), replicant.MoreOperations);
        Section("Depends on", Relations(replicant.Needs, "borrowed from"));
        Section("Dependents", Relations(replicant.NeededBy, "at"), replicant.MoreNeededBy);

        var length = screen.Text.Spans.Count;
        OperationsScreen.Advise(screen, replicant.Operations);
        foreach (var replica in replicas)
        {
            if (AdviceFor(screen, replicant, replica) is [var sentence, var command]) Advise(sentence, command);
        }

        foreach (var need in replicant.Needs.Where(static need => need.Away))
        {
            Advise(
                $"A dependency is at {Text(need.Site)}, which is down. To copy it here, run there once it is up:",
                AddSiteCommand(need.Service, need.Path, Text(replicant.Site)));
        }

        void Section(string title, TerminalTable table, bool hasMore = false)
        {
            screen.Text.Line().Append($"{title}:", Style.Strong);
            if (table.Count == 0) screen.Text.Line(" none");
            else screen.Text.Line().Append(table.Render(screen.Width));
            if (hasMore) screen.Text.Line($"{Indent}There may be more.");
        }

        void Advise(string sentence, string command)
        {
            if (screen.Text.Spans.Count == length) screen.Text.Line();
            screen.Advise(sentence, command);
        }
    }

    /// <summary>The command by which the site that lends a resource gives another one a replica.</summary>
    public static string AddSiteCommand(string service, string path, string borrower) =>
        Shell.Command("cheops replicants add-site", path, borrower, "-s", service);

    private static TerminalTable Summary(Screen screen, ReplicantInfo replicant, List<ReplicaCondition> replicas)
    {
        var table = new TerminalTable { KeepsOrder = true };
        Add("Path", replicant.Path);
        Add("Service", replicant.Service);
        Add("Resource", ReplicantsCommand.KindOf(replicant));
        Add("Operator", replicant.Operator);
        Add("Age", screen.AgeOf(replicant.CreatedAt));
        Add("Ready", ReplicaCondition.Ready(replicas));
        if (replicant.Finding is { } finding) Add("Finding", new($"it {Text(finding.Summary)}", Style.Error));
        if (replicant.MovingTo is { } to) Add("Moving to", new(string.Join($" {replicant.Operator} ", to), Style.Warning));
        if (replicant.TakenOver is { } away)
            Add("Taken over", new($"the other sites have the share of {string.Join(" and ", away)}", Style.Warning));
        if (replicant.Rivals is { } rivals)
            Add("Writers", new($"{string.Join(" and ", rivals)} overwrite each other's changes", Style.Warning));
        return table;

        void Add(string label, Styled value) => table.Add(new($"{label}:", Style.Strong), value);
    }

    private static TerminalTable Sites(ReplicantInfo replicant, List<ReplicaCondition> replicas)
    {
        var table = new TerminalTable("SITE", "STATE", "PENDING", "ID", replicant.Shares is null ? "" : "SHARE") { Indent = Indent };
        foreach (var replica in replicas)
        {
            var (info, shares) = (replica.Info, new List<string>());
            foreach (var (field, bySite) in replicant.Shares ?? [])
            {
                if (bySite.TryGetValue(replica.Site, out var share)) shares.Add($"{field}={Number(share)}");
            }

            var id = Text(info.LocalId) + (info.State == "knownByNameOnly" ? " (known by name only)" : "");
            var row = table.Add(replica.Site, replica.Word, Number(info.PendingOperations), id, string.Join(", ", shares));
            if (info.Detail is { } detail) row.Note($"{info.State}: {detail}", Style.Error);
            if (info.NotAllowed is { } reason) row.Note(reason, Style.Error);
            if (info.LocalPath is { } path) row.Note($"path there: {path}");
            if (info.OwnFields is { } fields) row.Note($"own fields: {string.Join(", ", fields)}");
        }

        return table;
    }

    private static TerminalTable Values(Dictionary<string, Dictionary<string, string>> fields)
    {
        var table = new TerminalTable("FIELD", "SITE", "VALUE") { Indent = Indent, CutColumn = 2, KeepsOrder = true };
        foreach (var (field, bySite) in fields)
        {
            foreach (var (site, value) in bySite)
                table.Add(field, site, value is { Length: > 0 } ? value : new Styled("none", Style.Quiet));
        }

        return table;
    }

    private static TerminalTable Relations(IEnumerable<NeedInfo> relations, string preposition)
    {
        var table = new TerminalTable { Indent = Indent };
        foreach (var one in relations)
        {
            var loan = one.Site is { } site ? $"{preposition} {site}" : "";
            table.Add(one.Service, one.Path, one.Away ? new Styled($"{loan}, which is down", Style.Error) : loan);
        }

        return table;
    }

    // A sentence and a command; nothing for a replica that needs no person, or whose operations have the advice.
    private static string[] AdviceFor(Screen screen, ReplicantResponse replicant, ReplicaCondition replica)
    {
        var (site, isHere) = (replica.Site, replica.Site == replicant.Site);
        string[] name = [replicant.Path, "-s", replicant.Service];
        return replica.Word.Text switch
        {
            "ready" or "behind" or "not created yet" or "failed" or "in-doubt" => [],
            "unverified" =>
            [
                $"The replica at {site} may have a change that was given up. To compare it, and undo that change:",
                screen.Command("replicants repair", [.. name, "--site", site]),
            ],
            "missing" or "differs" when replicant.Finding is { Wrong: [_, ..] wrong } => wrong.Contains(site)
                ? [$"The replica at {site} is wrong. To repair it:", screen.Command("replicants repair", [.. name, "--site", site])]
                : [],
            "missing" or "differs" when replicant.Finding is { Advice: { } advice } =>
                [$"{Text(advice)}. Then run:", screen.Command("replicants check", name)],
            "missing" or "differs" when replicant.Finding is not null =>
            [
                "Name the site that is right, and the others get its replica:",
                screen.Command("replicants repair", [.. name, "--from", "SITE"]),
            ],
            "missing" or "differs" when isHere =>
                ["To restore this site's replica, run at a site whose replica is right:", Shell.Command("cheops replicants repair", name)],

            // The others differ from a replica that lacks a change, and a repair from here would be refused.
            "missing" or "differs" when replicant.Replicas.GetValueOrDefault(replicant.Site) is { } own
                && own.PendingOperations + own.FailedOperations + own.InDoubtOperations + own.GivenUpOperations > 0 => [],
            "missing" or "differs" =>
                [$"If this site's replica is right, give {site} the same:", screen.Command("replicants repair", name)],
            "unconfirmed" when isHere =>
                ["If the resource at this site is the replica, confirm it:", screen.Command("replicants confirm", name)],
            "unconfirmed" => [$"If the resource at {site} is the replica, run there:", Shell.Command("cheops replicants confirm", name)],
            "removed" =>
            [
                $"If {site} joins again, a repair gives it a replica. To take {site} off this replicant instead:",
                screen.Command("replicants remove-site", [name[0], site, .. name[1..]]),
            ],
            "not allowed" => [$"To see what {site} and this site allow each other:", screen.Command("sites")],
            "service down" => [$"To see why the service at {site} does not respond:", screen.Command("sites")],
            _ => [$"To see why there is no link to {site}:", screen.Command("ping", site)],
        };
    }
}

using System.Text.Json;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Translation.Text;
using static Cheops.Agent.Cli.Core.ApiJson;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops replicants PATH</c>: one replicant, and the command for each thing that is wrong with it.</summary>
internal static class ReplicantScreen
{
    private const string Indent = "  ";

    public static void Describe(Screen screen, JsonElement root, SiteStates sites)
    {
        var replicas = ReplicaCondition.AllOf(root, sites);
        screen.Add(Summary(screen, root, replicas), "");
        Section("Sites", Sites(root, replicas));
        Section("Operations", OperationsScreen.Table(screen, root, Indent), "moreOperations");
        Section("Needs", Relations(root, "needs", "borrowed from"));
        Section("Needed by", Relations(root, "neededBy", "at"), "moreNeededBy");

        var length = screen.Text.Spans.Count;
        OperationsScreen.Advise(screen, root);
        foreach (var replica in replicas)
        {
            if (AdviceFor(screen, root, replica) is [var sentence, var command]) Advise(sentence, command);
        }

        foreach (var need in Items(root, "needs"))
        {
            if (!need.GetProperty("away").GetBoolean()) continue;
            Advise(
                $"It relies on {Text(need, "site")}. A replica here ends that: when {Text(need, "site")} is back, run there:",
                AddSiteCommand(need, Text(root, "site")));
        }

        void Section(string title, TerminalTable table, string more = "")
        {
            screen.Text.Line().Append($"{title}:", Style.Strong);
            if (table.Count == 0) screen.Text.Line(" none");
            else screen.Text.Line().Append(table.Render(screen.Width));
            if (root.TryGetProperty(more, out var hasMore) && hasMore.GetBoolean()) screen.Text.Line($"{Indent}There may be more.");
        }

        void Advise(string sentence, string command)
        {
            if (screen.Text.Spans.Count == length) screen.Text.Line();
            screen.Advise(sentence, command);
        }
    }

    /// <summary>The command by which the site that lends a resource gives another one a replica.</summary>
    public static string AddSiteCommand(JsonElement need, string borrower) =>
        Shell.Command("cheops replicants add-site", Raw(need, "path"), borrower, "-s", Raw(need, "service"));

    private static TerminalTable Summary(Screen screen, JsonElement root, List<ReplicaCondition> replicas)
    {
        var (table, symbol) = (new TerminalTable { KeepsOrder = true }, Text(root, "operator"));
        Add("Path", Text(root, "path"));
        Add("Service", Text(root, "service"));
        Add("Resource", ReplicantsCommand.KindOf(root));
        Add("Operator", symbol);
        Add("Age", screen.AgeOf(root, "createdAt"));
        Add("Ready", ReplicaCondition.Ready(replicas));
        if (Has(root, "movingTo")) Add("Moving to", new(string.Join($" {symbol} ", Texts(root, "movingTo")), Style.Warning));
        if (Has(root, "takenOver"))
            Add("Taken over", new($"the share of {string.Join(" and ", Texts(root, "takenOver"))}, by the others", Style.Warning));
        if (Has(root, "rivals"))
            Add("Writers", new($"{string.Join(" and ", Texts(root, "rivals"))} overwrite each other's changes", Style.Warning));
        return table;

        void Add(string label, Styled value) => table.Add(new($"{label}:", Style.Strong), value);
    }

    private static TerminalTable Sites(JsonElement root, List<ReplicaCondition> replicas)
    {
        var table = new TerminalTable("SITE", "STATE", "PENDING", "ID", Has(root, "shares") ? "SHARE" : "") { Indent = Indent };
        foreach (var replica in replicas)
        {
            var (json, shares) = (replica.Json, new List<string>());
            foreach (var total in Members(root, "shares"))
            {
                if (total.Value.TryGetProperty(replica.Site, out var share)) shares.Add($"{total.Name}={share.GetRawText()}");
            }

            var id = Text(json, "localId") + (Text(json, "state") == "knownByNameOnly" ? " (known by name only)" : "");
            var row = table.Add(replica.Site, replica.Word, Number(json, "pendingOperations"), id, string.Join(", ", shares));
            if (Has(json, "detail")) row.Note($"{Text(json, "state")}: {Text(json, "detail")}", Style.Error);
            if (Has(json, "notAllowed")) row.Note(Text(json, "notAllowed"), Style.Error);
            if (Has(json, "localPath")) row.Note($"path there: {Text(json, "localPath")}");
            if (Has(json, "ownFields")) row.Note($"own fields: {string.Join(", ", Texts(json, "ownFields"))}");
        }

        return table;
    }

    private static TerminalTable Relations(JsonElement root, string member, string preposition)
    {
        var table = new TerminalTable { Indent = Indent };
        foreach (var one in root.GetProperty(member).EnumerateArray())
        {
            var loan = Has(one, "site") ? $"{preposition} {Text(one, "site")}" : "";
            var isAway = one.GetProperty("away").GetBoolean();
            table.Add(Text(one, "service"), Text(one, "path"), isAway ? new Styled($"{loan}, which is away", Style.Error) : loan);
        }

        return table;
    }

    // A sentence and a command; nothing for a replica that needs no person, or whose operations have the advice.
    private static string[] AdviceFor(Screen screen, JsonElement root, ReplicaCondition replica)
    {
        var (site, isHere) = (replica.Site, replica.Site == Text(root, "site"));
        string[] name = [Raw(root, "path"), "-s", Raw(root, "service")];
        return replica.Word.Text switch
        {
            "ready" or "behind" or "not created yet" or "failed" or "in-doubt" => [],
            "missing" or "differs" when isHere =>
                ["To restore this site's replica, run at a site whose replica is right:", Shell.Command("cheops replicants repair", name)],
            "missing" or "differs" =>
                [$"If this site's replica is right, give {site} the same:", screen.Command("replicants repair", name)],
            "unconfirmed" when isHere =>
                ["If the resource at this site is the replica, confirm it:", screen.Command("replicants confirm", name)],
            "unconfirmed" => [$"If the resource at {site} is the replica, run there:", Shell.Command("cheops replicants confirm", name)],
            "removed" =>
            [
                $"Once {site} has joined again, repair brings it a replica. To take it off this replicant for good:",
                screen.Command("replicants remove-site", [name[0], site, .. name[1..]]),
            ],
            "not allowed" => [$"To see what {site} and this site allow each other:", screen.Command("sites")],
            "service down" => [$"To see why the service at {site} does not respond:", screen.Command("sites")],
            _ => [$"To see why {site} is unreachable:", screen.Command("ping", site)],
        };
    }
}

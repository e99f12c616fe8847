using System.Text.Json;
using Cheops.Agent.Cli.Core;
using static Cheops.Agent.Cli.Core.ApiJson;

namespace Cheops.Agent.Cli.Replication;

/// <summary><c>cheops groups</c> for a person: a row for each member, which says how far it is.</summary>
internal static class GroupsScreen
{
    public static void List(Screen screen, JsonElement root, SiteStates sites)
    {
        var table = new TerminalTable(screen.Columns(4, "GROUP", "MEMBER", "ROLE", "PROGRESS", "STATE", "TERM", "APPLIED", "ID"))
        {
            CutColumn = 0,
        };
        var hasOpen = false;
        foreach (var group in root.GetProperty("groups").EnumerateArray())
        {
            var name = GroupCommands.NameOf(group);
            var members = Texts(group, "sites").Order(NaturalOrder.Instance).ToList();
            if (Text(group, "witness") is not "-" and var witness) members.Add(witness);
            for (var i = 0; i < members.Count; i++)
            {
                var row = table.Add(screen.Columns<Styled>(
                    4,
                    i == 0 ? name : "",
                    members[i],
                    RoleOf(group, members[i]),
                    ProgressOf(group, members[i], sites),
                    i == 0 ? GroupCommands.StateOf(group) : "",
                    i == 0 ? Number(group, "term") : "",
                    i == 0 ? $"{Number(group, "appliedIndex")}/{Number(group, "commitIndex")}" : "",
                    i == 0 ? Text(group, "id") : ""));
                row.Key = $"{name}\0{i}";
                if (i == members.Count - 1) AddNotes(row, group);
            }

            hasOpen |= Whole(group, "openOperations") + Whole(group, "divergedOperations") > 0;
        }

        screen.Add(table, $"No groups at {Text(root, "site")}: it has no replicants yet.");
        if (!hasOpen) return;
        screen.Text.Line();
        screen.Advise("To see the unfinished operations:", screen.Command("operations"));
    }

    private static string RoleOf(JsonElement group, string site) => GroupCommands.Merges(group) ? "peer"
        : site == Text(group, "witness") ? "witness"
        : site == Text(group, "leader") ? "leader"
        : "follower";

    // An agent before 0.2.0 does not report its members.
    private static Styled ProgressOf(JsonElement group, string site, SiteStates sites)
    {
        var (parts, style) = (new List<string>(), Style.Warning);
        if (sites.TroubleOf(site) is { Length: > 0 } state) parts.Add(state);
        if (!group.TryGetProperty("members", out var members)) return parts is [var only] ? new Styled(only, style) : "-";
        if (!members.TryGetProperty(site, out var member)) return new Styled("removed", Style.Quiet);

        if (Whole(member, "failedOperations") is > 0 and var failed) parts.Add($"{failed} failed");
        if (Whole(member, "inDoubtOperations") is > 0 and var inDoubt) parts.Add($"{inDoubt} in doubt");
        if (Whole(member, "failedOperations") + Whole(member, "inDoubtOperations") > 0) style = Style.Error;
        if (Whole(member, "pendingOperations") is > 0 and var pending)
            parts.Add($"{pending} pending for {Age.OfSeconds(member.GetProperty("oldestSeconds").GetDouble())}");
        if (Whole(member, "lagEntries") is > 0 and var lag) parts.Add($"log {lag} behind");
        return parts.Count == 0 ? "up to date" : new Styled(string.Join(", ", parts), style);
    }

    private static void AddNotes(TerminalTable.Row row, JsonElement group)
    {
        var (open, diverged) = (Whole(group, "openOperations"), Whole(group, "divergedOperations"));
        if (!Has(group, "members") && open + diverged > 0)
            row.Note($"{Screen.Count(open, "open operation")}, {diverged} diverged", diverged > 0 ? Style.Error : Style.Warning);
        if (GroupCommands.LacksWitness(group)) row.Note("no witness: a change needs both sites", Style.Quiet);
        if (Has(group, "problem")) row.Note(Text(group, "problem"), Style.Error);
    }

    private static long Whole(JsonElement of, string name) => of.TryGetProperty(name, out var number) ? number.GetInt64() : 0;
}
